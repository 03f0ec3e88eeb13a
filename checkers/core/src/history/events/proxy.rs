//! What became of the records that the user's own clients sent through the proxy.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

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
