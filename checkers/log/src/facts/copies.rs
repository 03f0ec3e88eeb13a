//! Finds where records are stored, and in which batches.

use std::collections::BTreeMap;
use std::fmt;

use plimsoll_checkers_core::history::StoredBatch;

use super::Partition;

/// Sequence numbers wrap to 0 after `i32::MAX`.
const SEQUENCE_MODULUS: i64 = 1 << 31;

/// The batch of each copy of a record, by offset. `None` if no read recorded the batch header.
pub(crate) type Copies = BTreeMap<i64, Option<StoredBatch>>;

/// Returns every copy of `values` that a read returned.
pub(crate) fn find(
    partition: &Partition<'_>,
    values: impl Iterator<Item = i64>,
) -> BTreeMap<i64, Copies> {
    let mut found: BTreeMap<i64, Copies> = values.map(|value| (value, Copies::new())).collect();
    if found.is_empty() {
        return found;
    }
    for read in partition.reads.iter().filter(|read| read.ok) {
        // Offsets are reused after truncation, so a header describes only the records of its own read.
        let batches = read.info.map_or(&[][..], |info| &info.batches);
        for (offset, value) in read.records {
            if let Some(copies) = found.get_mut(value) {
                let batch = copies.entry(*offset).or_default();
                *batch = containing(batches, *offset).or(*batch);
            }
        }
    }
    found
}

fn containing(batches: &[StoredBatch], offset: i64) -> Option<StoredBatch> {
    let batch = batches.get(batches.partition_point(|batch| batch.last_offset < offset))?;
    (batch.base_offset <= offset).then_some(*batch)
}

/// One copy of a record whose batch header is known.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StoredCopy {
    pub offset: i64,
    pub batch: StoredBatch,
}

impl StoredCopy {
    /// Returns the copy at `offset`, if its batch header was recorded.
    pub(crate) fn at(copies: &Copies, offset: i64) -> Option<Self> {
        copies.get(&offset)?.map(|batch| Self { offset, batch })
    }

    /// Returns the producer id and epoch, if the producer was idempotent.
    pub(crate) fn producer(&self) -> Option<(i64, i16)> {
        let batch = self.batch;
        (batch.producer_id >= 0 && batch.base_sequence >= 0)
            .then_some((batch.producer_id, batch.producer_epoch))
    }

    /// Returns the record's sequence number. Compaction preserves offset deltas, so it stays valid.
    pub(crate) fn sequence(&self) -> i64 {
        let delta = self.offset.wrapping_sub(self.batch.base_offset);
        delta
            .wrapping_add(self.batch.base_sequence.into())
            .rem_euclid(SEQUENCE_MODULUS)
    }

    /// Returns whether the producer itself put this copy before `other`: within one batch, or by
    /// sequence number within one producer epoch.
    pub(crate) fn was_produced_before(&self, other: &Self) -> bool {
        if self.batch == other.batch {
            return self.offset < other.offset;
        }
        let distance = (other.sequence() - self.sequence()).rem_euclid(SEQUENCE_MODULUS);
        self.producer().is_some()
            && self.producer() == other.producer()
            && (1..SEQUENCE_MODULUS / 2).contains(&distance)
    }
}

impl fmt::Display for StoredCopy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "offset {} has ", self.offset)?;
        match self.producer() {
            Some((id, epoch)) => write!(
                f,
                "producer id {id}, epoch {epoch}, sequence {}",
                self.sequence()
            ),
            None => write!(
                f,
                "no producer id, batch base offset {}",
                self.batch.base_offset
            ),
        }
    }
}
