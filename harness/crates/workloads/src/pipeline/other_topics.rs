//! Finds inputs in the topics that an application writes besides its output, such as dead letters.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use plimsoll_checkers::history::pipeline::{Diverted, Offsets, SideRole};
use plimsoll_kafka_client::messages::records::Isolation;
use plimsoll_kafka_client::messages::{Request, Response};
use tokio::time::{Instant, sleep};

use super::PipelineContext;
use super::group_observer::list_groups;
use super::pacing::{IDS_PER_ENTRY, SLOW_INTERVAL};
use super::topic::Topic;
use super::topic_reader::read_topic;

const TIMEOUT: Duration = Duration::from_secs(5);
/// A cluster with more topics has other users, so none of its topics is taken for the application's.
const EXISTING_MAX: usize = 50;

/// What the user has declared about an application. It overrides what its runs suggest.
#[derive(Clone, Debug, Default)]
pub struct Declared {
    /// The number of outputs that each input must have.
    pub outputs_per_input: Option<u32>,
    /// The topics in which an input waits for another attempt, until a group commits it.
    pub retry_topics: BTreeSet<String>,
    /// The topics in which an input has ended, even if something consumes them.
    pub dead_letter_topics: BTreeSet<String>,
}

/// Excludes the topics that have records before the application starts. They belong to someone else.
pub(super) async fn exclude_existing(cx: &PipelineContext) -> Result<()> {
    let existing = list(cx).await?;
    for topic in &existing {
        if existing.len() > EXISTING_MAX || has_records(cx, topic).await != Some(false) {
            cx.observed
                .borrow_mut()
                .foreign_topics
                .insert(topic.name.clone());
        }
    }
    Ok(())
}

/// Returns the ids of the inputs in each other topic, by what became of them there.
pub(super) async fn read(cx: &PipelineContext) -> Result<Vec<Diverted>> {
    let mut diverted = Vec::new();
    for topic in list(cx).await? {
        find_leaders(cx, &topic).await;
        let consumed = retry(cx, async || consumed(cx, &topic).await).await;
        let consumed = consumed.with_context(|| {
            format!(
                "a broker does not report the offsets of its groups, so it is unknown which records still wait in topic {}",
                topic.name
            )
        })?;
        let unconsumed = unconsumed_role(cx, &topic, &consumed);
        for log in read_topic(cx, &topic, &|record| cx.subject.diverted_ids(record)).await {
            if let Some(error) = log.summary.error {
                bail!("cannot read {}: {error}", log.summary.key);
            }
            let position = consumed.get(&log.summary.key).copied();
            let position = position.filter(|_| unconsumed != SideRole::DeadLetter);
            let split = log
                .visible
                .partition_point(|(offset, _)| Some(*offset) < position);
            let (past, rest) = log.visible.split_at(split);
            let entry = |role| Diverted {
                topic: topic.name.clone(),
                role,
                ..Diverted::default()
            };
            for (records, role) in [(past, SideRole::Consumed), (rest, unconsumed)] {
                diverted.extend(records.chunks(IDS_PER_ENTRY).map(|records| Diverted {
                    ids: records.iter().map(|(_, id)| *id).collect(),
                    ..entry(role)
                }));
            }
            let unrecognized = log.summary.unrecognized;
            diverted.extend((unrecognized > 0).then(|| Diverted {
                unrecognized,
                ..entry(unconsumed)
            }));
        }
    }
    Ok(diverted)
}

/// Returns the role of the records of `topic` that no group has committed.
fn unconsumed_role(cx: &PipelineContext, topic: &Topic, consumed: &Offsets) -> SideRole {
    let declared = &cx.config.declared;
    let has_reader = consumed.values().any(|offset| *offset >= 0)
        || (cx.observed.borrow().fetched.keys()).any(|key| topic.contains(key));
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
    // Otherwise, plimsoll itself or another user of the cluster wrote them.
    if !cx.subject.may_write_other_topics() {
        return names;
    }
    for topic in try_list(cx).await.unwrap_or_default() {
        names.extend((has_records(cx, &topic).await == Some(true)).then_some(topic.name));
    }
    names
}

/// Returns the highest offsets that any group has committed, or `None` if a broker does not answer.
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

/// Fails if no broker answers, because dead letters would then count as lost.
async fn list(cx: &PipelineContext) -> Result<Vec<Topic>> {
    if !cx.subject.may_write_other_topics() {
        return Ok(Vec::new());
    }
    let topics = retry(cx, async || try_list(cx).await).await;
    topics.context("no broker lists the topics, so dead letters cannot be found")
}

async fn try_list(cx: &PipelineContext) -> Option<Vec<Topic>> {
    let is_other = |name: &String| {
        // The internal topics of Kafka Streams hold state and records in transit, not results.
        let is_internal =
            name.starts_with('_') || name.ends_with("-changelog") || name.ends_with("-repartition");
        let declared = &cx.config.declared;
        let is_declared =
            declared.retry_topics.contains(name) || declared.dead_letter_topics.contains(name);
        (is_declared || !is_internal)
            && cx.topics().all(|topic| topic.name != *name)
            && !cx.observed.borrow().foreign_topics.contains(name)
    };
    for node in cx.brokers() {
        let response = cx
            .input
            .call(node, Request::Cluster { topics: true }, TIMEOUT)
            .await;
        if let Ok(Response::Cluster(cluster)) = response {
            let others = cluster.topics.iter().filter(|(name, _)| is_other(name));
            let sizes = others.filter_map(|(name, partitions)| {
                Some((name, i32::try_from(partitions.len()).ok()?))
            });
            return Some(
                sizes
                    .map(|(name, partitions)| cx.input.sibling(name, partitions))
                    .collect(),
            );
        }
    }
    None
}

async fn find_leaders(cx: &PipelineContext, topic: &Topic) {
    for node in cx.brokers() {
        topic.refresh_metadata(node).await;
    }
}

/// Returns `None` if a leader does not answer.
async fn has_records(cx: &PipelineContext, topic: &Topic) -> Option<bool> {
    find_leaders(cx, topic).await;
    for partition in 0..topic.partitions {
        let (leader, partitions) = (topic.leader(partition)?, [partition]);
        let ends = topic
            .ends(leader, &partitions, Isolation::ReadUncommitted)
            .await;
        if ends.into_values().next()? > 0 {
            return Some(true);
        }
    }
    Some(false)
}
