//! A compacted topic with one partition, whose replicas are read separately.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use plimsoll_checkers::history::Outcome;
use plimsoll_checkers::history::error_code::{self, TOPIC_ALREADY_EXISTS};
use plimsoll_checkers::history::pipeline::TableRead;
use plimsoll_engine::session::NodeIndex;
use plimsoll_kafka_client::messages::records::{Isolation, ProduceBatch};
use plimsoll_kafka_client::messages::{
    Compression, NewTopic, Request, Response, outcome, parse_number,
};
use tokio::time::{Instant, sleep};

use super::topic::Topic;
use super::topic_reader::read_range;
use super::{PipelineContext, Record};

/// Makes the cleaner remove a tombstone or a marker within seconds.
const SETTINGS: [(&str, &str); 4] = [
    ("cleanup.policy", "compact"),
    ("segment.ms", "500"),
    ("delete.retention.ms", "1000"),
    ("min.cleanable.dirty.ratio", "0.01"),
];
const TIMEOUT: Duration = Duration::from_secs(3);
const BACKOFF: Duration = Duration::from_millis(500);
/// How long the replicas get to catch up, and to end their transactions.
const READ_LIMIT: Duration = Duration::from_secs(30);

/// The topic. Its keys and values are decimal numbers.
pub(crate) struct CompactedTopic {
    cx: PipelineContext,
    topic: Topic,
}

impl CompactedTopic {
    /// Creates the topic next to the input, with the same replication factor.
    pub async fn create(cx: &PipelineContext) -> Result<Self> {
        let new = NewTopic {
            name: format!("{}-table", cx.config.input.name),
            partitions: 1,
            replication_factor: cx.config.input.replication_factor,
            configs: SETTINGS
                .map(|(name, value)| (name.into(), value.into()))
                .into(),
            broker_racks: cx.config.input.broker_racks.clone(),
        };
        let (topic, mut problem) = (cx.input.sibling(&new.name, 1), String::new());
        // With ZooKeeper, only the controller accepts the request.
        for (attempt, node) in cx.brokers().enumerate() {
            let request = Request::CreateTopic(new.clone());
            problem = match topic.call(node, request, cx.settle_limit()).await {
                Ok(Response::TopicCreated { code, .. })
                    if code == 0 || code == TOPIC_ALREADY_EXISTS && attempt > 0 =>
                {
                    let cx = cx.clone();
                    return Ok(Self { cx, topic });
                }
                Ok(Response::TopicCreated { code, message }) => {
                    format!("{} {message}", error_code::name(code))
                }
                _ => "no response".to_owned(),
            };
        }
        bail!("cannot create the compacted topic {}: {problem}", new.name)
    }

    pub fn name(&self) -> &str {
        &self.topic.name
    }

    async fn refresh(&self) {
        for node in self.cx.brokers() {
            self.topic.refresh_metadata(node).await;
        }
    }

    /// Writes one record with `acks=all` and no retry. `None` is a tombstone.
    pub async fn write(&self, key: u32, value: Option<u32>) -> Outcome {
        let text = |number: u32| number.to_string().into_bytes();
        let request = Request::ProduceBatch(ProduceBatch {
            partition: 0,
            records: vec![Record {
                key: Some(text(key)),
                value: value.map(text),
                headers: Vec::new(),
            }],
            compression: Compression::None,
            timeout_ms: 2000,
        });
        let outcome = match self.topic.leader(0) {
            Some(node) => outcome::base_offset(self.topic.call(node, request, TIMEOUT).await)
                .map_or_else(|(outcome, _)| outcome, |_| Outcome::Ok),
            None => Outcome::Fail,
        };
        if outcome != Outcome::Ok {
            self.refresh().await;
        }
        outcome
    }

    /// Reads every replica. The keys in `deleted` have an acknowledged tombstone.
    ///
    /// A read takes several fetches, between which the cleaner can remove a marker. The result therefore
    /// counts only if the next read gives the same.
    pub async fn read_replicas(&self, deleted: &[u32]) -> Vec<TableRead> {
        let (deadline, mut previous) = (Instant::now() + READ_LIMIT, Vec::new());
        loop {
            self.refresh().await;
            let mut reads = Vec::new();
            for node in self.topic.replicas(0) {
                let read = self
                    .read(node, deleted)
                    .await
                    .unwrap_or_else(|error| TableRead {
                        error: Some(error.to_string()),
                        ..TableRead::default()
                    });
                let node = self.cx.node_name(node);
                reads.push(TableRead { node, ..read });
            }
            let is_settled = |read: &TableRead| read.error.is_none() && read.lso == read.hw;
            let is_late = Instant::now() >= deadline;
            if reads == previous && (is_late || !reads.is_empty() && reads.iter().all(is_settled)) {
                return reads;
            } else if Instant::now() >= deadline + READ_LIMIT {
                let error = Some("its contents kept changing".to_owned());
                return Vec::from_iter(reads.pop().map(|read| TableRead { error, ..read }));
            }
            previous = reads;
            sleep(BACKOFF).await;
        }
    }

    async fn read(&self, node: NodeIndex, deleted: &[u32]) -> Result<TableRead> {
        let leader = self.topic.leader(0).context("it has no leader")?;
        let ends = self.topic.ends(leader, &[0], Isolation::ReadUncommitted);
        let end = ends.await.into_values().next();
        let end = end.context("its leader reported no end offset")?;
        // Each record yields two numbers: its key, and its value or 0.
        let numbers = |record: &Record| {
            let number =
                |bytes: &Option<Vec<u8>>| bytes.as_deref().and_then(parse_number).unwrap_or(0);
            vec![number(&record.key), number(&record.value)]
        };
        let log = read_range(&self.topic, (node, 0), 0..end, &numbers).await?;
        let number = |(_, number): (i64, i64)| u32::try_from(number).unwrap_or(u32::MAX);
        let records = log.visible.chunks_exact(2);
        let mut latest =
            BTreeMap::from_iter(records.map(|pair| (number(pair[0]), number(pair[1]))));
        let removed = deleted.iter().filter(|key| latest.get(key) != Some(&0));
        let removed_tombstones = removed.count() as u64;
        latest.retain(|_, value| *value != 0);
        Ok(TableRead {
            hw: log.summary.hw,
            lso: log.summary.lso,
            values: latest.into_iter().collect(),
            removed_tombstones,
            ..TableRead::default()
        })
    }
}
