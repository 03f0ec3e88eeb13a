//! What the harness saw of the requests of the user's own clients.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// A client has sent a Produce request through the proxy. A retry is another request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProduceSent {
    /// The broker that it was sent to.
    pub node: String,
    /// The topics that it has records for.
    pub topics: BTreeSet<String>,
}

/// A client has sent a Fetch request through the proxy. Its topics are unknown, because an incremental
/// fetch omits them (KIP-227).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchSent {
    /// The broker that it was sent to.
    pub node: String,
}

/// A client has sent a request other than Produce and Fetch through the proxy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestSent {
    /// The broker that it was sent to.
    pub node: String,
    /// Whether any broker would have given the same response, as to Metadata.
    pub is_discovery: bool,
}

/// The values of the records that a replica may lack by design. A history has no record keys, so the
/// final read decides this.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordsRemoved {
    /// The partition.
    pub key: String,
    /// Those below the log start offset, which retention and DeleteRecords (KIP-107) advance.
    pub deleted: BTreeSet<i64>,
    /// Those that compaction has removed.
    pub compacted: BTreeSet<i64>,
    /// Those that were not removed but lost, because their offsets went to other records.
    #[serde(default)]
    pub overwritten: BTreeSet<i64>,
}
