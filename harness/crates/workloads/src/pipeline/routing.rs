//! Polls every broker for leaders, end offsets and coordinators.
//!
//! Each broker has its own tasks, so one that is paused does not delay the others.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use plimsoll_checkers::history::pipeline::{Coordinator, EndOffsets, Observation};
use plimsoll_engine::session::NodeIndex;
use plimsoll_kafka_client::messages::groups::{CoordinatorKey, GroupRequest, GroupResponse};
use plimsoll_kafka_client::messages::records::Isolation;

use super::PipelineContext;
use super::pacing::{SLOW_INTERVAL, STEADY_ENDS_INTERVAL};
use super::topic::Topic;

const COORDINATOR_INTERVAL: Duration = Duration::from_millis(500);

/// The coordinator that each broker names.
type Votes = BTreeMap<NodeIndex, Option<NodeIndex>>;

pub(super) fn spawn(cx: &PipelineContext) {
    let votes = Rc::new(RefCell::new(BTreeMap::<CoordinatorKey, Votes>::new()));
    for node in cx.brokers() {
        for topic in cx.topics().map(Rc::clone) {
            let mut recorded = EndOffsets::default();
            cx.repeat(SLOW_INTERVAL, async move |cx| {
                if !cx.config.is_steady || !topic.has_leaders() {
                    topic.refresh_metadata(node).await;
                }
                let ends = poll_ends(cx, &topic, node).await;
                if !ends.hw.is_empty() && ends != recorded {
                    cx.tasks.record(ends.to_op());
                    recorded = ends;
                }
                if cx.config.is_steady && topic.has_leaders() && !recorded.hw.is_empty() {
                    tokio::time::sleep(STEADY_ENDS_INTERVAL - SLOW_INTERVAL).await;
                }
            });
        }
        let votes = Rc::clone(&votes);
        cx.repeat(COORDINATOR_INTERVAL, async move |cx| {
            for key in coordinator_keys(cx) {
                if cx.config.is_steady && cx.observed.borrow().coordinators.contains_key(&key) {
                    continue;
                }
                let vote = find_coordinator(cx, node, &key).await;
                let mut votes = votes.borrow_mut();
                let votes_on_key = votes.entry(key.clone()).or_default();
                votes_on_key.insert(node, vote);
                update_coordinator(cx, key, votes_on_key);
            }
        });
    }
}

/// Polls the end offsets of all topics now, instead of waiting for their next turn.
pub(super) async fn refresh_ends(cx: &PipelineContext) {
    for topic in cx.topics() {
        if !topic.has_leaders() {
            topic.refresh_all_metadata().await;
        }
        for node in cx.brokers() {
            poll_ends(cx, topic, node).await;
        }
    }
}

/// Polls the end offsets of the partitions that `node` leads.
async fn poll_ends(cx: &PipelineContext, topic: &Topic, node: NodeIndex) -> EndOffsets {
    let led: Vec<i32> = (0..topic.partitions)
        .filter(|partition| topic.leader(*partition) == Some(node))
        .collect();
    if led.is_empty() {
        return EndOffsets::default();
    }
    let ends = EndOffsets {
        hw: topic.ends(node, &led, Isolation::ReadUncommitted).await,
        lso: topic.ends(node, &led, Isolation::ReadCommitted).await,
    };
    let latest = &mut cx.observed.borrow_mut().ends;
    latest.hw.extend(ends.hw.clone());
    latest.lso.extend(ends.lso.clone());
    ends
}

/// Returns the subject's group, if it is known, and its transactional ids.
pub(super) fn coordinator_keys(cx: &PipelineContext) -> Vec<CoordinatorKey> {
    let group = cx.observed.borrow().group.clone();
    let mut keys = Vec::from_iter(group.map(CoordinatorKey::Group));
    keys.extend(
        cx.subject
            .transactional_ids()
            .into_iter()
            .map(CoordinatorKey::Transaction),
    );
    keys
}

pub(super) async fn find_coordinator(
    cx: &PipelineContext,
    node: NodeIndex,
    key: &CoordinatorKey,
) -> Option<NodeIndex> {
    let request = GroupRequest::FindCoordinator(key.clone());
    match cx.input.group_call(node, request).await? {
        GroupResponse::Coordinator(broker) => cx.input.node_index(broker.id),
        _ => None,
    }
}

/// Adopts the coordinator that one broker names, unless one is known.
pub(super) fn adopt_first_coordinator(cx: &PipelineContext, key: CoordinatorKey, node: NodeIndex) {
    if !cx.observed.borrow().coordinators.contains_key(&key) {
        update_coordinator(cx, key, &Votes::from([(0, Some(node))]));
    }
}

/// Adopts and records the coordinator that most brokers name, if that is a new one.
fn update_coordinator(cx: &PipelineContext, key: CoordinatorKey, votes: &Votes) {
    let coordinators = &mut cx.observed.borrow_mut().coordinators;
    let current = coordinators.get(&key).copied();
    let Some(node) = most_named(votes, current).filter(|node| Some(*node) != current) else {
        return;
    };
    let (CoordinatorKey::Group(id) | CoordinatorKey::Transaction(id)) = &key;
    let change = Coordinator {
        key: id.clone(),
        transactional: matches!(key, CoordinatorKey::Transaction(_)),
        node: cx.node_name(node),
    };
    cx.tasks.record(change.to_op());
    coordinators.insert(key, node);
}

/// Returns the coordinator with the most votes. In a tie, the `current` one stays.
///
/// FindCoordinator carries no epoch, and an isolated broker keeps naming the old coordinator.
fn most_named(votes: &Votes, current: Option<NodeIndex>) -> Option<NodeIndex> {
    let named = || votes.values().flatten().copied();
    named().max_by_key(|node| {
        let vote_count = named().filter(|other| other == node).count();
        let is_current = Some(*node) == current;
        (vote_count, is_current)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_isolated_broker_is_outvoted_and_a_tie_changes_nothing() {
        let votes = |named: [Option<NodeIndex>; 3]| named.into_iter().enumerate().collect();
        assert_eq!(
            most_named(&votes([Some(0), Some(1), Some(1)]), Some(0)),
            Some(1)
        );
        assert_eq!(
            most_named(&votes([Some(0), Some(1), None]), Some(0)),
            Some(0)
        );
    }
}
