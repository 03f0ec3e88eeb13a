//! Random choices for generated histories. The same seed gives the same history on every platform.

use rand::distr::uniform::SampleUniform;
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

pub struct Rng(Xoshiro256PlusPlus);

impl Rng {
    pub fn new(seed: u64) -> Self {
        Self(Xoshiro256PlusPlus::seed_from_u64(seed))
    }

    /// Returns a number from 0 up to `bound`, which is excluded. Returns 0 if `bound` is 0.
    pub fn below<T: SampleUniform + PartialOrd + Default>(&mut self, bound: T) -> T {
        if bound == T::default() {
            return bound;
        }
        self.0.random_range(T::default()..bound)
    }

    pub fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub fn with_percent_chance(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }
}
