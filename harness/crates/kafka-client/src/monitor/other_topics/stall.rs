//! Finds a group that has records to read and commits nothing, or has lost its members.
//!
//! With members, a standstill of about 30 s is a stall if an open transaction holds the group back, or if the
//! group has been seen to commit more often. It does not count if an earlier pause was about half as long or
//! longer. Without an open transaction, it also does not count if the log is quiet and no more offsets are left
//! than the group has committed in one step, because those can all be transaction markers or aborted records.
//! A group that has not been seen to commit twice gets about 70 s.
//!
//! Without members, it counts if the group was reading at the start of the watch, or has committed regularly
//! since. A group that a job joins now and then has done neither. If its members had been waiting for records, it
//! counts even while there are none. Members that leave as soon as they reach the end have finished a job.
//! It does not count either if the members keep coming back, and have not stayed away for unusually long.

use plimsoll_checkers::history::events::Symptom;

use super::Round;
use super::rhythm::{LONG_SILENCE_ROUNDS, is_reportable};
use super::stoppages::Stop;

/// The present standstill of one group in one partition.
#[derive(Debug, Default)]
pub(super) struct Stall {
    rounds: usize,
    /// The end of its first round.
    since_ns: u64,
    /// The high watermark in that round.
    first_end: i64,
    /// What its last round showed, once it counts.
    symptom: Option<Symptom>,
}

impl Stall {
    /// Returns whether it is about to be long enough to count, in a round that `is_final` or not.
    pub fn is_due(&self, is_final: bool) -> bool {
        is_reportable(self.rounds + 1, is_final)
    }

    /// Returns whether it has outlasted an ordinary failover.
    pub fn is_long(&self) -> bool {
        self.rounds >= LONG_SILENCE_ROUNDS
    }

    /// Returns whether a log that ends at `end` has been written to since the standstill began.
    pub fn has_grown(&self, end: i64) -> bool {
        self.rounds > 0 && end > self.first_end
    }

    /// Adds a round in which the group stood still in a log with this `end`.
    pub fn extend(&mut self, end: i64, round: Round) {
        if self.rounds == 0 {
            (self.since_ns, self.first_end) = (round.end_ns, end);
        }
        self.rounds += usize::from(!round.is_final);
    }

    /// Notes why the standstill is not normal for the group. Once it counts, only a commit ends it.
    pub fn explain(&mut self, symptom: Symptom, round: Round) {
        if is_reportable(self.rounds, round.is_final) {
            self.symptom = Some(symptom);
        }
    }

    pub fn stop(&self) -> Option<Stop> {
        Some(Stop::new(self.symptom.clone()?, self.since_ns))
    }
}
