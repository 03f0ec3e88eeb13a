//! Detects trigger events by comparing replica snapshots before and after each step.

use std::collections::BTreeMap;

use plimsoll_broker::core::ids::{NodeId, TopicPartition};
use plimsoll_broker::core::node::Node;
use plimsoll_broker::core::replica::ReplicaSnapshot;
use plimsoll_broker::simulation::Cluster;
use plimsoll_nemesis::faults::TriggerEvent;

/// The latest snapshot of every replica.
#[derive(Debug, Default)]
pub struct TriggerDetector {
    nodes: BTreeMap<NodeId, Vec<ReplicaSnapshot>>,
}

impl TriggerDetector {
    /// Takes the current state of `cluster` as the baseline.
    pub fn from_now(cluster: &Cluster) -> TriggerDetector {
        let nodes = cluster.nodes().map(|(id, node)| (id, snapshots(node)));
        TriggerDetector {
            nodes: nodes.collect(),
        }
    }

    /// Returns the events on `node` since its previous step.
    pub fn after_step(&mut self, id: NodeId, node: &Node) -> Vec<(TriggerEvent, TopicPartition)> {
        let now = snapshots(node);
        let before = self.nodes.insert(id, now.clone()).unwrap_or_default();
        // Snapshots are matched by position, which is invalid if partitions were added or removed.
        if before.len() != now.len() {
            return Vec::new();
        }
        let changes = before.iter().zip(&now).zip(node.replicas().keys());
        let events = changes.filter_map(|((before, now), partition)| {
            Some((trigger_event(before, now)?, partition.clone()))
        });
        events.collect()
    }
}

fn snapshots(node: &Node) -> Vec<ReplicaSnapshot> {
    node.replicas()
        .values()
        .map(|replica| replica.snapshot())
        .collect()
}

fn trigger_event(before: &ReplicaSnapshot, now: &ReplicaSnapshot) -> Option<TriggerEvent> {
    let isr = |snapshot: &ReplicaSnapshot| (snapshot.has_pending_isr, snapshot.partition_epoch);
    if now.leading_epoch > before.leading_epoch {
        Some(TriggerEvent::Election)
    } else if now.truncations > before.truncations {
        Some(TriggerEvent::Truncation)
    } else if now.leading_epoch.is_some() && isr(now) != isr(before) {
        Some(TriggerEvent::IsrChange)
    } else if now.leading_epoch.is_some() && now.next_offset > before.next_offset {
        Some(TriggerEvent::Append)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_each_trigger_event() {
        let leader = ReplicaSnapshot {
            leading_epoch: Some(3),
            next_offset: 10,
            ..ReplicaSnapshot::default()
        };
        let follower = ReplicaSnapshot::default();
        let detect = |before: ReplicaSnapshot, now: ReplicaSnapshot| trigger_event(&before, &now);
        assert_eq!(detect(follower, leader), Some(TriggerEvent::Election));
        assert_eq!(detect(leader, follower), None);
        let appended = ReplicaSnapshot {
            next_offset: 11,
            ..leader
        };
        assert_eq!(detect(leader, appended), Some(TriggerEvent::Append));
        let proposed = ReplicaSnapshot {
            has_pending_isr: true,
            ..leader
        };
        assert_eq!(detect(leader, proposed), Some(TriggerEvent::IsrChange));
        assert_eq!(detect(proposed, leader), Some(TriggerEvent::IsrChange));
        let truncated = ReplicaSnapshot {
            truncations: 1,
            ..follower
        };
        assert_eq!(detect(follower, truncated), Some(TriggerEvent::Truncation));
        assert_eq!(
            detect(
                follower,
                ReplicaSnapshot {
                    next_offset: 1,
                    ..follower
                }
            ),
            None
        );
    }
}
