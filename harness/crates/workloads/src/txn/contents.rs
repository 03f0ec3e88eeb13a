//! Chooses what each transaction contains.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;

/// The parts of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Contents {
    /// An output for each polled input, and the offsets.
    Both,
    /// The offsets alone, as if a filter had dropped the inputs.
    Offsets,
    /// One record that stands for no input.
    Record,
    Nothing,
}

impl Contents {
    /// Returns the transactions that follow a poll with records. Only the first covers that poll,
    /// because some libraries add its offsets by themselves.
    pub fn draw(rng: &mut ChaCha8Rng) -> &'static [Self] {
        use Contents::{Both, Nothing, Offsets, Record};
        match rng.random_range(0..12) {
            0 | 1 => &[Offsets],
            2 => &[Offsets, Nothing],
            3 => &[Both, Nothing],
            4 => &[Both, Record],
            5 => &[Both, Nothing, Record],
            _ => &[Both],
        }
    }
}
