//! Leader state: follower progress, the pending ISR change and waiting produce requests.

use std::collections::BTreeMap;

use super::produce::Waiters;
use crate::core::ids::NodeId;

/// The state of a leader, reset for each leader epoch.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaderState {
    /// The start offset of the epoch.
    pub epoch_start: i64,
    pub followers: BTreeMap<NodeId, FollowerProgress>,
    pub pending_isr: Option<PendingIsr>,
    pub next_isr_check_ms: u64,
    /// The time of the next ISR expansion check.
    pub next_join_ms: u64,
    pub waiting: Waiters,
}

impl LeaderState {
    /// Returns `true` if an ISR change is pending or a follower is not at `written_end`.
    pub(crate) fn has_pending_timer(&self, written_end: i64) -> bool {
        let lags = |progress: &FollowerProgress| progress.leo != written_end;
        self.pending_isr.is_some() || self.followers.values().any(lags)
    }
}

/// The leader's view of a follower in the current epoch.
#[derive(Clone, Copy, Debug)]
pub(super) struct FollowerProgress {
    /// The follower's log end offset, or -1 before its first fetch in this epoch.
    pub leo: i64,
    pub broker_epoch: u64,
    /// The last time at which the follower was fully caught up.
    pub caught_up_ms: u64,
    /// The leader's log end offset at the follower's last fetch.
    pub leader_leo_at_fetch: i64,
    pub fetched_ms: u64,
}

/// An ISR change that has no definitive result yet.
#[derive(Clone, Debug)]
pub(super) struct PendingIsr {
    /// The proposed ISR as `(node, broker epoch)`.
    pub isr: Vec<(NodeId, u64)>,
    /// All members proposed at this partition epoch. The controller may have accepted any of them.
    pub maximal: Vec<NodeId>,
    /// Whether the change applies before confirmation. Set only by an injected bug.
    pub applies_unconfirmed: bool,
    /// The number of attempts. A rejection is definitive only after a single attempt.
    pub sent: u32,
    /// The time of the next attempt, or `None` while a request is in flight.
    pub retry_at_ms: Option<u64>,
}
