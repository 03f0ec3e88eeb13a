//! Sizes the copy: brokers, controllers, racks and partitions, scaled down to fit one machine.
//!
//! If a controller on each broker would give the copy a larger or a smaller quorum than the original,
//! counting up to three, the copy has dedicated controllers instead.

use std::collections::BTreeSet;

use plimsoll_engine::system::Sites;
use plimsoll_kafka_client::messages::PartitionMetadata;
use plimsoll_spec::options::Setting;

use super::LocalCopy;
use super::live::{LiveCluster, fewest_replicas};

/// The copy has this many brokers unless the replicas need more, or the original has fewer.
pub const BROKERS: usize = 3;
pub const CONTROLLERS_MAX: usize = 3;
const PARTITIONS_MAX: usize = 12;

/// The size of the original and of its topic.
pub struct Layout {
    pub brokers: usize,
    /// Zero if the brokers have no racks.
    pub racks: usize,
    pub quorum: Quorum,
    pub partitions: usize,
    pub replication_factor: usize,
    /// The highest replication factor of an internal topic.
    pub internal_replicas: usize,
}

/// The nodes that keep the metadata, and their number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quorum {
    /// Controllers, of which at least one is also a broker.
    OnBrokers(usize),
    /// Dedicated controllers, or ZooKeeper servers.
    Separate(usize),
}

pub fn describe(layout: &Layout, copy: &mut LocalCopy) {
    let needed = layout.replication_factor.max(layout.internal_replicas);
    let nodes = layout.brokers.min(BROKERS.max(needed));
    scale(copy, Setting::Nodes, "brokers", layout.brokers, nodes);
    let nodes = usize::from(copy.options.options().nodes);
    let partitions = layout.partitions;
    let copied = partitions.min(PARTITIONS_MAX);
    scale(copy, Setting::Partitions, "partitions", partitions, copied);
    copy.set(Setting::ReplicationFactor(small(layout.replication_factor)));
    if layout.racks > 0 {
        let sites = |count| Setting::Sites(Sites::Count(count));
        scale(copy, sites, "racks", layout.racks, layout.racks.min(nodes));
    }
    controllers(layout.quorum, nodes, copy);
}

fn scale(
    copy: &mut LocalCopy,
    option: fn(u16) -> Setting,
    what: &str,
    original: usize,
    copied: usize,
) {
    let setting = option(small(copied));
    if copy.options.contains(setting.key()) {
        copy.set(option(small(original)));
        return;
    }
    if copied < original {
        copy.differs(what, format!("the copy has {copied} instead of {original}"));
    }
    copy.set(setting);
}

fn small(count: usize) -> u16 {
    u16::try_from(count).unwrap_or(u16::MAX)
}

fn controllers(quorum: Quorum, nodes: usize, copy: &mut LocalCopy) {
    match quorum {
        Quorum::Separate(count) => {
            let what = separate_nodes(copy.uses_zookeeper());
            let copied = count.min(CONTROLLERS_MAX);
            scale(copy, Setting::Controllers, what, count, copied);
        }
        Quorum::OnBrokers(voters) if voters.min(CONTROLLERS_MAX) == nodes.min(CONTROLLERS_MAX) => {
            copy.set(Setting::Controllers(0));
            if voters != nodes {
                let reason = format!("the copy has {nodes}, on its brokers, instead of {voters}");
                copy.differs("controllers", reason);
            }
        }
        // With a controller on every broker, the copy's quorum would tolerate a different number of
        // failures than the original's.
        Quorum::OnBrokers(voters) => {
            controllers(Quorum::Separate(voters), nodes, copy);
            let reason =
                "the copy has them on nodes of their own, so none of them fails with a broker";
            copy.differs("controllers", reason);
        }
    }
}

/// Returns the name of the nodes of a [`Quorum::Separate`].
pub fn separate_nodes(uses_zookeeper: bool) -> &'static str {
    if uses_zookeeper {
        "ZooKeeper servers"
    } else {
        "dedicated controllers"
    }
}

pub fn describe_live(live: &LiveCluster, copy: &mut LocalCopy) {
    let factor = live.replication_factor();
    let layout = Layout {
        brokers: live.broker_count(),
        racks: BTreeSet::from_iter(live.racks.values()).len(),
        quorum: live_quorum(live, copy),
        partitions: live.partitions.len(),
        replication_factor: factor,
        internal_replicas: internal_replicas(live),
    };
    describe(&layout, copy);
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
    placement(live, layout.racks, copy);
}

fn internal_replicas(live: &LiveCluster) -> usize {
    let setting = |name| live.value(name).and_then(|value| value.parse().ok());
    let offsets = fewest_replicas(&live.offsets_partitions);
    let offsets = offsets.or_else(|| setting("offsets.topic.replication.factor"));
    let transactions = setting("transaction.state.log.replication.factor");
    offsets.max(transactions).unwrap_or(1)
}

fn placement(live: &LiveCluster, racks: usize, copy: &mut LocalCopy) {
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

fn live_quorum(live: &LiveCluster, copy: &mut LocalCopy) -> Quorum {
    let count = |name| live.value(name).map(|list| list.split(',').count());
    let roles = live.values("process.roles");
    let combined = roles.filter(|roles| roles.contains("controller")).count();
    if combined > 0 {
        return Quorum::OnBrokers(count("controller.quorum.voters").unwrap_or(combined));
    }
    let listed = if live.uses_zookeeper() {
        count("zookeeper.connect")
    } else {
        count("controller.quorum.voters").or(count("controller.quorum.bootstrap.servers"))
    };
    let mut reason = match listed {
        Some(count) => format!("the brokers list {count}"),
        None => format!("the brokers list none, and the copy has {CONTROLLERS_MAX}"),
    };
    reason += ". Their own settings cannot be read";
    if !live.uses_zookeeper() {
        reason += ", so the copy assumes the brokers' broker.session.timeout.ms, quorum timeouts and unclean.leader.election.enable";
    }
    copy.differs(separate_nodes(live.uses_zookeeper()), reason);
    Quorum::Separate(listed.unwrap_or(CONTROLLERS_MAX))
}
