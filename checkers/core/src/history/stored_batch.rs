//! The producer fields of a record batch, as a broker stored it (KIP-98).

use serde::{Deserialize, Serialize};

/// A record batch header. In JSON it is an array of the five fields, in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Fields", into = "Fields")]
pub struct StoredBatch {
    /// Offset of the first record.
    pub base_offset: i64,
    /// Offset of the last record, inclusive.
    pub last_offset: i64,
    /// Producer id, or -1 if the producer is not idempotent.
    pub producer_id: i64,
    /// Producer epoch, or -1.
    pub producer_epoch: i16,
    /// Sequence number of the first record, or -1.
    pub base_sequence: i32,
}

type Fields = (i64, i64, i64, i16, i32);

impl From<Fields> for StoredBatch {
    fn from(
        (base_offset, last_offset, producer_id, producer_epoch, base_sequence): Fields,
    ) -> Self {
        Self {
            base_offset,
            last_offset,
            producer_id,
            producer_epoch,
            base_sequence,
        }
    }
}

impl From<StoredBatch> for Fields {
    fn from(batch: StoredBatch) -> Self {
        (
            batch.base_offset,
            batch.last_offset,
            batch.producer_id,
            batch.producer_epoch,
            batch.base_sequence,
        )
    }
}
