//! Fetch messages, used by both consumers and followers.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::core::errors::ErrorCode;
use crate::core::ids::{NodeId, TopicId, TopicPartition};

/// The identity of a fetching follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Follower {
    /// The follower's node.
    pub node: NodeId,
    /// Its broker epoch (KIP-903).
    pub broker_epoch: u64,
}

/// A fetch of one or more partitions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FetchRequest {
    /// The fetching follower, or `None` for a consumer.
    pub follower: Option<Follower>,
    /// Whether this version of the protocol lets followers serve consumers (KIP-392, v11).
    pub any_replica: bool,
    /// The total number of bytes to wait for.
    pub min_bytes: u32,
    /// The maximum time to wait for `min_bytes`, in milliseconds.
    pub max_wait_ms: u64,
    /// The total size limit in bytes. The first batch is returned even if it is larger (KIP-74).
    pub max_bytes: u32,
    /// The partitions to fetch.
    pub partitions: Vec<FetchPartition>,
}

/// One partition of a [`FetchRequest`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FetchPartition {
    /// The partition. The topic name is empty if the topic ID is unknown.
    pub tp: TopicPartition,
    /// The topic ID if the request specified one, or 0.
    pub topic_id: TopicId,
    /// The leader epoch known to the fetcher (KIP-320), or -1.
    pub current_leader_epoch: i32,
    /// The first offset to fetch. A follower sends its log end offset, which acknowledges all
    /// earlier records.
    pub fetch_offset: i64,
    /// Epoch of the follower's last record, or -1.
    pub last_fetched_epoch: i32,
    /// The size limit for this partition, in bytes.
    pub max_bytes: u32,
    /// The follower's high watermark, or -1.
    pub high_watermark: i64,
    /// The leader's log start offset as known to the follower, or -1.
    pub log_start: i64,
}

/// The response to a [`FetchRequest`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FetchResponse {
    /// One result per partition, in request order.
    pub partitions: Vec<FetchedPartition>,
}

/// One partition of a [`FetchResponse`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FetchedPartition {
    /// The partition.
    pub tp: TopicPartition,
    /// The topic ID if the request specified one, or 0.
    pub topic_id: TopicId,
    /// The error code.
    pub error: ErrorCode,
    /// The high watermark as sampled before the read, or -1.
    pub high_watermark: i64,
    /// First offset of the log, or -1.
    pub log_start: i64,
    /// Whole raw batches. The first may start before the fetch offset.
    pub records: Bytes,
    /// Set if the follower's log has diverged (KIP-595): the leader's largest epoch at or below the
    /// last fetched epoch, and its end offset.
    pub diverging: Option<(i32, i64)>,
}

impl FetchedPartition {
    /// Creates a result without records.
    #[must_use]
    pub fn empty(query: &FetchPartition, error: ErrorCode) -> Self {
        Self {
            tp: query.tp.clone(),
            topic_id: query.topic_id,
            error,
            high_watermark: -1,
            log_start: -1,
            records: Bytes::new(),
            diverging: None,
        }
    }
}
