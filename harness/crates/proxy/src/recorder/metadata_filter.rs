//! Chooses the Metadata that the request log keeps. Most responses only repeat the previous one.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use kafka_protocol::messages::metadata_response::MetadataResponseTopic;
use kafka_protocol::messages::{BrokerId, MetadataResponse};
use plimsoll_engine::session::key;

use super::messages::Part;
use super::topic_names::TopicNames;

/// The shortest time between two kept requests of a client, which may be asking in a tight loop.
const REQUEST_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct MetadataFilter {
    /// The names of the nodes, by the address at which clients reach them.
    nodes: BTreeMap<SocketAddr, String>,
    names: TopicNames,
    /// The last kept request of each client.
    requested: BTreeMap<String, Instant>,
    /// The last description of a topic, by client and topic.
    described: BTreeMap<(String, String), Vec<Part>>,
}

impl MetadataFilter {
    pub fn new(nodes: BTreeMap<SocketAddr, String>, names: TopicNames) -> Self {
        Self {
            nodes,
            names,
            requested: BTreeMap::new(),
            described: BTreeMap::new(),
        }
    }

    /// Returns whether to keep a request that `client` sent at `time`.
    pub fn admit_request(&mut self, client: &str, time: Instant) -> bool {
        let last = self.requested.get(client);
        let is_due = last.is_none_or(|last| time >= *last + REQUEST_INTERVAL);
        if is_due {
            self.requested.insert(client.to_owned(), time);
        }
        is_due
    }

    /// Returns the parts of `response` that differ from what `client` was last told about their topics.
    pub fn changes(&mut self, client: &str, response: &MetadataResponse) -> Vec<Part> {
        let mut changes = Vec::new();
        for (topic, parts) in self.topics(response) {
            let last = self
                .described
                .entry((client.to_owned(), topic))
                .or_default();
            changes.extend(parts.iter().filter(|part| !last.contains(part)).cloned());
            *last = parts;
        }
        changes
    }

    /// Returns the parts of each topic: one per partition, or one for the topic's error.
    pub fn topics(&self, response: &MetadataResponse) -> BTreeMap<String, Vec<Part>> {
        let describe = |topic: &MetadataResponseTopic| {
            // A deleted topic that was requested by its id has no name.
            let name = match topic.name.as_ref().filter(|name| !name.is_empty()) {
                Some(name) => name.to_string(),
                None => self.names.topic(topic.topic_id.as_bytes())?,
            };
            let parts = self.parts(response, topic, &name);
            Some((name, parts))
        };
        let topics = response.topics.iter().filter(|topic| !topic.is_internal);
        topics.filter_map(describe).collect()
    }

    fn parts(
        &self,
        response: &MetadataResponse,
        topic: &MetadataResponseTopic,
        name: &str,
    ) -> Vec<Part> {
        if topic.partitions.is_empty() {
            return vec![Part {
                partition: Some(name.to_owned()),
                code: topic.error_code,
                ..Part::default()
            }];
        }
        let mut parts = Vec::new();
        for partition in &topic.partitions {
            let mut part =
                Part::in_epoch(key(name, partition.partition_index), partition.leader_epoch);
            part.code = partition.error_code;
            part.fields.leader = self.node(response, partition.leader_id);
            part.fields.topic_id = (!topic.topic_id.is_nil()).then(|| topic.topic_id.to_string());
            parts.push(part);
        }
        parts
    }

    /// Goes by the address, because a broker may ignore its configured id.
    fn node(&self, response: &MetadataResponse, id: BrokerId) -> Option<String> {
        let broker = response
            .brokers
            .iter()
            .find(|broker| broker.node_id == id)?;
        let address = SocketAddr::new(broker.host.parse().ok()?, broker.port.try_into().ok()?);
        self.nodes.get(&address).cloned()
    }
}
