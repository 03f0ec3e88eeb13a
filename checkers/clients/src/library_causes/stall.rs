//! Describes clients that a scenario waited for in vain, although the cluster had recovered.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::events::{
    ProducerFailed, ScenarioIncomplete, Stall, StepDone,
};
use plimsoll_checkers_core::history::member::CLOSE;
use plimsoll_checkers_core::history::pipeline::CommittedOffsets;
use plimsoll_checkers_core::history::txn::{EMPTY_TXN, TXN, is_planned_abort};
use plimsoll_checkers_core::history::{
    History, Moment, Observation, Op, OpType, Operation, Outcome, error_code,
};
use plimsoll_checkers_core::timeline::{Requests, Timeline};

use crate::events::{POLL, at, member, polled_count, polled_records};
use crate::time::ms_to_ns;

/// The errors after which an idempotent or transactional producer may give up.
const FATAL_ERRORS: [i16; 13] = [
    error_code::TOPIC_AUTHORIZATION_FAILED,
    error_code::GROUP_AUTHORIZATION_FAILED,
    error_code::CLUSTER_AUTHORIZATION_FAILED,
    error_code::UNSUPPORTED_VERSION,
    error_code::UNSUPPORTED_FOR_MESSAGE_FORMAT,
    error_code::OUT_OF_ORDER_SEQUENCE_NUMBER,
    error_code::DUPLICATE_SEQUENCE_NUMBER,
    error_code::INVALID_PRODUCER_EPOCH,
    error_code::INVALID_TXN_STATE,
    error_code::INVALID_PRODUCER_ID_MAPPING,
    error_code::TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
    error_code::UNKNOWN_PRODUCER_ID,
    error_code::PRODUCER_FENCED,
];

/// Returns the wait for consumers that ended the scenario, if one did.
pub(super) fn find(history: &History, timeline: &Timeline) -> Option<Finding> {
    let (end, reason) = ended_by(history, Stall::Consumers)?;
    if is_due_to_delays(history, timeline, end) || is_due_to_planned_aborts(history, end) {
        return None;
    }
    let message = format!("The scenario gave up on the consumers: {reason}.");
    let finding = Finding::from_events(Anomaly::StalledConsumers, message, [end]).caused_by(
        Component::Unknown,
        "A library and a coordinator can both stall consumers.",
    );
    Some(finding.through(cause_kind(history, end)))
}

/// Returns when the wait began that timed out at `end`.
fn wait_start_ns(history: &History, end: &Op) -> u64 {
    let mut steps = history.observations::<StepDone>();
    let step = steps.rfind(|(op, _)| op.index < end.index);
    step.map_or(0, |(op, _)| op.time)
}

/// Returns whether instances spent so much of the wait on starting, or on handing records to the
/// harness, that the rest is too short for a stall.
///
/// Only the time before `end` counts, because the harness's own restart or drain can end a real stall.
fn is_due_to_delays(history: &History, timeline: &Timeline, end: &Op) -> bool {
    // An application reports neither connections nor polls.
    if timeline.members.library().is_none() {
        return false;
    }
    let since_ns = wait_start_ns(history, end);
    let delay_ns = delay_ns(history, timeline, since_ns, end);
    let running_ns = end.time.saturating_sub(since_ns + delay_ns);
    let group = history.header().and_then(|header| header.group);
    let limit_ns = group.map(|group| ms_to_ns(group.assignment_limit_ms));
    // Transactional members declare no limit, so they must have run for most of the wait.
    delay_ns > 0 && running_ns < limit_ns.unwrap_or(delay_ns)
}

