//! Read-only requests about many topics or groups at once.

use std::collections::{BTreeMap, BTreeSet};

/// A value for each of some partitions, by topic name and partition index.
pub type ByPartition<T> = BTreeMap<String, BTreeMap<i32, T>>;

/// Asks where an earlier leader epoch ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EpochQuery {
    /// The epoch in which the broker must be the leader.
    pub current: i32,
    /// The epoch whose end is wanted.
    pub earlier: i32,
}

/// A request that transfers no records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BulkRequest {
    /// Fetches high watermarks from the leader of the given epochs. A new leader reports none until
    /// its own has caught up (KIP-207).
    HighWatermarks(ByPartition<i32>),
    /// Fetches log start offsets from the leader of the given epochs.
    LogStarts(ByPartition<i32>),
    /// Fetches log end offsets in the given epochs from a replica, which need not be the leader.
    LogEnds(ByPartition<i32>),
    /// Fetches the end offsets of leader epochs (KIP-320).
    EpochEnds(ByPartition<EpochQuery>),
    /// Fetches all committed offsets of these groups (KIP-709).
    Commits(Vec<String>),
    /// Fetches all committed offsets of one group, which older brokers support too.
    GroupCommits(String),
    /// Fetches the eligible leader replicas of the first 2,000 partitions of these topics (KIP-966).
    EligibleLeaders(Vec<String>),
    /// Lists the topics in the broker's log directories, whatever their ACLs.
    StoredTopics,
}

/// The response to a [`BulkRequest`]. It omits the partitions and groups that returned an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BulkResponse {
    /// Offsets in the log.
    Offsets(ByPartition<i64>),
    /// The last epoch in the log that is not after the requested one, and its end offset.
    EpochEnds(ByPartition<(i32, i64)>),
    /// Committed offsets by group id, with -1 for no commit.
    Commits(BTreeMap<String, ByPartition<i64>>),
    /// The leader epoch and the ids of the eligible leader replicas.
    EligibleLeaders(ByPartition<(i32, Vec<i32>)>),
    /// Topic names, or `None` if the client may not describe the cluster.
    StoredTopics(Option<BTreeSet<String>>),
}
