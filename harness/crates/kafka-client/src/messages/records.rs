//! Records with arbitrary contents, as applications read and write them.

mod record;

use std::collections::BTreeMap;

pub use self::record::Record;
use super::Compression;

/// A request to append one batch with `acks=all`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProduceBatch {
    /// The partition index.
    pub partition: i32,
    /// The records, of which there must be at least one.
    pub records: Vec<Record>,
    /// The batch's codec.
    pub compression: Compression,
    /// How long the broker may wait for replication, in milliseconds.
    pub timeout_ms: i32,
}

/// A consumer's `isolation.level` (KIP-98). The discriminants are the protocol's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// The log ends at the high watermark.
    ReadUncommitted = 0,
    /// The log ends at the last stable offset.
    ReadCommitted = 1,
}

/// The contents of one offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogEntry {
    /// A data record.
    Record {
        /// The producer id, if the record is part of a transaction.
        transaction: Option<i64>,
        /// The contents.
        record: Record,
    },
    /// The end of a transaction.
    Marker {
        /// The producer whose transaction ends.
        producer_id: i64,
        /// False if it was aborted.
        committed: bool,
    },
}

/// A range of a partition, read with `read_uncommitted`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogSlice {
    /// The Kafka error code, or 0.
    pub code: i16,
    /// The high watermark.
    pub high_watermark: i64,
    /// The last stable offset, or -1 if the broker does not report it.
    pub last_stable: i64,
    /// The entries and their offsets.
    pub entries: Vec<(i64, LogEntry)>,
    /// The same range as it is encoded. It can begin below the requested offset.
    pub batches: bytes::Bytes,
    /// The offset to request in the next fetch.
    pub next_offset: i64,
}

/// Derives the outcome of each record from the transaction markers that follow it (KIP-98).
#[derive(Debug, Default)]
pub struct OpenTransactions {
    /// The offsets and records of each producer's open transaction.
    by_producer: BTreeMap<i64, Vec<(i64, Record)>>,
}

/// The records whose outcome an entry has decided, with their offsets.
#[derive(Debug, PartialEq, Eq)]
pub enum Decided {
    /// A `read_committed` consumer receives them.
    Committed(Vec<(i64, Record)>),
    /// Their transaction was aborted.
    Aborted(Vec<(i64, Record)>),
}

impl OpenTransactions {
    /// Takes the next entry of a partition. Returns `None` for a record that waits for its marker.
    pub fn push(&mut self, offset: i64, entry: LogEntry) -> Option<Decided> {
        match entry {
            LogEntry::Record {
                transaction: None,
                record,
            } => Some(Decided::Committed(vec![(offset, record)])),
            LogEntry::Record {
                transaction: Some(producer_id),
                record,
            } => {
                let open = self.by_producer.entry(producer_id).or_default();
                open.push((offset, record));
                None
            }
            LogEntry::Marker {
                producer_id,
                committed,
            } => {
                let records = self.by_producer.remove(&producer_id)?;
                Some(if committed {
                    Decided::Committed(records)
                } else {
                    Decided::Aborted(records)
                })
            }
        }
    }

    /// Returns the records that no marker has followed, with their offsets.
    pub fn into_records(self) -> impl Iterator<Item = (i64, Record)> {
        self.by_producer.into_values().flatten()
    }
}
