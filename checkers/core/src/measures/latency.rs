//! Latency quantiles of acknowledged writes.

use serde::{Deserialize, Serialize};

use crate::statistics::nearest_rank;

/// The upper bound of the histogram, in microseconds. Longer latencies are stored individually.
const HISTOGRAM_LIMIT_US: u64 = 1 << 20;

/// Latency [quantiles](crate::statistics::quantile) in milliseconds. All are `None` if nothing was
/// acknowledged.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Latency {
    /// The median.
    pub p50: Option<f64>,
    /// The 99th percentile.
    pub p99: Option<f64>,
    /// The maximum.
    pub max: Option<f64>,
}

/// An exact latency histogram with microsecond resolution.
#[derive(Debug, Clone, Default)]
pub struct LatencyHistogram {
    /// The number of samples for each microsecond.
    counts: Vec<u32>,
    /// The rare samples beyond the histogram's range.
    long_us: Vec<u64>,
    count: u64,
}

impl LatencyHistogram {
    /// Records one sample.
    #[inline]
    pub fn record(&mut self, latency_ns: u64) {
        let us = latency_ns / 1000;
        self.count += 1;
        match self.counts.get_mut(us as usize) {
            Some(count) => *count += 1,
            None => self.record_out_of_range(us),
        }
    }

    #[cold]
    fn record_out_of_range(&mut self, us: u64) {
        if us >= HISTOGRAM_LIMIT_US {
            self.long_us.push(us);
            return;
        }
        let len = (us as usize + 1).next_power_of_two();
        self.counts.resize(len, 0);
        self.counts[us as usize] += 1;
    }

    /// Returns the quantiles of the recorded samples.
    pub fn measure(mut self) -> Latency {
        self.long_us.sort_unstable();
        Latency {
            p50: self.quantile(0.5),
            p99: self.quantile(0.99),
            max: self.quantile(1.0),
        }
    }

    /// Returns the `q`-quantile in milliseconds.
    fn quantile(&self, q: f64) -> Option<f64> {
        let rank = nearest_rank(self.count, q);
        let mut before = 0;
        let counted = self.counts.iter().position(|&count| {
            before += u64::from(count);
            before >= rank
        });
        let us = match counted {
            Some(us) => us as u64,
            None => *self.long_us.get((rank - before - 1) as usize)?,
        };
        Some(us as f64 / 1000.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn histogram_quantiles_match_the_sorted_samples() {
        let latency_ns = |at: u64| (at * at * 7_919) % 3_000_000_000;
        for count in [0, 1, 2, 99, 100, 101, 5_000] {
            let mut latencies = LatencyHistogram::default();
            (0..count).for_each(|at| latencies.record(latency_ns(at)));
            let mut sorted: Vec<u64> = (0..count).map(latency_ns).collect();
            sorted.sort_unstable();
            let at = |percent: usize| {
                let rank = (sorted.len() * percent).div_ceil(100);
                let found = sorted.get(rank.saturating_sub(1));
                found.map(|ns| (ns / 1000) as f64 / 1000.0)
            };
            let expected = Latency {
                p50: at(50),
                p99: at(99),
                max: at(100),
            };
            assert_eq!(latencies.measure(), expected, "{count}");
        }
    }
}
