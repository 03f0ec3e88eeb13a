//! Describes clients that a scenario waited for in vain, although the cluster had recovered.

use super::violation::Violation;
use crate::attribution::{Component, Mechanism};
use crate::history::events::{ScenarioIncomplete, StepDone};
use crate::history::txn::TXN;
use crate::history::{History, Op, OpType};

/// The name under which such a wait is explained.
pub const STALLED_CONSUMERS: &str = "stalled-consumers";
/// The same for the producer of a client library.
pub const STALLED_PRODUCER: &str = "stalled-producer";

/// Returns the wait for consumers that ended the scenario, if one did.
pub(super) fn find(history: &History) -> Option<Violation> {
    let mut ends = history.observations::<ScenarioIncomplete>();
    let (end, ScenarioIncomplete { reason, .. }) = ends.find(|(_, it)| it.is_consumer_stall)?;
    Some(Violation {
        anomaly: STALLED_CONSUMERS.to_owned(),
        key: String::new(),
        values: Vec::new(),
        ops: vec![end.index],
        time_ns: end.time,
        message: format!("The scenario gave up on the consumers: {reason}."),
        attribution: Component::Unknown
            .because("A library and a coordinator can both stall consumers.")
            .through(mechanism(history, end)),
    })
}

/// Returns the wait for writes that ended the scenario despite full ISRs, if one did.
pub(super) fn find_producer(history: &History) -> Option<Violation> {
    let mut ends = history.observations::<ScenarioIncomplete>();
    let (end, ScenarioIncomplete { reason, .. }) = ends.find(|(_, it)| it.is_producer_stall)?;
    Some(Violation {
        anomaly: STALLED_PRODUCER.to_owned(),
        key: String::new(),
        values: Vec::new(),
        ops: vec![end.index],
        time_ns: end.time,
        message: format!("The scenario gave up on the producer: {reason}."),
        attribution: Component::Unknown.because("Every partition had a leader and a full ISR."),
    })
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
