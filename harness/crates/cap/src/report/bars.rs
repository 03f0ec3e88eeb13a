//! A bar chart of each scheme's availability and anomalies, grouped by CAP class.

use maud::{Markup, html};
use plimsoll_console::numbers::{counted, duration_ms, share};
use plimsoll_report::document::{Cell, Status};

use super::terms::CLASSES;
use crate::classification::CapClass;
use crate::description::percent;
use crate::figures::{Behavior, PartitionFigures, Share};

/// A shorter bar has its label next to it.
const MIN_SHARE_FOR_INNER_LABEL: f64 = 0.5;

/// Returns the fraction of reads that were stale.
fn stale_rate(figures: &Behavior) -> f64 {
    figures.stale_reads as f64 / figures.reads.max(1) as f64
}

/// Returns the fraction of acknowledged writes that are known to be lost.
fn loss_rate(figures: &Behavior) -> f64 {
    let loss = figures.lost_of_acked();
    loss.map_or(0.0, |(lost, acked)| lost as f64 / acked.max(1) as f64)
}

/// Draws one row per scheme, with reads above writes.
pub(crate) fn figure(rows: &[(Cell, &Behavior)]) -> Markup {
    let rates = rows
        .iter()
        .flat_map(|(_, figures)| [stale_rate(figures), loss_rate(figures)]);
    let max_rate = rates.fold(0.0, f64::max);
    let members = |class| {
        let mut members = Vec::from_iter(
            rows.iter()
                .filter(|(_, figures)| CapClass::classify(figures) == class),
        );
        members.sort_by(|(_, a), (_, b)| sort_key(a).total_cmp(&sort_key(b)));
        members
    };
    html! {
        figure.schemes aria-label="Availability and anomalies by scheme" {
            div.scheme.titles aria-hidden="true" {
                b.availability-title { "Availability" }
                b.anomaly-title { "Anomalies" }
                @for node in ["leader", "follower"] {
                    div.partition.(node) {
                        b { (node) " isolated" } span { (node) } i {} span { "other nodes" }
                    }
                }
                div { "share of reads and of acknowledged writes" }
            }
            @for class in CLASSES {
                @let members = members(class);
                @if !members.is_empty() {
                    h2 { b { (class.name()) } " " span { (class.meaning()) } }
                    ul { @for (name, figures) in members { (row(name, figures, max_rate)) } }
                }
            }
        }
    }
}

/// Orders schemes by minority-side availability, in steps of 25%, and then by anomaly rate.
fn sort_key(figures: &Behavior) -> f64 {
    let sides = [
        figures.leader_alone.minority,
        figures.follower_alone.minority,
    ];
    let availability: f64 = sides
        .iter()
        .flat_map(|side| [side.reads, side.writes])
        .flatten()
        .sum();
    (availability * 4.0).round() + loss_rate(figures) + stale_rate(figures)
}

fn row(name: &Cell, figures: &Behavior, max_rate: f64) -> Markup {
    html! {
        li.scheme {
            div.name {
                b { (name) }
                @if figures.run.is_invalid() {
                    small.alert { (Status::Invalid) " violated its guarantees" }
                }
            }
            div.operations { span { "reads" } span { "writes" } }
            (partition(&figures.leader_alone, "leader"))
            (partition(&figures.follower_alone, "follower"))
            (anomalies(figures, max_rate))
        }
    }
}

fn partition(figures: &PartitionFigures, isolated: &str) -> Markup {
    let PartitionFigures {
        minority, majority, ..
    } = figures;
    html! {
        div.partition {
            div.side data-h=(isolated) { (bar(minority.reads)) (bar(minority.writes)) }
            i {}
            div.side data-h="others" { (bar(majority.reads)) (bar(majority.writes)) }
        }
    }
}

fn bar(availability: Share) -> Markup {
    let Some(share) = availability else {
        return html! { span.bar.unmeasured { b { "no data" } } };
    };
    html! {
        span.bar.short[share < MIN_SHARE_FOR_INNER_LABEL] style=(format!("--v:{:.1}%", share * 100.0)) {
            i {} b { (percent(share)) }
        }
    }
}

fn anomalies(figures: &Behavior, max_rate: f64) -> Markup {
    let bar = |rate: f64| html! { i style=(format!("--v:{:.3}", rate / max_rate)) {} };
    html! {
        div.anomalies {
            @if figures.stale_reads == 0 { span { "none stale" } } @else {
                span.alert {
                    (bar(stale_rate(figures))) (share(figures.stale_reads, figures.reads)) " stale"
                    @if let Some(ms) = figures.stale_ms_max { ", by up to " (duration_ms(ms as f64)) }
                }
            }
            @match figures.lost_of_acked() {
                None => { span { "loss not measured" } }
                Some((0, _)) => { span { "none lost" } }
                Some((lost, acked)) => {
                    span.alert { (bar(loss_rate(figures))) (share(lost, acked)) " lost" }
                }
            }
            @if figures.sibling_keys > 0 {
                span.alert { (counted(figures.sibling_keys, "key")) " had siblings" }
            }
        }
    }
}
