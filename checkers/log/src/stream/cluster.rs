//! Tracks faults and leaders, and counts acknowledgments per fault window.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::Op;
use plimsoll_checkers_core::timeline::TimelineBuilder;

use crate::measures::CumulativeCount;

/// The cluster state that nemesis operations have recorded so far.
#[derive(Debug)]
pub(super) struct ClusterState {
    pub timeline: TimelineBuilder,
    /// The time and success of the last settle phase.
    pub settled: Option<(u64, bool)>,
}

impl ClusterState {
    pub(super) fn new(timeline: TimelineBuilder) -> Self {
        Self {
            timeline,
            settled: None,
        }
    }

    /// Processes one nemesis operation.
    pub(super) fn observe(&mut self, op: &Op, acks: &mut AckCounter) {
        if self.timeline.observe(op) {
            acks.snapshot(op.time);
        }
    }
}

/// Counts acknowledgments, with a snapshot at the start and end of each fault.
#[derive(Debug, Clone, Default)]
pub(super) struct AckCounter {
    count: u64,
    /// The time of the latest acknowledgment.
    last: u64,
    /// The number of acknowledgments strictly before `last`.
    before_last: u64,
    /// The counts strictly before, and up to and including, each snapshot time.
    snapshots: BTreeMap<u64, (u64, u64)>,
    last_snapshot: Option<u64>,
}

impl AckCounter {
    /// Records an acknowledgment. Times must not decrease.
    #[inline]
    pub(super) fn record(&mut self, time: u64) {
        if time != self.last {
            (self.last, self.before_last) = (time, self.count);
        }
        self.count += 1;
        if self.last_snapshot == Some(time) {
            self.snapshot(time);
        }
    }

    #[cold]
    fn snapshot(&mut self, time: u64) {
        let before = if self.last == time {
            self.before_last
        } else {
            self.count
        };
        self.snapshots.insert(time, (before, self.count));
        self.last_snapshot = Some(time);
    }
}

impl CumulativeCount for AckCounter {
    fn before(&self, ns: u64) -> u64 {
        self.snapshots.get(&ns).map_or(0, |&(before, _)| before)
    }

    fn until(&self, ns: u64) -> u64 {
        self.snapshots
            .get(&ns)
            .map_or(self.count, |&(_, until)| until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_acks_that_coincide_with_a_snapshot() {
        let mut acks = AckCounter::default();
        let times = [0, 3, 5, 5, 5, 6, 9, 9];
        for (at, &time) in times.iter().enumerate() {
            if at == 3 {
                acks.snapshot(5);
            }
            if at == 6 {
                acks.snapshot(7);
            }
            acks.record(time);
        }
        acks.snapshot(9);
        for time_ns in [5, 7, 9] {
            assert_eq!(acks.before(time_ns), times.before(time_ns), "{time_ns}");
            assert_eq!(acks.until(time_ns), times.until(time_ns), "{time_ns}");
        }
    }
}
