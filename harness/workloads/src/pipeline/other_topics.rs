//! Finds inputs in the topics that an application writes besides its output, such as dead letters.

use std::time::Duration;

use plimsoll_checkers::history::pipeline::Diverted;

use super::PipelineContext;
use super::final_read::read_topic;
use super::topic::Topic;
use crate::PipelineKind;
use crate::clients::records::Isolation;
use crate::clients::{Request, Response};

const TIMEOUT: Duration = Duration::from_secs(5);
const IDS_PER_ENTRY: usize = 1_000;
/// A cluster with more topics has other users, so none of its topics is taken for the application's.
const EXISTING_MAX: usize = 50;

/// Excludes the topics that have records before the application starts. They belong to someone else.
pub(super) async fn exclude_existing(cx: &PipelineContext) {
    let existing = list(cx).await;
    for topic in &existing {
        if existing.len() > EXISTING_MAX || !is_empty(cx, topic).await {
            cx.observed
                .borrow_mut()
                .foreign_topics
                .insert(topic.name.clone());
        }
    }
}

/// Returns the ids of the inputs in each other topic.
pub(super) async fn read(cx: &PipelineContext) -> Vec<Diverted> {
    let mut diverted = Vec::new();
    for topic in list(cx).await {
        find_leaders(cx, &topic).await;
        for log in read_topic(cx, &topic, &|record| cx.subject.diverted_ids(record)).await {
            if let Some(error) = log.summary.error {
                cx.tasks
                    .fail(format!("cannot read {}: {error}", log.summary.key));
            }
            diverted.extend(log.visible.chunks(IDS_PER_ENTRY).map(|records| Diverted {
                topic: topic.name.clone(),
                ids: records.iter().map(|(_, id)| *id).collect(),
            }));
        }
    }
    diverted
}

async fn list(cx: &PipelineContext) -> Vec<Topic> {
    let is_other = |name: &String| {
        // The internal topics of Kafka Streams hold state and records in transit, not results.
        let is_internal =
            name.starts_with('_') || name.ends_with("-changelog") || name.ends_with("-repartition");
        !is_internal
            && cx.topics().all(|it| it.name != *name)
            && !cx.observed.borrow().foreign_topics.contains(name)
    };
    for node in cx.brokers().filter(|_| cx.config.kind == PipelineKind::App) {
        let response = cx
            .input
            .call(node, Request::Cluster { topics: true }, TIMEOUT)
            .await;
        if let Ok(Response::Cluster(cluster)) = response {
            let others = cluster.topics.iter().filter(|(name, _)| is_other(name));
            let sizes = others.filter_map(|(name, partitions)| {
                Some((name, i32::try_from(partitions.len()).ok()?))
            });
            return sizes
                .map(|(name, partitions)| cx.input.sibling(name, partitions))
                .collect();
        }
    }
    Vec::new()
}

async fn find_leaders(cx: &PipelineContext, topic: &Topic) {
    for node in cx.brokers() {
        topic.refresh_metadata(node).await;
    }
}

async fn is_empty(cx: &PipelineContext, topic: &Topic) -> bool {
    find_leaders(cx, topic).await;
    for partition in 0..topic.partitions {
        let Some(leader) = topic.leader(partition) else {
            return false;
        };
        let ends = topic
            .ends(leader, &[partition], Isolation::ReadUncommitted)
            .await;
        if !ends.into_values().eq([0]) {
            return false;
        }
    }
    true
}
