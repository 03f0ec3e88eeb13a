//! The metadata of a fetch request and its response.

use serde::{Deserialize, Serialize};

use super::StoredBatch;

/// Fetch metadata for one partition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadInfo {
    /// The fetch offset.
    #[serde(default)]
    pub from: i64,
    /// The high watermark in the response, or -1 if unknown.
    #[serde(default = "unknown")]
    pub hw: i64,
    /// The log start offset in the response, or -1 if unknown.
    #[serde(default = "unknown")]
    pub log_start: i64,
    /// Node that served the read, -1 when unknown.
    #[serde(default = "unknown_replica")]
    pub replica: i32,
    /// The number of times that node had been started.
    #[serde(default)]
    pub incarnation: u64,
    /// The leader epoch that the fetch named, or -1 if it named none. Kafka rejects a fetch with another
    /// epoch than the replica's.
    #[serde(default = "unknown_replica")]
    pub leader_epoch: i32,
    /// Whether this is part of the final read.
    #[serde(default, rename = "final")]
    pub is_final: bool,
    /// In an invocation, whether the consumer chose a replica instead of asking the leader. Such a
    /// read says nothing about downtime.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub any_replica: bool,
    /// Headers of the returned batches, in offset order. Those that an earlier read recorded may
    /// be left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub batches: Vec<StoredBatch>,
}

impl Default for ReadInfo {
    /// Returns a read from offset 0 with all other metadata unknown.
    fn default() -> Self {
        Self {
            from: 0,
            hw: unknown(),
            log_start: unknown(),
            replica: unknown_replica(),
            incarnation: 0,
            leader_epoch: unknown_replica(),
            is_final: false,
            any_replica: false,
            batches: Vec::new(),
        }
    }
}

fn unknown() -> i64 {
    -1
}

fn unknown_replica() -> i32 {
    -1
}
