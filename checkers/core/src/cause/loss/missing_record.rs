//! What the clients' operations show about a record that is missing from the final log.

use crate::history::Op;

/// The history of one copy of a record. Times are in nanoseconds since the start of the run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissingRecord {
    /// The offset of the copy, if a response or a read gave it.
    pub offset: Option<i64>,
    /// When its send began.
    pub sent_ns: u64,
    /// When it was acknowledged, or else first read.
    pub stored_ns: u64,
    /// The node that acknowledged it.
    pub node: Option<String>,
    /// When a client learned that it was committed: from `acks=all`, or by reading it.
    pub committed_ns: Option<u64>,
    /// What became of its offset.
    pub offset_state: OffsetState,
}

/// The state of a missing record's offset at the end of the run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OffsetState {
    /// Another record, or the end of the log, took its place by this time.
    Replaced {
        /// The time.
        time_ns: u64,
        /// The node that acknowledged the other record.
        node: Option<String>,
    },
    /// It is below the log start offset, although retention should have kept it.
    Deleted {
        /// That offset.
        log_start: i64,
        /// When a read first showed that, unless only the final read did.
        seen_ns: Option<u64>,
    },
    /// The cluster reported at this time that the topic did not exist.
    TopicGone(u64),
    /// Nothing is known about it.
    Missing,
}

impl MissingRecord {
    /// Returns the record that `ack` acknowledged at `offset`. `replacement` acknowledged the record
    /// that took its place, if one is known.
    pub fn acknowledged(
        offset: Option<i64>,
        sent_ns: u64,
        ack: &Op,
        replacement: Option<&Op>,
    ) -> Self {
        let offset_state = match replacement {
            Some(other) => OffsetState::Replaced {
                time_ns: other.time,
                node: other.node.clone(),
            },
            None => OffsetState::Missing,
        };
        let waited_for_replicas = ack.acks != Some(1);
        Self {
            offset,
            sent_ns,
            stored_ns: ack.time,
            node: ack.node.clone(),
            committed_ns: waited_for_replicas.then_some(ack.time),
            offset_state,
        }
    }

    /// Returns a time by which the record was certainly gone.
    pub(super) fn gone_ns(&self) -> u64 {
        match self.offset_state {
            OffsetState::Replaced { time_ns, .. } | OffsetState::TopicGone(time_ns) => {
                time_ns.max(self.stored_ns)
            }
            OffsetState::Deleted { .. } | OffsetState::Missing => u64::MAX,
        }
    }
}
