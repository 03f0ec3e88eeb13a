//! Detects outages in a stream of requests and responses.
//!
//! An outage is a wait of at least [`MIN_OUTAGE_NS`] without a success. It starts at the first
//! unserved request, or at the previous success if other requests were pending then. It ends at the
//! next success, or at the last failure if there is none. Idle time after a success is not an
//! outage.
//!
//! The wait for the first success is startup time (connections, metadata, JVM warm-up). It counts
//! only from the first fault on, unless no request ever succeeds.

use std::collections::BTreeMap;

use crate::timeline::FaultWindow;

/// Shorter waits are latency, not unavailability.
pub const MIN_OUTAGE_NS: u64 = 500_000_000;

/// Outages (from, to) in nanoseconds, in order.
pub type Spans = Vec<(u64, u64)>;

/// The outages of each partition that could have had one. A store without partitions has a single entry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartitionOutages(pub BTreeMap<String, Spans>);

impl PartitionOutages {
    /// Returns the largest total downtime of a partition in milliseconds, or `None` if there is no partition.
    pub fn worst_ms(&self) -> Option<u64> {
        let total_ns = |spans: &Spans| spans.iter().map(|(from, to)| to - from).sum::<u64>();
        Some(self.0.values().map(total_ns).max()? / 1_000_000)
    }
}

/// When writes and reads were not served.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outages {
    /// The times in which writes were attempted and none succeeded.
    pub writes: PartitionOutages,
    /// The same for reads. For a consumer group, the times in which input waited for a commit.
    pub reads: PartitionOutages,
}

/// Tracks the outages of one kind of request to one partition.
#[derive(Debug, Clone, Default)]
pub struct OutageTracker {
    pending: u64,
    /// The start of the current wait for a success.
    waiting_since: Option<u64>,
    last_failure: u64,
    /// From the first request to the first success.
    startup: Option<(u64, u64)>,
    spans: Spans,
}

impl OutageTracker {
    /// Records a request.
    #[inline]
    pub fn request(&mut self, time: u64) {
        self.pending += 1;
        self.waiting_since = Some(self.waiting_since.map_or(time, |since| since.min(time)));
    }

    /// Records a successful completion.
    #[inline]
    pub fn succeed(&mut self, time: u64) {
        self.pending = self.pending.saturating_sub(1);
        match self.startup {
            Some(_) => self.end_span(time),
            None => self.startup = Some((self.waiting_since.unwrap_or(time), time)),
        }
        self.waiting_since = (self.pending > 0).then_some(time);
    }

    /// Records a failed or indeterminate completion.
    pub fn fail(&mut self, time: u64) {
        self.pending = self.pending.saturating_sub(1);
        self.last_failure = time;
    }

    /// Returns the time of the last completion, if it was a failure and no request is pending.
    #[inline]
    pub(super) fn idle_after_failure(&self) -> Option<u64> {
        (self.pending == 0 && self.waiting_since.is_some()).then_some(self.last_failure)
    }

    /// Returns the time of the last failure, if no request has succeeded since the wait for it began.
    pub(super) fn last_unserved(&self) -> Option<u64> {
        let since = self.waiting_since?;
        (self.last_failure > since).then_some(self.last_failure)
    }

    /// Returns all outages. `faults` must be sorted by start time.
    pub fn finish(mut self, faults: &[FaultWindow]) -> Spans {
        self.end_span(self.last_failure);
        if let (Some((requested, served)), Some(fault)) = (self.startup, faults.first()) {
            let from = requested.max(fault.from_ns);
            if served.saturating_sub(from) >= MIN_OUTAGE_NS {
                self.spans.insert(0, (from, served));
            }
        }
        self.spans
    }

    #[inline]
    fn end_span(&mut self, to: u64) {
        if let Some(from) = self.waiting_since
            && to.saturating_sub(from) >= MIN_OUTAGE_NS
        {
            self.spans.push((from, to));
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::history::{Op, OpType, Process, Value};

    const S: u64 = 1_000_000_000;

    fn fault_at(time: u64) -> Vec<FaultWindow> {
        let installed = Value::Other(json!({"phase": "installed"}));
        let mut op = Op::new(Process::Nemesis, OpType::Info, "pause", installed);
        op.time = time;
        Vec::from_iter(FaultWindow::from_op(&op))
    }

    #[test]
    fn the_wait_for_the_first_success_counts_only_from_the_first_fault() {
        let mut outages = OutageTracker::default();
        outages.request(0);
        outages.succeed(3 * S);
        outages.request(5 * S);
        outages.succeed(7 * S);
        let later = (5 * S, 7 * S);
        assert_eq!(outages.clone().finish(&[]), [later]);
        assert_eq!(outages.clone().finish(&fault_at(4 * S)), [later]);
        assert_eq!(outages.finish(&fault_at(S)), [(S, 3 * S), later]);
    }

    #[test]
    fn a_partition_that_never_serves_is_unavailable_throughout() {
        let mut outages = OutageTracker::default();
        outages.request(0);
        outages.fail(3 * S);
        assert_eq!(outages.finish(&[]), [(0, 3 * S)]);
    }
}
