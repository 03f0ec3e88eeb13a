//! A topic beside the input, which a subject creates, writes, grows and deletes during the run.

use std::time::Duration;

use anyhow::{Result, bail};
use plimsoll_checkers::history::calls::{EXTRA_FEEDER, TopicResize};
use plimsoll_checkers::history::error_code::{
    self, INVALID_PARTITIONS, REQUEST_TIMED_OUT, TOPIC_ALREADY_EXISTS, UNKNOWN_TOPIC_OR_PARTITION,
};
use plimsoll_checkers::history::{Observation, Outcome};
use plimsoll_engine::tasks::ClientProcess;
use plimsoll_kafka_client::messages::{
    Compression, NewTopic, Request, Response, is_cleanup_setting,
};
use tokio::time::sleep;

use super::pacing::SLOW_INTERVAL;
use super::topic::Topic;
use super::{PipelineContext, Record};

const ADMIN_TIMEOUT: Duration = Duration::from_secs(6);
/// Errors that no retry resolves: missing permissions, a policy, and `delete.topic.enable=false`.
const REFUSALS: [i16; 4] = [
    error_code::TOPIC_AUTHORIZATION_FAILED,
    error_code::CLUSTER_AUTHORIZATION_FAILED,
    error_code::POLICY_VIOLATION,
    error_code::TOPIC_DELETION_DISABLED,
];

pub(crate) struct ExtraTopic {
    cx: PipelineContext,
    topic: Topic,
    ops: ClientProcess,
    /// The number of partitions, which is 0 while the topic does not exist.
    partitions: i32,
    last_id: i64,
    /// Whether a request that timed out may still take effect. It could undo a later change.
    has_stray_request: bool,
}

impl ExtraTopic {
    /// Returns a topic that does not exist yet.
    pub fn new(cx: &PipelineContext, name: &str) -> Self {
        Self {
            cx: cx.clone(),
            topic: cx.input.sibling(name, 0),
            ops: cx.tasks.process(EXTRA_FEEDER),
            partitions: 0,
            last_id: 0,
            has_stray_request: false,
        }
    }

    pub fn partitions(&self) -> i32 {
        self.partitions
    }

    pub fn may_resize(&self) -> bool {
        !self.has_stray_request
    }

    /// Creates the topic, raises its number of partitions, or deletes it if that is 0. Retries until it is done.
    pub async fn resize(&mut self, partitions: i32) -> Result<()> {
        let name = self.topic.name.clone();
        // A retry gets the error `already_done` if an earlier attempt has succeeded.
        let (request, already_done) = match (self.partitions, partitions) {
            (_, 0) => (Request::DeleteTopic, UNKNOWN_TOPIC_OR_PARTITION),
            (0, _) => (self.creation(partitions), TOPIC_ALREADY_EXISTS),
            _ => (Request::CreatePartitions(partitions), INVALID_PARTITIONS),
        };
        let resize = TopicResize {
            topic: name.clone(),
            partitions,
        };
        self.cx.tasks.record(resize.to_op());
        // With ZooKeeper, only the controller accepts these requests.
        for node in self.cx.brokers().cycle() {
            match self.topic.call(node, request.clone(), ADMIN_TIMEOUT).await {
                Ok(
                    Response::TopicCreated { code, .. }
                    | Response::TopicDeleted { code }
                    | Response::PartitionsCreated { code },
                ) => {
                    if code == 0 || code == already_done {
                        break;
                    }
                    if REFUSALS.contains(&code) {
                        bail!("cannot change topic {name}: {}", error_code::name(code));
                    }
                    self.has_stray_request |= code == REQUEST_TIMED_OUT;
                }
                Ok(_) => {}
                Err(error) => self.has_stray_request |= error.outcome() != Outcome::Fail,
            }
            sleep(SLOW_INTERVAL).await;
        }
        self.partitions = partitions;
        self.topic.refresh_all_metadata().await;
        Ok(())
    }

    fn creation(&self, partitions: i32) -> Request {
        let mut new = NewTopic {
            name: self.topic.name.clone(),
            partitions,
            ..self.cx.config.input.clone()
        };
        // Drop the retention and compaction settings, so that the topic has a record at every
        // offset.
        new.configs.retain(|(name, _)| !is_cleanup_setting(name));
        Request::CreateTopic(new)
    }

    /// Sends one batch of `count` records, without retries. Returns its end offset if it was acknowledged.
    pub async fn write(
        &mut self,
        partition: i32,
        count: i64,
        compression: Compression,
    ) -> Option<i64> {
        let end = self.send(partition, count, compression).await;
        if end.is_none() {
            self.topic.refresh_all_metadata().await;
        }
        end
    }

    async fn send(&mut self, partition: i32, count: i64, compression: Compression) -> Option<i64> {
        let leader = self.topic.leader(partition)?;
        let ids = Vec::from_iter(self.last_id + 1..=self.last_id + count);
        self.last_id += count;
        let record = |id: &i64| Record {
            value: Some(id.to_string().into_bytes()),
            ..Record::default()
        };
        let records = ids.iter().map(record).collect();
        let op = self
            .ops
            .invoke("send", self.topic.send_value(partition, &ids, None));
        match self
            .topic
            .produce(leader, partition, records, compression)
            .await
        {
            Ok(base_offset) => {
                op.ok(self.topic.send_value(partition, &ids, Some(base_offset)));
                Some(base_offset.saturating_add(count))
            }
            Err(error) => {
                op.complete(error.outcome, |op| op.error = Some(error.message));
                None
            }
        }
    }
}
