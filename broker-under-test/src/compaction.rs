//! Log compaction (`cleanup.policy=compact`), shared by real and simulated storage.
//!
//! Compaction keeps the latest record of each key, records without a key, and batches that cannot
//! be decoded. It preserves offsets, leader epochs and each producer's most recent batch headers.
//! Removed batches are replaced by an empty batch that covers their offsets, so a gap in a log
//! always indicates data loss.
//!
//! A compare-and-set record does not supersede earlier records, because its result depends on them.
//!
//! Tombstones never expire. Removing one would resurrect its key on a replica that was offline.

use std::collections::HashMap;

use bytes::{Bytes, BytesMut};

use crate::core::registers::is_conditional;
use crate::core::replica::producers::ProducerStates;
use crate::record::batch::{self, BatchHeader};
use crate::record::compression::{Codec, DecompressedBatch, compressed_batch};

/// Approximate memory limit of the key map. Further keys are left for the next pass.
const KEY_BYTES_MAX: usize = 64 << 20;
/// Approximate overhead of a map entry, excluding the key.
const ENTRY_BYTES: usize = 64;

/// The latest offset of each key in a range of a log.
#[derive(Debug, Default)]
pub struct LatestOffsets {
    by_key: HashMap<Box<[u8]>, i64>,
    bytes: usize,
}

impl LatestOffsets {
    /// Returns whether the map has reached its memory limit.
    #[must_use]
    pub(crate) fn is_full(&self) -> bool {
        self.bytes >= KEY_BYTES_MAX
    }

    /// Adds the keys of a batch. Batches must be added in offset order.
    pub fn add_batch(&mut self, header: &BatchHeader, batch: &Bytes) {
        let Some(records) = DecompressedBatch::new(header, batch) else {
            return;
        };
        for record in records.iter() {
            if is_conditional(&record) {
                continue;
            }
            let Some(key) = record.key else { continue };
            match self.by_key.get_mut(&key[..]) {
                Some(offset) => *offset = record.offset,
                None => {
                    self.bytes += key.len() + ENTRY_BYTES;
                    self.by_key.insert(key[..].into(), record.offset);
                }
            }
        }
    }

    fn has_newer(&self, key: &[u8], offset: i64) -> bool {
        self.by_key.get(key).is_some_and(|latest| *latest > offset)
    }
}

/// Returns the encoded records that survive compaction, and their count.
fn latest_records(latest: &LatestOffsets, decompressed: &DecompressedBatch) -> (BytesMut, i32) {
    let (mut kept, mut count) = (BytesMut::new(), 0);
    let mut reader = decompressed.iter();
    let mut from = reader.position();
    while let Some(record) = reader.next() {
        let to = reader.position();
        let is_old = |key: &Bytes| latest.has_newer(key, record.offset);
        if !record.key.as_ref().is_some_and(is_old) {
            kept.extend_from_slice(&decompressed.records[from..to]);
            count += 1;
        }
        from = to;
    }
    (kept, count)
}

/// Rebuilds the batch with the retained records and its original codec.
fn with_records(
    batch: &Bytes,
    records: &[u8],
    count: i32,
    header: &BatchHeader,
) -> std::io::Result<Bytes> {
    // Some clients cannot decompress an empty payload.
    let codec = if count > 0 { header.codec() } else { None };
    compressed_batch(batch, records, count, codec.unwrap_or(Codec::None))
}

/// A range of offsets whose records were all removed.
#[derive(Clone, Copy, Debug)]
struct Gap {
    first: i64,
    last: i64,
    leader_epoch: i32,
    latest_ms: i64,
}

/// The result of the first pass over a log, which determines what the second pass keeps.
#[derive(Debug, Default)]
pub struct CompactionIndex {
    /// A record is removed if this map has a later offset for its key.
    pub latest: LatestOffsets,
    /// Recent batches of each producer. Their headers are kept for deduplication (KIP-98).
    pub producers: ProducerStates,
}

/// Rewrites a range of a log, one batch at a time.
#[derive(Debug, Default)]
pub struct Compactor {
    gap: Option<Gap>,
    written: BytesMut,
}

