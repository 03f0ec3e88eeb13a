//! Detects runs that did not go as planned: harness failures, failed restarts, unfinished scenarios,
//! faults that could not be injected, early stops and missing features.

use std::collections::{BTreeMap, BTreeSet};

use super::{NotTested, Reason};
use crate::history::events::{
    AfterExit, DirOffline, FaultEvent, FaultPhase, HarnessFailed, MissingFeature, NodeExit,
    ProducerFailed, ScenarioIncomplete, Stopped,
};
use crate::history::{History, Observation, Op};

/// A node that did not come back from a storage fault with all of its replicas.
pub struct FailedRestart {
    /// The node's name.
    pub node: String,
    /// What it did instead.
    pub reason: Reason,
}

/// Returns the node that stayed down or keeps a log directory offline, if `op` records one.
pub fn failed_restart(op: &Op) -> Option<FailedRestart> {
    if let Some(DirOffline { node, dir }) = DirOffline::from_op(op) {
        let reason = Reason::DirOffline {
            node: node.clone(),
            dir,
        };
        return Some(FailedRestart { node, reason });
    }
    let NodeExit { node, cause, .. } =
        NodeExit::from_op(op).filter(|exit| exit.next == AfterExit::GaveUp)?;
    let reason = Reason::FailedRestart {
        node: node.clone(),
        cause,
    };
    Some(FailedRestart { node, reason })
}

/// The reason given for not counting a finding after a harness failure.
pub const UNRELIABLE_RUN: &str = "the harness failed, so findings from this run are not reliable";

/// Returns the cause of the harness failure, if the history records one.
pub fn harness_failure(history: &History) -> Option<String> {
    recorded_reason(history, |event: HarnessFailed| event.reason)
}

/// Explains why the planned faults were not completed, if they were not. Such a run is never valid.
pub fn faults_incomplete(history: &History) -> Option<NotTested> {
    if let Some(failed) = history.ops().iter().find_map(failed_restart) {
        return Some(failed.reason.into());
    }
    steps_incomplete(history)
}

/// Like [`faults_incomplete`], for a run in which a failed restart is a result and not an obstacle.
pub fn steps_incomplete(history: &History) -> Option<NotTested> {
    if let Some(error) = recorded_reason(history, |event: ProducerFailed| event.error) {
        return Some(Reason::ProducerFailed { error }.into());
    }
    match recorded_reason(history, |event: ScenarioIncomplete| event.reason) {
        Some(reason) => Some(Reason::ScenarioIncomplete { reason }.into()),
        None => failed_fault_kinds(history),
    }
}

/// Names the required kinds of fault of which every attempt failed, if there are any.
///
/// Random faults are a sample, so a kind whose turn never came is not one of them.
pub fn failed_fault_kinds(history: &History) -> Option<NotTested> {
    let header = history.header()?;
    if !header.fault_goal?.needs_each_kind {
        return None;
    }
    let mut skipped = BTreeMap::new();
    let mut installed = BTreeSet::new();
    for op in history.ops() {
        match FaultEvent::from_op(op).map(|event| event.phase) {
            Some(FaultPhase::Skipped { reason }) => _ = skipped.entry(&op.f).or_insert(reason),
            Some(FaultPhase::Installed { .. }) => _ = installed.insert(&op.f),
            _ => {}
        }
    }
    skipped.retain(|kind, _| header.fault_kinds.contains(kind) && !installed.contains(kind));
    let failed = skipped.iter().map(|(kind, why)| format!("{kind} ({why})"));
    (!skipped.is_empty()).then(|| {
        let failed = Vec::from_iter(failed).join(", ");
        Reason::FaultsNotInjected { failed }.into()
    })
}

/// Describes the features that clients requested and the built-in broker lacks, if there are any.
pub fn missing_features(history: &History) -> Option<String> {
    let features = history.observations::<MissingFeature>();
    MissingFeature::explain(&features.map(|(_, feature)| feature).collect())
}

/// Returns the reason of the first `T`. The event counts even if its value is malformed.
pub fn recorded_reason<T: Observation>(
    history: &History,
    reason: fn(T) -> String,
) -> Option<String> {
    let op = history.ops().iter().find(|op| T::is(op))?;
    Some(T::from_op(op).map_or("no reason was recorded".to_owned(), reason))
}

/// Describes when the run was interrupted, if it was.
#[expect(clippy::cast_precision_loss, reason = "times for display")]
pub fn stopped(history: &History) -> Option<String> {
    let seconds = |ns: u64| ns as f64 / 1e9;
    let op = history.ops().iter().find(|op| Stopped::is(op))?;
    let header = history.header();
    let limit = header.and_then(|header| header.time_limit_ms);
    let limit_text = limit.map_or(String::new(), |ms| {
        format!(" of {:.1} s", seconds(ms.saturating_mul(1_000_000)))
    });
    let after = seconds(op.time);
    Some(format!(
        "the run was stopped after {after:.1} s{limit_text}"
    ))
}
