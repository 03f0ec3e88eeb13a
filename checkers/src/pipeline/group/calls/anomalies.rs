//! The names and definitions of the anomalies.

use crate::anomalies::client_crash;
use crate::pipeline::group::{stuck_partition, two_owners, unowned_partition};

pub(super) const SKIP: &str = "position-skip";
pub(super) const REWIND: &str = "position-rewind";
pub(super) const WRONG_RECORD: &str = "wrong-record";
pub(super) const PAUSED_DELIVERY: &str = "paused-delivery";
pub(super) const UNASSIGNED_DELIVERY: &str = "unassigned-delivery";
pub(super) const UNSUBSCRIBED_DELIVERY: &str = "unsubscribed-delivery";
pub(super) const WRONG_POSITION: &str = "wrong-position";
pub(super) const WRONG_COMMITTED: &str = "wrong-committed-offset";
pub(super) const BLOCKED_CALL: &str = "blocked-call";
pub(super) const CLIENT_CRASH: &str = client_crash::NAME;

/// The anomalies of a client that waits for a partition's leader.
pub(super) const STALLS: [&str; 2] = [stuck_partition::NAME, BLOCKED_CALL];

/// The anomalies that do not follow from reused offsets or vanished commits.
pub(super) const NEVER_PERMITTED: [&str; 6] = [
    PAUSED_DELIVERY,
    UNASSIGNED_DELIVERY,
    UNSUBSCRIBED_DELIVERY,
    BLOCKED_CALL,
    CLIENT_CRASH,
    unowned_partition::NAME,
];

#[rustfmt::skip]
pub(super) const DEFINITIONS: [(&str, &str); 13] = [
    (SKIP, "a member received a later record than its calls allow"),
    (REWIND, "a member received an earlier record than its calls allow"),
    (WRONG_RECORD, "a member received a record that was not written at that offset"),
    (PAUSED_DELIVERY, "a paused partition delivered records"),
    (UNASSIGNED_DELIVERY, "a partition that is not assigned delivered records"),
    (UNSUBSCRIBED_DELIVERY, "a topic kept delivering records long after it left the subscription"),
    (WRONG_POSITION, "the library reported a position that the member does not have"),
    (WRONG_COMMITTED, "the committed offset is not that of the last commit"),
    (BLOCKED_CALL, "a call did not return long after all faults were healed"),
    (CLIENT_CRASH, "a member's process exited by itself"),
    (two_owners::NAME, two_owners::DEFINITION),
    (unowned_partition::NAME, unowned_partition::DEFINITION),
    (stuck_partition::NAME, stuck_partition::DEFINITION),
];
