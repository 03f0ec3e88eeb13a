//! Records where the nodes and the replicas of a run were before its first fault.

use std::collections::BTreeMap;

use plimsoll_checkers::history::events::{FaultEvent, NodePoll};
use plimsoll_checkers::history::{History, Observation};
use plimsoll_engine::session::key;
use plimsoll_engine::system::NodeSpec;
use plimsoll_report::sites::{MappedNode, MappedSite, SiteMap, SiteRole};

use crate::context::Run;

/// Whether each replica is a leader, by node name and partition key.
type Replicas = BTreeMap<(String, String), bool>;

/// Returns the map of `run` without its spares, or `None` if no node has a site.
pub fn site_map(run: Run<'_>, history: &History) -> Option<SiteMap> {
    let layout = &run.cluster.layout;
    // The racks of a mirror's primary are only half of the picture.
    if layout.site_count() == 0 || run.cluster.backup.is_some() {
        return None;
    }
    let replicas = replicas_before_faults(history);
    let mut map = SiteMap {
        latency_ms: run.options.site_latency.ms,
        ..SiteMap::default()
    };
    for spec in layout.nodes.iter().filter(|it| !it.is_spare) {
        let Some(name) = &spec.rack else {
            map.unplaced.push(spec.name.clone());
            continue;
        };
        let node = node(run, spec, &replicas);
        match map.sites.iter_mut().find(|it| it.name == *name) {
            Some(site) => site.nodes.push(node),
            None => map.sites.push(MappedSite {
                name: name.clone(),
                nodes: vec![node],
            }),
        }
    }
    Some(map)
}

/// A node reports only the partitions of which it has a replica.
fn replicas_before_faults(history: &History) -> Replicas {
    let ops = history.ops().iter();
    let healthy = ops.take_while(|op| FaultEvent::from_op(op).is_none());
    let mut replicas = Replicas::new();
    for poll in healthy.filter_map(NodePoll::from_op) {
        for replica in &poll.partitions {
            replicas.insert(
                (poll.node.clone(), replica.key.clone()),
                replica.is_leader(),
            );
        }
    }
    replicas
}

fn node(run: Run<'_>, spec: &NodeSpec, replicas: &Replicas) -> MappedNode {
    let mut node = MappedNode {
        name: spec.name.clone(),
        service: run.cluster.node_services.get(&spec.name).cloned(),
        role: role(run, spec),
        ..MappedNode::default()
    };
    if !run.options.workload.properties().uses_topics {
        return node;
    }
    for partition in 0..run.options.partitions {
        let replica = (spec.name.clone(), key(&run.options.topic, partition.into()));
        match replicas.get(&replica) {
            Some(true) => node.leads.push(partition),
            Some(false) => node.follows.push(partition),
            None => {}
        }
    }
    node
}

fn role(run: Run<'_>, spec: &NodeSpec) -> SiteRole {
    match (spec.is_broker, run.effective.uses_zookeeper()) {
        _ if !run.cluster.speaks_kafka() => SiteRole::Server,
        (true, false) if spec.is_controller => SiteRole::Combined,
        (true, _) => SiteRole::Broker,
        (false, false) => SiteRole::Controller,
        (false, true) => SiteRole::ZooKeeper,
    }
}
