//! Publishes metadata changes to the affected replicas.
//!
//! A restart or broker failure can change thousands of partitions. They are published in chunks to
//! keep steps short, so that heartbeats are not delayed.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::Node;
use crate::core::ids::TopicPartition;
use crate::core::io::Output;
use crate::core::metadata::{Mode, Record};
use crate::core::replica::Replica;

/// The maximum number of partitions updated per step.
const PARTITIONS_PER_STEP: usize = 256;

/// Changes applied to the image but not yet published to replicas.
#[derive(Debug, Default)]
pub(super) struct PendingMetadata {
    changed: BTreeSet<TopicPartition>,
    /// Whether broker liveness changed, so that all leaders must reevaluate their followers.
    pub brokers_changed: bool,
}

impl Node {
    /// Marks the partitions that `record` affects. Must be called before it is applied.
    pub(super) fn mark_changed(&mut self, record: &Record) {
        let changed = &mut self.publishing.changed;
        let mut whole_topic = |name: &str, partitions: usize| {
            let topic: Arc<str> = Arc::from(name);
            let numbers = (0..).take(partitions);
            changed.extend(numbers.map(|partition| TopicPartition {
                topic: topic.clone(),
                partition,
            }));
        };
        match record {
            Record::ChangePartition { tp, .. } | Record::ChangePartitionAndElr { tp, .. } => {
                changed.insert(tp.clone());
            }
            Record::CreateTopic {
                name, partitions, ..
            } => whole_topic(name, partitions.len()),
            Record::DeleteTopic { name, .. } | Record::ConfigureTopic { name, .. } => {
                let known = self.image.topics.get(name.as_str());
                whole_topic(name, known.map_or(0, |topic| topic.partitions.len()));
            }
            Record::RegisterBroker { .. } | Record::SetFenced { .. } => {
                self.publishing.brokers_changed = true;
            }
            Record::ReserveProducerIds { .. }
            | Record::FormCluster { .. }
            | Record::ChangeConsumerGroup { .. }
            | Record::CommitOffsets { .. } => {}
        }
    }

    /// Publishes the next chunk of changes. Does nothing until the image contains the current
    /// registration, since older metadata may list a previous incarnation as a leader.
    pub(super) fn publish(&mut self, out: &mut Vec<Output>) {
        let epoch = self.lifecycle.broker_epoch();
        let local_id = self.image.brokers.get(&self.config.node_id);
        let caught_up =
            self.lifecycle.is_registered() && local_id.is_some_and(|broker| broker.epoch == epoch);
        if !caught_up {
            return;
        }
        for _ in 0..PARTITIONS_PER_STEP {
            let Some(tp) = self.publishing.changed.pop_first() else {
                break;
            };
            self.publish_one(&tp, out);
        }
        if self.publishing.changed.is_empty() {
            self.lifecycle.published = self.image.applied;
            self.has_joined = true;
            self.remove_strays(out);
        } else {
            out.push(Output::WakeAt(self.now.mono_ms));
        }
    }

    fn publish_one(&mut self, tp: &TopicPartition, out: &mut Vec<Output>) {
        let known = self.replicas.get(tp).map(Replica::topic_id);
        if known.is_some() && known != self.image.id_of(&tp.topic) {
            self.remove_deleted_replica(tp, out);
        }
        let local_id = self.config.node_id;
        let Some(partition) = self.image.partition(tp) else {
            return;
        };
        let Some(topic) = self.image.topics.get(&tp.topic) else {
            return;
        };
        if !partition.replicas.contains(&local_id) {
            return;
        }
        let (partition, topic_id, config) = (partition.clone(), topic.id, topic.config);
        let mode: Mode = config.replication.mode;
        if !self.replicas.contains_key(tp) {
            let recovered = self.recovered_or_new(tp, topic_id, mode, out);
            let replica = Replica::new(tp.clone(), config, recovered);
            self.replicas.insert(tp.clone(), replica);
            self.start_self_managed(tp, mode, &partition.replicas, out);
        }
        self.with_replica(tp, out, |replica, ctx, fx| {
            if mode.has_controller_elected_leader() {
                replica.on_metadata(ctx, config, &partition, fx)
            } else {
                replica.configure(config)
            }
        });
    }
}
