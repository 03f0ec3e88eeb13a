//! Adapts the steps with which `broker-crash` holds back replication until the leader acknowledges a write.
//!
//! With `acks=1`, the leader is killed as soon as it has acknowledged a new write. With `acks=all`, no
//! acknowledgment can come, so the kill follows after a moment.

use plimsoll_nemesis::faults::Plane;
use plimsoll_nemesis::schedule::script::{Action, Condition, Span, Step};
use plimsoll_systems::Protocol;

use crate::capabilities::Capabilities;
use crate::options::Options;
use crate::scenario::Scenario;

/// About as long as the hold lasts with acks=1, so that the downtimes of both can be compared. It is
/// enough to expose a broker that acknowledges too early.
const WITHOUT_ACKNOWLEDGMENT: Span = Span::Millis(40);

impl Scenario {
    /// Returns whether this incident holds back replication for a moment, so that its crash hits records at risk.
    pub fn holds_replication(&self) -> bool {
        self.steps.iter().any(|step| is_part_of_hold(&step.action))
    }
}

/// Removes the hold where it does not apply, and shortens it where no acknowledgment will end it.
pub(super) fn adapt(
    steps: &mut Vec<Step>,
    options: &Options,
    speaks: Protocol,
    cluster: &Capabilities,
) {
    // Other systems can detect a crash by a closed connection, which the hold would hide.
    let is_kafka_log = options.workload.is_log() && speaks == Protocol::Kafka;
    let replication = options.mode.properties.log.unwrap_or_default();
    if !is_kafka_log || options.replication_factor == 1 || cluster.is_shared {
        steps.retain(|step| !is_part_of_hold(&step.action));
    } else if replication.waits_for_followers(options.acks) {
        for Step { action, .. } in steps {
            if let Action::Wait(wait) = action
                && matches!(wait.condition, Condition::AcknowledgedBy(_))
            {
                wait.timeout = Some(WITHOUT_ACKNOWLEDGMENT);
            }
        }
    }
}

/// Returns whether `action` belongs to the replication hold. Only an optional replication fault
/// does: an incident about lagging followers has a required one, which must stay.
fn is_part_of_hold(action: &Action) -> bool {
    match action {
        Action::Inject {
            fault, is_optional, ..
        } => *is_optional && fault.plane() == Some(Plane::Replication),
        Action::Wait(wait) => matches!(wait.condition, Condition::AcknowledgedBy(_)),
        _ => false,
    }
}
