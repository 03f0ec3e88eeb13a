//! How long acknowledged sends took.

use serde::{Deserialize, Serialize};

/// Latencies in microseconds below this are counted, longer ones kept.
const COUNTED_US: u64 = 1 << 20;

/// Quantiles in milliseconds; absent when nothing was acknowledged.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Latency {
    /// The median.
    pub p50: Option<f64>,
    /// One in a hundred took longer.
    pub p99: Option<f64>,
    /// The longest.
    pub max: Option<f64>,
}

/// All latencies to the microsecond, in memory for how long they are and not for how many.
#[derive(Debug, Clone, Default)]
pub(crate) struct Latencies {
    /// How many took so many microseconds.
    counts: Vec<u32>,
    /// Those beyond what is counted: a second is rare.
    long_us: Vec<u64>,
    count: u64,
}

impl Latencies {
    /// Notes that a send took so long.
    #[inline]
    pub(crate) fn note(&mut self, took_ns: u64) {
        let us = took_ns / 1000;
        self.count += 1;
        match self.counts.get_mut(us as usize) {
            Some(count) => *count += 1,
            None => self.note_longest(us),
        }
    }

    #[cold]
    fn note_longest(&mut self, us: u64) {
        if us >= COUNTED_US {
            return self.long_us.push(us);
        }
        let room = (us as usize + 1).next_power_of_two();
        self.counts.resize(room, 0);
        self.counts[us as usize] += 1;
    }

    /// The quantiles.
    pub(crate) fn measure(mut self) -> Latency {
        self.long_us.sort_unstable();
        Latency {
            p50: self.quantile(50),
            p99: self.quantile(99),
            max: self.quantile(100),
        }
    }

    /// The smallest that `percent` of them do not exceed.
    fn quantile(&self, percent: u64) -> Option<f64> {
        let rank = (self.count * percent).div_ceil(100).max(1);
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
    fn quantiles_are_those_of_the_sorted_latencies() {
        let took_ns = |at: u64| (at * at * 7_919) % 3_000_000_000;
        for count in [0, 1, 2, 99, 100, 101, 5_000] {
            let mut latencies = Latencies::default();
            (0..count).for_each(|at| latencies.note(took_ns(at)));
            let mut sorted: Vec<u64> = (0..count).map(took_ns).collect();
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
