//! Summarizes the cluster for the nemesis, which resolves the targets of faults against it.

use std::collections::BTreeMap;

use plimsoll_nemesis::faults::{ClusterView, PartitionView};

use super::node_state::NodeState;
use super::replicas::votes_for;
use super::state::ObservedCluster;
use crate::session::node::NodeInfo;

impl ObservedCluster {
    /// Returns the view that fault targets are resolved against. It has each partition's newest
    /// leader, and the controller that the most nodes report.
    pub fn view(&self) -> ClusterView {
        let partitions = self
            .partitions()
            .map(|(number, key)| (key, self.partition_view(number)));
        let coordinator = self.group.report.coordinator;
        ClusterView {
            coordinator: coordinator.and_then(|id| self.name_of(id)),
            instances: self.group.instances(),
            working: self.group.working(),
            backup: self.backup.clone(),
            racks: self.racks(),
            nodes: self.survivor_names(|_| true),
            brokers: self.survivor_names(|info| info.is_broker),
            voters: self.survivor_names(|info| info.is_controller),
            controller: self.controller(),
            partitions: partitions.collect(),
        }
    }

    /// Returns whether the [view](Self::view) has a leader for every partition.
    pub(in crate::session) fn has_all_leaders(&self) -> bool {
        self.numbers()
            .all(|number| self.partition_view(number).leader.is_some())
    }

    pub(super) fn partition_view(&self, number: i32) -> PartitionView {
        let all = Vec::from_iter(self.replicas_of(number));
        let newest = all
            .iter()
            .max_by_key(|replica| (replica.leader_epoch, votes_for(replica.leader, &all)));
        let Some(newest) = newest else {
            return PartitionView::default();
        };
        PartitionView {
            leader: self.name_of(newest.leader),
            replicas: newest
                .replicas
                .iter()
                .filter_map(|id| self.name_of(*id))
                .collect(),
        }
    }

    fn survivor_names(&self, is_wanted: fn(&NodeInfo) -> bool) -> Vec<String> {
        let wanted = self.survivors().filter(|node| is_wanted(&node.info));
        wanted.map(|node| node.info.name.clone()).collect()
    }

    fn racks(&self) -> BTreeMap<String, Vec<String>> {
        let mut racks: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for NodeState { info, .. } in self.survivors() {
            if let Some(rack) = info.rack.clone() {
                racks.entry(rack).or_default().push(info.name.clone());
            }
        }
        racks
    }

    fn controller(&self) -> Option<String> {
        let mut votes: BTreeMap<i32, usize> = BTreeMap::new();
        let reports = self.nodes.iter().filter_map(|node| node.report.as_ref());
        for id in reports.filter_map(|report| report.controller_leader) {
            *votes.entry(id).or_default() += 1;
        }
        let (id, _) = votes.into_iter().max_by_key(|(_, count)| *count)?;
        self.name_of(id)
    }
}
