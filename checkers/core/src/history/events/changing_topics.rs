//! A producer's records for topics that are created, extended and deleted while it runs.
//!
//! The times in these events are nanoseconds on a clock of their own.

use serde::{Deserialize, Serialize};

use crate::history::Outcome;

/// How long a producer gets to follow a name to a new topic in a healthy cluster, in nanoseconds.
pub const FOLLOW_LIMIT_NS: u64 = 45_000_000_000;

/// A send to a topic that is created, extended or deleted during the run. It is recorded as `info`
/// when it begins, and again when it ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicWrite {
    /// The partition.
    pub key: String,
    /// The record's number.
    pub value: i64,
    /// When the send began.
    pub from_ns: u64,
    /// When it ended.
    pub to_ns: u64,
    /// What the library reported.
    pub outcome: Outcome,
    /// Its error, for display.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// The contents of one partition of a topic that is created, extended or deleted during the run. It
/// is read shortly before the topic's deletion or the end of the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicRead {
    /// The partition.
    pub key: String,
    /// When every broker was seen to have this topic, and so no older one with its name.
    pub from_ns: u64,
    /// The read covers the records that were acknowledged by this time.
    pub to_ns: u64,
    /// The offsets and numbers of the producer's records.
    pub records: Vec<(i64, i64)>,
    /// Whether the name has had an earlier topic.
    pub is_recreated: bool,
    /// Whether the partition was added to the topic after its creation.
    pub is_added: bool,
    /// Whether the faults had ended, and the producer was retried until it succeeded or ran out of time.
    pub is_probed: bool,
}
