//! How far a clock may be changed.

use std::ops::RangeInclusive;

/// Rates in per mille for which the library's arithmetic does not overflow.
pub(crate) const RATES: RangeInclusive<u32> = 100..=1_000_000;

/// Ten years. The library recognizes wall clock deadlines by their magnitude.
pub(crate) const MAX_OFFSET_MS: u64 = 10 * 365 * 24 * 3_600_000;
