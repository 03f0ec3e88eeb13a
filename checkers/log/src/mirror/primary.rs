//! Explains a loss in the primary by an observed event, with the same rule as for any other log.

use plimsoll_checkers_core::cause::{Component, MissingRecord};
use plimsoll_checkers_core::finding::{Anomaly, Finding, Recommendation};
use plimsoll_checkers_core::guarantees::{Guarantees, Scope};
use plimsoll_checkers_core::history::Op;

use super::facts::{Facts, Record};

const EVIDENCE: &str = "The final read of the primary lacks them too.";

/// Completes the `finding` that the primary lost `record`, which `ack` had acknowledged.
pub(super) fn explain(
    facts: &Facts<'_>,
    record: &Record<'_>,
    ack: &Op,
    finding: Finding,
) -> Finding {
    let header = facts.history.header();
    let guarantees = header.map_or_else(Guarantees::unspecified, |own| own.guarantees.clone());
    let missing = MissingRecord::acknowledged(
        record.position().map(|(_, offset)| offset),
        record.invocation.time,
        ack,
        facts.replacement(record).and_then(|other| other.ack),
    );
    let finding =
        facts
            .timeline
            .explain_lost_write(finding, &guarantees, record.key, &missing, EVIDENCE);
    let recommendation = match finding.cause.component {
        Component::Configuration => guarantees
            .without_strict()
            .settings_against(Anomaly::LostWrite, Scope::Any, finding.cause.kind)
            .map(Recommendation::from),
        Component::Broker if guarantees.settings.is_some() => Some(Recommendation::ReportServerBug),
        _ => None,
    };
    finding.with_recommendation(recommendation)
}
