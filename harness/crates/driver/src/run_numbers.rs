//! Hands out the numbers of a shard's runs, so that a resumed campaign repeats its unfinished runs first.

use std::collections::BTreeSet;

use super::shard::Shard;

/// The completed and claimed runs of one shard. Numbers are those of the whole campaign.
///
/// Completed runs are stored as a contiguous prefix plus later ones, so memory stays bounded.
#[derive(Clone, Debug, Default)]
pub struct RunNumbers {
    shard: Shard,
    /// The number of the shard's first runs that are all completed.
    prefix_len: u64,
    /// The indices within the shard of the other completed runs.
    sparse: BTreeSet<u64>,
    /// The runs in progress.
    claimed: BTreeSet<u64>,
}

impl RunNumbers {
    /// Starts at the first number of `shard`.
    pub fn new(shard: Shard) -> Self {
        Self {
            shard,
            ..Self::default()
        }
    }

    /// Returns the first run that is neither completed nor in progress.
    pub fn first_free(&self) -> u64 {
        let mut index = self.prefix_len;
        while self.sparse.contains(&index) || self.claimed.contains(&self.shard.run(index)) {
            index += 1;
        }
        self.shard.run(index)
    }

    /// Marks the first free run as in progress, and returns it.
    pub fn claim(&mut self) -> u64 {
        let number = self.first_free();
        self.claimed.insert(number);
        number
    }

    /// Makes a claimed run available again.
    pub fn release(&mut self, number: u64) {
        self.claimed.remove(&number);
    }

    /// Records that the run `number` has ended.
    pub fn complete(&mut self, number: u64) {
        self.release(number);
        let index = self.shard.local_index(number);
        if index >= self.prefix_len {
            self.sparse.insert(index);
        }
        while self.sparse.remove(&self.prefix_len) {
            self.prefix_len += 1;
        }
    }
}
