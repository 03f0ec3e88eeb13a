//! Summarizes how a run lost records, or which faults it survived.

use std::cmp::Reverse;

use plimsoll_checkers::{
    Anomaly, CauseKind, Component, FaultAction, LogVerdict, LossCause, Measures,
};

use super::recovery::Recovery;
use crate::events::{RunEvents, summarize_faults};
use plimsoll_console::numbers::{counted, duration_ms};
use plimsoll_console::text::{join, text_if, was_or_were};

/// The maximum number of causes that are described.
const MAX_CAUSES: usize = 2;

/// Returns each event with the number of records that it lost. The causes of violations are first, and
/// then those that lost the most records.
pub(crate) fn loss_events(measures: &Measures) -> Vec<(&LossCause, u64)> {
    let mut causes = Vec::from_iter(measures.causes.iter().map(|cause| (cause, 0)));
    for record in &measures.lost {
        let (_, records) = &mut causes[record.cause];
        *records += 1;
    }
    causes.sort_by_key(|(cause, records)| Reverse((cause.permitted, *records)));
    causes
}

/// Returns how the client library lost the records, if its requests explain every loss and no event in
/// the cluster explains any.
fn client_evidence(verdict: &LogVerdict) -> Option<&str> {
    let mut events = verdict.measures.causes.iter();
    if events.any(|event| event.kind != CauseKind::Unknown) {
        return None;
    }
    let findings = verdict.findings.iter();
    let losses = findings.filter(|finding| finding.anomaly == Anomaly::LostWrite);
    let causes = Vec::from_iter(losses.map(|loss| &loss.cause));
    let is_explained = causes
        .iter()
        .all(|cause| cause.component == Component::Client && !cause.kind.is_unknown());
    let first = *causes.first()?;
    is_explained.then_some(first.evidence.as_str())
}

/// Describes the bug of the client that lost the records, or else the first of the [`loss_events`].
pub(super) fn with_loss(verdict: &LogVerdict) -> String {
    if let Some(evidence) = client_evidence(verdict) {
        return evidence.to_owned();
    }
    let causes = loss_events(&verdict.measures);
    let (main, rest) = causes.split_at(causes.len().min(MAX_CAUSES));
    let describe = |(cause, records): &(&LossCause, u64)| {
        let count = text_if(
            causes.len() > 1,
            format!("{}:", counted(*records, "record")),
        );
        let unknown = text_if(cause.kind == CauseKind::Unknown, "The cause is unknown.");
        join([&count, &unknown, &cause.evidence], " ")
    };
    let records = rest.iter().map(|(_, records)| records).sum();
    let more = counted(records, "more record");
    let events = counted(rest.len() as u64, "other event");
    let ending = text_if(
        records > 0,
        format!("{more} {} lost in {events}.", was_or_were(records)),
    );
    join(main.iter().map(describe).chain([ending]), " ")
}

pub(super) fn without_loss(
    events: &RunEvents<'_>,
    verdict: &LogVerdict,
    recoveries: &[Recovery],
) -> String {
    let summary = summarize_faults(&events.faults, verdict.totals.leader_changes);
    let failovers = recoveries
        .iter()
        .filter_map(|recovery| failover_ms(recovery, recoveries));
    match failovers.max() {
        Some(ms @ 1..) => format!(
            "{summary} The slowest failover took {}.",
            duration_ms(ms as f64)
        ),
        _ => summary,
    }
}

/// Returns how long the partitions waited for the new leaders that followed the fault of `recovery`.
fn failover_ms(recovery: &Recovery, all: &[Recovery]) -> Option<u64> {
    let to_new_leader_ms = recovery.to_new_leader_ms?;
    let window = &recovery.measures.window;
    if !window.description.does(FaultAction::ForceElection) {
        return Some(to_new_leader_ms);
    }
    // An operator's election ends a failover that began when an earlier fault hit the leader.
    let on_leaders = all.iter().filter(|other| other.led > 0);
    let began_ns = on_leaders
        .map(|other| &other.measures.window)
        .filter(|other| other.from_ns < window.from_ns && other.contains(window.from_ns))
        .map(|other| other.from_ns)
        .max()?;
    Some((window.from_ns - began_ns) / 1_000_000 + to_new_leader_ms)
}
