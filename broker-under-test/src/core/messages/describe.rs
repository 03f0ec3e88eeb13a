//! DescribeLogDirs (KIP-113) messages.

use std::collections::BTreeSet;

use crate::core::ids::TopicPartition;

/// A DescribeLogDirs request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribeLogDirsRequest {
    /// The partitions to describe, or `None` for all local replicas.
    pub partitions: Option<BTreeSet<TopicPartition>>,
}

/// The description of a node's single log directory.
#[derive(Clone, Debug, PartialEq)]
pub struct LogDirDescription {
    /// The directory path.
    pub path: String,
    /// The replicas in it.
    pub replicas: Vec<ReplicaSize>,
}

/// The size of a replica's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaSize {
    /// The partition.
    pub tp: TopicPartition,
    /// The total segment size in bytes.
    pub bytes: u64,
    /// How far the log end offset is below the high watermark. Normally 0.
    pub offset_lag: i64,
}
