//! Units of time. Every time in a history is in nanoseconds since the start of the run.

use std::ops::RangeInclusive;

pub(crate) const MILLISECOND_NS: u64 = 1_000_000;
pub(crate) const SECOND_NS: u64 = 1_000_000_000;

/// A period of a run, including both of its ends.
pub(crate) type Period = RangeInclusive<u64>;

/// Converts a duration that was read from a history, and may therefore be arbitrarily large.
pub(crate) fn ms_to_ns(ms: u64) -> u64 {
    ms.saturating_mul(MILLISECOND_NS)
}
