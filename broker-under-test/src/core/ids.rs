//! Identifiers and time types used throughout the core.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// The ID of a broker or controller (Kafka's `node.id`).
pub type NodeId = i32;
/// The leader ID of a partition that has no leader.
pub(crate) const NO_LEADER: NodeId = -1;
/// The ID of a client or peer connection, assigned by the runtime.
pub type ConnId = u64;
/// The ID of a request on a connection, assigned by the runtime.
pub type RequestId = u64;
/// The ID of an outgoing call to a peer, assigned by the core.
pub type CallId = u64;
/// The ID of a storage operation, assigned by the core.
pub type IoId = u64;
/// `host:port` of a peer's listener. Opaque to the core.
pub type Addr = Arc<str>;
/// A topic's 16-byte id (KIP-516).
pub type TopicId = u128;

/// A cluster ID, generated when the first broker registers. 0 means not yet known.
pub type ClusterId = u128;

/// The current time, read once per step by the runtime.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Now {
    /// Monotonic time in milliseconds. All timeouts use this clock.
    pub mono_ms: u64,
    /// Milliseconds since the Unix epoch. Used only for timestamps, retention and compaction.
    pub wall_ms: i64,
}

/// A topic name and partition index.
#[derive(Clone, Serialize, Deserialize)]
pub struct TopicPartition {
    /// The topic's name.
    pub topic: Arc<str>,
    /// The zero-based partition index.
    pub partition: i32,
}

impl TopicPartition {
    /// Creates the identifier of a partition of `topic`.
    #[must_use]
    pub fn new(topic: &str, partition: i32) -> Self {
        Self {
            topic: Arc::from(topic),
            partition,
        }
    }
}

/// A partition and its topic ID, which distinguishes topics recreated under the same name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ReplicaId {
    /// The topic name and partition index.
    pub tp: TopicPartition,
    /// The topic ID.
    pub topic_id: TopicId,
}

impl Ord for TopicPartition {
    /// Orders by topic, then partition. Skips the string comparison if both share one allocation.
    fn cmp(&self, other: &Self) -> Ordering {
        let by_name = if Arc::ptr_eq(&self.topic, &other.topic) {
            Ordering::Equal
        } else {
            self.topic.cmp(&other.topic)
        };
        by_name.then(self.partition.cmp(&other.partition))
    }
}

impl PartialOrd for TopicPartition {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for TopicPartition {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for TopicPartition {}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

impl fmt::Debug for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
