//! Tracks the progress of final reads, and verifies reads of closed blocks.

use super::offsets::{BLOCK, Offsets, SEED, mix};

/// One replica's final log so far.
#[derive(Debug, Clone)]
pub(super) struct FinalLog {
    pub replica: i32,
    pub start: i64,
    pub next: i64,
    /// Whether a read started above `next`, leaving offsets uncovered.
    pub has_gap: bool,
}

impl FinalLog {
    pub(super) fn new(replica: i32, from: i64) -> Self {
        Self {
            replica,
            start: from,
            next: from,
            has_gap: false,
        }
    }

    /// Records a read that starts at `from`. A read from the beginning restarts the pass.
    pub(super) fn begin(&mut self, from: i64) {
        if from > self.next {
            self.has_gap = true;
        } else if from < self.next && from <= self.start {
            *self = Self::new(self.replica, from);
        }
    }
}

/// The position and running fingerprint of a consumer in closed blocks.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cursor {
    next: i64,
    hash: u64,
}

/// The reason that a read of a closed block could not be verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mismatch {
    /// The whole block was read and differs.
    Differs,
    /// The read does not cover the whole block.
    Partial,
}

impl Cursor {
    /// Creates a cursor at `offset`.
    pub(super) fn at(offset: i64) -> Self {
        Self {
            next: offset,
            hash: SEED,
        }
    }

    /// Returns whether a read that starts at `from` continues from this cursor.
    pub(super) fn continues(&self, from: i64) -> bool {
        self.next == from
    }

    /// Returns whether the cursor has no partially verified block.
    pub(super) fn is_verified(&self, offsets: &Offsets) -> bool {
        self.next.rem_euclid(BLOCK) == 0 || self.next >= offsets.open_from()
    }

    /// Adds one record of a closed block. A skipped record is detected when the fingerprint
    /// differs.
    pub(super) fn step(
        &mut self,
        offsets: &Offsets,
        offset: i64,
        value: i64,
    ) -> Result<(), Mismatch> {
        self.skip_to(offsets, offset)?;
        self.hash = mix(self.hash, value);
        self.next = offset + 1;
        if self.next.rem_euclid(BLOCK) == 0 {
            return self.end_block(offsets, offset);
        }
        Ok(())
    }

    /// Verifies every closed block from the cursor up to the block that contains `offset`.
    pub(super) fn skip_to(&mut self, offsets: &Offsets, offset: i64) -> Result<(), Mismatch> {
        while self.next.div_euclid(BLOCK) < offset.div_euclid(BLOCK) {
            if self.next >= offsets.open_from() {
                break;
            }
            self.end_block(offsets, self.next)?;
            self.next = (self.next.div_euclid(BLOCK) + 1) * BLOCK;
        }
        Ok(())
    }

    fn end_block(&mut self, offsets: &Offsets, within: i64) -> Result<(), Mismatch> {
        let hash = std::mem::replace(&mut self.hash, SEED);
        match offsets.fingerprint(within) {
            Some(fingerprint) if fingerprint == hash => Ok(()),
            Some(_) => Err(Mismatch::Differs),
            None => Err(Mismatch::Partial),
        }
    }
}
