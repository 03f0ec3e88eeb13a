//! Messages of the admin API, which inspects nodes and replicas and can pause replication.

use bytes::Bytes;
use serde::Serialize;

use crate::core::errors::ErrorCode;
use crate::core::ids::{NodeId, TopicPartition};

/// A request on the admin port.
#[derive(Clone, Debug, PartialEq)]
pub enum AdminRequest {
    /// Get the node's status.
    Health,
    /// Get the state of every local replica.
    Replicas,
    /// Read a replica's records up to its log end offset, including uncommitted ones.
    Records {
        /// The partition.
        tp: TopicPartition,
        /// First offset.
        from: i64,
        /// The size limit in bytes. The first batch is returned even if it is larger.
        max_bytes: u32,
    },
    /// Pause a follower's replication at an offset.
    Hold {
        /// The partition.
        tp: TopicPartition,
        /// The exclusive offset limit, or `None` to resume.
        fetch_until: Option<i64>,
    },
}

/// The response to an [`AdminRequest`].
#[derive(Clone, Debug, PartialEq)]
pub enum AdminResponse {
    /// The status of a node.
    Health(Health),
    /// The state of every replica on a node.
    Replicas(ReplicaStates),
    /// Raw batches.
    Records {
        /// Whole batches, starting with the one that contains the requested offset.
        batches: Bytes,
        /// The replica's log end offset.
        leo: i64,
        /// The replica's high watermark.
        hw: i64,
    },
    /// The hold was set or cleared.
    Held,
    /// The request failed.
    Failed(ErrorCode),
}

/// The status of a node.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Health {
    /// The node.
    pub node_id: NodeId,
    /// Whether it is registered as a broker.
    pub registered: bool,
    /// Whether the broker was fenced as of the controller's last response.
    pub fenced: bool,
}

/// The state of every replica on a node.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ReplicaStates {
    /// The node.
    pub node_id: NodeId,
    /// The broker epoch, or 0 if unregistered.
    pub broker_epoch: u64,
    /// The leader of the controller quorum as the node sees it.
    pub controller_leader: Option<NodeId>,
    /// The local replicas.
    pub partitions: Vec<ReplicaState>,
}

/// The state of a replica.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct ReplicaState {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// `leader` or `follower`.
    pub role: &'static str,
    /// The leader known to this replica, or -1.
    pub leader: NodeId,
    /// The epoch of that leader.
    pub leader_epoch: i32,
    /// The partition epoch.
    pub partition_epoch: i32,
    /// Log end offset: the next offset to be written.
    pub leo: i64,
    /// High watermark.
    pub hw: i64,
    /// The ISR confirmed by the controller.
    pub isr: Vec<NodeId>,
    /// The eligible leader replicas (KIP-966).
    pub elr: Vec<NodeId>,
    /// All replicas.
    pub replicas: Vec<NodeId>,
    /// The log start offset.
    pub log_start: i64,
    /// Records before this offset are known to be synced to disk.
    pub synced: i64,
    /// The leader epoch cache as `(epoch, start offset)`, oldest first.
    pub epochs: Vec<(i32, i64)>,
    /// The offset at which replication is paused, if any.
    pub hold: Option<i64>,
    /// A description of unrepaired log damage, if any.
    pub damage: Option<String>,
}
