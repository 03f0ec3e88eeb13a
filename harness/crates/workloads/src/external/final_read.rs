//! Reads every replica of each partition that the clients wrote to.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use plimsoll_checkers::history::events::{LogEnd, ReplicaUnread, Settled, Unchecked};
use plimsoll_checkers::history::{Observation, Op, OpType, Process, ReadInfo, Value};
use plimsoll_engine::session::{NodeIndex, NodeInfo, ObservedCluster};
use plimsoll_kafka_client::messages::{ConfigResource, Fetch, Request, Response, TopicPartition};
use plimsoll_kafka_client::reader::{ReadError, ReplicaReader};
use plimsoll_proxy::request_log::fingerprint::{Fingerprint, fingerprints};
use tokio::time::{Instant, sleep};

use super::removal::FinalLogs;
use super::topics::{POLL_INTERVAL, TIMEOUT};
use super::{Ledger, Topics};

const RECORDS_PER_POLL: usize = 1000;
/// The longest wait for a record sent with `acks=0` to appear, or for a follower's high watermark
/// to catch up. It is short because neither is guaranteed to happen.
const LAG_TIMEOUT: Duration = Duration::from_secs(1);

/// The settings of a partition's topic.
pub struct TopicSettings {
    /// The replication factor.
    pub replicas: usize,
    /// The number of replicas that were read.
    pub replicas_read: usize,
    /// The values that the leader reported, by name.
    pub configs: BTreeMap<String, String>,
}

struct ReplicaLog {
    node: NodeInfo,
    start: i64,
    end: i64,
    records: Vec<(i64, Fingerprint)>,
}

/// Records the final logs, or why they could not be read. Returns the settings by partition name.
pub async fn final_read(
    topics: &Topics,
    ledger: &Ledger,
    is_healthy: bool,
) -> BTreeMap<String, TopicSettings> {
    let (tasks, mut settings) = (&topics.tasks, BTreeMap::new());
    let give_up = |reason: &str| {
        let reason = reason.to_owned();
        tasks.record(Unchecked { key: None, reason }.to_op());
    };
    let settled = move |cluster: &mut ObservedCluster| {
        let mut settled = Settled::new(is_healthy);
        if !is_healthy {
            let unsettled = cluster
                .partitions()
                .filter(|(number, _)| cluster.agreed(*number).is_none());
            settled.unsettled = unsettled.map(|(_, key)| key).collect();
        }
        settled
    };
    tasks.record(tasks.with_cluster(settled).await.to_op());
    tasks.begin_final_read();
    let partitions = ledger.partitions();
    if ledger.has_undecodable {
        give_up(
            "a Produce request could not be decoded; clients must use the record format of Kafka 0.11 or later",
        );
    } else if partitions.is_empty()
        && let Some(topic) = &ledger.deleted
    {
        give_up(&format!(
            "a client deleted {topic} before the check, and no other topic has a record"
        ));
    } else if partitions.is_empty() && ledger.last_number > 0 {
        give_up("an earlier check has reported every record as lost");
    } else if partitions.is_empty() {
        give_up("no client sent a record; flush the producer, and check its bootstrap servers");
    }
    let deadline = if is_healthy {
        topics.deadline()
    } else {
        Instant::now()
    };
    let lag_deadline = deadline.min(Instant::now() + LAG_TIMEOUT);
    for partition in partitions {
        let name = partition.key();
        let mut read = read_partition(topics, ledger, &partition, lag_deadline).await;
        // A client with old metadata can try a partition that does not exist.
        if read.is_err() && !ledger.expects_records(&partition) {
            continue;
        }
        while read.is_err() && Instant::now() < deadline {
            sleep(2 * POLL_INTERVAL).await;
            read = read_partition(topics, ledger, &partition, lag_deadline).await;
        }
        match read {
            Ok(topic) => _ = settings.insert(name, topic),
            Err(error) => tasks.record(unchecked(&name, &format!("could not be read: {error}"))),
        }
    }
    settings
}

fn unchecked(key: &str, problem: &str) -> Op {
    let (key, reason) = (Some(key.to_owned()), format!("{key} {problem}"));
    Unchecked { key, reason }.to_op()
}

