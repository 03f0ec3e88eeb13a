//! Records where the nodes and the replicas of a run were before its first fault.

use std::collections::BTreeMap;

use plimsoll_checkers::history::History;
use plimsoll_checkers::history::mirror::{MirrorFound, RemoteReplica};
use plimsoll_checkers::timeline::Timeline;
use plimsoll_engine::session::key;
use plimsoll_engine::system::NodeSpec;
use plimsoll_report::sites::{MappedNode, MappedSite, MirrorLink, SiteMap, SiteRole};

use crate::context::Run;

/// Whether each replica is a leader, by node name and partition key.
type Replicas = BTreeMap<(String, String), bool>;

/// The site of a mirror's primary whose nodes have no rack.
const PRIMARY_SITE: &str = "primary";

/// Returns the map of `run` without its spares, or `None` if it has neither a site nor a backup.
pub fn site_map(run: Run<'_>, history: &History, timeline: &Timeline) -> Option<SiteMap> {
    let layout = &run.cluster.layout;
    let backup = run.cluster.backup.as_ref();
    let has_sites = layout.site_count() > 0;
    if !has_sites && backup.is_none() {
        return None;
    }
    let mut replicas = replicas_before_faults(timeline);
    replicas.extend(remote_replicas(run, history));
    let mut map = SiteMap {
        latency_ms: run.options.site_latency.ms,
        ..SiteMap::default()
    };
    for spec in layout.nodes.iter().filter(|node| !node.is_spare) {
        let Some(name) = spec
            .rack
            .as_deref()
            .or((!has_sites).then_some(PRIMARY_SITE))
        else {
            map.unplaced.push(spec.name.clone());
            continue;
        };
        let node = node(run, spec, &replicas);
        match map.sites.iter_mut().find(|site| site.name == name) {
            Some(site) => site.nodes.push(node),
            None => map.sites.push(MappedSite {
                name: name.to_owned(),
                nodes: vec![node],
            }),
        }
    }
    if let Some(backup) = backup {
        let nodes = backup.layout.nodes.iter();
        map.sites.push(MappedSite {
            name: backup.site.clone(),
            nodes: nodes.map(|spec| node(run, spec, &replicas)).collect(),
        });
        map.mirror = Some(MirrorLink {
            name: backup.mirror.clone(),
            backup_site: backup.site.clone(),
            is_two_way: backup.is_two_way,
        });
    }
    Some(map)
}

/// Returns the replicas in a backup, under the keys of their source partitions.
fn remote_replicas(run: Run<'_>, history: &History) -> Replicas {
    let found = history.observations::<MirrorFound>().take(1);
    let entry = |replica: RemoteReplica| {
        let source = key(&run.options.topic, replica.partition);
        ((replica.node, source), replica.is_leader)
    };
    found
        .flat_map(|(_, mirror)| mirror.replicas)
        .map(entry)
        .collect()
}

/// Returns the replicas that the nodes reported before the first fault. A node reports only the
/// partitions of which it has a replica.
fn replicas_before_faults(timeline: &Timeline) -> Replicas {
    let first_fault = timeline.faults.first();
    let healthy_ns = first_fault.map_or(u64::MAX, |fault| fault.from_ns);
    let mut replicas = Replicas::new();
    for (key, partition) in &timeline.leaders.partitions {
        for node in partition.replicas() {
            if let Some(role) = partition.role_at(node, healthy_ns) {
                replicas.insert((node.to_owned(), key.clone()), role.is_leader);
            }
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
    if !run.cluster.speaks_kafka() {
        return SiteRole::Server;
    }
    match (spec.is_broker, run.effective.uses_zookeeper()) {
        (true, false) if spec.is_controller => SiteRole::Combined,
        (true, _) => SiteRole::Broker,
        (false, false) => SiteRole::Controller,
        (false, true) => SiteRole::ZooKeeper,
    }
}
