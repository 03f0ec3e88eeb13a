//! A topic's cleanup policy: which records and state a broker may remove on purpose.

use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};

/// The retention and compaction settings of a partition. The default permits no removal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cleanup {
    /// Age in milliseconds at which a record may be deleted (`retention.ms`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention_ms: Option<u64>,
    /// A record may be deleted once this many follow it: a lower bound derived from `retention.bytes`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retention_records: Option<u64>,
    /// Number of distinct record keys, if the topic is compacted. See [`record_key`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compacted_keys: Option<NonZeroU32>,
    /// How long a partition remembers a producer that writes nothing (`producer.id.expiration.ms`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub producer_expiration_ms: Option<u64>,
    /// The age at which an unused committed offset may expire (`offsets.retention.minutes`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offsets_retention_ms: Option<u64>,
}

/// Returns the key of the record with this value, so that histories need not store keys.
///
/// Barriers (negative values) are their own keys and never supersede a workload record.
pub fn record_key(value: i64, keys: NonZeroU32) -> i64 {
    match value {
        ..0 => value,
        _ => value % i64::from(keys.get()),
    }
}
