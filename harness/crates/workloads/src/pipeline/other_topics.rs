//! Reads the topics that an application writes besides the output that the user named. They can hold
//! further outputs, or inputs such as dead letters.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use plimsoll_checkers::history::pipeline::{
    ControlRuns, Diverted, Irregularity, Offsets, Shape, SideRole, is_streams_topic,
};
use plimsoll_kafka_client::messages::{Request, Response};
use tokio::time::{Instant, sleep};

use super::group_observer::list_groups;
use super::pacing::{IDS_PER_ENTRY, SLOW_INTERVAL};
use super::topic::Topic;
use super::topic_reader::read_topic;
use super::visibility::PartitionLog;
use super::{PipelineContext, Record};

const TIMEOUT: Duration = Duration::from_secs(5);
/// If a cluster starts with more topics than this, it is assumed to have other users, and even its
/// empty topics are excluded.
const EXISTING_MAX: usize = 50;

/// What the user has declared about an application. It overrides what its runs suggest.
#[derive(Clone, Debug, Default)]
pub struct Declared {
    /// The number of outputs that each input must have.
    pub outputs_per_input: Option<u32>,
    /// Whether the outputs of each key must be in input order.
    pub ordered: bool,
    /// The topics in which an input waits for another attempt, until a group commits it.
    pub retry_topics: BTreeSet<String>,
    /// The topics in which an input has ended, even if something consumes them.
    pub dead_letter_topics: BTreeSet<String>,
    /// What the input may have besides plain records.
    pub irregularities: BTreeSet<Irregularity>,
}

impl Declared {
    /// Iterates over the topics for retries and dead letters.
    pub fn topics(&self) -> impl Iterator<Item = &String> {
        self.retry_topics.union(&self.dead_letter_topics)
    }
}

/// Returns the inputs that a `record` in another `topic` stands for.
pub(super) fn ids(cx: &PipelineContext, topic: &str, record: &Record) -> Vec<i64> {
    let is_usual = |runs: &ControlRuns| {
        runs.side_topics.contains_key(topic) || runs.other_outputs.contains_key(topic)
    };
    let is_known = cx.is_control_run()
        || cx.control_runs().is_none_or(is_usual)
        || cx.config.declared.topics().any(|name| name == topic);
    cx.subject.diverted_ids(record, is_known)
}

/// Excludes the topics that have records before the application starts. They belong to someone else.
pub(super) async fn exclude_existing(cx: &PipelineContext) -> Result<()> {
    let existing = list(cx).await?;
    for topic in &existing {
        // A topic that was created a moment ago may have no leader yet.
        let is_unused = existing.len() <= EXISTING_MAX
            && retry(cx, async || size(topic).await).await == Some(0);
        if !is_unused {
            cx.observed
                .borrow_mut()
                .third_party_topics
                .insert(topic.name.clone());
        }
    }
    Ok(())
}

/// The contents of the other topics.
#[derive(Default)]
pub(super) struct OtherTopics {
    /// The ids of the inputs in each of them, by what became of them there.
    pub diverted: Vec<Diverted>,
    /// The partitions of each of them.
    pub logs: BTreeMap<String, Vec<PartitionLog>>,
}

pub(super) async fn read(cx: &PipelineContext) -> Result<OtherTopics> {
    let mut others = OtherTopics::default();
    for topic in list(cx).await? {
        topic.refresh_all_metadata().await;
        let consumed = retry(cx, async || consumed(cx, &topic).await).await;
        let consumed = consumed.with_context(|| {
            format!(
                "a broker does not report the offsets of its groups, so it is unknown which records still wait in topic {}",
                topic.name
            )
        })?;
        let unconsumed = unconsumed_role(cx, &topic, &consumed);
        let logs = read_topic(cx, &topic, &|record| ids(cx, &topic.name, record)).await;
        for log in &logs {
            if let Some(error) = &log.summary.error {
                bail!("cannot read {}: {error}", log.summary.key);
            }
            // An input in a dead-letter topic counts as a dead letter even if a group has consumed
            // it.
            let position = if unconsumed == SideRole::DeadLetter {
                None
            } else {
                consumed.get(&log.summary.key).copied()
            };
            let entries = entries(&topic.name, log, position, unconsumed);
            others.diverted.extend(entries);
        }
        others.logs.insert(topic.name, logs);
    }
    Ok(others)
}

/// Counts the records in the other topics that are outputs. Returns `None` if a leader does not respond.
pub(super) async fn count_outputs(cx: &PipelineContext) -> Option<u64> {
    let outputs = cx.control_runs().into_iter();
    let names: BTreeSet<&String> = outputs
        .flat_map(|control_runs| &control_runs.other_outputs)
        .filter(|(_, output)| comes_to_rest(output))
        .map(|(name, _)| name)
        .collect();
    if names.is_empty() {
        return Some(0);
    }
    let mut count = 0;
    for topic in try_list(cx).await? {
        if names.contains(&topic.name) {
            count += size(&topic).await?;
        }
    }
    Some(count)
}

/// Returns whether an output topic stops growing when the input stops. A topic that also gets
/// heartbeats never does.
fn comes_to_rest(output: &ControlRuns) -> bool {
    output.shape == Shape::Anonymous || output.outputs.iter().all(|record| record.id.is_some())
}

