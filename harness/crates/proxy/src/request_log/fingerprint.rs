//! Hashes the records of the user's own clients, so that a log can be searched for them without a payload
//! being kept.

use std::hash::{DefaultHasher, Hash, Hasher};

use bytes::Bytes;
use plimsoll_broker::record::batch::batches;
use plimsoll_broker::record::compression::DecompressedBatch;
use plimsoll_kafka_client::messages::TopicPartition;

/// What is kept of one copy of a record, to find it in a log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Fingerprint {
    /// A hash of its key, value, headers and sequence number. A retry has the same one.
    pub contents: u64,
    /// Tells equal records apart if they have no sequence number. KafkaJS and kafka-go give a retry a
    /// new timestamp.
    pub timestamp: Option<i64>,
    /// A hash of its key.
    pub key: u64,
    /// Whether compaction can remove the last record of this key: a tombstone, or one that may be aborted.
    pub needs_no_successor: bool,
}

/// The records that a request has for one partition.
#[derive(Debug)]
pub struct Batch {
    /// The partition.
    pub partition: TopicPartition,
    /// Whether its producer has an id (KIP-98).
    pub is_idempotent: bool,
    /// The records in order.
    pub records: Vec<Fingerprint>,
}

impl Batch {
    /// Hashes the records in `bytes`. Returns `None` unless they are in the format of Kafka 0.11 (KIP-98).
    pub(crate) fn new(partition: TopicPartition, bytes: &Bytes) -> Option<Self> {
        let (header, _) = batches(bytes).next()?.ok()?;
        Some(Self {
            partition,
            is_idempotent: header.producer_id >= 0,
            records: fingerprints(bytes)?
                .into_iter()
                .map(|(_, fingerprint)| fingerprint)
                .collect(),
        })
    }
}

/// Returns the offset and fingerprint of each record, including control records.
pub fn fingerprints(bytes: &Bytes) -> Option<Vec<(i64, Fingerprint)>> {
    let mut found = Vec::new();
    for batch in batches(bytes) {
        let (header, batch) = batch.ok()?;
        let mut records = DecompressedBatch::new(&header, &batch)?.iter();
        while let Some(record) = records.next() {
            // With LogAppendTime, a broker replaces only the batch's maximum timestamp.
            let timestamp = header
                .base_timestamp
                .wrapping_add(records.timestamp_delta());
            let sequence = (header.producer_id >= 0).then(|| {
                let index = record.offset.wrapping_sub(header.base_offset);
                let sequence = index.wrapping_add(header.base_sequence.into());
                (header.producer_id, header.producer_epoch, sequence)
            });
            let fingerprint = Fingerprint {
                contents: hash(&(&record.key, &record.value, records.headers()?, sequence)),
                timestamp: sequence.is_none().then_some(timestamp),
                key: hash(&record.key),
                needs_no_successor: record.value.is_none() || header.is_transactional(),
            };
            found.push((record.offset, fingerprint));
        }
    }
    Some(found)
}

fn hash(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
