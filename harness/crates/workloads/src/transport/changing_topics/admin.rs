//! Creates, extends, reads and deletes one topic. No request is certain to succeed, because of faults.

use std::cell::Cell;
use std::time::Duration;

use plimsoll_engine::Client;
use plimsoll_engine::session::NodeIndex;
use plimsoll_kafka_client::KafkaClient;
use plimsoll_kafka_client::codec::NOT_A_NUMBER;
use plimsoll_kafka_client::messages::records::LogEntry;
use plimsoll_kafka_client::messages::{
    Fetch, Metadata, NewTopic, Produce, RecordFormat, Request, Response, identify,
};
use plimsoll_kafka_client::reader::ReplicaReader;

const TIMEOUT: Duration = Duration::from_secs(3);
const REPLICATION_TIMEOUT_MS: i32 = 2000;

/// The offset and the number of a record that the harness appended. The number is negative.
pub(super) type Barrier = (i64, i64);

pub(super) struct TopicAdmin {
    client: KafkaClient,
    template: NewTopic,
    turn: Cell<usize>,
    last_barrier: Cell<i64>,
}

impl TopicAdmin {
    pub fn new(client: &KafkaClient, template: NewTopic) -> Self {
        Self {
            client: client.with_topic(&template.name),
            template,
            turn: Cell::new(0),
            last_barrier: Cell::new(0),
        }
    }

    pub fn name(&self) -> &str {
        &self.template.name
    }

    fn brokers(&self) -> Vec<NodeIndex> {
        let nodes = self.client.nodes().iter().enumerate();
        let brokers = nodes.filter(|(_, node)| node.is_broker && !node.is_spare);
        brokers.map(|(index, _)| index).collect()
    }

    async fn call(&self, node: NodeIndex, request: Request) -> Option<Response> {
        let mut connection = self.client.connection(node);
        // Boxing keeps this large future from increasing the size of every caller's future.
        let response = Box::pin(self.client.invoke(&mut connection, request, TIMEOUT));
        response.await.ok()
    }

    /// Sends a request that creates, extends or deletes the topic, and returns whether it
    /// succeeded. The brokers are tried in turn, because some may be down, and with ZooKeeper only
    /// the controller accepts the request.
    async fn change(&self, request: Request) -> bool {
        let mut brokers = self.brokers();
        let first = self.turn.replace(self.turn.get() + 1) % brokers.len().max(1);
        brokers.rotate_left(first);
        for node in brokers {
            if let Some(
                Response::TopicCreated { code: 0, .. }
                | Response::TopicDeleted { code: 0 }
                | Response::PartitionsCreated { code: 0 },
            ) = self.call(node, request.clone()).await
            {
                return true;
            }
        }
        false
    }

    pub async fn create(&self, partitions: i32) -> bool {
        let topic = NewTopic {
            partitions,
            ..self.template.clone()
        };
        self.change(Request::CreateTopic(topic)).await
    }

    pub async fn extend(&self, partitions: i32) -> bool {
        self.change(Request::CreatePartitions(partitions)).await
    }

    pub async fn delete(&self) -> bool {
        self.change(Request::DeleteTopic).await
    }

    async fn metadata(&self, node: NodeIndex) -> Option<Metadata> {
        match self.call(node, Request::Metadata).await? {
            Response::Metadata(metadata)
                if metadata.code == 0 && !metadata.partitions.is_empty() =>
            {
                Some(metadata)
            }
            _ => None,
        }
    }

    /// Returns the number of partitions, if every broker has the same topic under the name.
    pub async fn agreed_size(&self) -> Option<i32> {
        let mut views = Vec::new();
        for node in self.brokers() {
            let view = self.metadata(node).await?;
            views.push((view.topic_id, view.partitions.len()));
        }
        views.dedup();
        match views[..] {
            [(_, size)] => i32::try_from(size).ok(),
            _ => None,
        }
    }

    /// Appends a barrier with `acks=all`. The leader that acknowledges it has every committed record.
    pub async fn barrier(&self, partition: i32) -> Option<(NodeIndex, Barrier)> {
        for node in self.brokers() {
            let value = self.last_barrier.get() - 1;
            self.last_barrier.set(value);
            let request = Request::Produce(Produce {
                partition,
                value,
                acks: -1,
                timeout_ms: REPLICATION_TIMEOUT_MS,
                sequence: None,
                format: RecordFormat::default(),
            });
            if let Some(Response::Produced { code: 0, offset }) = self.call(node, request).await {
                return Some((node, (offset, value)));
            }
        }
        None
    }

    /// Returns the records of a partition from its first offset up to a new barrier.
    pub async fn read(&self, partition: i32) -> Option<Vec<(i64, i64)>> {
        let (node, barrier) = self.barrier(partition).await?;
        let (barrier_offset, _) = barrier;
        let first = Fetch::new(partition, 0);
        let mut reader = ReplicaReader::new(&self.client, node, first, barrier_offset + 1, TIMEOUT);
        let mut records = Vec::new();
        while let Some(slice) = reader.next_slice().await.ok()? {
            for (offset, entry) in slice.entries {
                if let LogEntry::Record { record, .. } = entry {
                    records.push((offset, identify(&record).unwrap_or(NOT_A_NUMBER)));
                }
            }
        }
        records.contains(&barrier).then_some(records)
    }
}
