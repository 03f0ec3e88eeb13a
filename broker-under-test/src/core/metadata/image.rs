//! The metadata image: the cluster state that results from applying the metadata log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::configs;
use super::consumer_groups::{GroupMetadata, Offsets};
use super::log_config::LogConfig;
use super::record::Record;
use super::replication::Replication;
use super::topic::{Partition, Topic, TopicConfig};
use crate::core::ids::{Addr, ClusterId, NodeId, TopicId, TopicPartition};

/// The number of producer IDs per block. Block `n` starts at `n` times this size.
pub(crate) const PRODUCER_ID_BLOCK_SIZE: i64 = 1_000;

/// A registered broker.
#[derive(Clone, Debug, PartialEq)]
pub struct Broker {
    /// The broker epoch, which is the log index of the registration record.
    pub epoch: u64,
    /// The broker's incarnation, which increases with each restart.
    pub incarnation: u64,
    /// The client listener address.
    pub client_addr: Addr,
    /// The replication listener address.
    pub replication_addr: Addr,
    /// Whether the broker is fenced.
    pub fenced: bool,
    /// Whether the broker is in controlled shutdown.
    pub stopping: bool,
}

/// The cluster metadata as of one log index.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Image {
    /// Index of the last entry applied.
    pub applied: u64,
    /// The cluster's id; 0 before the quorum has formed.
    pub cluster: ClusterId,
    /// All brokers that have ever registered.
    pub brokers: BTreeMap<NodeId, Broker>,
    /// The topics, by name.
    pub topics: BTreeMap<Arc<str>, Topic>,
    /// The consumer groups, by ID.
    pub(crate) consumer_groups: BTreeMap<String, GroupMetadata>,
    pub(crate) offsets: Offsets,
    names: BTreeMap<TopicId, Arc<str>>,
    deleted: BTreeSet<TopicId>,
}

impl Image {
    /// Applies the entry at `index`. `record` is `None` for a no-op entry.
    ///
    /// # Panics
    /// Panics if `index` does not immediately follow the last applied index.
    pub fn apply(&mut self, index: u64, record: Option<Record>) {
        assert_eq!(index, self.applied + 1, "metadata applied out of order");
        self.applied = index;
        match record {
            Some(Record::RegisterBroker {
                node,
                incarnation,
                client_addr,
                replication_addr,
            }) => {
                let broker = Broker {
                    epoch: index,
                    incarnation,
                    client_addr,
                    replication_addr,
                    fenced: true,
                    stopping: false,
                };
                self.brokers.insert(node, broker);
            }
            Some(Record::SetFenced {
                node,
                broker_epoch,
                fenced,
                stopping,
            }) => self.set_fenced(node, broker_epoch, fenced, stopping),
            Some(Record::CreateTopic {
                name,
                id,
                config,
                overrides,
                partitions,
            }) => {
                let (config, overrides) = effective_config(config, overrides);
                let topic = Topic {
                    id,
                    config,
                    overrides,
                    partitions,
                };
                self.create_topic(&name, topic);
            }
            Some(Record::DeleteTopic { name, id }) => self.delete_topic(&name, id),
            Some(Record::ConfigureTopic {
                name,
                id,
                config,
                overrides,
            }) => {
                if let Some(topic) = self.topic_mut(&name, id) {
                    (topic.config, topic.overrides) = effective_config(config, overrides);
                }
            }
            Some(Record::ChangePartition { tp, state }) => self.change_partition(&tp, state),
            Some(Record::ChangePartitionAndElr { tp, state, elr }) => {
                self.change_partition(&tp, Partition { elr, ..state });
            }
            Some(Record::FormCluster { id }) => {
                if self.cluster == 0 {
                    self.cluster = id;
                }
            }
            Some(Record::ChangeConsumerGroup { group, metadata }) => {
                self.consumer_groups.insert(group, metadata);
            }
            Some(Record::CommitOffsets { group, offsets }) => {
                self.consumer_groups.entry(group.clone()).or_default();
                self.offsets.commit(group, offsets);
            }
            Some(Record::ReserveProducerIds { .. }) | None => {}
        }
    }

    fn set_fenced(&mut self, node: NodeId, epoch: u64, fenced: bool, stopping: bool) {
        if let Some(broker) = self.brokers.get_mut(&node)
            && broker.epoch == epoch
        {
            broker.fenced = fenced;
            broker.stopping = stopping;
        }
    }

