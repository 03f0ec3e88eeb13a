//! Consistency levels and session guarantees, shared by all workloads.

use serde::{Serialize, Serializer};

use crate::finding::Anomaly;

/// The strongest consistency level that was not refuted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Level {
    /// A total order that respects real time explains every op.
    Linearizable,
    /// A total order that respects each process's order explains every op.
    Sequential,
    /// Only these session guarantees hold.
    Sessions(Vec<&'static str>),
    /// Reads converged after writes stopped.
    Eventual,
    /// None of the levels above holds.
    None,
    /// The level could not be determined.
    Unknown,
}

impl Serialize for Level {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Level::Linearizable => serializer.serialize_str("linearizable"),
            Level::Sequential => serializer.serialize_str("sequential"),
            Level::Sessions(names) => serializer.serialize_str(&names.join("+")),
            Level::Eventual => serializer.serialize_str("eventual"),
            Level::None => serializer.serialize_str("none"),
            Level::Unknown => serializer.serialize_str("unknown"),
        }
    }
}

/// A guarantee from Terry et al., "Session Guarantees for Weakly Consistent Replicated Data", 1994.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SessionGuarantee {
    /// A client never reads an older state than it read before.
    MonotonicReads,
    /// A client's reads reflect its own acknowledged writes.
    ReadYourWrites,
    /// A client's writes are applied in the order that it made them.
    MonotonicWrites,
    /// A client's writes are ordered after the writes that it has read.
    WritesFollowReads,
}

impl SessionGuarantee {
    /// Every session guarantee.
    pub const ALL: [Self; 4] = [
        Self::MonotonicReads,
        Self::ReadYourWrites,
        Self::MonotonicWrites,
        Self::WritesFollowReads,
    ];

    /// Returns the anomaly that breaks the guarantee.
    pub fn anomaly(self) -> Anomaly {
        match self {
            Self::MonotonicReads => Anomaly::MonotonicReads,
            Self::ReadYourWrites => Anomaly::ReadYourWrites,
            Self::MonotonicWrites => Anomaly::MonotonicWrites,
            Self::WritesFollowReads => Anomaly::WritesFollowReads,
        }
    }

    /// Returns the name of the guarantee, which is also the name of its anomaly.
    pub fn name(self) -> &'static str {
        self.anomaly().name()
    }
}
