//! Writes probes to one of a mirror's two clusters, and looks there for those of the other.
//!
//! A probe is recognized by its value, so the mirror may rename or repartition the topic. Nothing is
//! retried here: the caller repeats each operation until it has seen the result.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use plimsoll_checkers::history::error_code::{self, OFFSET_OUT_OF_RANGE};
use plimsoll_engine::Client;
use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::system::Layout;
use plimsoll_kafka_client::messages::records::{LogEntry, ProduceBatch, Record};
use plimsoll_kafka_client::messages::{
    Compression, Fetch, NewTopic, PartitionMetadata, Request, Response, TopicPartition,
};
use plimsoll_kafka_client::{Connection, KafkaClient};
use tokio::runtime::Runtime;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const PRODUCE_TIMEOUT_MS: i32 = 8_000;
/// Enough replicas for the usual values of `min.insync.replicas`.
const REPLICAS_MAX: usize = 3;

/// The topic for probes in one cluster.
pub(super) struct ProbeTopic<'a> {
    runtime: &'a Runtime,
    client: KafkaClient,
    /// One for each broker, in node order.
    connections: Vec<Connection>,
    pub name: String,
    /// The value of this cluster's probes.
    pub probe: String,
    /// The cluster's topics at the last refresh.
    topics: BTreeMap<String, Vec<PartitionMetadata>>,
    /// The next offset to search in each partition.
    positions: BTreeMap<TopicPartition, i64>,
    /// Whether the cluster has acknowledged a probe.
    pub has_probe: bool,
    /// The latest error of a request.
    pub last_error: Option<String>,
}

impl<'a> ProbeTopic<'a> {
    pub fn new(
        runtime: &'a Runtime,
        layout: &Layout,
        port: u16,
        name: &str,
        probe: String,
    ) -> Self {
        let client = KafkaClient::new(layout, port, name);
        let brokers = layout.nodes.iter().filter(|node| node.is_broker).count();
        Self {
            runtime,
            connections: (0..brokers).map(|node| client.connection(node)).collect(),
            client,
            name: name.to_owned(),
            probe,
            topics: BTreeMap::new(),
            positions: BTreeMap::new(),
            has_probe: false,
            last_error: None,
        }
    }

    /// Reads the cluster's topics, and returns their names.
    pub fn refresh(&mut self) -> BTreeSet<String> {
        let request = Request::Cluster { topics: true };
        if let Some(Response::Cluster(metadata)) = self.call(0, "", request) {
            self.topics = metadata.topics;
        }
        self.topics.keys().cloned().collect()
    }

    /// Writes a probe, or else asks for the topic to be created.
    pub fn write(&mut self) {
        let name = self.name.clone();
        if !self.topics.contains_key(&name) {
            let replicas = self.connections.len().min(REPLICAS_MAX);
            let topic = NewTopic {
                name: name.clone(),
                partitions: 1,
                replication_factor: i16::try_from(replicas).unwrap_or(1),
                configs: Vec::new(),
                broker_racks: Vec::new(),
            };
            return self.call_all(&name, &Request::CreateTopic(topic));
        }
        let record = Record {
            value: Some(self.probe.clone().into_bytes()),
            ..Record::default()
        };
        let request = Request::ProduceBatch(ProduceBatch {
            partition: 0,
            records: vec![record],
            compression: Compression::None,
            timeout_ms: PRODUCE_TIMEOUT_MS,
        });
        let response = self.call_leader(&TopicPartition::new(&name, 0), request);
        self.has_probe |= matches!(response, Some(Response::Produced { code: 0, .. }));
    }

    /// Returns the topic that has received `probe` since the last search.
    pub fn search(&mut self, probe: &str) -> Option<String> {
        let mut partitions = Vec::new();
        for (topic, all) in &self.topics {
            if !topic.starts_with("__") && !topic.ends_with("internal") {
                let numbers = all.iter().map(|metadata| metadata.partition);
                partitions.extend(numbers.map(|number| TopicPartition::new(topic, number)));
            }
        }
        let mut partitions = partitions.into_iter();
        let found = partitions.find(|partition| self.has_received(partition, probe))?;
        Some(found.topic)
    }

    fn has_received(&mut self, partition: &TopicPartition, probe: &str) -> bool {
        let offset = self.positions.get(partition).copied().unwrap_or(0);
        let request = Request::FetchLog(Fetch::new(partition.partition, offset));
        let Some(Response::Log(slice)) = self.call_leader(partition, request) else {
            return false;
        };
        if slice.code == 0 {
            self.positions.insert(partition.clone(), slice.next_offset);
        } else if slice.code == OFFSET_OUT_OF_RANGE
            && let Some(Response::Offsets(starts)) =
                self.call_leader(partition, Request::LogStart(partition.partition))
            && let Some((_, start)) = starts.first()
        {
            self.positions.insert(partition.clone(), *start);
        }
        slice.entries.iter().any(|(_, entry)| match entry {
            LogEntry::Record { record, .. } => record.value.as_deref() == Some(probe.as_bytes()),
            LogEntry::Marker { .. } => false,
        })
    }

    /// Asks for `topic` to be deleted, and returns whether it is gone.
    pub fn delete(&mut self, topic: &str) -> bool {
        self.call_all(topic, &Request::DeleteTopic);
        !self.refresh().contains(topic)
    }

    /// With ZooKeeper, only one of the brokers manages topics.
    fn call_all(&mut self, topic: &str, request: &Request) {
        for node in 0..self.connections.len() {
            self.call(node, topic, request.clone());
        }
    }

    fn call_leader(&mut self, partition: &TopicPartition, request: Request) -> Option<Response> {
        let mut all = self.topics.get(&partition.topic)?.iter();
        let leader = all
            .find(|metadata| metadata.partition == partition.partition)?
            .leader;
        let mut nodes = self.client.nodes().iter();
        let node = nodes.position(|node| node.id == leader)?;
        self.call(node, &partition.topic, request)
    }

    fn call(&mut self, node: NodeIndex, topic: &str, request: Request) -> Option<Response> {
        let request = Request::OnTopic(topic.to_owned(), Box::new(request));
        let connection = self.connections.get_mut(node)?;
        let response = self.client.invoke(connection, request, REQUEST_TIMEOUT);
        let response = self.runtime.block_on(Box::pin(response));
        match &response {
            Ok(
                Response::TopicCreated { code, .. }
                | Response::TopicDeleted { code }
                | Response::Produced { code, .. },
            ) if *code != 0 => self.last_error = Some(error_code::name(*code)),
            Ok(_) => {}
            Err(error) => self.last_error = Some(error.message().to_owned()),
        }
        response.ok()
    }
}
