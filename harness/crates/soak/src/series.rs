//! Summarizes a time series in bounded memory.

use plimsoll_console::numbers::median;

const SAMPLES_MAX: usize = 1024;

/// A series with exact first, last and maximum values. Long series are downsampled for the median.
#[derive(Clone, Debug, Default)]
pub(crate) struct Series {
    first: Option<u64>,
    last: u64,
    max: u64,
    count: u64,
    /// Each halving doubles the distance between samples.
    halvings: u32,
    samples: Vec<u64>,
}

/// The summary of a [`Series`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub(crate) struct SeriesStats {
    pub first: u64,
    pub median: u64,
    pub last: u64,
    pub max: u64,
}

impl Series {
    pub(crate) fn add(&mut self, value: u64) {
        self.first.get_or_insert(value);
        self.last = value;
        self.max = self.max.max(value);
        if self.count.is_multiple_of(1 << self.halvings) {
            self.samples.push(value);
        }
        self.count += 1;
        if self.samples.len() > SAMPLES_MAX {
            self.halvings += 1;
            self.samples = self.samples.iter().copied().step_by(2).collect();
        }
    }

    pub(crate) fn stats(&self) -> Option<SeriesStats> {
        let mut sorted = self.samples.clone();
        sorted.sort_unstable();
        Some(SeriesStats {
            first: self.first?,
            median: median(&sorted)?,
            last: self.last,
            max: self.max,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_of_two_is_their_mean() {
        let mut series = Series::default();
        series.add(10);
        series.add(20);
        assert_eq!(series.stats().map(|stats| stats.median), Some(15));
    }

    #[test]
    fn a_long_series_has_exact_extremes_and_an_approximate_median() {
        let mut series = Series::default();
        assert_eq!(series.stats(), None);
        for value in 0..100_000 {
            series.add(value);
        }
        let stats = series.stats().expect("values");
        assert_eq!((stats.first, stats.last, stats.max), (0, 99_999, 99_999));
        assert!((48_000..52_000).contains(&stats.median), "{stats:?}");
        assert!(series.samples.len() <= SAMPLES_MAX);
    }
}
