//! Explains a loss in the primary by an observed event, with the same rule as for any other log.

use plimsoll_checkers_core::cause::{Component, MissingRecord, OffsetState};
use plimsoll_checkers_core::finding::{Anomaly, Finding, Permitted, Recommendation};
use plimsoll_checkers_core::guarantees::{Guarantees, Scope, Settings};
use plimsoll_checkers_core::history::Op;

use super::facts::{Facts, Record};

/// Completes the `finding` that the primary lost `record`, which `ack` had acknowledged.
pub(super) fn explain(
    facts: &Facts<'_>,
    record: &Record<'_>,
    ack: &Op,
    finding: Finding,
) -> Finding {
    let header = facts.history.header();
    let guarantees = header.map_or_else(Guarantees::unspecified, |own| own.guarantees.clone());
    let configured = guarantees.without_strict();
    let settings = guarantees.settings.clone();
    let settings = settings.unwrap_or_else(Settings::assumed);
    let missing = missing_record(facts, record, ack);
    let event = facts.timeline.explain(&settings, record.key, &missing);

    let (component, recommendation) = match event.permitted {
        Permitted::Yes if permits_loss(&configured) => {
            let safer = configured.settings_against(Anomaly::LostWrite, Scope::Any, event.kind);
            (Component::Configuration, safer.map(Recommendation::from))
        }
        Permitted::Undecided if permits_loss(&configured) => (Component::Unknown, None),
        _ if configured.settings.is_none() => (Component::Broker, None),
        _ => (Component::Broker, Some(Recommendation::ReportServerBug)),
    };
    let evidence = format!(
        "The final read of the primary lacks them too. {}",
        event.evidence
    );
    let mut finding = finding
        .caused_by(component, evidence)
        .through(event.kind)
        .with_recommendation(recommendation);
    if permits_loss(&guarantees) {
        finding.decide(event.decision());
    }
    finding.due_to_strict_if(component != Component::Broker)
}

fn permits_loss(guarantees: &Guarantees) -> bool {
    guarantees.permits(Anomaly::LostWrite, Scope::Any).is_some()
}

fn missing_record(facts: &Facts<'_>, record: &Record<'_>, ack: &Op) -> MissingRecord {
    let offset_state = match facts.replacement(record).and_then(|other| other.ack) {
        Some(other) => OffsetState::Replaced {
            time_ns: other.time,
            node: other.node.clone(),
        },
        None => OffsetState::Missing,
    };
    let waited_for_replicas = ack.acks != Some(1);
    MissingRecord {
        offset: record.position().map(|(_, offset)| offset),
        sent_ns: record.invocation.time,
        stored_ns: ack.time,
        node: ack.node.clone(),
        committed_ns: waited_for_replicas.then_some(ack.time),
        offset_state,
    }
}
