//! Consumer lag: the number of input records above the committed offsets.

use plimsoll_checkers_core::history::History;
use plimsoll_checkers_core::history::pipeline::{
    CommittedOffsets, EndOffsets, Observation, Offsets,
};

/// Returns the time in nanoseconds and the total lag of each observation that shows a commit.
pub fn lag_series(history: &History) -> Vec<(u64, u64)> {
    let mut ends = Offsets::new();
    let mut series = Vec::new();
    for op in history.ops() {
        if let Some(observed) = EndOffsets::from_op(op) {
            ends.extend(observed.hw);
        } else if let Some(commit) = CommittedOffsets::from_op(op)
            && let Some(lag) = total(&commit.offsets, &ends)
        {
            series.push((op.time, lag));
        }
    }
    series
}

/// Returns the largest total lag, or `None` if no commit was observed.
pub(super) fn max(history: &History) -> Option<u64> {
    lag_series(history).into_iter().map(|(_, lag)| lag).max()
}

/// Sums the lag of the partitions that have both a commit and an end offset. Returns `None` if none has.
fn total(committed: &Offsets, ends: &Offsets) -> Option<u64> {
    let committed = committed.iter().filter(|(_, offset)| **offset >= 0);
    let lags = committed.filter_map(|(partition, offset)| {
        // The end offset was read earlier, so the commit can be past it.
        let lag = ends.get(partition)?.saturating_sub(*offset).max(0);
        Some(lag.unsigned_abs())
    });
    lags.reduce(u64::saturating_add)
}
