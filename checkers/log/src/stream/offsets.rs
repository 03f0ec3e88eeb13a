//! Stores the value at each offset of a partition.
//!
//! Offsets are grouped into blocks. An old block whose records have all been read is *closed*: it
//! is replaced by a fingerprint. A consumer that rereads the whole block can still be checked
//! against that fingerprint.

use std::collections::VecDeque;

/// The number of offsets per block.
pub(super) const BLOCK: i64 = 4096;
/// The number of recent blocks that always stay open.
const KEPT_BLOCKS: usize = 64;
/// The largest supported gap between offsets, in blocks.
const MAX_JUMP_BLOCKS: i64 = 64;

/// Marks an offset that has not been observed. It is in the range reserved for words but is not
/// valid UTF-8, so no record has this value.
const EMPTY: i64 = 0x87ff_ffff_ffff_ffff_u64 as i64;
/// Marks an offset that a read skipped.
const ABSENT: i64 = 0x87ff_ffff_ffff_fffe_u64 as i64;

const WORDS: usize = BLOCK as usize / 64;

struct Block {
    values: Box<[i64]>,
    /// A bitmap of the records that are acknowledged but not yet read.
    unread: [u64; WORDS],
    /// The number of offsets that are not [`EMPTY`].
    known: u32,
    unread_count: u32,
}

impl Block {
    fn new() -> Self {
        Self {
            values: vec![EMPTY; BLOCK as usize].into_boxed_slice(),
            unread: [0; WORDS],
            known: 0,
            unread_count: 0,
        }
    }

    fn clear(mut self) -> Self {
        self.values.fill(EMPTY);
        self.unread = [0; WORDS];
        (self.known, self.unread_count) = (0, 0);
        self
    }

    fn is_complete(&self) -> bool {
        self.known == BLOCK as u32 && self.unread_count == 0
    }

    fn fingerprint(&self) -> u64 {
        let records = self.values.iter().filter(|&&value| value != ABSENT);
        records.fold(SEED, |hash, &value| mix(hash, value))
    }
}

/// The initial value of a fingerprint.
pub(super) const SEED: u64 = 0x9e37_79b9_7f4a_7c15;

/// Adds a value to an order-dependent fingerprint.
#[inline]
pub(super) fn mix(hash: u64, value: i64) -> u64 {
    let mixed = (hash ^ value as u64).wrapping_mul(0xff51_afd7_ed55_8ccd);
    mixed ^ (mixed >> 32)
}

/// The state of one offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Slot {
    /// The offset has not been observed.
    Empty,
    /// A read skipped the offset, so it has no record.
    Absent,
    /// The offset has a record with this value.
    Occupied(i64),
    /// Only a fingerprint of its block is left.
    Closed,
}

impl Slot {
    #[inline]
    fn decode(value: i64) -> Self {
        match value {
            EMPTY => Slot::Empty,
            ABSENT => Slot::Absent,
            value => Slot::Occupied(value),
        }
    }
}

/// One partition's offsets.
#[derive(Default)]
pub(super) struct Offsets {
    /// The number of the first block, open or closed.
    first: Option<i64>,
    closed: Vec<u64>,
    open: VecDeque<Block>,
    /// Buffers of closed blocks, for reuse.
    spare: Vec<Block>,
}

/// The offset is too far from the known offsets to be tracked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct OffsetOutOfRange;

impl Offsets {
    #[inline]
    fn block_of(offset: i64) -> i64 {
        offset.div_euclid(BLOCK)
    }

    /// Returns the first offset that is not in a closed block.
    #[inline]
    pub(super) fn open_from(&self) -> i64 {
        let first = self.first.unwrap_or(0);
        (first + self.closed.len() as i64).saturating_mul(BLOCK)
    }

    /// Returns the first offset of the first block.
    pub(super) fn start(&self) -> i64 {
        self.first.unwrap_or(0).saturating_mul(BLOCK)
    }

    #[inline]
    fn locate(&self, offset: i64) -> Option<(usize, usize)> {
        let block = Self::block_of(offset) - self.first? - self.closed.len() as i64;
        let block = usize::try_from(block).ok()?;
        (block < self.open.len()).then_some((block, offset.rem_euclid(BLOCK) as usize))
    }

    #[inline]
    pub(super) fn get(&self, offset: i64) -> Slot {
        match self.locate(offset) {
            Some((block, at)) => Slot::decode(self.open[block].values[at]),
            None if self.is_closed(offset) => Slot::Closed,
            None => Slot::Empty,
        }
    }

    #[inline]
    fn is_closed(&self, offset: i64) -> bool {
        !self.closed.is_empty() && offset < self.open_from()
    }

    /// Returns the values from `offset` to the end of its open block, for bulk comparison.
    #[inline]
    pub(super) fn run(&self, offset: i64) -> &[i64] {
        match self.locate(offset) {
            Some((block, at)) => &self.open[block].values[at..],
            None => &[],
        }
    }

