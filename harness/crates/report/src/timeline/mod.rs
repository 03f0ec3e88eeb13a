//! Draws a run as lanes on a shared time axis.
//!
//! Bars and labels are positioned in percent of the run, and curves are SVG paths in milliseconds.
//! The figure therefore fits any width without a script. The script adds zooming and a cursor.

mod activity;
mod bars;
mod faults;
mod labels;
mod lag;
mod lane;
mod latency;
mod log_curves;
mod logs;
mod lost;
mod node_states;
mod nodes;
mod ownership;
mod sides;
mod small;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use maud::{Markup, PreEscaped, html};
use plimsoll_checkers::AnyVerdict;
use plimsoll_checkers::history::events::PhaseStart;
use plimsoll_checkers::history::{History, Model};

use crate::events::RunEvents;
use crate::losses::LostRange;
use activity::Activity;
use lane::{Lane, TimeAxis};
pub use small::{SmallTimeline, TimelineGroup, TimelineRow, small_timelines};

const SCRIPT: &str = include_str!("../../assets/timeline.js");

/// Draws the timeline. `ranges` are the lost ranges that have a table row to link to.
pub(crate) fn figure(
    history: &History,
    events: &RunEvents<'_>,
    verdict: &AnyVerdict,
    ranges: &[LostRange],
) -> Markup {
    let axis = TimeAxis {
        end_ns: events.end_ns,
    };
    let mut lanes = vec![faults::lane(&events.faults, axis)];
    let pipeline = history.header().and_then(|header| header.pipeline.as_ref());
    let is_mirror = history
        .header()
        .is_some_and(|header| header.model == Some(Model::Mirror));
    let has_topic = pipeline.is_some() || is_mirror || matches!(verdict, AnyVerdict::Log(_));
    lanes.extend(nodes::lanes(events, has_topic));
    if let Some((header, info)) = history.header().zip(pipeline) {
        lanes.extend(ownership::lanes(header, info, events));
        lanes.extend(lag::lanes(history, info, verdict, axis));
    }
    let mut loss_view = None;
    let activity = Activity::new(history, verdict, axis);
    // A streaming check keeps no client operations, and empty lanes would look like an idle run.
    let was_streamed =
        verdict.totals().attempted > Some(0) && history.operations().next().is_none();
    match verdict {
        AnyVerdict::Log(log) => {
            let lost = &log.measures.lost;
            lanes.extend((!was_streamed).then(|| activity.lane("Sends/s", axis)));
            lanes.extend(lost::lane(lost, ranges, axis));
            lanes.extend(logs::lane(events, lost));
            loss_view = lost::densest_interval(lost.iter().map(|record| record.acked_ns).collect());
        }
        AnyVerdict::KeyValue(store) => lanes.extend(sides::lanes(&store.series, axis)),
        AnyVerdict::Model(_) if pipeline.is_some() => lanes.push(activity.lane("Inputs/s", axis)),
        AnyVerdict::Model(_) => lanes.push(activity.lane("Operations/s", axis)),
    }
    // The feeder's latency says nothing about the subject of a pipeline.
    lanes.extend((pipeline.is_none() && !was_streamed).then(|| latency::lane(&activity, axis)));
    let mut listed = BTreeSet::new();
    let legend = lanes.iter().flat_map(|lane| &lane.legend);
    html! {
        figure.timeline {
            style { (PreEscaped(labels::css())) }
            (zoom_buttons(axis, loss_view))
            (canvas(events, &lanes))
            div.legend {
                @for (class, text) in legend.filter(|entry| listed.insert(*entry)) {
                    span { i.sw.(class) {} (text) }
                }
            }
            div #live .sr aria-live="polite" {}
            p.help.touch { "Tap to read values. Zoom with the buttons, then swipe." }
            p #keys .help.keys.js-only {
                "Drag to zoom, and double-click to reset. When the timeline has focus, "
                kbd { "←" } " " kbd { "→" } " move the cursor, "
                kbd { "n" } " " kbd { "p" } " jump between events, and "
                kbd { "+" } " " kbd { "−" } " " kbd { "0" } " zoom. The URL stores the view."
            }
            script { (PreEscaped(SCRIPT)) }
        }
    }
}

fn zoom_buttons(axis: TimeAxis, losses: Option<(u64, u64)>) -> Markup {
    let end = axis.end_ms() / 1e3;
    html! {
        div.zoom.js-only {
            button data-z={ "0-" (end) } { "Whole run" }
            @if let Some((first_ns, last_ns)) = losses {
                @let from = (first_ns as f64 / 1e9 - 1.0).max(0.0);
                @let to = (last_ns as f64 / 1e9 + 1.0).min(end);
                button data-z=(format!("{from:.3}-{to:.3}")) { "Losses" }
            }
            button data-z="in" aria-label="Zoom in" { "+" }
            button data-z="out" aria-label="Zoom out" { "−" }
        }
    }
}

fn canvas(events: &RunEvents<'_>, lanes: &[Lane]) -> Markup {
    let axis = TimeAxis {
        end_ns: events.end_ns,
    };
    let phases = phases(events);
    let setup = phases.iter().rfind(|(name, ..)| name == "setup");
    let setup_end = setup.map(|(.., to_ns)| *to_ns as f64 / 1e9);
    html! {
        div.tl tabindex="0" role="group" aria-label="Timeline of the run" aria-describedby="keys"
            data-end=(axis.end_ms() / 1e3) data-setup-end=[setup_end]
        {
            div.canvas {
                div.over aria-hidden="true" {
                    div #grid { @for ns in axis.ticks() { i.gridline style=(axis.left(ns)) {} } }
                    @for fault in &events.faults {
                        i.shade style=(axis.span(fault.from_ns, fault.to_ns.unwrap_or(axis.end_ns))) {}
                    }
                }
                div.lane.axis aria-hidden="true" {
                    div.lane-label {}
                    div #ticks .plot style="--h:22px" {
                        @for ns in axis.ticks() {
                            span.tick style=(axis.left(ns)) { (ns as f64 / 1e9) " s" }
                        }
                    }
                }
                div.lane.phase {
                    div.lane-label { div { small { "phase" } } }
                    div.plot style="--h:20px" {
                        @for (name, from_ns, to_ns) in &phases {
                            span.phase-name style=(axis.span(*from_ns, *to_ns)) title=(name) {
                                (labels::longest_fitting(name, ""))
                            }
                        }
                    }
                }
                @for lane in lanes { (lane) }
                div.over aria-hidden="true" { div.selection {} div.cursor { b {} } }
            }
        }
    }
}

/// Returns the name, start and end of each phase that took any time.
fn phases(events: &RunEvents<'_>) -> Vec<(String, u64, u64)> {
    let ends = events
        .all::<PhaseStart>()
        .skip(1)
        .map(|(time_ns, _)| time_ns);
    events
        .all::<PhaseStart>()
        .zip(ends.chain([events.end_ns]))
        .filter(|((from_ns, _), to_ns)| to_ns > from_ns)
        .map(|((from_ns, phase), to_ns)| (phase.name.to_string().replace('-', " "), from_ns, to_ns))
        .collect()
}
