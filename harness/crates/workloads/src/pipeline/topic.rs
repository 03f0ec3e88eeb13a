//! Pooled connections for one topic, and its partition leaders.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use plimsoll_checkers::history::pipeline::Offsets;
use plimsoll_checkers::history::{SendMop, Value};
use plimsoll_engine::session::{NodeIndex, key};
use plimsoll_engine::tasks::TaskContext;
use plimsoll_engine::{Client, ClientError};
use plimsoll_kafka_client::messages::groups::{GroupRequest, GroupResponse};
use plimsoll_kafka_client::messages::outcome::{SendError, base_offset};
use plimsoll_kafka_client::messages::records::{Isolation, ProduceBatch, Record};
use plimsoll_kafka_client::messages::{
    Compression, NewTopic, PartitionMetadata, Request, Response,
};
use plimsoll_kafka_client::{Connection, KafkaClient};

use super::pacing::REQUEST_TIMEOUT;

/// The timeout of a request that is repeated anyway.
const POLL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a leader may wait for its followers before it responds to a write.
const REPLICATION_TIMEOUT_MS: i32 = 2000;

/// A topic that the workload itself reads, writes or observes.
pub(super) struct Topic {
    pub name: String,
    pub partitions: i32,
    pub client: KafkaClient,
    tasks: TaskContext,
    /// The connections to each broker that have no request in flight.
    idle: RefCell<BTreeMap<NodeIndex, Vec<Connection>>>,
    /// Each responding broker's view of the partitions.
    metadata: RefCell<BTreeMap<NodeIndex, BTreeMap<i32, PartitionMetadata>>>,
}

impl Topic {
    pub fn new(topic: &NewTopic, client: &KafkaClient, tasks: TaskContext) -> Self {
        Self::open(&topic.name, topic.partitions, client, tasks)
    }

    fn open(name: &str, partitions: i32, client: &KafkaClient, tasks: TaskContext) -> Self {
        Self {
            name: name.to_owned(),
            partitions,
            client: client.with_topic(name),
            tasks,
            idle: RefCell::default(),
            metadata: RefCell::default(),
        }
    }

    /// Returns another topic of the same cluster.
    pub fn sibling(&self, name: &str, partitions: i32) -> Self {
        Self::open(name, partitions, &self.client, self.tasks.clone())
    }

    /// Returns the name of a partition, such as `input-0`.
    pub fn key(&self, partition: i32) -> String {
        key(&self.name, partition)
    }

    pub fn keys(&self) -> impl Iterator<Item = String> {
        (0..self.partitions).map(|partition| self.key(partition))
    }

    /// Returns whether the partition `key` belongs to this topic.
    pub fn contains(&self, key: &str) -> bool {
        key.rsplit_once('-')
            .is_some_and(|(name, _)| name == self.name)
    }

    /// Replaces the index of each partition with its name.
    fn by_key(&self, offsets: Vec<(i32, i64)>) -> Offsets {
        offsets
            .into_iter()
            .map(|(partition, offset)| (self.key(partition), offset))
            .collect()
    }

    /// Sends one request. Dropping the future closes its connection.
    pub async fn call(
        &self,
        node: NodeIndex,
        request: Request,
        timeout: Duration,
    ) -> Result<Response, ClientError> {
        let idle = self.idle.borrow_mut().entry(node).or_default().pop();
        let mut connection = idle.unwrap_or_else(|| self.client.connection(node));
        // Boxing keeps this large future from increasing the size of every caller's future.
        let result = Box::pin(self.client.invoke(&mut connection, request, timeout)).await;
        self.idle
            .borrow_mut()
            .entry(node)
            .or_default()
            .push(connection);
        if let Err(error) = &result {
            self.report_harness_failure(error);
        }
        result
    }

    /// Sends one batch with `acks=all`, and does not retry. Returns the offset of its first record.
    pub async fn produce(
        &self,
        leader: NodeIndex,
        partition: i32,
        records: Vec<Record>,
        compression: Compression,
    ) -> Result<i64, SendError> {
        let request = Request::ProduceBatch(ProduceBatch {
            partition,
            records,
            compression,
            timeout_ms: REPLICATION_TIMEOUT_MS,
        });
        base_offset(self.call(leader, request, REQUEST_TIMEOUT).await)
    }