impl Compactor {
    /// Compacts the next batch.
    pub fn push(&mut self, index: &CompactionIndex, header: &BatchHeader, batch: &Bytes) {
        let Some(decompressed) = DecompressedBatch::new(header, batch) else {
            self.keep(batch);
            return;
        };
        let (kept, count) = latest_records(&index.latest, &decompressed);
        if count == header.count && count > 0 {
            self.keep(batch);
        } else if count > 0 || index.producers.contains_batch(header) {
            match with_records(batch, &kept, count, header) {
                Ok(compacted) => self.keep(&compacted),
                Err(_) => self.keep(batch),
            }
        } else {
            self.discard(header);
        }
    }

    fn discard(&mut self, header: &BatchHeader) {
        let extended = self.gap.filter(|gap| {
            gap.leader_epoch == header.leader_epoch
                && i32::try_from(header.last_offset() - gap.first).is_ok()
        });
        if extended.is_none() {
            self.close_gap();
        }
        self.gap = Some(Gap {
            first: extended.map_or(header.base_offset, |gap| gap.first),
            last: header.last_offset(),
            leader_epoch: header.leader_epoch,
            latest_ms: header
                .max_timestamp
                .max(extended.map_or(-1, |gap| gap.latest_ms)),
        });
    }

    fn close_gap(&mut self) {
        if let Some(gap) = self.gap.take() {
            let empty = batch::empty(gap.first, gap.last, gap.leader_epoch, gap.latest_ms);
            self.written.extend_from_slice(&empty);
        }
    }

    /// Copies the next batch unchanged.
    pub fn keep(&mut self, batch: &[u8]) {
        self.close_gap();
        self.written.extend_from_slice(batch);
    }

    /// Returns the output since the last call, excluding a gap that may still grow.
    pub fn take(&mut self) -> Bytes {
        self.written.split().freeze()
    }

