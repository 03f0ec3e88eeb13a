//! Linearizable reads without log entries (Ongaro's thesis, section 6.4).
//!
//! The leader confirms its leadership with a round of messages sent after the read arrived, or
//! relies on a lease.

use super::{Raft, Role};

/// Leases tolerate a relative clock drift of one over this value.
const CLOCK_DRIFT: u64 = 10;

/// A replication round that a majority must acknowledge before a read is served.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Round(u64);

impl Round {
    pub(super) fn new(number: u64) -> Self {
        Self(number)
    }
}

impl Raft {
    /// Returns `true` if this voter is the leader and has committed an entry in its term.
    #[must_use]
    pub(crate) fn can_serve_reads(&self) -> bool {
        self.is_leader() && self.log.term_at(self.commit) == Some(self.hard.term)
    }

    /// Returns the round that confirms leadership for a read that starts now. Returns `None` unless
    /// this voter is the leader and has committed an entry in its term.
    pub(crate) fn request_read_round(&mut self) -> Option<Round> {
        self.can_serve_reads().then(|| {
            self.requested_round = self.round + 1;
            Round(self.requested_round)
        })
    }

    /// Returns `true` if a majority has acknowledged `round` or a later one.
    #[must_use]
    pub(crate) fn is_confirmed(&self, round: Round) -> bool {
        self.majority_value(u64::MAX, |peer| peer.acked_round)
            .is_some_and(|acked| acked >= round.0)
    }

    /// Returns `true` if a majority acknowledged this leader too recently to have voted for another
    /// (thesis, section 6.4.1).
    #[must_use]
    pub(crate) fn holds_lease(&self, now_ms: u64) -> bool {
        let timeout = self.timers.election_timeout_ms;
        let lease = timeout - timeout / CLOCK_DRIFT;
        self.log.term_at(self.commit) == Some(self.hard.term)
            && self
                .majority_value(now_ms, |peer| peer.acked_send_ms)
                .is_some_and(|sent_ms| now_ms < sent_ms + lease)
    }

    /// Denies votes for one election timeout. PreVote does not protect the lease, because a voter
    /// may acknowledge the leader between its pre-vote and its vote.
    pub(super) fn extend_lease_guard(&mut self, now_ms: u64) {
        if self.guards_leases {
            self.lease_guard_until_ms = now_ms + self.timers.election_timeout_ms;
        }
    }

    /// Returns the largest value that a majority has reached, using `own` for this voter.
    fn majority_value(&self, own: u64, value: impl Fn(&super::Progress) -> u64) -> Option<u64> {
        let Role::Leader { peers } = &self.role else {
            return None;
        };
        let mut all: Vec<u64> = peers.values().map(value).chain([own]).collect();
        all.sort_unstable_by(|a, b| b.cmp(a));
        all.get(self.majority() - 1).copied()
    }
}
