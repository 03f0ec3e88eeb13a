//! Compares the search algorithms with an oracle that tries every order.
//!
//! The tests cover all very small histories and random larger ones, with ties, indeterminate ops
//! and repeated values. `PLIMSOLL_TEST_SCALE` multiplies the number of random histories.

mod kv;
mod oracle;
mod register;
mod sequential;

use crate::sample_size::cases;

/// SplitMix64, so that the histories are reproducible.
struct Rng(u64);

impl Rng {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    fn below(&mut self, bound: u32) -> u32 {
        (self.next() % u64::from(bound)) as u32
    }
}
