//! The running counts of the streaming checker.

use plimsoll_checkers_core::measures::LatencyHistogram;

use super::cluster::AckCounter;
use crate::measures::Measures;

/// The counts so far.
#[derive(Default)]
pub(super) struct Tally {
    pub attempted: u64,
    acked: u64,
    pub failed: u64,
    pub unacknowledged: u64,
    pub lost: u64,
    pub reads: u64,
    pub missing_unacknowledged: u64,
    pub late: u64,
    pub stale_reads: u64,
    /// The number of consumer reads that could have refuted linearizability.
    pub refutable_reads: u64,
    pub refuted: bool,
    pub read_unacknowledged: bool,
    latencies: LatencyHistogram,
    pub acks: AckCounter,
}

impl Tally {
    /// Records an acknowledgment at `time` for a send that started at `invoked`, in nanoseconds.
    #[inline]
    pub(super) fn acked(&mut self, invoked: u64, time: u64) {
        self.acked += 1;
        self.latencies.record(time.saturating_sub(invoked));
        self.acks.record(time);
    }

    #[inline]
    pub(super) fn consumed(&mut self, hw: i64, has_records: bool) {
        self.refutable_reads += u64::from(hw >= 0 || has_records);
    }

    pub(super) fn nothing_was_tested(&self) -> bool {
        self.attempted + self.reads == 0 || (self.acked == 0 && !self.read_unacknowledged)
    }

    /// Returns the measurements, assuming that no record was duplicated.
    pub(super) fn measures(self) -> Measures {
        let determinate = self.acked + self.failed + self.unacknowledged;
        Measures {
            attempted: self.attempted,
            acked: self.acked,
            failed: self.failed,
            indeterminate: self.attempted.saturating_sub(determinate),
            unacknowledged: self.unacknowledged,
            missing_unacknowledged: self.missing_unacknowledged,
            lost_acked: self.lost,
            late: self.late,
            stale_reads: self.stale_reads,
            reads: self.reads,
            latency_ms: self.latencies.measure(),
            ..Measures::default()
        }
    }
}
