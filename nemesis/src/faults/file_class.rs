//! The classes of file that `bit-flip` and `truncate` can hit.

use serde::{Deserialize, Serialize};

/// What a file of a node is for. A system's description says which files are in each class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FileClass {
    /// The records that clients have written.
    Records,
    /// An index of those records, such as by offset or by time.
    Index,
    /// A small file with a position in a log, such as its high watermark or its leader epochs.
    Checkpoint,
    /// The state that results from a log, such as the sequence numbers of its producers.
    Snapshot,
    /// A log that the system writes for itself, such as that of the committed offsets.
    InternalTopic,
    /// The log and the snapshots of the cluster's metadata.
    Metadata,
}

impl FileClass {
    /// Returns the name used in scenario files and system descriptions.
    pub fn name(self) -> &'static str {
        match self {
            Self::Records => "records",
            Self::Index => "index",
            Self::Checkpoint => "checkpoint",
            Self::Snapshot => "snapshot",
            Self::InternalTopic => "internal-topic",
            Self::Metadata => "metadata",
        }
    }
}