    fn create_topic(&mut self, name: &str, topic: Topic) {
        let name: Arc<str> = Arc::from(name);
        self.names.insert(topic.id, name.clone());
        self.topics.insert(name, topic);
    }

    fn delete_topic(&mut self, name: &str, id: TopicId) {
        if self.topic_mut(name, id).is_some() {
            self.topics.remove(name);
            self.names.remove(&id);
            self.deleted.insert(id);
            self.offsets.delete_topic(name);
        }
    }

    fn topic_mut(&mut self, name: &str, id: TopicId) -> Option<&mut Topic> {
        self.topics.get_mut(name).filter(|topic| topic.id == id)
    }

    fn change_partition(&mut self, tp: &TopicPartition, state: Partition) {
        if let Some(partition) = self.partition_mut(tp) {
            *partition = state;
        }
    }

    fn partition_mut(&mut self, tp: &TopicPartition) -> Option<&mut Partition> {
        let at = usize::try_from(tp.partition).ok()?;
        self.topics.get_mut(&tp.topic)?.partitions.get_mut(at)
    }

    /// Returns the state of a partition.
    #[must_use]
    pub fn partition(&self, tp: &TopicPartition) -> Option<&Partition> {
        let at = usize::try_from(tp.partition).ok()?;
        self.topics.get(&tp.topic)?.partitions.get(at)
    }

    /// Returns the name of the topic with this ID.
    #[must_use]
    pub fn name_of(&self, id: TopicId) -> Option<&Arc<str>> {
        self.names.get(&id)
    }

    /// Returns the ID of the topic with this name.
    #[must_use]
    pub fn id_of(&self, name: &str) -> Option<TopicId> {
        self.topics.get(name).map(|topic| topic.id)
    }

    /// Returns `true` if a topic with this ID existed and was deleted.
    #[must_use]
    pub(crate) fn was_deleted(&self, id: TopicId) -> bool {
        self.deleted.contains(&id)
    }

    /// Returns `true` if the broker is registered, unfenced and not shutting down.
    #[must_use]
    pub(crate) fn is_live(&self, node: NodeId) -> bool {
        self.brokers
            .get(&node)
            .is_some_and(|broker| !broker.fenced && !broker.stopping)
    }

    /// Returns `true` if the broker is registered with `broker_epoch` or a later epoch.
    #[must_use]
    pub(crate) fn has_registered(&self, node: NodeId, broker_epoch: u64) -> bool {
        let broker = self.brokers.get(&node);
        broker.is_some_and(|broker| broker_epoch <= broker.epoch)
    }

    /// Returns `true` if the broker may join an ISR: it is live and its epoch matches (KIP-903).
    #[must_use]
    pub(crate) fn is_eligible(&self, node: NodeId, broker_epoch: u64) -> bool {
        self.is_live(node)
            && self
                .brokers
                .get(&node)
                .is_some_and(|broker| broker.epoch == broker_epoch)
    }

    /// Returns the live brokers in ID order.
    pub fn live_brokers(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.brokers
            .keys()
            .copied()
            .filter(|node| self.is_live(*node))
    }

    /// Returns all partitions with their topics.
    pub fn partitions(&self) -> impl Iterator<Item = (TopicPartition, &Topic, &Partition)> {
        self.topics.iter().flat_map(|(name, topic)| {
            (0..)
                .zip(&topic.partitions)
                .map(move |(number, partition)| {
                    let tp = TopicPartition {
                        topic: name.clone(),
                        partition: number,
                    };
                    (tp, topic, partition)
                })
        })
    }

    /// Returns the number of controller-elected leaderships that `node` holds.
    #[must_use]
    pub(crate) fn leader_count(&self, node: NodeId) -> usize {
        let led = self.partitions().filter(|(_, topic, partition)| {
            partition.leader == node && topic.has_controller_elected_leader()
        });
        led.count()
    }
}

/// Restores the settings that are not serialized. Drops unsupported overrides, which earlier
/// versions accepted and ignored.
fn effective_config(
    config: TopicConfig,
    mut overrides: BTreeMap<String, String>,
) -> (TopicConfig, BTreeMap<String, String>) {
    overrides.retain(|name, value| configs::check(name, value).is_ok());
    let config = TopicConfig {
        log: LogConfig::from_overrides(&overrides),
        replication: Replication::from_overrides(&overrides),
        ..config
    };
    (config, overrides)
}
