//! Names the partitions of requests that have only a topic's id (KIP-516).

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use kafka_protocol::messages::MetadataResponse;
use plimsoll_engine::mutex::lock;
use plimsoll_engine::session::key;

/// The ids in the Metadata responses to the clients. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct TopicNames(Arc<Mutex<BTreeMap<[u8; 16], String>>>);

impl TopicNames {
    pub fn learn(&self, response: &MetadataResponse) {
        let topics = response.topics.iter();
        let named = topics.filter_map(|topic| {
            Some((*topic.topic_id.as_bytes(), topic.name.as_ref()?.to_string()))
        });
        lock(&self.0).extend(named);
    }

    /// Returns the name of the topic that has or had this id.
    pub fn topic(&self, id: &[u8; 16]) -> Option<String> {
        lock(&self.0).get(id).cloned()
    }

    /// Returns the name of a topic that is given by `name`, or else by `id`.
    pub fn resolve(&self, name: &str, id: &[u8; 16]) -> Option<String> {
        match name {
            "" => self.topic(id),
            name => Some(name.to_owned()),
        }
    }

    /// Like [`Self::resolve`], for a partition of that topic.
    pub fn partition(&self, name: &str, id: &[u8; 16], index: i32) -> Option<String> {
        Some(key(&self.resolve(name, id)?, index))
    }
}
