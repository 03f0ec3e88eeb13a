//! Gives triggered faults an up-to-date view of the cluster.

use std::collections::BTreeMap;

use plimsoll_broker::core::ids::NodeId;
use plimsoll_broker::simulation::Cluster;
use plimsoll_nemesis::faults::ClusterView;

/// Returns `observed` with each partition's leader replaced by the current one.
pub fn now(
    cluster: &Cluster,
    names: &BTreeMap<String, NodeId>,
    mut observed: ClusterView,
) -> ClusterView {
    let name_of = |id: NodeId| {
        let known = names.iter().find(|(_, known)| **known == id);
        known.map(|(name, _)| name.clone())
    };
    let mut newest: BTreeMap<String, (i32, NodeId)> = BTreeMap::new();
    for (_, node) in cluster.nodes() {
        for (partition, replica) in node.replicas() {
            let (leader, epoch) = replica.leader_and_epoch();
            let known = newest
                .entry(partition.to_string())
                .or_insert((epoch, leader));
            *known = (*known).max((epoch, leader));
        }
    }
    for (key, partition) in &mut observed.partitions {
        partition.leader = newest.get(key).and_then(|(_, leader)| name_of(*leader));
    }
    observed
}
