//! Leaders and ISRs, as recorded by the monitor's `observe` operations.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::Facts;
use super::faults::nemesis_value;
use crate::history::Op;

/// The leadership history that the brokers reported.
#[derive(Debug, Default)]
pub(crate) struct Cluster {
    /// Leader by (partition, leader epoch).
    leaders: BTreeMap<(String, i64), i64>,
    /// The number of leader changes over all partitions.
    pub leader_changes: u64,
    pub isr_shrinks: u64,
    /// Leader changes, ISR shrinks and departures of brokers before the clients stopped.
    pub changes_under_load: u64,
}

impl Cluster {
    pub(crate) fn new(facts: &Facts<'_>) -> Self {
        let mut tracker = ClusterTracker::default();
        facts.nemesis_ops().for_each(|op| tracker.observe(op));
        tracker.cluster
    }

    /// Returns whether any leader was observed.
    pub(crate) fn has_leaders(&self) -> bool {
        !self.leaders.is_empty()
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
}

impl ClusterTracker {
    /// Processes one nemesis operation.
    pub(crate) fn observe(&mut self, op: &Op) {
        let has = |name, value: &str| {
            nemesis_value(op)
                .and_then(|it| it.get(name))
                .is_some_and(|it| it == value)
        };
        let total = |cluster: &Cluster| cluster.leader_changes + cluster.isr_shrinks;
        let before = total(&self.cluster);
        self.have_clients_stopped |= op.f == "phase" && has("name", "heal");
        if op.f == "observe" {
            self.observe_partitions(op);
        }
        if !self.have_clients_stopped {
            let has_left = op.f == "member" && has("change", "left");
            self.cluster.changes_under_load += total(&self.cluster) - before + u64::from(has_left);
        }
    }

    fn observe_partitions(&mut self, op: &Op) {
        let partitions = nemesis_value(op)
            .and_then(|fields| fields.get("partitions"))
            .and_then(Json::as_array);
        for partition in partitions.into_iter().flatten() {
            self.observe_partition(partition);
        }
    }

    fn observe_partition(&mut self, partition: &Json) {
        let number = |name: &str| partition.get(name).and_then(Json::as_i64);
        let (Some(key), Some(epoch)) = (
            partition.get("key").and_then(Json::as_str),
            number("leader_epoch"),
        ) else {
            return;
        };
        let leader = number("leader").filter(|&leader| leader >= 0);
        if let Some(leader) = leader {
            self.cluster.leaders.insert((key.to_owned(), epoch), leader);
        }
        if !self.newest.contains_key(key) {
            self.newest
                .insert(key.to_owned(), PartitionState::default());
        }
        let Some(newest) = self.newest.get_mut(key) else {
            return;
        };
        if newest.leader_epoch.is_some_and(|newest| epoch < newest) {
            return;
        }
        newest.leader_epoch = Some(epoch);
        if let Some(leader) = leader {
            let before = newest.leader.replace(leader);
            self.cluster.leader_changes += u64::from(before.is_some_and(|old| old != leader));
        }
        let is_leader = partition.get("role").and_then(Json::as_str) == Some("leader");
        let isr = partition.get("isr").and_then(Json::as_array);
        if let Some(isr) = isr.filter(|_| is_leader) {
            let before = newest.isr.replace(isr.len());
            let shrank = before.is_some_and(|before| isr.len() < before);
            self.cluster.isr_shrinks += u64::from(shrank);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::history::{OpType, Process, Value};

    #[test]
    fn only_a_change_before_the_clients_stop_counts_as_under_load() {
        let op = |f, value| Op::new(Process::Nemesis, OpType::Info, f, Value::Other(value));
        let left = op("member", json!({"change": "left"}));
        let mut tracker = ClusterTracker::default();
        for op in [&left, &op("phase", json!({"name": "heal"})), &left] {
            tracker.observe(op);
        }
        assert_eq!(tracker.cluster.changes_under_load, 1);
    }
}