    /// Stores `value` if the offset is empty, and returns the previous state.
    #[inline]
    pub(super) fn insert(
        &mut self,
        offset: i64,
        value: i64,
        read: bool,
    ) -> Result<Slot, OffsetOutOfRange> {
        let (block, at) = match self.locate(offset) {
            Some(slot) => slot,
            None if self.is_closed(offset) => return Ok(Slot::Closed),
            None => self.allocate(offset)?,
        };
        let block = &mut self.open[block];
        let known = std::mem::replace(&mut block.values[at], value);
        if known != EMPTY {
            block.values[at] = known;
            return Ok(Slot::decode(known));
        }
        block.known += 1;
        if !read {
            block.unread[at / 64] |= 1 << (at % 64);
            block.unread_count += 1;
        }
        Ok(Slot::Empty)
    }

    /// Marks an empty offset as having no record.
    pub(super) fn mark_skipped(&mut self, offset: i64) -> Result<(), OffsetOutOfRange> {
        let (block, at) = self.allocate(offset)?;
        self.open[block].values[at] = ABSENT;
        self.open[block].known += 1;
        Ok(())
    }

    /// Marks `count` records of one block as read, and returns how many of them were unread.
    #[inline]
    pub(super) fn mark_read(&mut self, offset: i64, count: usize) -> u64 {
        let Some((block, at)) = self.locate(offset) else {
            return 0;
        };
        let block = &mut self.open[block];
        if block.unread_count == 0 {
            return 0;
        }
        let end = (at + count).min(BLOCK as usize);
        let mut fresh = 0;
        let mut at = at;
        while at < end {
            let (word, low) = (at / 64, at % 64);
            let high = (end - word * 64).min(64);
            // Bits low..high of the word.
            let mask = (u64::MAX >> (64 - (high - low))) << low;
            fresh += (block.unread[word] & mask).count_ones();
            block.unread[word] &= !mask;
            at = (word + 1) * 64;
        }
        block.unread_count -= fresh;
        u64::from(fresh)
    }

    fn allocate(&mut self, offset: i64) -> Result<(usize, usize), OffsetOutOfRange> {
        let block = Self::block_of(offset);
        let first = *self.first.get_or_insert(block);
        let next = first + (self.closed.len() + self.open.len()) as i64;
        if block < first {
            self.grow_down(block, first)?;
        } else if block >= next {
            if block - next > MAX_JUMP_BLOCKS {
                return Err(OffsetOutOfRange);
            }
            for _ in next..=block {
                let block = self.spare.pop().map_or_else(Block::new, Block::clear);
                self.open.push_back(block);
            }
            self.close_old();
        }
        self.locate(offset).ok_or(OffsetOutOfRange)
    }

    /// Adds blocks before the first one. This is possible only while no block is closed.
    fn grow_down(&mut self, block: i64, first: i64) -> Result<(), OffsetOutOfRange> {
        if !self.closed.is_empty() || first - block > MAX_JUMP_BLOCKS {
            return Err(OffsetOutOfRange);
        }
        for _ in block..first {
            self.open.push_front(Block::new());
        }
        self.first = Some(block);
        Ok(())
    }

    fn close_old(&mut self) {
        while self.open.len() > KEPT_BLOCKS {
            match self.open.front() {
                Some(block) if block.is_complete() => {
                    self.closed.push(block.fingerprint());
                    self.spare.extend(self.open.pop_front());
                }
                _ => return,
            }
        }
    }

    /// Returns the fingerprint of the closed block that contains `offset`.
    pub(super) fn fingerprint(&self, offset: i64) -> Option<u64> {
        let block = Self::block_of(offset) - self.first?;
        self.closed.get(usize::try_from(block).ok()?).copied()
    }

    /// Returns the number of acknowledged records that have not been read.
    pub(super) fn unread(&self) -> u64 {
        self.open
            .iter()
            .map(|block| u64::from(block.unread_count))
            .sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_complete_blocks_are_closed() {
        let mut offsets = Offsets::default();
        let blocks = KEPT_BLOCKS as i64 + 10;
        for offset in 0..blocks * BLOCK {
            offsets
                .insert(offset, offset * 2, offset != 5 * BLOCK + 1)
                .unwrap();
        }
        assert_eq!(
            offsets.open_from(),
            5 * BLOCK,
            "the unread record holds its block open"
        );
        assert_eq!(offsets.get(17), Slot::Closed);
        let whole = (0..BLOCK).fold(SEED, |hash, offset| mix(hash, offset * 2));
        assert_eq!(offsets.fingerprint(17), Some(whole));
        assert_eq!(offsets.mark_read(5 * BLOCK, 3), 1);
        assert_eq!(offsets.unread(), 0);
        assert_eq!(offsets.get(blocks * BLOCK), Slot::Empty);
        assert_eq!(offsets.insert(i64::MAX, 1, true), Err(OffsetOutOfRange));
    }
}
