//! Sizes the copy: brokers, controllers, racks and partitions, scaled down to fit one machine.

use std::collections::BTreeSet;

use plimsoll_engine::system::Sites;
use plimsoll_kafka_client::messages::PartitionMetadata;
use plimsoll_spec::options::Setting;

use super::LocalCopy;
use super::live::{LiveCluster, fewest_replicas};

/// The copy has this many brokers unless the replicas need more, or the live cluster has fewer.
const BROKERS: usize = 3;
const CONTROLLERS_MAX: usize = 3;
const PARTITIONS_MAX: usize = 12;

pub fn describe(live: &LiveCluster, copy: &mut LocalCopy) {
    let factor = live.replication_factor();
    let brokers = live.broker_count();
    let nodes = brokers.min(BROKERS.max(factor).max(internal_replicas(live)));
    scale(copy, Setting::Nodes, "brokers", brokers, nodes);
    let partitions = live.partitions.len();
    let copied = partitions.min(PARTITIONS_MAX);
    scale(copy, Setting::Partitions, "partitions", partitions, copied);
    copy.set(Setting::ReplicationFactor(small(factor)));
    if live
        .partitions
        .iter()
        .any(|partition| partition.replicas.len() > factor)
    {
        let reason =
            format!("it differs between partitions, and the copy has the lowest, {factor}");
        copy.differs("replication factor", reason);
    }
    let offline = live.replica_hosts.iter();
    for id in offline.filter(|id| !live.brokers.contains_key(id)) {
        let reason = "it is offline, so its settings and rack are unknown";
        copy.differs(format!("broker {id}"), reason);
    }
    racks(live, nodes, copy);
    controllers(live, nodes, copy);
}

fn scale(copy: &mut LocalCopy, option: fn(u16) -> Setting, what: &str, live: usize, copied: usize) {
    let setting = option(small(copied));
    if copied < live && !copy.options.contains(setting.key()) {
        copy.differs(what, format!("the copy has {copied} instead of {live}"));
    }
    copy.set(setting);
}

fn small(count: usize) -> u16 {
    u16::try_from(count).unwrap_or(u16::MAX)
}

fn internal_replicas(live: &LiveCluster) -> usize {
    let setting = |name| live.value(name).and_then(|value| value.parse().ok());
    let offsets = fewest_replicas(&live.offsets_partitions);
    let offsets = offsets.or_else(|| setting("offsets.topic.replication.factor"));
    let transactions = setting("transaction.state.log.replication.factor");
    offsets.max(transactions).unwrap_or(1)
}

fn racks(live: &LiveCluster, nodes: usize, copy: &mut LocalCopy) {
    let racks = BTreeSet::from_iter(live.racks.values()).len();
    if racks == 0 {
        return;
    }
    let sites = |count| Setting::Sites(Sites::Count(count));
    scale(copy, sites, "racks", racks, racks.min(nodes));
    let is_clustered = |partition: &&PartitionMetadata| {
        let used = partition.replicas.iter().map(|id| live.racks.get(id));
        let used: Option<BTreeSet<_>> = used.collect();
        used.is_some_and(|used| used.len() < racks.min(partition.replicas.len()))
    };
    let clustered = live.partitions.iter().filter(is_clustered).count();
    if clustered > 0 {
        let reason = format!(
            "{clustered} of the {} live partitions use fewer racks than they could. The copy spreads its replicas, so it can survive a rack outage that they would not",
            live.partitions.len()
        );
        copy.differs("replica placement", reason);
    }
}

fn controllers(live: &LiveCluster, nodes: usize, copy: &mut LocalCopy) {
    let count = |name| live.value(name).map(|list| list.split(',').count());
    let mut roles = live.values("process.roles");
    if roles.any(|roles| roles.contains("controller")) {
        copy.set(Setting::Controllers(0));
        let roles = live.values("process.roles");
        let combined = roles.filter(|roles| roles.contains("controller")).count();
        let voters = count("controller.quorum.voters").unwrap_or(combined);
        if voters != nodes {
            let reason = format!("the copy has {nodes}, on its brokers, instead of {voters}");
            copy.differs("controllers", reason);
        }
        return;
    }
    let (what, listed) = if live.uses_zookeeper() {
        ("ZooKeeper servers", count("zookeeper.connect"))
    } else {
        (
            "dedicated controllers",
            count("controller.quorum.voters").or(count("controller.quorum.bootstrap.servers")),
        )
    };
    let copied = listed.unwrap_or(CONTROLLERS_MAX).min(CONTROLLERS_MAX);
    copy.set(Setting::Controllers(small(copied)));
    let listed = listed.map_or("none".to_owned(), |count| count.to_string());
    let mut reason = format!(
        "the brokers list {listed}, and the copy has {copied}. Their own settings cannot be read"
    );
    if !live.uses_zookeeper() {
        reason += ", so the copy assumes the brokers' broker.session.timeout.ms, quorum timeouts and unclean.leader.election.enable";
    }
    copy.differs(what, reason);
}
