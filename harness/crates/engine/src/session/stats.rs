//! Running counts for the progress line and scenario steps. Reports compute theirs from the
//! history.

use plimsoll_checkers::history::Outcome;

/// Operation and fault counts since the start of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stats {
    /// Acknowledged writes.
    pub acked: u64,
    /// Writes that were definitely not applied.
    pub failed: u64,
    /// Writes with an unknown outcome.
    pub indeterminate: u64,
    /// Completed reads.
    pub reads: u64,
    /// Faults injected and verified.
    pub faults: u64,
    /// Faults that are currently active.
    pub active_faults: u64,
}

impl Stats {
    /// Counts a completed write.
    pub fn count_send(&mut self, outcome: Outcome) {
        match outcome {
            Outcome::Ok => self.acked += 1,
            Outcome::Fail => self.failed += 1,
            Outcome::Info => self.indeterminate += 1,
        }
    }
}
