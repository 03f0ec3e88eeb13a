//! Produces inputs to the run's topics, with `acks=all` and no retries.

use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::tasks::LocalFuture;
use plimsoll_kafka_client::messages::outcome::SendError;
use tokio::time::sleep;

use super::{BACKOFF, BATCH_BYTES, Batch, InputProperties, PipelineInput};
use crate::pipeline::PipelineContext;
use crate::pipeline::topic::Topic;
use crate::pipeline::topic_reader::read_topic;
use crate::pipeline::visibility::{IdExtractor, PartitionLog};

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
            let Some(leader) = batch.broker else {
                return Err(SendError::not_sent("the partition has no leader"));
            };
            let compression = batch.cx.config.format.compression;
            let offset = batch
                .topic
                .produce(leader, batch.partition, batch.records, compression)
                .await?;
            Ok(Some(offset))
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