/// Returns for how long, from `since_ns` to `end`, some running instance had yet to complete its
/// first poll or a late one.
fn delay_ns(history: &History, timeline: &Timeline, since_ns: u64, end: &Op) -> u64 {
    let mut delayed = BTreeSet::new();
    let mut total_ns = 0;
    let mut previous_ns = since_ns;
    for (at, change) in delay_changes(history, timeline, end).range(..end.moment()) {
        if !delayed.is_empty() {
            total_ns += at.time_ns.saturating_sub(previous_ns);
        }
        previous_ns = previous_ns.max(at.time_ns);
        match *change {
            Delay::Begins(instance) => delayed.insert(instance),
            Delay::Ends(instance) => delayed.remove(instance),
        };
    }
    if !delayed.is_empty() {
        total_ns += end.time.saturating_sub(previous_ns);
    }
    total_ns
}

/// The start or the end of a time in which the harness, and not a library, holds up the named instance.
enum Delay<'a> {
    Begins(&'a str),
    Ends(&'a str),
}

/// Returns the events with which the delays of instances begin and end.
fn delay_changes<'a>(
    history: &'a History,
    timeline: &'a Timeline,
    end: &Op,
) -> BTreeMap<Moment, Delay<'a>> {
    let mut changes = BTreeMap::new();
    for process in timeline.instances.processes() {
        changes.insert(process.start, Delay::Begins(&process.instance));
    }
    for exit in timeline.instances.exits() {
        changes.insert(exit.at, Delay::Ends(&exit.instance));
    }
    for poll in history.operations().filter(|call| call.f() == POLL) {
        if is_late(&poll, timeline, end) {
            let instance = member(poll.invocation);
            changes.insert(poll.invocation.moment(), Delay::Begins(instance));
        }
        if let Some(completion) = poll.completion {
            changes.insert(completion.moment(), Delay::Ends(member(completion)));
        }
    }
    changes
}

/// Returns whether `poll` returned records before `end`, but so late that its member could be evicted. A
/// busy harness takes that long to read megabytes from an adapter.
fn is_late(poll: &Operation<'_>, timeline: &Timeline, end: &Op) -> bool {
    let Some(patience_ns) = timeline.members.patience_ns() else {
        return false;
    };
    let has_delivered = |op: &Op| op.index < end.index && polled_count(op) > 0;
    poll.latency_ns() > Some(patience_ns) && poll.acknowledgment().is_some_and(has_delivered)
}

/// Returns whether every partition without a new commit was delivered, and the workload itself
/// aborted each of its transactions.
///
/// A library can fail to resume after an abort, so the last one must be in the second half of the wait.
fn is_due_to_planned_aborts(history: &History, end: &Op) -> bool {
    let since_ns = wait_start_ns(history, end);
    let midpoint_ns = since_ns.midpoint(end.time);
    let was_only_aborted = |key: &String| {
        let mut txns = transactions_of(history, key, end);
        txns.retain(|txn| txn.time >= since_ns);
        txns.iter().copied().all(is_planned_abort) && txns.iter().any(|txn| txn.time > midpoint_ns)
    };
    let before = committed_offsets(history, since_ns);
    let mut stalled = committed_offsets(history, end.time);
    stalled.retain(|key, offset| before.get(key).is_none_or(|earlier| *offset <= *earlier));
    !stalled.is_empty() && stalled.keys().all(was_only_aborted)
}

/// Returns the last committed offset of each partition that was observed until `time_ns`.
fn committed_offsets(history: &History, time_ns: u64) -> BTreeMap<String, i64> {
    let mut offsets = BTreeMap::new();
    let reads = history.observations::<CommittedOffsets>();
    for (_, read) in reads.take_while(|(op, _)| op.time <= time_ns) {
        offsets.extend(read.offsets);
    }
    offsets
}

/// Returns the completions before `end` of the transactions that processed records of a partition.
fn transactions_of<'a>(history: &'a History, key: &str, end: &Op) -> Vec<&'a Op> {
    let mut receivers = BTreeSet::new();
    let mut txns = Vec::new();
    for op in history.ops().iter().take_while(|op| op.index < end.index) {
        let ends_txn = [TXN, EMPTY_TXN].contains(&op.f.as_str()) && op.kind != OpType::Invoke;
        if !polled_records(op, key).is_empty() {
            receivers.insert(op.client.as_deref());
        } else if ends_txn && receivers.remove(&op.client.as_deref()) {
            // Only a member's first transaction after a poll covers that poll.
            txns.push(op);
        }
    }
    txns
}

