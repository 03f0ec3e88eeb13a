//! Derives each run's configuration and seed from the soak's seed and the run's index, so that resumed and
//! sharded soaks follow the same order.
//!
//! Runs form shuffled blocks in which each configuration appears as often as its weight. The weights are
//! therefore exact after every block.

use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};

/// Tags for independent random streams.
const STREAM_ORDER: u64 = 0x6465_616c;
const STREAM_RUN: u64 = 0x7275_6e73;
const STREAM_SCENARIO: u64 = 0x7363_656e;
const STREAM_CANARY: u64 = 0x6361_6e61;
/// 2^64 divided by the golden ratio, for multiplicative hashing.
const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;

/// The configurations and seeds of one soak's runs.
#[derive(Clone, Debug)]
pub(crate) struct RunOrder {
    seed: u64,
    /// Configuration indices, each repeated according to its weight.
    weighted_configurations: Vec<usize>,
}

impl RunOrder {
    pub(crate) fn new(seed: u64, weights: impl Iterator<Item = u32>) -> RunOrder {
        let repeat = |(configuration, weight): (usize, u32)| {
            std::iter::repeat_n(configuration, weight as usize)
        };
        RunOrder {
            seed,
            weighted_configurations: weights.enumerate().flat_map(repeat).collect(),
        }
    }

    /// Returns the configuration index for `run`, which starts at 0.
    pub(crate) fn configuration(&self, run: u64) -> usize {
        let length = self.weighted_configurations.len().max(1) as u64;
        let mut block = self.weighted_configurations.clone();
        block.shuffle(&mut self.rng(STREAM_ORDER, run / length));
        block.get((run % length) as usize).copied().unwrap_or(0)
    }

    pub(crate) fn run_seed(&self, run: u64) -> u64 {
        short_seed(&mut self.rng(STREAM_RUN, run))
    }

    /// Returns the randomness for a generated scenario. Each refusal leads to a different one.
    pub(crate) fn scenario_rng(&self, run: u64, refusals: u64) -> ChaCha8Rng {
        self.rng(
            STREAM_SCENARIO,
            run.wrapping_mul(1 << 20).wrapping_add(refusals),
        )
    }

    pub(crate) fn canary_seed(&self, round: u64, number: u64) -> u64 {
        let nth = round.wrapping_mul(1 << 20).wrapping_add(number);
        short_seed(&mut self.rng(STREAM_CANARY, nth))
    }

    fn rng(&self, stream: u64, nth: u64) -> ChaCha8Rng {
        let mixed =
            self.seed ^ stream.rotate_left(32) ^ nth.wrapping_add(1).wrapping_mul(GOLDEN_RATIO);
        ChaCha8Rng::seed_from_u64(mixed)
    }
}

/// Returns a seed that is short enough to type.
fn short_seed(rng: &mut ChaCha8Rng) -> u64 {
    1 + (rng.next_u64() >> 33)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn order(seed: u64) -> RunOrder {
        RunOrder::new(seed, [3, 1, 2].into_iter())
    }

    #[test]
    fn the_seed_determines_the_order() {
        let all = |order: RunOrder| -> Vec<(usize, u64)> {
            (0..60)
                .map(|run| (order.configuration(run), order.run_seed(run)))
                .collect()
        };
        assert_eq!(all(order(7)), all(order(7)));
        assert_ne!(all(order(7)), all(order(8)));
    }

    #[test]
    fn blocks_match_the_weights_and_differ_in_order() {
        let order = order(7);
        let block = |nth: u64| -> Vec<usize> {
            (nth * 6..nth * 6 + 6)
                .map(|n| order.configuration(n))
                .collect()
        };
        let mut orders = BTreeSet::new();
        for nth in 0..20 {
            let mut sorted = block(nth);
            orders.insert(sorted.clone());
            sorted.sort_unstable();
            assert_eq!(sorted, [0, 0, 0, 1, 2, 2]);
        }
        assert!(orders.len() > 5);
    }

    #[test]
    fn runs_and_canary_runs_have_distinct_seeds() {
        let order = order(7);
        let mut seeds: BTreeSet<u64> = (0..500).map(|run| order.run_seed(run)).collect();
        seeds.extend(
            (0..50)
                .flat_map(|r| (0..10).map(move |t| (r, t)))
                .map(|(r, t)| order.canary_seed(r, t)),
        );
        assert_eq!(seeds.len(), 1000);
    }
}
