//! Adapts the steps with which `broker-crash` holds back replication until the leader acknowledges a write.

use plimsoll_nemesis::schedule::script::{Action, Condition, Span, Step};
use plimsoll_systems::Protocol;

use crate::capabilities::Capabilities;
use crate::options::{Acks, Options};

/// The name of the fault in the incident.
const FAULT_NAME: &str = "replication-hold";
/// About as long as the hold lasts with acks=1, so that the downtimes of both can be compared. It is
/// enough to expose a broker that acknowledges too early.
const WITHOUT_ACKNOWLEDGMENT: Span = Span::Millis(40);

/// Removes the hold where it does not apply, and shortens it where no acknowledgment will end it.
pub(super) fn adapt(
    steps: &mut Vec<Step>,
    options: &Options,
    speaks: Protocol,
    cluster: &Capabilities,
) {
    // Other systems can detect a crash by a closed connection, which the hold would hide.
    let is_kafka_log = options.workload.is_log() && speaks == Protocol::Kafka;
    if !is_kafka_log || options.replication_factor == 1 || cluster.is_shared {
        steps.retain(|step| !is_part_of_hold(&step.action));
    } else if waits_for_followers(options) {
        for Step { action, .. } in steps {
            if let Action::Wait(wait) = action
                && matches!(wait.condition, Condition::AcknowledgedBy(_))
            {
                wait.timeout = Some(WITHOUT_ACKNOWLEDGMENT);
            }
        }
    }
}

fn is_part_of_hold(action: &Action) -> bool {
    match action {
        Action::Inject { name, .. } => name.as_deref() == Some(FAULT_NAME),
        Action::Wait(wait) => matches!(wait.condition, Condition::AcknowledgedBy(_)),
        _ => false,
    }
}

fn waits_for_followers(options: &Options) -> bool {
    let mode = options.mode.properties;
    if mode.has_isr {
        options.acks == Acks::All
    } else {
        !mode.acknowledges_alone
    }
}
