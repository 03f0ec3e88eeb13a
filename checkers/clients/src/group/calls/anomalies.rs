//! The names and definitions of the anomalies.

use plimsoll_checkers_core::finding::Anomaly;

use crate::group::{stuck_partition, two_owners, unowned_partition};

/// The anomalies of a client that waits for a partition's leader.
pub(super) const STALLS: [Anomaly; 2] = [Anomaly::StuckPartition, Anomaly::BlockedCall];

/// The anomalies that do not follow from reused offsets or vanished commits.
pub(super) const NEVER_PERMITTED: [Anomaly; 5] = [
    Anomaly::PausedDelivery,
    Anomaly::UnassignedDelivery,
    Anomaly::UnsubscribedDelivery,
    Anomaly::BlockedCall,
    Anomaly::UnownedPartition,
];

#[rustfmt::skip]
pub(super) const DEFINITIONS: [(Anomaly, &str); 13] = [
    (Anomaly::PositionSkip, "a member received a later record than its calls allow"),
    (Anomaly::PositionRewind, "a member received an earlier record than its calls allow"),
    (Anomaly::WrongRecord, "a member received a record that was not written at that offset"),
    (Anomaly::PausedDelivery, "a paused partition delivered records"),
    (Anomaly::UnassignedDelivery, "a partition that is not assigned delivered records"),
    (Anomaly::UnsubscribedDelivery, "a topic kept delivering records long after it left the subscription"),
    (Anomaly::WrongPosition, "the library reported a position that the member does not have"),
    (Anomaly::WrongCommittedOffset, "the committed offset is not that of the last commit"),
    (Anomaly::BlockedCall, "a call did not return long after all faults were healed"),
    (Anomaly::ClientCrash, "a member's process exited by itself"),
    (Anomaly::TwoOwners, two_owners::DEFINITION),
    (Anomaly::UnownedPartition, unowned_partition::DEFINITION),
    (Anomaly::StuckPartition, stuck_partition::DEFINITION),
];
