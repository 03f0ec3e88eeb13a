//! Messages of the key-value API.
//!
//! A topic in any replication mode can be used as a key-value store. Each record key is a register
//! that holds the value last written to it.

use serde::{Deserialize, Serialize};

/// A key-value request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RegisterRequest {
    /// The topic.
    pub topic: String,
    /// The key.
    pub key: String,
    /// The operation.
    pub operation: RegisterOperation,
}

/// An operation on a register. Values are strings without NUL characters.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum RegisterOperation {
    /// Read the value.
    Read(ReadLevel),
    /// Write a value.
    Write {
        /// The new value.
        value: String,
        /// The causal context from an earlier response (`quorum` mode only).
        context: Option<String>,
    },
    /// Compare-and-set: write `to` if the current value is `from`.
    Cas {
        /// The expected value.
        from: String,
        /// The new value.
        to: String,
    },
    /// Query whether this node leads the key's partition.
    Role,
}

/// The consistency level of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReadLevel {
    /// Read through the leader or a read quorum, to observe earlier acknowledged writes.
    Newest,
    /// Read the receiving node's replica, which may be stale.
    Local,
}

/// The response to a [`RegisterRequest`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum RegisterResponse {
    /// The read succeeded.
    Read {
        /// The values: none if the key is unset, or several siblings in `quorum` mode.
        values: Vec<String>,
        /// The offset of the write, or `None` in `quorum` mode.
        version: Option<u64>,
        /// The causal context to send with the next write (`quorum` mode only).
        context: Option<String>,
    },
    /// The write succeeded.
    Written {
        /// The offset of the write, or `None` in `quorum` mode.
        version: Option<u64>,
        /// The causal context to send with the next write (`quorum` mode only).
        context: Option<String>,
    },
    /// A compare-and-set found a different value and wrote nothing.
    Mismatch {
        /// The current value.
        current: Option<String>,
    },
    /// The node's role in the key's partition.
    Role {
        /// Whether the node is the leader.
        is_leader: bool,
        /// The leader epoch.
        epoch: i32,
    },
    /// The operation failed, or its outcome is unknown.
    Failed {
        /// Whether the operation was definitely not applied.
        is_definite: bool,
        /// A human-readable error message.
        reason: String,
    },
}

impl RegisterResponse {
    /// Creates the response for an operation that was definitely not applied.
    #[must_use]
    pub fn rejected(reason: impl Into<String>) -> Self {
        Self::Failed {
            is_definite: true,
            reason: reason.into(),
        }
    }

    /// Creates the response for an operation that may have been applied, or may be applied later.
    #[must_use]
    pub fn unknown(reason: impl Into<String>) -> Self {
        Self::Failed {
            is_definite: false,
            reason: reason.into(),
        }
    }
}
