//! Reads whole partitions from their leaders.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use plimsoll_checkers::history::error_code;
use plimsoll_checkers::history::pipeline::PartitionRead;
use plimsoll_engine::session::NodeIndex;
use tokio::time::{Instant, sleep};

use super::PipelineContext;
use super::pacing::SLOW_INTERVAL;
use super::topic::Topic;
use super::visibility::{Classifier, IdExtractor, PartitionLog};
use crate::clients::records::{Isolation, LogSlice};
use crate::clients::{Fetch, Request, Response};

const TIMEOUT: Duration = Duration::from_secs(10);

/// Reads the output topic, if there is one.
pub(super) async fn read_output_topic(cx: &PipelineContext) -> Vec<PartitionLog> {
    match &cx.output {
        Some(topic) => read_topic(cx, topic, &|record| cx.subject.output_ids(record)).await,
        None => Vec::new(),
    }
}

pub(super) async fn read_topic(
    cx: &PipelineContext,
    topic: &Topic,
    ids: IdExtractor<'_>,
) -> Vec<PartitionLog> {
    let deadline = Instant::now() + cx.settle_limit();
    let mut logs = Vec::new();
    for partition in 0..topic.partitions {
        let mut log = PartitionLog::default();
        loop {
            match read_partition(topic, partition, ids).await {
                Ok(complete) => log = complete,
                Err(error) => log.summary.error = Some(error.to_string()),
            }
            if log.summary.error.is_none() || Instant::now() >= deadline {
                break;
            }
            sleep(SLOW_INTERVAL).await;
        }
        log.summary.key = topic.key(partition);
        logs.push(log);
    }
    logs
}

async fn read_partition(
    topic: &Topic,
    partition: i32,
    ids: IdExtractor<'_>,
) -> Result<PartitionLog> {
    let node = topic.leader(partition).context("it has no leader")?;
    // Unlike Fetch, ListOffsets fails on a follower, and on a new leader whose high watermark lags.
    let ends = topic
        .ends(node, &[partition], Isolation::ReadUncommitted)
        .await;
    let end = ends
        .into_values()
        .next()
        .context("its leader reported no end offset")?;
    let log_start = log_start(topic, node, partition)
        .await
        .context("its leader reported no start offset")?;
    read_range(topic, (node, partition), log_start..end, ids).await
}

/// Reads a replica from the start of `offsets` to its high watermark, which must have reached their end.
pub(super) async fn read_range(
    topic: &Topic,
    (node, partition): (NodeIndex, i32),
    offsets: Range<i64>,
    ids: IdExtractor<'_>,
) -> Result<PartitionLog> {
    let (log_start, end) = (offsets.start, offsets.end);
    let mut slice = fetch(topic, node, partition, log_start).await?;
    let hw = slice.high_watermark;
    ensure!(hw >= end, "its high watermark is {hw}, below {end}");
    let lso = if slice.last_stable < 0 {
        hw
    } else {
        slice.last_stable
    };
    let summary = PartitionRead {
        log_start,
        hw,
        lso,
        ..PartitionRead::default()
    };
    let mut classifier = Classifier::new(summary, ids);
    loop {
        let next = slice.next_offset;
        for (offset, entry) in slice.entries {
            classifier.push(offset, entry);
        }
        if next >= hw {
            return Ok(classifier.finish());
        }
        slice = fetch(topic, node, partition, next).await?;
        ensure!(
            slice.next_offset > next,
            "its records end at {next}, below the high watermark {hw}"
        );
    }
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

async fn fetch(topic: &Topic, node: NodeIndex, partition: i32, offset: i64) -> Result<LogSlice> {
    let request = Request::FetchLog(Fetch {
        partition,
        offset,
        leader_epoch: -1,
        any_replica: topic.leader(partition) != Some(node),
        exact_replica: true,
        rack: None,
        max_wait_ms: 50,
        max_bytes: 1 << 20,
    });
    let response = topic.call(node, request, TIMEOUT).await;
    let Response::Log(slice) = response.map_err(|error| anyhow!("{}", error.message()))? else {
        bail!("unexpected response type");
    };
    ensure!(slice.code == 0, error_code::name(slice.code));
    Ok(slice)
}
