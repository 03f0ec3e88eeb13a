//! Reads whole partitions from their leaders.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Context, Result};
use plimsoll_checkers::history::pipeline::PartitionRead;
use plimsoll_engine::session::NodeIndex;
use plimsoll_kafka_client::messages::{Fetch, Request, Response};
use plimsoll_kafka_client::reader::{ReadError, ReplicaReader};
use tokio::time::{Instant, sleep};

use super::PipelineContext;
use super::pacing::SLOW_INTERVAL;
use super::topic::Topic;
use super::visibility::{Classifier, Decoder, IdExtractor, PartitionLog};

const TIMEOUT: Duration = Duration::from_secs(10);

/// Reads the output topic, if there is one.
pub(super) async fn read_output_topic(cx: &PipelineContext) -> Vec<PartitionLog> {
    match &cx.output {
        Some(topic) => read_topic(cx, topic, &|record| cx.subject.output_ids(record)).await,
        None => Vec::new(),
    }
}

/// Reads every partition, with retries until the settle limit. A log that could not be read has an error.
pub(super) async fn read_topic(
    cx: &PipelineContext,
    topic: &Topic,
    ids: IdExtractor<'_>,
) -> Vec<PartitionLog> {
    let deadline = Instant::now() + cx.read_limit();
    let mut logs = Vec::new();
    for partition in 0..topic.partitions {
        let mut log = loop {
            match read_partition(topic, partition, ids, &|record| cx.subject.decode(record)).await {
                Ok(log) => break log,
                Err(_) if Instant::now() < deadline => sleep(SLOW_INTERVAL).await,
                Err(error) => {
                    let mut unread = PartitionLog::default();
                    unread.summary.error = Some(error.to_string());
                    break unread;
                }
            }
        };
        log.summary.key = topic.key(partition);
        logs.push(log);
    }
    logs
}

async fn read_partition(
    topic: &Topic,
    partition: i32,
    ids: IdExtractor<'_>,
    decode: Decoder<'_>,
) -> Result<PartitionLog> {
    let node = topic.leader(partition).context("it has no leader")?;
    // Unlike Fetch, ListOffsets fails on a follower, and on a new leader whose high watermark lags.
    let end = topic
        .high_watermark(node, partition)
        .await
        .context("its leader reported no end offset")?;
    let log_start = log_start(topic, node, partition)
        .await
        .context("its leader reported no start offset")?;
    read_range(topic, node, partition, log_start..end, ids, decode).await
}

/// Reads a replica from the start of `offsets` to its high watermark, which must have reached their end.
pub(super) async fn read_range(
    topic: &Topic,
    node: NodeIndex,
    partition: i32,
    offsets: Range<i64>,
    ids: IdExtractor<'_>,
    decode: Decoder<'_>,
) -> Result<PartitionLog> {
    let first = Fetch {
        any_replica: topic.leader(partition) != Some(node),
        ..Fetch::new(partition, offsets.start)
    };
    let reader = ReplicaReader::new(&topic.client, node, first, offsets.end, TIMEOUT);
    let log = classify(reader, offsets.start, ids, decode).await;
    if let Err(ReadError::NoResponse(error)) = &log {
        topic.report_harness_failure(error);
    }
    Ok(log?)
}

/// Reads up to the high watermark of the first response, so that the last stable offset matches the end.
async fn classify(
    mut reader: ReplicaReader<'_>,
    log_start: i64,
    ids: IdExtractor<'_>,
    decode: Decoder<'_>,
) -> Result<PartitionLog, ReadError> {
    let first = reader.fetch_slice().await?;
    let hw = first.high_watermark;
    // Not every broker reports a last stable offset.
    let lso = if first.last_stable < 0 {
        hw
    } else {
        first.last_stable
    };
    let summary = PartitionRead {
        log_start,
        hw,
        lso,
        ..PartitionRead::default()
    };
    let mut classifier = Classifier::new(summary, ids, decode);
    reader.end = hw;
    let mut next = Some(first);
    while let Some(slice) = next {
        for (offset, entry) in slice.entries {
            classifier.push(offset, entry);
        }
        next = reader.next_slice().await?;
    }
    Ok(classifier.finish())
}

async fn log_start(topic: &Topic, node: NodeIndex, partition: i32) -> Option<i64> {
    match topic
        .call(node, Request::LogStart(partition), TIMEOUT)
        .await
    {
        Ok(Response::Offsets(offsets)) => offsets.first().map(|(_, offset)| *offset),
        _ => None,
    }
}