/// Returns the entries for one partition of `topic`. Its records have been consumed up to `position`, and
/// the rest have the role `unconsumed`.
fn entries(
    topic: &str,
    log: &PartitionLog,
    position: Option<i64>,
    unconsumed: SideRole,
) -> Vec<Diverted> {
    let consumed_count = position.map_or(0, |position| {
        log.visible
            .partition_point(|(offset, _)| *offset < position)
    });
    let (consumed, rest) = log.visible.split_at(consumed_count);
    let empty_entry = |role| Diverted {
        topic: topic.to_owned(),
        role,
        ..Diverted::default()
    };
    let mut entries = Vec::new();
    for (records, role) in [(consumed, SideRole::Consumed), (rest, unconsumed)] {
        for chunk in records.chunks(IDS_PER_ENTRY) {
            entries.push(Diverted {
                ids: chunk.iter().map(|(_, id)| *id).collect(),
                ..empty_entry(role)
            });
        }
    }
    if log.summary.unrecognized > 0 {
        entries.push(Diverted {
            unrecognized: log.summary.unrecognized,
            ..empty_entry(unconsumed)
        });
    }
    entries
}

/// Returns the role of the records of `topic` that no group has committed.
fn unconsumed_role(cx: &PipelineContext, topic: &Topic, consumed: &Offsets) -> SideRole {
    let declared = &cx.config.declared;
    let has_reader = consumed.values().any(|offset| *offset >= 0)
        || cx
            .observed
            .borrow()
            .fetched
            .keys()
            .any(|key| topic.contains(key));
    if declared.dead_letter_topics.contains(&topic.name) {
        SideRole::DeadLetter
    } else if declared.retry_topics.contains(&topic.name) {
        SideRole::Retry
    } else if has_reader {
        SideRole::Waiting
    } else {
        SideRole::Unread
    }
}

/// Returns the names of the other topics that have records, as far as they can be found.
pub(super) async fn written(cx: &PipelineContext) -> Vec<String> {
    let mut names = Vec::new();
    // If the subject writes no other topics, any records in them come from plimsoll or from another
    // user of the cluster.
    if !cx.subject.may_write_other_topics() {
        return names;
    }
    for topic in try_list(cx).await.unwrap_or_default() {
        if size(&topic).await > Some(0) {
            names.push(topic.name);
        }
    }
    names
}

/// Returns the highest offsets that any group has committed, or `None` if a broker does not respond.
async fn consumed(cx: &PipelineContext, topic: &Topic) -> Option<Offsets> {
    let mut highest = Offsets::new();
    for node in cx.brokers() {
        for group in list_groups(cx, node).await? {
            for (key, offset) in topic.committed(node, &group, false).await? {
                let known = highest.entry(key).or_insert(offset);
                *known = offset.max(*known);
            }
        }
    }
    Some(highest)
}

/// Repeats `attempt` until it has a result, for up to `settle-limit`.
async fn retry<T>(cx: &PipelineContext, attempt: impl AsyncFn() -> Option<T>) -> Option<T> {
    let deadline = Instant::now() + cx.settle_limit();
    loop {
        let result = attempt().await;
        if result.is_some() || Instant::now() >= deadline {
            return result;
        }
        sleep(SLOW_INTERVAL).await;
    }
}

/// Returns the other topics. Fails if no broker responds, because dead letters would then count as lost.
async fn list(cx: &PipelineContext) -> Result<Vec<Topic>> {
    if !cx.subject.may_write_other_topics() {
        return Ok(Vec::new());
    }
    let topics = retry(cx, async || try_list(cx).await).await;
    topics.context("no broker lists the topics, so dead letters cannot be found")
}

/// Returns the other topics according to the first broker that responds.
async fn try_list(cx: &PipelineContext) -> Option<Vec<Topic>> {
    for node in cx.brokers() {
        let request = Request::Cluster { topics: true };
        let Ok(Response::Cluster(cluster)) = cx.input.call(node, request, TIMEOUT).await else {
            continue;
        };
        let mut topics = Vec::new();
        for (name, partitions) in &cluster.topics {
            if is_other_topic(cx, name)
                && let Ok(count) = i32::try_from(partitions.len())
            {
                topics.push(cx.input.sibling(name, count));
            }
        }
        return Some(topics);
    }
    None
}

/// Returns whether the application may have sent inputs to the topic `name` instead of to its output.
fn is_other_topic(cx: &PipelineContext, name: &str) -> bool {
    let is_input_or_output = cx.topics().any(|topic| topic.name == name);
    if is_input_or_output || cx.observed.borrow().third_party_topics.contains(name) {
        return false;
    }
    let is_declared = cx.config.declared.topics().any(|topic| topic == name);
    let is_internal = name.starts_with('_') || is_streams_topic(name);
    is_declared || !is_internal
}

/// Returns how many records were ever written to `topic`, or `None` if a leader does not respond.
async fn size(topic: &Topic) -> Option<u64> {
    topic.refresh_all_metadata().await;
    let mut size = 0;
    for partition in 0..topic.partitions {
        let leader = topic.leader(partition)?;
        let end = topic.high_watermark(leader, partition).await?;
        size += u64::try_from(end).ok()?;
    }
    Some(size)
}
