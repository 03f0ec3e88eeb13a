//! The report for a key-value store: the properties that held, and the availability of each side.

mod availability;
mod properties;
mod windows;

use plimsoll_checkers::guarantees::{GuaranteedLevel, StoreGuarantees};
use plimsoll_checkers::key_value::{ReadLevel, StoreVerdict};
use plimsoll_checkers::{Anomaly, CauseKind, Component, LossCause, Property, Validity};

use super::context::Context;
use super::{findings, headline, inconclusive, metrics};
use crate::document::{Block, Document, Fact, Headline, Section};
use crate::events::summarize_faults;
use crate::outcome::Effect;
use plimsoll_console::numbers::{count, measured};
use plimsoll_console::text::{and_list, join, was_or_were};

pub(super) fn document(context: &Context<'_>, verdict: &StoreVerdict) -> Document {
    let totals = &verdict.totals;
    let mut facts = Vec::from(metrics::write_outcomes(totals));
    facts.push(metrics::problem_count("lost", totals.lost_acked));
    facts.push(Fact::new("stale reads", measured(totals.stale_reads)));
    facts.extend(metrics::downtimes(context.figures));
    facts.push(metrics::latency(totals.latency_ms));
    let overview = vec![Block::Metrics(facts), properties::columns(verdict)];
    let mut document = Document::new(headline(context, verdict));
    document.sections = vec![
        Section::new("", overview),
        context.timeline(String::new()),
        windows::section(context, verdict),
        Section::new("Untested faults", vec![context.uninjected_faults()]),
        findings::section(context),
    ];
    document
}

fn headline(context: &Context<'_>, verdict: &StoreVerdict) -> Headline {
    let is_built_in = context.meta.setup().is_built_in_broker;
    let mut store = match verdict.mode.as_str() {
        "" => "The store".to_owned(),
        mode if is_built_in => format!("Mode {mode}"),
        system => system.to_owned(),
    };
    if verdict.levels.keys().next() == Some(&ReadLevel::Local) {
        store += " with local reads";
    }
    let met = match guarantee_list(&verdict.guarantees).as_str() {
        "" => format!("{store} makes no guarantees."),
        list => format!("{store} met its guarantees: {list}."),
    };
    let mut headline = match verdict.valid() {
        Validity::Unknown => return inconclusive::headline(context),
        Validity::Invalid => {
            let failure = match headline::responsible_component(context) {
                Some(Component::Configuration) => "failed --strict because of its configuration",
                _ => "violated its guarantees",
            };
            let text = format!("{} {store} {failure}.", what_happened(context, verdict));
            return headline::forbidden(context, text);
        }
        Validity::Valid if verdict.permitted.is_empty() || !has_notable_anomalies(verdict) => {
            Headline::new(context.outcome, met)
        }
        Validity::Valid => {
            let mut headline = Headline::new(context.outcome, what_happened(context, verdict));
            match &verdict.data_loss {
                Some(event) => headline.cause = after_data_loss(event),
                None => headline.explanation = met,
            }
            headline
        }
    };
    // The built-in broker reports a leader even for quorum replication, which does not use it.
    let has_leaders = !(is_built_in && verdict.mode.starts_with("quorum"));
    let leader_changes = if has_leaders {
        verdict.totals.leader_changes
    } else {
        None
    };
    let tested = summarize_faults(&context.events.faults, leader_changes);
    headline.explanation = join([&headline.explanation, &tested], " ");
    headline
}

/// Says what was found, with the number of writes if that is a loss.
fn what_happened(context: &Context<'_>, verdict: &StoreVerdict) -> String {
    match (context.outcome.effect(), verdict.totals.lost_acked) {
        (Some(Effect::Loss), Some(lost @ 1..)) => format!(
            "{} of {} acknowledged writes {} lost.",
            count(lost),
            measured(verdict.totals.acked),
            was_or_were(lost)
        ),
        _ => headline::what_happened(context),
    }
}

/// Explains the storage fault that permits the anomalies of a run.
fn after_data_loss(event: &LossCause) -> String {
    let reason = match event.kind {
        CauseKind::PowerLoss => {
            "The store confirms a write before it has synced it to disk, so a power loss can erase it."
        }
        CauseKind::DiskLoss => "A disk fault destroyed copies of the data.",
        other => other.description(),
    };
    format!("{reason} In this run: {}", event.evidence)
}

/// Returns whether anomalies were found. Those of local reads are expected, and do not count if
/// the run also had stronger reads.
pub(super) fn has_notable_anomalies(verdict: &StoreVerdict) -> bool {
    let is_about_data = |anomaly: &Anomaly| anomaly.has(Property::AboutStoredData);
    match verdict.levels.get(&ReadLevel::Newest) {
        Some(reads) => {
            reads.linearizable != Validity::Valid || verdict.permitted.iter().any(is_about_data)
        }
        None => !verdict.permitted.is_empty(),
    }
}

fn guarantee_list(guarantees: &StoreGuarantees) -> String {
    let mut names = match guarantees.level {
        GuaranteedLevel::None => Vec::new(),
        GuaranteedLevel::Sessions => vec!["session consistency"],
        GuaranteedLevel::Eventual => vec!["eventual consistency"],
        GuaranteedLevel::Sequential => vec!["sequential consistency"],
        GuaranteedLevel::Linearizable => vec!["linearizability"],
    };
    if guarantees.fresh_reads && guarantees.level != GuaranteedLevel::Linearizable {
        names.push("no stale reads");
    }
    names.extend(guarantees.keeps_acknowledged.then_some("durability"));
    names.extend(guarantees.converges.then_some("convergence"));
    and_list(&names)
}
