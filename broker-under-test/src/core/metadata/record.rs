//! The records of the metadata log.
//!
//! Each record holds the result of a decision, so applying it is deterministic and every node
//! builds the same image.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::consumer_groups::{CommittedOffset, GroupMetadata};
use super::topic::{Elr, Partition, TopicConfig};
use crate::core::ids::{Addr, ClusterId, NodeId, TopicId, TopicPartition};

/// A change to the cluster metadata.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Record {
    /// Registers a broker as fenced. Its broker epoch is the index of this record.
    RegisterBroker {
        /// The broker.
        node: NodeId,
        /// The broker's incarnation, which increases with each restart.
        incarnation: u64,
        /// The client listener address.
        client_addr: Addr,
        /// The replication listener address.
        replication_addr: Addr,
    },
    /// Fences or unfences a broker.
    SetFenced {
        /// The broker.
        node: NodeId,
        /// The broker epoch. A record with a stale epoch has no effect.
        broker_epoch: u64,
        /// Whether the broker is fenced.
        fenced: bool,
        /// Whether the broker is in controlled shutdown and may not join an ISR.
        stopping: bool,
    },
    /// Creates a topic.
    CreateTopic {
        /// The topic name.
        name: String,
        /// The topic ID.
        id: TopicId,
        /// The effective configuration.
        config: TopicConfig,
        /// The topic's overrides, by setting name.
        overrides: BTreeMap<String, String>,
        /// The initial partition states.
        partitions: Vec<Partition>,
    },
    /// Replaces a partition's leader, ISR and epochs.
    ChangePartition {
        /// The partition.
        tp: TopicPartition,
        /// The new state.
        state: Partition,
    },
    /// Allocates the block of producer IDs whose number is this record's index.
    ReserveProducerIds {
        /// The broker that receives the block.
        node: NodeId,
    },
    /// Deletes a topic. A topic recreated under the same name gets a new ID.
    DeleteTopic {
        /// The topic name.
        name: String,
        /// The topic ID.
        id: TopicId,
    },
    /// Replaces a topic's configuration.
    ConfigureTopic {
        /// The topic name.
        name: String,
        /// The topic ID.
        id: TopicId,
        /// The effective configuration.
        config: TopicConfig,
        /// The topic's overrides, by setting name.
        overrides: BTreeMap<String, String>,
    },
    /// Like [`Record::ChangePartition`], but also sets the ELR state (KIP-966).
    ChangePartitionAndElr {
        /// The partition.
        tp: TopicPartition,
        /// The new state.
        state: Partition,
        /// The new ELR state.
        elr: Elr,
    },
    /// Sets the permanent cluster ID.
    FormCluster {
        /// The nonzero cluster ID.
        id: ClusterId,
    },
    /// Replaces the membership of a consumer group.
    ChangeConsumerGroup {
        /// The group ID.
        group: String,
        /// The new membership.
        metadata: GroupMetadata,
    },
    /// Stores offsets for a consumer group, and creates the group if necessary.
    CommitOffsets {
        /// The group ID.
        group: String,
        /// The offsets that changed.
        offsets: Vec<(TopicPartition, CommittedOffset)>,
    },
}

impl Record {
    /// Creates the record for a new partition state. Uses the older record type if the ELR state is
    /// empty, which keeps the log format compatible.
    #[must_use]
    pub(crate) fn partition_change(tp: TopicPartition, state: Partition) -> Self {
        if state.elr == Elr::default() {
            Self::ChangePartition { tp, state }
        } else {
            Self::ChangePartitionAndElr {
                tp,
                elr: state.elr.clone(),
                state,
            }
        }
    }

    /// Encodes the record as a Raft entry payload.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        // Serializing these plain types into a vector cannot fail.
        postcard::to_stdvec(self)
            .map(Bytes::from)
            .unwrap_or_default()
    }

    /// Decodes a Raft entry payload. Returns `None` for a no-op entry.
    ///
    /// # Errors
    /// Returns an error if `data` is not an encoded record.
    pub fn decode(data: &[u8]) -> Result<Option<Self>, postcard::Error> {
        if data.is_empty() {
            return Ok(None);
        }
        postcard::from_bytes(data).map(Some)
    }
}
