//! Remembers who led each partition before, so that a fault can respond as a lagging broker would.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use kafka_protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_protocol::messages::{BrokerId, MetadataResponse, TopicName};
use plimsoll_engine::mutex::lock;

use super::frame::edit;
use super::request::Request;

/// A partition's number, and its topic's name and id. The id keeps a recreated topic from
/// inheriting the leaders of the old one.
type Key = (i32, Option<TopicName>, [u8; 16]);

/// What the Metadata responses on all connections of a proxy have said.
#[derive(Clone, Default)]
pub(crate) struct LeaderHistory(Arc<Mutex<Seen>>);

#[derive(Default)]
struct Seen {
    brokers: BTreeMap<BrokerId, MetadataResponseBroker>,
    current: BTreeMap<Key, MetadataResponsePartition>,
    previous: BTreeMap<Key, MetadataResponsePartition>,
}

fn key(topic: &MetadataResponseTopic, index: i32) -> Key {
    (index, topic.name.clone(), *topic.topic_id.as_bytes())
}

impl LeaderHistory {
    pub fn observe(&self, response: MetadataResponse) {
        let mut seen = lock(&self.0);
        let brokers = response.brokers.into_iter();
        seen.brokers
            .extend(brokers.map(|broker| (broker.node_id, broker)));
        for topic in &response.topics {
            for partition in topic
                .partitions
                .iter()
                .filter(|partition| partition.error_code == 0)
            {
                seen.note(key(topic, partition.partition_index), partition);
            }
        }
    }

    /// Returns the Metadata `response` with the previous leaders, or `None` if none has changed.
    pub fn roll_back(&self, request: &Request, response: &Bytes) -> Option<Bytes> {
        let seen = lock(&self.0);
        edit(
            response,
            request.version,
            |metadata: &mut MetadataResponse| {
                let mut is_stale = false;
                for topic in &mut metadata.topics {
                    for at in 0..topic.partitions.len() {
                        let key = key(topic, topic.partitions[at].partition_index);
                        if let Some(previous) = seen.previous.get(&key) {
                            topic.partitions[at] = previous.clone();
                            is_stale = true;
                        }
                    }
                }
                // A lagging broker still lists a leader that has died.
                metadata.brokers = seen.brokers.values().cloned().collect();
                is_stale
            },
        )
    }
}

impl Seen {
    fn note(&mut self, key: Key, partition: &MetadataResponsePartition) {
        let is_newer = |known: &MetadataResponsePartition| {
            // Before version 7, the epoch is always -1.
            partition.leader_epoch > known.leader_epoch
                || partition.leader_epoch == known.leader_epoch
                    && partition.leader_id != known.leader_id
        };
        if self.current.get(&key).is_none_or(is_newer)
            && let Some(previous) = self.current.insert(key.clone(), partition.clone())
        {
            self.previous.insert(key, previous);
        }
    }
}
