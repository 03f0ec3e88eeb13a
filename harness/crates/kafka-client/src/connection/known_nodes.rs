//! Maps the broker IDs in Metadata responses to the harness's node IDs.
//!
//! A third-party broker may ignore its configured ID. Brokers are therefore matched by advertised
//! address first, and by ID only if the address matches no node. The brokers of an existing cluster
//! keep their own IDs.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::directory::Directory;
use crate::messages::{BrokerMetadata, Metadata};

/// The ID and client address of each node in the cluster.
#[derive(Clone, Debug, Default)]
pub struct KnownNodes {
    nodes: Vec<(i32, SocketAddr)>,
    /// The brokers of an existing cluster, which replace `nodes`.
    directory: Option<Directory>,
}

/// A map from broker-reported IDs to the node IDs used in the history.
pub(crate) type BrokerIdMap = BTreeMap<i32, i32>;

impl KnownNodes {
    /// Creates the list from `(ID, address)` pairs in node order.
    pub fn new(nodes: impl IntoIterator<Item = (i32, SocketAddr)>) -> KnownNodes {
        KnownNodes {
            nodes: nodes.into_iter().collect(),
            directory: None,
        }
    }

    /// Creates a list that follows the changes to `directory`.
    pub(crate) fn following(directory: Directory) -> KnownNodes {
        KnownNodes {
            nodes: Vec::new(),
            directory: Some(directory),
        }
    }

    pub(crate) fn directory(&self) -> Option<&Directory> {
        self.directory.as_ref()
    }

    /// Returns the host name that the node advertises, if it belongs to an existing cluster.
    pub(crate) fn host(&self, node: usize) -> Option<String> {
        Some(self.directory.as_ref()?.get(node)?.endpoint?.host)
    }

    /// Returns the address of the node at index `node`.
    pub(crate) fn addr(&self, node: usize) -> Option<SocketAddr> {
        match &self.directory {
            Some(directory) => directory.get(node)?.addr,
            None => self.nodes.get(node).map(|(_, addr)| *addr),
        }
    }

    /// Matches `brokers` to nodes. Brokers outside the cluster get negative IDs.
    pub(crate) fn match_brokers(&self, brokers: &[BrokerMetadata]) -> BrokerIdMap {
        if self.directory.is_some() {
            return brokers
                .iter()
                .map(|broker| (broker.id, broker.id))
                .collect();
        }
        let by_address = |broker: &BrokerMetadata| {
            let addr = socket_addr(broker)?;
            let known = self.nodes.iter().find(|(_, known)| *known == addr);
            known.map(|(id, _)| *id)
        };
        let mut known: BrokerIdMap = brokers
            .iter()
            .filter_map(|broker| Some((broker.id, by_address(broker)?)))
            .collect();
        for broker in brokers {
            let is_configured = self.nodes.iter().any(|(id, _)| *id == broker.id);
            let is_taken = known.values().any(|id| *id == broker.id);
            let id = if is_configured && !is_taken {
                broker.id
            } else {
                unknown_broker_id(broker.id)
            };
            known.entry(broker.id).or_insert(id);
        }
        known
    }
}

/// Returns an ID far below Kafka's sentinel values, such as -1 for no leader.
fn unknown_broker_id(id: i32) -> i32 {
    i32::MIN.saturating_add(id.max(0))
}

fn socket_addr(broker: &BrokerMetadata) -> Option<SocketAddr> {
    let ip = match broker.host.as_str() {
        "localhost" => IpAddr::V4(Ipv4Addr::LOCALHOST),
        host => host.parse().ok()?,
    };
    Some(SocketAddr::new(ip, u16::try_from(broker.port).ok()?))
}

/// Replaces broker-reported IDs with node IDs and lists the brokers outside the cluster.
pub(crate) fn translate_ids(metadata: &mut Metadata, ids: &BrokerIdMap) {
    // Keep unmapped IDs, which may belong to an offline node.
    let node_id = |id: i32| ids.get(&id).copied().unwrap_or(id);
    let unknown_brokers = metadata
        .brokers
        .iter()
        .filter(|broker| node_id(broker.id) < 0);
    let describe = |b: &BrokerMetadata| format!("broker {} at {}:{}", b.id, b.host, b.port);
    metadata.unknown_brokers = unknown_brokers.map(describe).collect();
    metadata.controller = metadata.controller.map(node_id).filter(|id| *id >= 0);
    for partition in &mut metadata.partitions {
        partition.leader = node_id(partition.leader);
        let sets = [&mut partition.replicas, &mut partition.isr];
        sets.into_iter().flatten().for_each(|id| *id = node_id(*id));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messages::PartitionMetadata;

    fn broker(id: i32, host: &str) -> BrokerMetadata {
        let (host, port) = (host.to_owned(), 9092);
        BrokerMetadata { id, host, port }
    }

    fn nodes() -> KnownNodes {
        KnownNodes::new((1..=3).map(|id: u8| (i32::from(id), ([10, 0, 0, id], 9092).into())))
    }

    #[test]
    fn matches_brokers_by_address_first() {
        let named = [
            broker(111, "10.0.0.1"),
            broker(1, "10.0.0.2"),
            broker(3, "10.0.0.3"),
        ];
        let known = nodes().match_brokers(&named);
        assert_eq!(known, [(111, 1), (1, 2), (3, 3)].into());
    }

    #[test]
    fn falls_back_to_the_configured_id() {
        let known = nodes().match_brokers(&[broker(2, "kafka-b"), broker(9, "elsewhere")]);
        assert_eq!(known[&2], 2);
        assert!(known[&9] < 0);
    }

    #[test]
    fn unknown_broker_never_takes_a_matched_id() {
        let known = nodes().match_brokers(&[broker(7, "10.0.0.1"), broker(1, "192.168.0.1")]);
        assert_eq!(known[&7], 1);
        assert!(known[&1] < 0);
    }

    #[test]
    fn translates_every_id_in_the_metadata() {
        let partition = PartitionMetadata {
            leader: 111,
            replicas: vec![111, 5],
            isr: vec![5],
            ..PartitionMetadata::default()
        };
        let mut metadata = Metadata {
            controller: Some(111),
            partitions: vec![partition],
            ..Metadata::default()
        };
        translate_ids(&mut metadata, &[(111, 1), (5, 2)].into());
        let seen = &metadata.partitions[0];
        assert_eq!((seen.leader, metadata.controller), (1, Some(1)));
        assert_eq!(
            (seen.replicas.as_slice(), seen.isr.as_slice()),
            (&[1, 2][..], &[2][..])
        );
    }
}
