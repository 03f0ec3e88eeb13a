//! Finds a group that has members and records to read, and commits nothing.
//!
//! A standstill of about 30 s is a stall if an open transaction holds the group back, or if the group has been
//! seen to commit more often. It does not count if an earlier pause was about half as long or longer. Without
//! an open transaction, it also does not count if the log is quiet and no more offsets are left than the group
//! has committed in one step, because those can all be transaction markers or aborted records.

use std::ops::Range;

use plimsoll_checkers::history::events::{GroupStall, OffsetChange};

use super::Round;
use super::rhythm::LONG_SILENCE_ROUNDS;

/// The present standstill of one group in one partition.
#[derive(Debug, Default)]
pub(super) struct Stall {
    rounds: usize,
    /// The end of its first round.
    since_ns: u64,
    /// The high watermark in that round.
    first_end: i64,
    /// Its newest state, once it has been reported.
    reported: Option<GroupStall>,
}

impl Stall {
    /// Returns whether it is about to be long enough to count.
    pub fn is_due(&self) -> bool {
        self.rounds + 1 >= LONG_SILENCE_ROUNDS
    }

    /// Returns whether a log that ends at `end` has been written to since the standstill began.
    pub fn has_grown(&self, end: i64) -> bool {
        self.rounds > 0 && end > self.first_end
    }

    pub fn is_reported(&self) -> bool {
        self.reported.is_some()
    }

    /// Adds a round in which the group left these `offsets` waiting. A long standstill is a stall if an
    /// `open_transaction` explains it, or if it `is_unusual` for the group. Returns the first warning.
    pub fn extend(
        &mut self,
        offsets: Range<i64>,
        open_transaction: Option<i64>,
        is_unusual: bool,
        round: Round,
    ) -> Option<OffsetChange> {
        if self.rounds == 0 {
            (self.since_ns, self.first_end) = (round.end_ns, offsets.end);
        }
        self.rounds += usize::from(!round.is_final);
        if self.rounds < LONG_SILENCE_ROUNDS || open_transaction.is_none() && !is_unusual {
            return None;
        }
        let stall = GroupStall {
            offsets,
            duration_ns: round.start_ns.saturating_sub(self.since_ns),
            open_transaction,
        };
        let is_first = self.reported.replace(stall.clone()).is_none();
        is_first.then_some(OffsetChange::Stalled(stall))
    }

    /// Ends the standstill. Returns an event that the group has resumed, if a stall was reported.
    pub fn end(&mut self) -> Option<OffsetChange> {
        let was_reported = std::mem::take(self).is_reported();
        was_reported.then_some(OffsetChange::Resumed)
    }

    /// Returns the stall so far, because the partition will not be polled again.
    pub fn finish(&self) -> Option<OffsetChange> {
        self.reported.clone().map(OffsetChange::Stalled)
    }
}