    /// Returns the value of the `send` of a batch with these `ids`. Only a completion has a `base_offset`.
    pub fn send_value(&self, partition: i32, ids: &[i64], base_offset: Option<i64>) -> Value {
        let sends = ids.iter().zip(0..).map(|(id, index)| SendMop {
            key: self.key(partition),
            offset: base_offset.map(|base| base.saturating_add(index)),
            value: *id,
        });
        Value::Send(sends.collect())
    }

    /// Ends the run if `error` is a harness failure, which no retry may hide.
    pub fn report_harness_failure(&self, error: &ClientError) {
        if let ClientError::Harness(reason) = error {
            self.tasks.fail(reason.clone());
        }
    }

    /// Sends a request about a group. Returns `None` if the broker does not respond.
    pub async fn group_call(
        &self,
        node: NodeIndex,
        request: GroupRequest,
    ) -> Option<GroupResponse> {
        match self.call(node, Request::Group(request), POLL_TIMEOUT).await {
            Ok(Response::Group(response)) => Some(response),
            _ => None,
        }
    }

    /// Returns the offsets of `group`, whose coordinator is `node`.
    pub async fn committed(
        &self,
        node: NodeIndex,
        group: &str,
        require_stable: bool,
    ) -> Option<Offsets> {
        let request = GroupRequest::Offsets {
            group: group.to_owned(),
            partitions: (0..self.partitions).collect(),
            require_stable,
        };
        match self.group_call(node, request).await? {
            GroupResponse::Offsets(offsets) => Some(self.by_key(offsets)),
            _ => None,
        }
    }

    /// Replaces the view of `node`. A broker that does not respond has none.
    pub async fn refresh_metadata(&self, node: NodeIndex) {
        let partitions = match self.call(node, Request::Metadata, POLL_TIMEOUT).await {
            Ok(Response::Metadata(metadata)) => metadata.partitions,
            _ => Vec::new(),
        };
        let view = partitions
            .into_iter()
            .map(|partition| (partition.partition, partition));
        self.metadata.borrow_mut().insert(node, view.collect());
    }

    /// Replaces the view of every broker.
    pub async fn refresh_all_metadata(&self) {
        for node in 0..self.tasks.settings().brokers().count() {
            self.refresh_metadata(node).await;
        }
    }

    /// Returns the brokers that hold `partition`.
    pub fn replicas(&self, partition: i32) -> Vec<NodeIndex> {
        let metadata = self.metadata.borrow();
        let Some(view) = metadata.values().find_map(|view| view.get(&partition)) else {
            return Vec::new();
        };
        view.replicas
            .iter()
            .filter_map(|id| self.node_index(*id))
            .collect()
    }

    /// Returns the leader with the newest epoch. Without epochs, the majority decides.
    pub fn leader(&self, partition: i32) -> Option<NodeIndex> {
        let metadata = self.metadata.borrow();
        let views = || metadata.values().filter_map(|view| view.get(&partition));
        let votes = |leader| views().filter(|view| view.leader == leader).count();
        let newest = views().max_by_key(|view| (view.leader_epoch, votes(view.leader)))?;
        self.node_index(newest.leader)
    }

    /// Returns whether the leader of every partition is known.
    pub fn has_leaders(&self) -> bool {
        (0..self.partitions).all(|partition| self.leader(partition).is_some())
    }

    pub fn node_index(&self, id: i32) -> Option<NodeIndex> {
        self.tasks
            .settings()
            .brokers()
            .position(|node| node.id == id)
    }

    /// Returns the high watermark of a partition, unless `leader` does not lead it or does not respond.
    pub async fn high_watermark(&self, leader: NodeIndex, partition: i32) -> Option<i64> {
        let ends = self
            .ends(leader, &[partition], Isolation::ReadUncommitted)
            .await;
        ends.into_values().next()
    }

    /// Returns the end offsets of those `partitions` that `node` leads.
    pub async fn ends(&self, node: NodeIndex, partitions: &[i32], isolation: Isolation) -> Offsets {
        let request = Request::ConsumerEnds(partitions.to_vec(), isolation);
        match self.call(node, request, POLL_TIMEOUT).await {
            Ok(Response::Offsets(offsets)) => self.by_key(offsets),
            _ => Offsets::new(),
        }
    }
}
