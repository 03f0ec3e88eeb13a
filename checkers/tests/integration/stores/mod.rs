//! Tests the key-value checker on simulated stores, for both false positives and false negatives.

mod cluster;
mod correct;
mod data_loss;
mod diverged;
mod hostile;
mod lost_writes;
mod oracle;
mod orders;
mod planted;
mod recorder;
mod sets_and_counters;
mod siblings;
mod windows;

/// A linear congruential generator, so that the histories are reproducible.
pub struct Rng(pub u64);

impl Rng {
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        ((self.0 >> 33) % bound.max(1) as u64) as usize
    }

    pub fn one_in(&mut self, bound: usize) -> bool {
        self.below(bound) == 0
    }
}
