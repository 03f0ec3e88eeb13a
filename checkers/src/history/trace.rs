//! The requests of an application, as the proxy saw them. They have offsets and ids, but no payloads.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::op::Outcome;

/// The requests that have ended since the previous entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Trace {
    /// The requests, in the order in which they ended.
    pub exchanges: Vec<Exchange>,
}

/// A request and its response. A Produce or Fetch request has one for each partition with records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exchange {
    /// The instance that sent it. Without namespaces, all instances share another name.
    pub instance: String,
    /// When the request reached the proxy, in nanoseconds since the start of the run.
    pub sent_ns: u64,
    /// When the response left the proxy, or the connection was closed.
    pub ended_ns: u64,
    /// What the instance asked for.
    pub call: Call,
    /// What the instance was told.
    pub reply: Reply,
    /// Whether the broker applied it. A fault can make that differ from the reply.
    pub outcome: Outcome,
}

/// The contents of a request. Partitions are named as in `input-0`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Call {
    /// Records reached the client library. It may buffer them, or discard them after a seek.
    Fetch {
        /// The partition.
        partition: String,
        /// The first offset.
        first: i64,
        /// The offset after the last.
        end: i64,
    },
    /// One attempt to append records.
    Produce {
        /// The partition.
        partition: String,
        /// 0, 1, or -1 for all in-sync replicas.
        acks: i16,
        /// The inputs that the records stand for.
        ids: Vec<i64>,
    },
    /// OffsetCommit or TxnOffsetCommit.
    Commit {
        /// The next offset to read in each partition.
        offsets: BTreeMap<String, i64>,
        /// Whether it takes effect only when its transaction commits.
        is_transactional: bool,
    },
    /// The end of a transaction.
    EndTxn {
        /// False for an abort.
        is_commit: bool,
    },
    /// JoinGroup, which every member of a classic group sends in a rebalance.
    Join,
    /// LeaveGroup.
    Leave,
    /// One of these requests that could not be decoded, so that the trace has a hole.
    Unreadable,
}

/// The response that reached the instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reply {
    /// The request succeeded.
    Ok,
    /// The request failed.
    Error {
        /// The name of the error code, such as `TopicAuthorizationFailed`.
        name: String,
        /// Whether a client library repeats the request by itself.
        is_retriable: bool,
    },
    /// The connection was closed first, or the request had acks=0.
    Missing,
}