    /// Closes any open gap and returns the remaining output.
    #[must_use]
    pub fn finish(mut self) -> Bytes {
        self.close_gap();
        self.written.freeze()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::core::registers::{self, Registers};
    use crate::record::batch::Record;
    use crate::record::batch::{BatchBuilder, HEADER_BYTES, batches, stamp, validate};

    /// (offset, key, value) of every record.
    type Records = Vec<(i64, Option<Bytes>, Option<Bytes>)>;

    fn read(log: &Bytes) -> Records {
        let batch_records = |(header, batch): (BatchHeader, Bytes)| {
            let all = DecompressedBatch::new(&header, &batch).unwrap();
            all.iter()
                .map(|record| (record.offset, record.key, record.value))
                .collect::<Records>()
        };
        batches(log)
            .map(Result::unwrap)
            .flat_map(batch_records)
            .collect()
    }

    fn producers(log: &Bytes) -> ProducerStates {
        let mut producers = ProducerStates::default();
        batches(log)
            .flatten()
            .for_each(|(header, _)| producers.record(&header));
        producers
    }

    fn compact(log: &Bytes) -> Bytes {
        let mut index = CompactionIndex {
            producers: producers(log),
            ..CompactionIndex::default()
        };
        batches(log)
            .flatten()
            .for_each(|(header, batch)| index.latest.add_batch(&header, &batch));
        let mut compactor = Compactor::default();
        batches(log)
            .flatten()
            .for_each(|(header, batch)| compactor.push(&index, &header, &batch));
        compactor.finish()
    }

    #[test]
    fn compaction_preserves_register_values() {
        let (k, builder) = ("k", BatchBuilder::plain(5));
        let records = [
            registers::write(k, "0"),
            registers::write(k, "1"),
            registers::compare_and_set(k, "1", "2"),
            registers::compare_and_set(k, "1", "refused"),
        ];
        let mut log = BytesMut::new();
        for (offset, record) in (0..).zip(records) {
            let batch = builder.build_with_keys(&[record]);
            log.extend_from_slice(&stamp(&batch, offset, 0));
        }
        let (log, mut all) = (log.freeze(), Registers::default());
        let compacted = read(&compact(&log));
        assert!(compacted.iter().all(|(offset, ..)| *offset > 0));
        for (offset, key, value) in compacted {
            all.apply(&Record { offset, key, value });
        }
        assert_eq!(all.get(k).map(|cell| &cell.value[..]), Some("2"));
    }

    /// Builds a batch of one-byte keys and values. A `producer` of -1 is not idempotent.
    fn batch(
        producer: i64,
        sequence: i32,
        codec: Codec,
        records: &[(Option<u8>, Option<u8>)],
    ) -> Bytes {
        let builder = BatchBuilder {
            timestamp: 5,
            producer_id: producer,
            producer_epoch: 0,
            base_sequence: sequence,
        };
        let field = |field: Option<u8>| field.map(|byte| vec![byte]);
        let records: Vec<_> = records
            .iter()
            .map(|(key, value)| (field(*key), field(*value)))
            .collect();
        let plain = builder.build_with_keys(&records);
        let payload = codec.compress(&plain[HEADER_BYTES..]).unwrap();
        let count = i32::try_from(records.len()).unwrap();
        batch::with_payload(&plain, &payload, count, codec as i16)
    }

    fn codecs() -> impl Strategy<Value = Codec> {
        prop_oneof![Just(Codec::None), Just(Codec::Lz4), Just(Codec::Gzip)]
    }

    prop_compose! {
        /// Generates a contiguous log with non-decreasing leader epochs.
        fn logs()(parts in proptest::collection::vec((
            -1_i64..3,
            codecs(),
            proptest::collection::vec((proptest::option::weighted(0.9, 0_u8..6), proptest::option::of(any::<u8>())), 1..4),
            proptest::bool::weighted(0.2),
        ), 1..40)) -> Bytes {
            let (mut log, mut end, mut epoch) = (BytesMut::new(), 0, 0);
            let mut sequences = BTreeMap::new();
            for (producer, codec, records, elected) in parts {
                epoch += i32::from(elected);
                let sequence = sequences.entry(producer).or_insert(0);
                let first = if producer < 0 { -1 } else { *sequence };
                *sequence += i32::try_from(records.len()).unwrap();
                let batch = batch(producer, first, codec, &records);
                log.extend_from_slice(&stamp(&batch, end, epoch));
                end += records.len() as i64;
            }
            log.freeze()
        }
    }

    proptest! {
        #[test]
        fn keeps_only_the_latest_record_of_each_key(log in logs()) {
            let before = read(&log);
            let is_latest = |offset: &i64, key: &Bytes| {
                !before.iter().any(|(later, other, _)| later > offset && other.as_ref() == Some(key))
            };
            let wanted: Records = before
                .iter()
                .filter(|(offset, key, _)| key.as_ref().is_none_or(|key| is_latest(offset, key)))
                .cloned()
                .collect();
            let compacted = compact(&log);
            prop_assert_eq!(read(&compacted), wanted);
            prop_assert_eq!(compact(&compacted), compacted);
        }

        #[test]
        fn preserves_offsets_epochs_and_producer_state(log in logs()) {
            let compacted = compact(&log);
            let mut end = 0;
            let epochs = |log: &Bytes| {
                let mut epochs = crate::core::replica::epochs::EpochCache::default();
                for (header, _) in batches(log).flatten() {
                    epochs.assign(header.leader_epoch, header.base_offset);
                }
                epochs
            };
            for (header, batch) in batches(&compacted).map(Result::unwrap) {
                prop_assert!(validate(&batch).is_ok());
                prop_assert_eq!(header.base_offset, end);
                end = header.last_offset() + 1;
            }
            let last = batches(&log).flatten().last().unwrap().0;
            prop_assert_eq!(end, last.last_offset() + 1);
            prop_assert_eq!(epochs(&compacted), epochs(&log));
            prop_assert_eq!(producers(&compacted), producers(&log));
        }
    }

    #[test]
    fn keeps_batch_that_cannot_be_decompressed() {
        let plain = batch(-1, -1, Codec::None, &[(Some(1), Some(1))]);
        let broken = batch::with_payload(&plain, b"no gzip at all", 1, Codec::Gzip as i16);
        let newer = stamp(&plain, 1, 0);
        let log = Bytes::from([&broken[..], &newer].concat());
        assert_eq!(compact(&log), log);
    }
}