/// Describes the `call` that a client library never returned from.
pub(super) fn blocked(call: &Op, kind: Option<CauseKind>) -> Finding {
    Finding {
        ops: vec![call.index],
        time_ns: call.time,
        message: format!(
            "{} began a {} at {}, and its client library never returned.",
            member(call),
            call.f,
            at(call)
        ),
        cause: Component::Unknown
            .because("The library may be stuck, or a broker may keep it waiting.")
            .through(kind),
        ..Finding::of(Anomaly::BlockedClient)
    }
}

/// Returns the producer's close, or the wait for writes despite full ISRs, that the scenario gave up on.
pub(super) fn find_producer(history: &History) -> Option<Finding> {
    let (end, reason) = ended_by(history, Stall::Producer)?;
    let mut calls = history.operations();
    if let Some(close) = calls.find(|call| call.f() == CLOSE && call.outcome() == Outcome::Info) {
        return Some(blocked(close.invocation, Some(CauseKind::InClose)));
    }
    let message = format!("The scenario gave up on the producer: {reason}.");
    let finding = Finding::from_events(Anomaly::StalledProducer, message, [end]);
    Some(finding.caused_by(
        Component::Unknown,
        "Every partition had a leader and a full ISR.",
    ))
}

/// Returns a producer's fatal error, if the `requests` prove that no response to it justifies that.
///
/// This covers the runs in which a fault of a node, or an exhausted limit, leaves `needless-fatal-error` open.
pub(super) fn find_fatal_error(history: &History, requests: &Requests) -> Option<Finding> {
    let (op, ProducerFailed { instance, error }) =
        history.observations::<ProducerFailed>().next()?;
    let own = requests.possibly_from(Some(&instance));
    let earlier = own.filter(|request| request.sent_ns <= op.time);
    let mut errors = earlier.filter_map(|request| request.received_error());
    if !requests.is_complete() || errors.any(|code| FATAL_ERRORS.contains(&code)) {
        return None;
    }
    let message = format!("Producer instance \"{instance}\" gave up: {error}.");
    let kind = CauseKind::UnjustifiedFatalError;
    let finding = Finding::from_events(Anomaly::StalledProducer, message, [op]);
    Some(
        finding
            .caused_by(Component::Client, kind.description())
            .through(kind),
    )
}

/// Returns the end of the scenario and what had stalled, unless a producer's fatal error came first.
pub fn scenario_stall(history: &History) -> Option<(&Op, Stall)> {
    let ops = history.ops().iter();
    ops.take_while(|op| !ProducerFailed::is(op))
        .find_map(|op| Some((op, ScenarioIncomplete::from_op(op)?.stall?)))
}

/// Returns the end of the scenario and its reason, if `stall` ended it.
fn ended_by(history: &History, stall: Stall) -> Option<(&Op, String)> {
    let (op, _) = scenario_stall(history).filter(|(_, found)| *found == stall)?;
    Some((op, ScenarioIncomplete::from_op(op)?.reason))
}

/// Returns a cause if every transaction failed during the wait that timed out at `end`. One successful
/// transaction, on any partition, leaves the cause open.
fn cause_kind(history: &History, end: &Op) -> Option<CauseKind> {
    let since_ns = wait_start_ns(history, end);
    let ops = history.ops().iter();
    let ops = ops.filter(|op| op.f == TXN && op.time >= since_ns && op.index < end.index);
    let has = |kind: OpType| ops.clone().any(|op| op.kind == kind);
    let have_failed = !has(OpType::Ok) && (has(OpType::Fail) || has(OpType::Info));
    have_failed.then_some(CauseKind::FailedTransactions)
}
