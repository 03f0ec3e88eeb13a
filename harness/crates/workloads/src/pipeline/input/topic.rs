//! Produces inputs to the run's topics, with `acks=all` and no retries.

use plimsoll_checkers::history::Outcome;
use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::tasks::LocalFuture;
use plimsoll_kafka_client::messages::records::ProduceBatch;
use plimsoll_kafka_client::messages::{Request, outcome};
use tokio::time::sleep;

use super::{
    BACKOFF, BATCH_BYTES, Batch, InputProperties, PipelineInput, REQUEST_TIMEOUT, SendError,
};
use crate::pipeline::PipelineContext;
use crate::pipeline::topic::Topic;
use crate::pipeline::topic_reader::read_topic;
use crate::pipeline::visibility::{IdExtractor, PartitionLog};

const REPLICATION_TIMEOUT_MS: i32 = 2000;

pub(super) struct TopicInput;

impl PipelineInput for TopicInput {
    fn properties(&self) -> InputProperties {
        InputProperties {
            is_consumed: true,
            keeps_order: true,
            reaches_containers: true,
            description: None,
        }
    }

    fn send<'a>(&'a self, batch: Batch<'a>) -> LocalFuture<'a, Result<Option<i64>, SendError>> {
        Box::pin(async move {
            let no_leader = || (Outcome::Fail, "the partition has no leader".to_owned());
            let leader = batch.broker.ok_or_else(no_leader)?;
            let request = Request::ProduceBatch(ProduceBatch {
                partition: batch.partition,
                records: batch.records,
                compression: batch.cx.config.format.compression,
                timeout_ms: REPLICATION_TIMEOUT_MS,
            });
            outcome::base_offset(batch.topic.call(leader, request, REQUEST_TIMEOUT).await).map(Some)
        })
    }

    fn batch_bytes(&self) -> usize {
        BATCH_BYTES
    }

    fn broker<'a>(
        &'a self,
        topic: &'a Topic,
        partition: i32,
    ) -> LocalFuture<'a, Option<NodeIndex>> {
        Box::pin(async move {
            while topic.leader(partition).is_none() {
                sleep(BACKOFF).await;
            }
            topic.leader(partition)
        })
    }

    fn read<'a>(
        &'a self,
        cx: &'a PipelineContext,
        ids: IdExtractor<'a>,
    ) -> LocalFuture<'a, Option<Vec<PartitionLog>>> {
        Box::pin(async move {
            let mut logs = Vec::new();
            for topic in cx.inputs.iter() {
                logs.extend(read_topic(cx, topic, ids).await);
            }
            Some(logs)
        })
    }
}
