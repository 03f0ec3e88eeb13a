//! The record that restores the durable content of one file.
//!
//! The durable content is `data_len` bytes of data followed by zeros up to `size`. The data is in
//! the backing file, except for the pages in `saved`. An append therefore saves nothing.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::time::Instant;

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rangemap::RangeSet;

use super::spill::{PAGE_BYTES, Slot, Spill, ZERO_PAGE};

const SECTOR_BYTES: u64 = 512;
/// Generous estimates of the memory that a record and one of its map entries occupy.
const RECORD_COST_BYTES: u64 = 1024;
const ENTRY_COST_BYTES: u64 = 64;

pub(super) struct FileUndo {
    pub dirty_since: Instant,
    data_len: u64,
    size: u64,
    /// Durable pages by offset. `None` is a page of zeros.
    saved: BTreeMap<u64, Option<Slot>>,
    spilled_bytes: u64,
    /// The ranges of the backing file that hold unsynced writes.
    written: RangeSet<u64>,
    written_bytes: u64,
}

/// The part of a file's unsynced state that reached the disk.
pub(super) struct Survivors {
    pub size: u64,
    ranges: RangeSet<u64>,
}

impl FileUndo {
    pub(crate) fn new(size: u64) -> Self {
        Self {
            dirty_since: Instant::now(),
            data_len: size,
            size,
            saved: BTreeMap::new(),
            spilled_bytes: 0,
            written: RangeSet::new(),
            written_bytes: 0,
        }
    }

    /// The amount that counts against the memory limit.
    pub(crate) fn cost_bytes(&self) -> u64 {
        let entries = (self.saved.len() + self.written.len()) as u64;
        RECORD_COST_BYTES + entries * ENTRY_COST_BYTES + self.written_bytes.max(self.spilled_bytes)
    }

    /// Saves the durable content of `range`, which is about to change.
    pub(crate) fn preserve(
        &mut self,
        file: &File,
        range: Range<u64>,
        spill: &mut Spill,
    ) -> io::Result<()> {
        for (start, _) in blocks(range.start..range.end.min(self.data_len), PAGE_BYTES) {
            if self.saved.contains_key(&start) {
                continue;
            }
            let mut page = ZERO_PAGE;
            let len = PAGE_BYTES.min(self.data_len - start) as usize;
            file.read_exact_at(&mut page[..len], start)?;
            let slot = (page != ZERO_PAGE)
                .then(|| spill.store(&page))
                .transpose()?;
            self.spilled_bytes += slot.as_ref().map_or(0, |_| PAGE_BYTES);
            self.saved.insert(start, slot);
        }
        Ok(())
    }

    pub(crate) fn record_write(&mut self, range: Range<u64>) {
        self.written_bytes += total_len(self.written.gaps(&range));
        self.written.insert(range);
    }

    pub(crate) fn record_resize(&mut self, size: u64) {
        self.written.remove(size..u64::MAX);
        self.written_bytes = total_len(self.written.iter().cloned());
    }

    /// Makes a size change durable without the data that was written around it.
    pub(crate) fn commit_resize(&mut self, size: u64) {
        self.data_len = self.data_len.min(size);
        self.size = size;
    }

    pub(crate) fn release(self, spill: &mut Spill) {
        for slot in self.saved.into_values().flatten() {
            spill.release(slot);
        }
    }

    pub(crate) fn no_survivors(&self) -> Survivors {
        Survivors {
            size: self.size,
            ranges: RangeSet::new(),
        }
    }

    /// Chooses any sectors within the durable size, and a prefix of what was appended.
    ///
    /// ext4 and XFS update the size after the data, so an appended tail has no gaps.
    pub(crate) fn torn_survivors(&self, current_size: u64, rng: &mut ChaCha8Rng) -> Survivors {
        let mut survivors = self.no_survivors();
        for range in self.written.overlapping(0..self.size) {
            for (start, _) in blocks(range.start..range.end.min(self.size), SECTOR_BYTES) {
                if rng.random() {
                    survivors
                        .ranges
                        .insert(start..self.size.min(start + SECTOR_BYTES));
                }
            }
        }
        let end = rng.random_range(self.size..current_size.max(self.size) + SECTOR_BYTES);
        let end = (end - end % SECTOR_BYTES).min(current_size);
        if end > self.size {
            survivors
                .ranges
                .insert(self.size - self.size % SECTOR_BYTES..end);
            survivors.size = end;
        }
        survivors
    }

    /// Reverts everything except `survivors` and returns the number of written bytes lost.
    pub(crate) fn revert(
        &self,
        file: &File,
        survivors: &Survivors,
        spill: &Spill,
    ) -> io::Result<u64> {
        let kept = &survivors.ranges;
        for (&start, slot) in self.saved.range(..self.data_len) {
            let page = slot
                .as_ref()
                .map_or(Ok(ZERO_PAGE), |slot| spill.load(slot))?;
            for gap in kept.gaps(&(start..self.data_len.min(start + PAGE_BYTES))) {
                let in_page = (gap.start - start) as usize..(gap.end - start) as usize;
                file.write_all_at(&page[in_page], gap.start)?;
            }
        }
        let mut bytes_lost = 0;
        for lost in self.written.iter().flat_map(|range| kept.gaps(range)) {
            bytes_lost += lost.end - lost.start;
            write_zeros(
                file,
                lost.start.max(self.data_len)..lost.end.min(survivors.size),
            )?;
        }
        file.set_len(survivors.size)?;
        Ok(bytes_lost)
    }
}

fn write_zeros(file: &File, range: Range<u64>) -> io::Result<()> {
    blocks(range, PAGE_BYTES).try_for_each(|(_, part)| {
        file.write_all_at(&ZERO_PAGE[..(part.end - part.start) as usize], part.start)
    })
}

/// Yields the start of each aligned block that `range` overlaps, and the overlapping part.
fn blocks(range: Range<u64>, block_bytes: u64) -> impl Iterator<Item = (u64, Range<u64>)> {
    let first = range.start - range.start % block_bytes;
    let end = if range.is_empty() { first } else { range.end };
    let starts = (first..end).step_by(block_bytes as usize);
    starts.map(move |start| (start, start.max(range.start)..end.min(start + block_bytes)))
}

fn total_len(ranges: impl Iterator<Item = Range<u64>>) -> u64 {
    ranges.map(|range| range.end - range.start).sum()
}
