//! Topic and partition metadata.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::log_config::LogConfig;
use super::replication::Replication;
use crate::core::ids::{NO_LEADER, NodeId, TopicId};

/// The effective configuration of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicConfig {
    /// `min.insync.replicas`.
    pub min_insync_replicas: i32,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election: bool,
    /// Whether `flush.messages` is 1.
    pub flush_every_batch: bool,
    /// The log settings. Not serialized, because they are derived from the overrides.
    #[serde(skip)]
    pub log: LogConfig,
    /// The replication settings. Not serialized, because they are derived from the overrides.
    #[serde(skip)]
    pub replication: Replication,
}

impl TopicConfig {
    /// Returns the number of records between fsyncs.
    #[must_use]
    pub fn flush_messages(&self) -> i64 {
        if self.flush_every_batch {
            1
        } else {
            self.log.flush_messages
        }
    }
}

/// The controller's state for a partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition {
    /// All replicas, the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// In-sync replicas.
    pub isr: Vec<NodeId>,
    /// The leader, or -1.
    pub leader: NodeId,
    /// Incremented on each leader change.
    pub leader_epoch: i32,
    /// Incremented on each change to this state.
    pub partition_epoch: i32,
    /// The ELR state. Serialized separately, in a `ChangePartitionAndElr` record.
    #[serde(skip)]
    pub elr: Elr,
}

/// The leader candidates for a partition whose ISR is empty (KIP-966).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Elr {
    /// The eligible leader replicas, which have every committed record.
    pub members: Vec<NodeId>,
    /// The last ISR member before the ISR became empty.
    pub last_leader: Option<NodeId>,
    /// The last ISR member, if its log was damaged.
    pub lost: Option<LostReplica>,
}

/// The last ISR member of a partition, after it lost part of its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostReplica {
    /// The replica's node.
    pub node: NodeId,
    /// The log end before the damage, if known. A replica that reaches it may take over.
    pub former_end: Option<LogEnd>,
}

/// The position of the end of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogEnd {
    /// Epoch of the last record.
    pub epoch: i32,
    /// The log end offset.
    pub offset: i64,
}

impl LogEnd {
    /// Returns `true` if a log that ends at `self` has every record of one that ends at `other`.
    ///
    /// The epochs must be equal. A higher epoch is not enough: the other log's records may have
    /// been committed by an even later leader that appended nothing.
    #[must_use]
    pub fn covers(self, other: Self) -> bool {
        self.epoch == other.epoch && self.offset >= other.offset
    }
}

impl Partition {
    /// Returns `true` if the partition has a leader.
    #[must_use]
    pub(crate) fn has_leader(&self) -> bool {
        self.leader != NO_LEADER
    }
}

/// The metadata of a topic.
#[derive(Clone, Debug, PartialEq)]
pub struct Topic {
    /// The topic ID.
    pub id: TopicId,
    /// The effective configuration.
    pub config: TopicConfig,
    /// The topic's overrides, by setting name.
    pub overrides: BTreeMap<String, String>,
    /// The partitions, by index.
    pub partitions: Vec<Partition>,
}

impl Topic {
    pub(crate) fn has_controller_elected_leader(&self) -> bool {
        self.config.replication.mode.has_controller_elected_leader()
    }
}
