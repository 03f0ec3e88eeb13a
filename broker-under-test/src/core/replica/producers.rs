//! Idempotent producer state (KIP-98): the last five batches of each producer.
//!
//! Leaders and followers build the state from the batches that they append. It is rebuilt from the
//! remaining log after a truncation.

use std::collections::{BTreeMap, VecDeque};

use crate::core::errors::ErrorCode;
use crate::record::batch::BatchHeader;

/// The deduplication window, equal to the in-flight request limit of an idempotent producer.
const BATCHES_KEPT: usize = 5;
/// The maximum number of producers per partition. Beyond it, the least recently active half is
/// evicted to bound memory use.
const PRODUCERS_MAX: usize = 10_000;

/// The sequence numbers and offsets of an appended batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchMetadata {
    first_sequence: i32,
    last_sequence: i32,
    /// Offset of its first record.
    pub base_offset: i64,
    /// Offset of its last record.
    pub last_offset: i64,
    /// The batch's largest timestamp, in milliseconds.
    pub timestamp: i64,
}

/// A producer's epoch and recent batches.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Producer {
    epoch: i16,
    batches: VecDeque<BatchMetadata>,
}

/// The state of all idempotent producers of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProducerStates {
    known: BTreeMap<i64, Producer>,
    has_evicted: bool,
}

/// The result of validating a batch's producer epoch and sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SequenceCheck {
    /// The batch is in sequence and can be appended.
    Next,
    /// The batch duplicates the given one.
    Duplicate(BatchMetadata),
    /// The batch must be rejected with this error.
    Rejected(ErrorCode),
}

impl ProducerStates {
    /// Validates a batch's epoch and sequence number. Batches without a producer ID always pass.
    ///
    /// An unknown producer must start at sequence 0, unless producers have been evicted or
    /// `allow_unknown` is set.
    #[must_use]
    pub fn check(&self, batch: &BatchHeader, allow_unknown: bool) -> SequenceCheck {
        if batch.producer_id < 0 {
            return SequenceCheck::Next;
        }
        if batch.base_sequence < 0 {
            return SequenceCheck::Rejected(ErrorCode::INVALID_RECORD);
        }
        let Some(producer) = self.known.get(&batch.producer_id) else {
            return if allow_unknown || self.has_evicted {
                SequenceCheck::Next
            } else {
                starts_at_zero(batch)
            };
        };
        if batch.producer_epoch < producer.epoch {
            return SequenceCheck::Rejected(ErrorCode::INVALID_PRODUCER_EPOCH);
        }
        if batch.producer_epoch > producer.epoch {
            return starts_at_zero(batch);
        }
        let repeat = producer.batches.iter().find(|previous| {
            previous.first_sequence == batch.base_sequence
                && previous.last_sequence == batch.last_sequence()
        });
        if let Some(previous) = repeat {
            return SequenceCheck::Duplicate(*previous);
        }
        let next = producer
            .batches
            .back()
            .map_or(0, |last| next_sequence(last.last_sequence));
        if batch.base_sequence == next {
            SequenceCheck::Next
        } else {
            SequenceCheck::Rejected(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)
        }
    }

    /// Records an appended batch.
    pub fn record(&mut self, batch: &BatchHeader) {
        if batch.producer_id < 0 {
            return;
        }
        let fresh = Producer {
            epoch: batch.producer_epoch,
            batches: VecDeque::new(),
        };
        let producer = self.known.entry(batch.producer_id).or_insert(fresh);
        if producer.epoch != batch.producer_epoch {
            producer.epoch = batch.producer_epoch;
            producer.batches.clear();
        }
        if producer.batches.len() == BATCHES_KEPT {
            producer.batches.pop_front();
        }
        producer.batches.push_back(BatchMetadata {
            first_sequence: batch.base_sequence,
            last_sequence: batch.last_sequence(),
            base_offset: batch.base_offset,
            last_offset: batch.last_offset(),
            timestamp: batch.max_timestamp,
        });
        if self.known.len() > PRODUCERS_MAX {
            self.evict_half();
        }
    }

    fn evict_half(&mut self) {
        let last = |producer: &Producer| {
            producer
                .batches
                .back()
                .map_or(-1, |previous| previous.last_offset)
        };
        let mut offsets: Vec<i64> = self.known.values().map(last).collect();
        let half = offsets.len() / 2;
        let (_, &mut middle, _) = offsets.select_nth_unstable(half);
        self.known.retain(|_, producer| last(producer) >= middle);
        self.has_evicted = true;
    }

