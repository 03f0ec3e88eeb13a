//! A compacted topic with one partition, whose replicas are read separately.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use plimsoll_checkers::history::Outcome;
use plimsoll_checkers::history::error_code::{self, TOPIC_ALREADY_EXISTS};
use plimsoll_checkers::history::pipeline::TableRead;
use plimsoll_engine::session::NodeIndex;
use plimsoll_kafka_client::messages::{Compression, NewTopic, Request, Response, parse_number};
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
/// The number that stands for the value of a tombstone. No write has it.
const TOMBSTONE: u32 = 0;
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
        let topic = cx.input.sibling(&new.name, 1);
        let mut problem = String::new();
        // With ZooKeeper, only the controller accepts the request.
        for (attempt, node) in cx.brokers().enumerate() {
            let request = Request::CreateTopic(new.clone());
            problem = match topic.call(node, request, cx.settle_limit()).await {
                Ok(Response::TopicCreated { code, message }) => {
                    // An earlier attempt can have succeeded without a response.
                    let was_created_earlier = code == TOPIC_ALREADY_EXISTS && attempt > 0;
                    if code == 0 || was_created_earlier {
                        return Ok(Self {
                            cx: cx.clone(),
                            topic,
                        });
                    }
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

    /// Writes one record with `acks=all` and no retry. `None` is a tombstone.
    pub async fn write(&self, key: u32, value: Option<u32>) -> Outcome {
        let outcome = self.send(key, value).await;
        if outcome != Outcome::Ok {
            self.topic.refresh_all_metadata().await;
        }
        outcome
    }

    async fn send(&self, key: u32, value: Option<u32>) -> Outcome {
        let Some(leader) = self.topic.leader(0) else {
            return Outcome::Fail;
        };
        let text = |number: u32| number.to_string().into_bytes();
        let record = Record {
            key: Some(text(key)),
            value: value.map(text),
            headers: Vec::new(),
        };
        match self
            .topic
            .produce(leader, 0, vec![record], Compression::None)
            .await
        {
            Ok(_) => Outcome::Ok,
            Err(error) => error.outcome,
        }
    }

    /// Reads every replica. The keys in `deleted` have an acknowledged tombstone.
    ///
    /// A read takes several fetches, between which the cleaner can remove a marker. The result therefore
    /// counts only if the next read gives the same.
    pub async fn read_replicas(&self, deleted: &[u32]) -> Vec<TableRead> {
        let deadline = Instant::now() + READ_LIMIT;
        let mut previous = Vec::new();
        loop {
            let mut reads = self.read_replicas_once(deleted).await;
            let is_settled = !reads.is_empty()
                && reads
                    .iter()
                    .all(|read| read.error.is_none() && read.lso == read.hw);
            if reads == previous && (is_settled || Instant::now() >= deadline) {
                return reads;
            }
            if Instant::now() >= deadline + READ_LIMIT {
                // None of the reads counts, so one of them reports why.
                let error = Some("its contents kept changing".to_owned());
                return Vec::from_iter(reads.pop().map(|read| TableRead { error, ..read }));
            }
            previous = reads;
            sleep(BACKOFF).await;
        }
    }

    async fn read_replicas_once(&self, deleted: &[u32]) -> Vec<TableRead> {
        self.topic.refresh_all_metadata().await;
        let mut reads = Vec::new();
        for node in self.topic.replicas(0) {
            let mut read = match self.read(node, deleted).await {
                Ok(read) => read,
                Err(error) => TableRead {
                    error: Some(error.to_string()),
                    ..TableRead::default()
                },
            };
            read.node = self.cx.node_name(node);
            reads.push(read);
        }
        reads
    }

    async fn read(&self, node: NodeIndex, deleted: &[u32]) -> Result<TableRead> {
        let leader = self.topic.leader(0).context("it has no leader")?;
        let end = self
            .topic
            .high_watermark(leader, 0)
            .await
            .context("its leader reported no end offset")?;
        let log = read_range(&self.topic, node, 0, 0..end, &key_and_value, &|record| {
            Cow::Borrowed(record)
        })
        .await?;
        let mut latest = latest_values(&log.visible);
        let removed_tombstones = deleted
            .iter()
            .filter(|key| latest.get(key) != Some(&TOMBSTONE))
            .count();
        latest.retain(|_, value| *value != TOMBSTONE);
        Ok(TableRead {
            hw: log.summary.hw,
            lso: log.summary.lso,
            values: latest.into_iter().collect(),
            removed_tombstones: removed_tombstones as u64,
            ..TableRead::default()
        })
    }
}

/// Returns the key and the value of `record` as if they were two ids, because a read keeps only the
/// ids of each record.
fn key_and_value(record: &Record) -> Vec<i64> {
    let number =
        |bytes: Option<&[u8]>| bytes.and_then(parse_number).unwrap_or(i64::from(TOMBSTONE));
    vec![
        number(record.key.as_deref()),
        number(record.value.as_deref()),
    ]
}

/// Returns the last value of each key in a log that was read with [`key_and_value`].
fn latest_values(visible: &[(i64, i64)]) -> BTreeMap<u32, u32> {
    let number = |id: i64| u32::try_from(id).unwrap_or(u32::MAX);
    let mut latest = BTreeMap::new();
    for record in visible.chunks_exact(2) {
        if let [(_, key), (_, value)] = *record {
            latest.insert(number(key), number(value));
        }
    }
    latest
}
