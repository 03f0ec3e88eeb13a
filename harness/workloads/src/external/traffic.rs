//! What a proxy sees of the clients' writes.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use bytes::Bytes;
use plimsoll_broker::record::batch::batches;
use plimsoll_broker::record::compression::DecompressedBatch;

/// A topic and a partition index.
pub type Partition = (String, i32);

/// A hash of a record's key, value, headers, timestamp and sequence number. A retry has the same one.
pub(super) type Fingerprint = u64;

/// One observation of the proxy.
#[derive(Debug)]
pub enum Traffic {
    /// A client has sent a Produce request.
    Request {
        /// Identifies the request among all connections.
        id: u64,
        /// The broker's name.
        node: String,
        /// 0, 1, or -1 for all in-sync replicas.
        acks: i16,
        /// The records.
        batches: Vec<Batch>,
    },
    /// The response is about to reach the client, or never will.
    Response {
        /// The id of the request.
        id: u64,
        /// The error code and base offset of each partition. Empty without a response.
        results: BTreeMap<Partition, (i16, i64)>,
    },
    /// A Produce request could not be decoded.
    Undecodable,
    /// A client has asked to change `unclean.leader.election.enable`.
    ElectionSwitch,
    /// A client has asked to delete the topic with this name.
    Deletion(String),
}

/// The records that a request has for one partition.
#[derive(Debug)]
pub struct Batch {
    pub(super) partition: Partition,
    pub(super) is_idempotent: bool,
    pub(super) records: Vec<Fingerprint>,
}

impl Batch {
    /// Hashes the records in `bytes`. Returns `None` unless they are in the format of Kafka 0.11 (KIP-98).
    pub fn new(partition: Partition, bytes: &Bytes) -> Option<Self> {
        let (header, _) = batches(bytes).next()?.ok()?;
        Some(Self {
            partition,
            is_idempotent: header.producer_id >= 0,
            records: fingerprints(bytes)?.into_iter().map(|it| it.1).collect(),
        })
    }
}

/// Returns the offset and fingerprint of each record, including control records.
pub(super) fn fingerprints(bytes: &Bytes) -> Option<Vec<(i64, Fingerprint)>> {
    let mut found = Vec::new();
    for batch in batches(bytes) {
        let (header, batch) = batch.ok()?;
        let mut records = DecompressedBatch::new(&header, &batch)?.iter();
        while let Some(record) = records.next() {
            let mut hasher = DefaultHasher::new();
            // With LogAppendTime, a broker replaces only the batch's maximum timestamp.
            let timestamp = header
                .base_timestamp
                .wrapping_add(records.timestamp_delta());
            (record.key, record.value, records.headers()?, timestamp).hash(&mut hasher);
            if header.producer_id >= 0 {
                let index = record.offset.wrapping_sub(header.base_offset);
                let sequence = index.wrapping_add(header.base_sequence.into());
                (header.producer_id, header.producer_epoch, sequence).hash(&mut hasher);
            }
            found.push((record.offset, hasher.finish()));
        }
    }
    Some(found)
}