/// Records the logs of a partition. Until `lag_deadline`, it fails if they may still be catching up.
async fn read_partition(
    topics: &Topics,
    ledger: &Ledger,
    partition: &TopicPartition,
    lag_deadline: Instant,
) -> Result<TopicSettings> {
    let can_wait = Instant::now() < lag_deadline;
    let topic = partition.topic.clone();
    let index = partition.partition;
    let locate = move |cluster: &mut ObservedCluster| {
        let agreed = cluster.agreed(cluster.number(&topic, index)?)?;
        let replicas = agreed
            .replicas
            .iter()
            .filter_map(|id| cluster.node_index(*id));
        Some((
            cluster.node_index(agreed.leader)?,
            Vec::from_iter(replicas),
            agreed.leader_epoch,
        ))
    };
    let located = topics.tasks.with_cluster(locate).await;
    let (leader, replicas, leader_epoch) = located.context("it has no leader with a full ISR")?;
    // With acks=1, acknowledged records can still be above the high watermark.
    let end = offset(topics, partition, leader, Request::LogEnds(vec![index])).await?;
    let start = offset(topics, partition, leader, Request::LogStart(index)).await?;
    let name = partition.key();
    let mut logs = Vec::new();
    let mut unread = Vec::new();
    for node in replicas {
        let fetch = Fetch {
            leader_epoch,
            any_replica: node != leader,
            ..Fetch::new(index, start)
        };
        let records = read_replica(topics, &partition.topic, node, fetch, end).await?;
        ensure!(
            records.is_some() || (node != leader && !can_wait),
            "a replica has not reached offset {end}"
        );
        let node = topics.tasks.settings().nodes[node].clone();
        // After a truncation, a Kafka follower may learn the high watermark only from the next write.
        let Some(records) = records else {
            unread.push(ReplicaUnread {
                key: name.clone(),
                node: node.name,
                reason: "it is in sync, but its high watermark lags".to_owned(),
            });
            continue;
        };
        logs.push(ReplicaLog {
            node,
            start,
            end,
            records,
        });
    }
    let replicas = Vec::from_iter(logs.iter().map(|log| log.records.as_slice()));
    ensure!(
        !can_wait || ledger.has_arrived(partition, &replicas),
        "a record with acks=0 has not arrived"
    );
    unread
        .iter()
        .for_each(|read| topics.tasks.record(read.to_op()));
    let key = name.clone();
    topics.tasks.record(LogEnd { key, end }.to_op());
    for log in &logs {
        let polls = log.polls(&name, &ledger.identify(partition, &log.records));
        polls.into_iter().for_each(|op| topics.tasks.record(op));
    }
    let configs = configs(topics, &partition.topic, leader).await;
    let policy = configs.get("cleanup.policy");
    let logs = FinalLogs {
        start,
        end,
        is_compacted: policy.is_some_and(|policy| policy.contains("compact")),
        replicas,
    };
    if !logs.are_complete() {
        let written = ledger.written(partition, &logs.replicas);
        let removed = logs.removed(name, &written);
        let mut unplaced = written.iter().filter(|record| record.offset.is_none());
        if unplaced.any(|record| removed.deleted.contains(&record.number)) {
            let problem = "lacks records that were sent with acks=0, which may have been deleted or lost. Use a topic that has all its records";
            topics.tasks.record(unchecked(&removed.key, problem));
        }
        topics.tasks.record(removed.to_op());
    }
    Ok(TopicSettings {
        replicas: logs.replicas.len() + unread.len(),
        replicas_read: logs.replicas.len(),
        configs,
    })
}

async fn configs(topics: &Topics, topic: &str, node: NodeIndex) -> BTreeMap<String, String> {
    match topics
        .call(topic, node, Request::DescribeConfigs(ConfigResource::Topic))
        .await
    {
        Ok(Response::Configs { entries, .. }) => entries
            .into_iter()
            .filter_map(|entry| Some((entry.name, entry.value?)))
            .collect(),
        _ => BTreeMap::new(),
    }
}

async fn offset(
    topics: &Topics,
    partition: &TopicPartition,
    node: NodeIndex,
    request: Request,
) -> Result<i64> {
    if let Response::Offsets(offsets) = topics.call(&partition.topic, node, request).await?
        && let Some((_, offset)) = offsets.first()
    {
        return Ok(*offset);
    }
    bail!("its leader reported no offsets")
}

/// Returns the records below `end`, or `None` if the replica's high watermark hides some of them.
async fn read_replica(
    topics: &Topics,
    topic: &str,
    node: NodeIndex,
    first: Fetch,
    end: i64,
) -> Result<Option<Vec<(i64, Fingerprint)>>> {
    let client = topics.client.with_topic(topic);
    let mut from = first.offset;
    let mut reader = ReplicaReader::new(&client, node, first, end, TIMEOUT);
    let mut records = Vec::new();
    loop {
        let slice = match reader.next_slice().await {
            Ok(Some(slice)) => slice,
            Ok(None) => return Ok(Some(records)),
            Err(ReadError::Behind { .. }) => return Ok(None),
            Err(error) => return Err(error.into()),
        };
        let mut found = fingerprints(&slice.batches).context("a batch is malformed")?;
        found.retain(|(offset, _)| (from..end).contains(offset));
        records.extend(found);
        from = slice.next_offset;
    }
}

impl ReplicaLog {
    /// Returns polls of the `known` records. They do not cover offsets that compaction has emptied, and
    /// the last one is empty.
    fn polls(&self, name: &str, mut known: &[(i64, i64)]) -> Vec<Op> {
        let mut ops = Vec::new();
        let mut from = self.start;
        let offsets = Vec::from_iter(self.records.iter().map(|(offset, _)| *offset));
        for consecutive in offsets.chunk_by(|offset, next| offset + 1 == *next) {
            from = consecutive[0];
            let last = consecutive[consecutive.len() - 1];
            let (inside, rest) =
                known.split_at(known.partition_point(|(offset, _)| *offset <= last));
            known = rest;
            for records in inside.chunks(RECORDS_PER_POLL) {
                ops.extend(self.poll(name, from, records));
                let (last_polled, _) = records[records.len() - 1];
                from = last_polled + 1;
            }
        }
        if offsets.last().is_none_or(|last| last + 1 < self.end) {
            from = self.end;
        }
        ops.extend(self.poll(name, from, &[]));
        ops
    }

    fn poll(&self, name: &str, from: i64, records: &[(i64, i64)]) -> [Op; 2] {
        let mut invoke = Op::new(
            Process::Client(0),
            OpType::Invoke,
            "poll",
            Value::Poll(None),
        );
        (invoke.client, invoke.node) = (Some("final".to_owned()), Some(self.node.name.clone()));
        let info = ReadInfo {
            from,
            hw: self.end,
            log_start: self.start,
            replica: self.node.id,
            is_final: true,
            ..ReadInfo::default()
        };
        invoke.reads.insert(name.to_owned(), info);
        let value = Value::Poll(Some(
            [(name.to_owned(), records.to_vec())].into_iter().collect(),
        ));
        [
            invoke.clone(),
            Op {
                kind: OpType::Ok,
                value,
                ..invoke
            },
        ]
    }
}
