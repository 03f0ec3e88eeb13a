//! Leaders and ISRs, as recorded by the monitor's `observe` operations.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::events::{
    MemberChange, Membership, NodePoll, Phase, PhaseStart, ReplicaPoll, TopicChange, topic_of,
};
use crate::history::{Observation, Op};

/// The leadership history that the brokers reported.
#[derive(Debug, Default)]
pub(crate) struct Cluster {
    /// Leader by (partition, leader epoch).
    leaders: BTreeMap<(String, i64), i64>,
    /// The number of leader changes over all partitions.
    pub leader_changes: u64,
    pub isr_shrinks: u64,
    /// Leader changes, ISR shrinks and departures of brokers with a replica, before the clients stopped.
    pub changes_under_load: u64,
}

impl Cluster {
    pub(crate) fn from_ops<'h>(ops: impl Iterator<Item = &'h Op>) -> Self {
        let mut tracker = ClusterTracker::default();
        ops.for_each(|op| tracker.observe(op));
        tracker.cluster
    }

    /// Returns whether any leader was observed.
    pub(crate) fn has_leaders(&self) -> bool {
        !self.leaders.is_empty()
    }

    /// Returns whether a node other than `node` was observed as leader in `epoch`.
    pub(crate) fn is_follower(&self, key: &str, epoch: i64, node: i64) -> bool {
        let leader = self.leaders.get(&(key.to_owned(), epoch));
        leader.is_some_and(|leader| *leader != node)
    }

    /// Returns whether `node` was observed as leader in `epoch`, or the partition was never
    /// observed.
    pub(crate) fn may_lead(&self, key: &str, epoch: i64, node: i64) -> bool {
        match self.leaders.get(&(key.to_owned(), epoch)) {
            Some(&leader) => leader == node,
            None => {
                let any = (key.to_owned(), i64::MIN)..=(key.to_owned(), i64::MAX);
                self.leaders.range(any).next().is_none()
            }
        }
    }
}

/// The newest known state of one partition.
#[derive(Debug, Default)]
struct PartitionState {
    leader_epoch: Option<i64>,
    leader: Option<i64>,
    isr: Option<usize>,
}

/// Builds a [`Cluster`] incrementally.
#[derive(Debug, Default)]
pub(crate) struct ClusterTracker {
    have_clients_stopped: bool,
    pub cluster: Cluster,
    newest: BTreeMap<String, PartitionState>,
    /// The ids of the brokers that were seen to hold a replica.
    holders: BTreeSet<i64>,
}

impl ClusterTracker {
    /// Processes one nemesis operation.
    pub(crate) fn observe(&mut self, op: &Op) {
        let total = |cluster: &Cluster| cluster.leader_changes + cluster.isr_shrinks;
        let before = total(&self.cluster);
        self.have_clients_stopped |=
            PhaseStart::from_op(op).is_some_and(|it| it.name == Phase::Heal);
        // The leader epochs of the next topic with this name start over.
        if let Some(change) = TopicChange::from_op(op).filter(TopicChange::ends_topic) {
            self.newest.retain(|key, _| topic_of(key) != change.topic);
        }
        for replica in NodePoll::from_op(op).unwrap_or_default().partitions {
            self.observe_replica(replica);
        }
        if !self.have_clients_stopped {
            let has_left = Membership::from_op(op).is_some_and(|it| {
                it.change == MemberChange::Left && self.holders.contains(&i64::from(it.id))
            });
            self.cluster.changes_under_load += total(&self.cluster) - before + u64::from(has_left);
        }
    }

    fn observe_replica(&mut self, replica: ReplicaPoll) {
        let (epoch, leader, is_leader) = (replica.epoch, replica.leader_id, replica.is_leader());
        self.holders.extend(replica.isr.iter().chain(&leader));
        if let Some(leader) = leader {
            self.cluster
                .leaders
                .insert((replica.key.clone(), epoch), leader);
        }
        let newest = self.newest.entry(replica.key).or_default();
        if newest.leader_epoch.is_some_and(|newest| epoch < newest) {
            return;
        }
        newest.leader_epoch = Some(epoch);
        if let Some(leader) = leader {
            let before = newest.leader.replace(leader);
            self.cluster.leader_changes += u64::from(before.is_some_and(|old| old != leader));
        }
        if is_leader {
            let before = newest.isr.replace(replica.isr.len());
            let shrank = before.is_some_and(|before| replica.isr.len() < before);
            self.cluster.isr_shrinks += u64::from(shrank);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_departure_of_a_replica_before_the_clients_stop_counts_as_under_load() {
        let left = |id| {
            let member = Membership {
                node: format!("n{id}"),
                id,
                change: MemberChange::Left,
                address: None,
            };
            member.to_op()
        };
        let mut tracker = ClusterTracker::default();
        tracker.observe_replica(ReplicaPoll {
            isr: vec![1],
            ..ReplicaPoll::default()
        });
        let heal = PhaseStart { name: Phase::Heal }.to_op();
        for (op, expected) in [(left(2), 0), (left(1), 1), (heal, 1), (left(1), 1)] {
            tracker.observe(&op);
            assert_eq!(tracker.cluster.changes_under_load, expected);
        }
    }
}
