//! Describes clients that a scenario waited for in vain, although the cluster had recovered.

use std::collections::BTreeSet;

use super::violation::Violation;
use crate::attribution::{Attribution, Component, Mechanism};
use crate::history::events::{InstanceExit, InstanceStart, ScenarioIncomplete, Stall, StepDone};
use crate::history::member::CONNECT;
use crate::history::txn::TXN;
use crate::history::{History, Observation, Op, OpType};

/// The name under which such a wait is explained.
pub const STALLED_CONSUMERS: &str = "stalled-consumers";
/// The same for the producer of a client library.
pub const STALLED_PRODUCER: &str = "stalled-producer";

/// Returns the wait for consumers that ended the scenario, if one did.
pub(super) fn find(history: &History) -> Option<Violation> {
    let (end, reason) = ended_by(history, Stall::Consumers)?;
    if is_due_to_startup(history, end) {
        return None;
    }
    let message = format!("The scenario gave up on the consumers: {reason}.");
    let attribution = Component::Unknown
        .because("A library and a coordinator can both stall consumers.")
        .through(mechanism(history, end));
    Some(violation(STALLED_CONSUMERS, end, message, attribution))
}

/// Returns whether instances spent so much of the wait on starting that the rest is too short for a stall.
///
/// Only the time before `end` counts, because the harness's own restart or drain can end a real stall.
fn is_due_to_startup(history: &History, end: &Op) -> bool {
    // An application reports neither connections nor polls.
    if history.ok_operations(CONNECT).next().is_none() {
        return false;
    }
    let mut steps = history.observations::<StepDone>();
    let step = steps.rfind(|(op, _)| op.index < end.index);
    let since_ns = step.map_or(0, |(op, _)| op.time);
    let startup_ns = startup_ns(history, since_ns, end);
    let running_ns = end.time.saturating_sub(since_ns + startup_ns);
    let group = history.header().and_then(|it| it.group);
    let limit_ns = group.map(|it| it.assignment_limit_ms.saturating_mul(1_000_000));
    // Transactional members declare no limit, so they must have run for most of the wait.
    startup_ns > 0 && running_ns < limit_ns.unwrap_or(startup_ns)
}

/// Returns for how long, from `since_ns` to `end`, some running instance had yet to complete a poll.
fn startup_ns(history: &History, since_ns: u64, end: &Op) -> u64 {
    let mut starting = BTreeSet::new();
    let (mut total_ns, mut previous_ns) = (0, since_ns);
    for op in history.ops().iter().take_while(|op| op.index <= end.index) {
        if !starting.is_empty() {
            total_ns += op.time.saturating_sub(previous_ns);
        }
        previous_ns = previous_ns.max(op.time);
        if let Some(start) = InstanceStart::from_op(op) {
            starting.insert(start.instance);
        } else if let Some(exit) = InstanceExit::from_op(op) {
            starting.remove(&exit.instance);
        } else if op.f == "poll"
            && op.kind != OpType::Invoke
            && let Some(client) = &op.client
        {
            starting.remove(client);
        }
    }
    total_ns
}

/// Returns the wait for writes that ended the scenario despite full ISRs, if one did.
pub(super) fn find_producer(history: &History) -> Option<Violation> {
    let (end, reason) = ended_by(history, Stall::Producer)?;
    let message = format!("The scenario gave up on the producer: {reason}.");
    let attribution = Component::Unknown.because("Every partition had a leader and a full ISR.");
    Some(violation(STALLED_PRODUCER, end, message, attribution))
}

/// Returns the end of the scenario and its reason, if `stall` ended it.
fn ended_by(history: &History, stall: Stall) -> Option<(&Op, String)> {
    let mut ends = history.observations::<ScenarioIncomplete>();
    let (op, end) = ends.find(|(_, it)| it.stall == Some(stall))?;
    Some((op, end.reason))
}

/// Returns a violation whose only event is the `end` of the scenario.
fn violation(anomaly: &str, end: &Op, message: String, attribution: Attribution) -> Violation {
    Violation {
        anomaly: anomaly.to_owned(),
        key: String::new(),
        values: Vec::new(),
        ops: vec![end.index],
        time_ns: end.time,
        message,
        attribution,
    }
}

/// The history does not say which partitions stalled, so a single commit leaves the mechanism open.
fn mechanism(history: &History, end: &Op) -> Option<Mechanism> {
    let mut steps = history.observations::<StepDone>();
    let (start, _) = steps.rfind(|(op, _)| op.index < end.index)?;
    let ops = history.ops().iter();
    let ops = ops.filter(|op| op.f == TXN && (start.index..end.index).contains(&op.index));
    let has = |kind: OpType| ops.clone().any(|op| op.kind == kind);
    let have_failed = !has(OpType::Ok) && (has(OpType::Fail) || has(OpType::Info));
    have_failed.then_some(Mechanism::FailedTransactions)
}