    /// Returns `true` if `batch` is in its producer's deduplication window.
    #[must_use]
    pub(crate) fn contains_batch(&self, batch: &BatchHeader) -> bool {
        let same = |previous: &BatchMetadata| previous.base_offset == batch.base_offset;
        self.known
            .get(&batch.producer_id)
            .is_some_and(|producer| producer.batches.iter().any(same))
    }

    /// Returns `true` if truncating to `end` would remove a tracked batch.
    #[must_use]
    pub(crate) fn has_batch_at_or_after(&self, end: i64) -> bool {
        self.known
            .values()
            .filter_map(|producer| producer.batches.back())
            .any(|last| last.last_offset >= end)
    }
}

fn starts_at_zero(batch: &BatchHeader) -> SequenceCheck {
    if batch.base_sequence == 0 {
        SequenceCheck::Next
    } else {
        SequenceCheck::Rejected(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)
    }
}

fn next_sequence(last: i32) -> i32 {
    last.checked_add(1).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::batch::{BatchBuilder, stamp, validate};

    fn batch(epoch: i16, sequence: i32, offset: i64) -> BatchHeader {
        let builder = BatchBuilder {
            timestamp: 0,
            producer_id: 9,
            producer_epoch: epoch,
            base_sequence: sequence,
        };
        validate(&stamp(&builder.build(&[b"a", b"b"]), offset, 0)).unwrap()
    }

    fn repeated(verdict: SequenceCheck) -> Option<(i64, i64)> {
        match verdict {
            SequenceCheck::Duplicate(previous) => {
                Some((previous.base_offset, previous.last_offset))
            }
            _ => None,
        }
    }

    #[test]
    fn duplicate_returns_original_offsets() {
        let mut states = ProducerStates::default();
        states.record(&batch(0, 0, 10));
        states.record(&batch(0, 2, 12));
        assert_eq!(
            repeated(states.check(&batch(0, 0, -1), false)),
            Some((10, 11))
        );
        assert_eq!(states.check(&batch(0, 4, -1), false), SequenceCheck::Next);
    }

    #[test]
    fn rejects_sequence_gap_stale_epoch_and_nonzero_start() {
        let mut states = ProducerStates::default();
        let out_of_order = SequenceCheck::Rejected(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER);
        assert_eq!(states.check(&batch(0, 2, -1), false), out_of_order);
        states.record(&batch(1, 0, 10));
        assert_eq!(states.check(&batch(1, 4, -1), false), out_of_order);
        let fenced = SequenceCheck::Rejected(ErrorCode::INVALID_PRODUCER_EPOCH);
        assert_eq!(states.check(&batch(0, 2, -1), false), fenced);
        assert_eq!(states.check(&batch(2, 2, -1), false), out_of_order);
        assert_eq!(states.check(&batch(2, 0, -1), false), SequenceCheck::Next);
    }

    #[test]
    fn producer_continues_after_its_batches_are_deleted() {
        let states = ProducerStates::default();
        assert_eq!(states.check(&batch(0, 40, -1), true), SequenceCheck::Next);
    }

    #[test]
    fn eviction_keeps_recent_producers_and_accepts_evicted_ones() {
        let mut states = ProducerStates::default();
        let header = |producer_id, sequence, offset| BatchHeader {
            producer_id,
            ..batch(0, sequence, offset)
        };
        for id in 0..25_000 {
            states.record(&header(id, 0, 2 * id));
        }
        assert!(states.known.len() <= PRODUCERS_MAX);
        let last = repeated(states.check(&header(24_999, 0, -1), false));
        assert_eq!(last, Some((49_998, 49_999)));
        assert_eq!(states.check(&header(0, 2, -1), false), SequenceCheck::Next);
    }

    #[test]
    fn deduplication_window_is_five_batches() {
        let mut states = ProducerStates::default();
        for n in 0..6 {
            states.record(&batch(0, 2 * n, i64::from(2 * n)));
        }
        assert_eq!(
            states.check(&batch(0, 0, -1), false),
            SequenceCheck::Rejected(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER)
        );
        assert_eq!(
            repeated(states.check(&batch(0, 2, -1), false)),
            Some((2, 3))
        );
    }
}
