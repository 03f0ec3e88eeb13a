//! Divides the members into two clusters. Which is the primary is known only once the mirror has run.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, anyhow};

use super::topology::{Member, Topology};

/// Returns one cluster with the other as its backup. The first is the one with the label, or else the
/// one with the first name.
///
/// # Errors
/// Unless the brokers form exactly two complete clusters.
pub(crate) fn assemble(members: Vec<Member>) -> Result<Topology> {
    let (brokers, others): (Vec<_>, Vec<_>) = members
        .into_iter()
        .partition(|member| member.server.is_broker);
    let mut clusters = group(brokers)?;
    clusters.sort_by_key(|brokers| !brokers.iter().any(Member::is_labeled_primary));
    pair(clusters, others)
}

/// Returns the backup of `topology` as the primary, with the other cluster as its backup.
///
/// # Errors
/// If `topology` is not one that [`assemble`] has returned.
pub(crate) fn swap_clusters(topology: &Topology) -> Result<Topology> {
    let backup = topology.backup.as_deref().context("there is no backup")?;
    let brokers = |cluster: &Topology| {
        let brokers = cluster.members().filter(|member| member.server.is_broker);
        Vec::from_iter(brokers.cloned())
    };
    let members = topology.members().chain(backup.members());
    let others = members.filter(|member| !member.server.is_broker);
    pair(
        [brokers(backup), brokers(topology)],
        others.cloned().collect(),
    )
}

/// Adds each of the `others`, which are not brokers, to the primary if only the primary uses it,
/// and otherwise to the backup. The nodes of the backup are named `b1`, `b2` and so on.
fn pair([mut primary, mut backup]: [Vec<Member>; 2], others: Vec<Member>) -> Result<Topology> {
    for member in others {
        // A ZooKeeper that both clusters use must outlive the primary.
        if uses(&primary, &member) && !uses(&backup, &member) {
            primary.push(member)
        } else {
            backup.push(member)
        }
    }
    let mut backup = Topology::assemble(backup)?;
    for ((spec, _), number) in backup.nodes.iter_mut().zip(1..) {
        spec.name = format!("b{number}");
    }
    Ok(Topology {
        backup: Some(Box::new(backup)),
        ..Topology::assemble(primary)?
    })
}

/// Divides `brokers` into two clusters by cluster id. Some images give every cluster the same id,
/// and the clusters are then told apart by the broker list in each Metadata response.
fn group(brokers: Vec<Member>) -> Result<[Vec<Member>; 2]> {
    let listeners = brokers.iter().filter_map(|broker| broker.listener.as_ref());
    let ids_differ = BTreeSet::from_iter(listeners.map(|listener| &listener.cluster_id)).len() > 1;
    let mut clusters: BTreeMap<BTreeSet<String>, Vec<Member>> = BTreeMap::new();
    for broker in brokers {
        let listener = broker.listener.iter();
        let identity = if ids_differ {
            listener
                .map(|listener| listener.cluster_id.clone())
                .collect()
        } else {
            listener
                .flat_map(|listener| &listener.brokers)
                .map(|broker| format!("{}@{}:{}", broker.id, broker.host, broker.port))
                .collect()
        };
        clusters.entry(identity).or_default().push(broker);
    }
    let mut clusters = Vec::from_iter(clusters.into_values());
    clusters.sort_by_key(|all| all.iter().map(|broker| broker.container.name.clone()).min());
    clusters.try_into().map_err(|all: Vec<_>| {
        anyhow!(
            "a mirror needs two Kafka clusters, but the brokers form {}; label the nodes of any others plimsoll.ignore=true",
            all.len()
        )
    })
}

/// Returns whether one of `nodes` is configured to connect to `other`.
fn uses(nodes: &[Member], other: &Member) -> bool {
    let mut hosts = nodes.iter().flat_map(|node| &node.server.peer_hosts);
    hosts.any(|host| other.container.is_host(host))
}

#[cfg(test)]
mod tests {
    use plimsoll_kafka_client::Security;
    use plimsoll_kafka_client::messages::BrokerMetadata;

    use super::super::probe::Listener;
    use super::super::route::Route;
    use super::super::server::Server;
    use super::*;
    use crate::compose::inspect::ContainerInfo;

    fn controller(name: &str) -> Member {
        Member {
            container: ContainerInfo {
                name: name.to_owned(),
                host_names: vec![name.to_owned()],
                ..ContainerInfo::default()
            },
            server: Server {
                id: Some(9),
                is_controller: true,
                ..Server::default()
            },
            listening: Vec::new(),
            listener: None,
            security: Security::default(),
        }
    }

    /// Returns the only broker of a cluster. It has the id 1, and a controller named after it.
    fn broker(name: &str, cluster_id: &str) -> Member {
        let (host, mut member) = (name.to_owned(), controller(name));
        member.server = Server {
            id: Some(1),
            is_broker: true,
            peer_hosts: vec![format!("{name}-quorum")],
            ..Server::default()
        };
        member.listener = Some(Listener {
            route: Route {
                socket: "10.0.0.1:9092".parse().unwrap(),
                host: host.clone(),
                security: Security::default(),
            },
            cluster_id: cluster_id.to_owned(),
            brokers: vec![BrokerMetadata {
                id: 1,
                host,
                port: 9092,
            }],
            racks: BTreeMap::new(),
        });
        member
    }

    fn names(topology: &Topology) -> Vec<String> {
        let nodes = topology.all_nodes();
        nodes
            .map(|(spec, member)| format!("{}={}", spec.name, member.container.name))
            .collect()
    }

    #[test]
    fn two_clusters_may_have_the_same_node_ids_and_even_the_same_cluster_id() {
        for west_id in ["same", "other"] {
            let members = vec![
                broker("east", "same"),
                controller("east-quorum"),
                broker("west", west_id),
                controller("west-quorum"),
            ];
            let topology = assemble(members).unwrap();
            assert_eq!(
                names(&topology),
                ["n1=east", "c9=east-quorum", "b1=west", "b2=west-quorum"]
            );
            assert_eq!(
                names(&swap_clusters(&topology).unwrap()),
                ["n1=west", "c9=west-quorum", "b1=east", "b2=east-quorum"]
            );
        }
    }

    #[test]
    fn the_cluster_with_the_label_comes_first() {
        let mut west = broker("west", "b");
        let labels = &mut west.container.labels;
        labels.insert("plimsoll.cluster".to_owned(), "primary".to_owned());
        let topology = assemble(vec![broker("east", "a"), west]);
        assert_eq!(names(&topology.unwrap()), ["n1=west", "b1=east"]);
    }

    #[test]
    fn one_cluster_is_not_enough() {
        let error = assemble(vec![broker("east", "a")]).unwrap_err().to_string();
        assert!(error.contains("the brokers form 1"), "{error}");
    }
}
