//! The names, ids, roles and addresses of a cluster's nodes. Each node has a separate IP address,
//! so all nodes use the same ports.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

use plimsoll_nemesis::faults::PlanePorts;
use plimsoll_nemesis::lab::{Lab, LabError};

use crate::session::NodeInfo;

/// Counts this process's loopback clusters, so that concurrent ones try different addresses.
static CLUSTERS: AtomicU32 = AtomicU32::new(0);

/// The TCP ports that every node listens on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ports {
    /// The port for client requests.
    pub client: u16,
    /// The port for replication. `None` means that it shares the client port.
    pub replication: Option<u16>,
    /// The port for controller or election traffic, if any.
    pub controller: Option<u16>,
    /// A port for monitoring, which network faults never block.
    pub admin: Option<u16>,
}

impl Ports {
    /// Returns the ports of a system that has no separate replication, controller or admin port.
    pub fn new(client: u16) -> Ports {
        Ports {
            client,
            replication: None,
            controller: None,
            admin: None,
        }
    }

    /// Returns the ports of each network plane.
    pub fn planes(&self) -> PlanePorts {
        PlanePorts {
            client: vec![self.client],
            replication: vec![self.replication.unwrap_or(self.client)],
            controller: self.controller.into_iter().collect(),
            changes_isr_by_replication_port: false,
        }
    }

    fn all(&self) -> impl Iterator<Item = u16> {
        let more = [self.replication, self.controller, self.admin];
        std::iter::once(self.client).chain(more.into_iter().flatten())
    }
}

/// The identity and location of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSpec {
    /// The name in histories and reports, such as `n1`.
    pub name: String,
    /// The numeric id, as in Kafka's `node.id`.
    pub id: i32,
    /// Whether the node stores data and serves clients.
    pub is_broker: bool,
    /// Whether the node is a member of the controller quorum.
    pub is_controller: bool,
    /// The node's own IP address.
    pub addr: Ipv4Addr,
    /// The absolute path of the node's directory, which survives restarts. Empty unless the node
    /// is a local process.
    pub dir: PathBuf,
    /// The node's rack, as in Kafka's `broker.rack`.
    pub rack: Option<String>,
    /// Whether the node starts only when a scenario adds it.
    pub is_spare: bool,
    /// Whether a scenario has upgraded the node.
    pub is_upgraded: bool,
    /// Whether a fault has destroyed data that the node had synced.
    pub has_lost_data: bool,
    /// The number of times that the node has lost power.
    pub reboots: u32,
}

impl NodeSpec {
    /// Returns a broker and controller on localhost, without a directory or a rack.
    pub fn new(name: String, id: i32) -> NodeSpec {
        NodeSpec {
            name,
            id,
            is_broker: true,
            is_controller: true,
            addr: Ipv4Addr::LOCALHOST,
            dir: PathBuf::new(),
            rack: None,
            is_spare: false,
            is_upgraded: false,
            has_lost_data: false,
            reboots: 0,
        }
    }

    /// Returns the node's socket address for `port`.
    pub fn socket(&self, port: u16) -> SocketAddr {
        SocketAddr::from((self.addr, port))
    }
}

/// The nodes of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Layout {
    /// The brokers, followed by any dedicated controllers.
    pub nodes: Vec<NodeSpec>,
}

impl Layout {
    /// Creates brokers `n1`, `n2`, ... and dedicated controllers `c1`, `c2`, .... If `controllers`
    /// is 0, every broker is also a controller.
    pub fn new(brokers: u16, controllers: u16) -> Layout {
        let node = |name: String, id: u16, is_broker, is_controller| NodeSpec {
            is_broker,
            is_controller,
            ..NodeSpec::new(name, id.into())
        };
        let combined = controllers == 0;
        let first = (1..=brokers).map(|i| node(format!("n{i}"), i, true, combined));
        let rest = (1..=controllers).map(|i| node(format!("c{i}"), brokers + i, false, true));
        Layout {
            nodes: first.chain(rest).collect(),
        }
    }

    /// Makes the last `count` brokers spares, which are never controllers.
    pub fn with_spares(mut self, count: u16) -> Layout {
        let brokers = self.nodes.iter_mut().filter(|node| node.is_broker);
        for node in brokers.rev().take(count.into()) {
            node.is_spare = true;
            node.is_controller = false;
        }
        self
    }

    /// Adds `count` dedicated controllers that are spares.
    pub fn with_spare_controllers(mut self, count: u16) -> Layout {
        for _ in 0..count {
            let dedicated = self.nodes.iter().filter(|node| !node.is_broker).count();
            let id = self.nodes.last().map_or(0, |node| node.id) + 1;
            self.nodes.push(NodeSpec {
                is_broker: false,
                is_spare: true,
                ..NodeSpec::new(format!("c{}", dedicated + 1), id)
            });
        }
        self
    }

    /// Returns the sender and the receiver of each link between nodes of different sites.
    pub fn links_between_sites(&self) -> Vec<(&NodeSpec, &NodeSpec)> {
        let placed = || self.nodes.iter().filter(|node| node.rack.is_some());
        let links = placed().flat_map(|from| placed().map(move |to| (from, to)));
        links.filter(|(from, to)| from.rack != to.rack).collect()
    }

    /// Gives each node a subdirectory of `parent`.
    pub fn in_dir(mut self, parent: &Path) -> Layout {
        for node in &mut self.nodes {
            node.dir = parent.join(&node.name);
        }
        self
    }

    /// Returns the identities of the nodes, for a session.
    pub fn node_infos(&self) -> Vec<NodeInfo> {
        self.nodes
            .iter()
            .map(|node| NodeInfo {
                name: node.name.clone(),
                id: node.id,
                is_broker: node.is_broker,
                is_controller: node.is_controller,
                rack: node.rack.clone(),
                is_spare: node.is_spare,
            })
            .collect()
    }

    /// Returns the node names.
    pub fn names(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.name.clone()).collect()
    }

    /// Returns the number of racks that have a node.
    pub fn site_count(&self) -> usize {
        BTreeSet::from_iter(self.nodes.iter().filter_map(|node| node.rack.as_ref())).len()
    }

    /// Iterates over each node's id and its socket address for `port`.
    pub fn at_port(&self, port: u16) -> impl Iterator<Item = (i32, SocketAddr)> {
        self.nodes
            .iter()
            .map(move |node| (node.id, node.socket(port)))
    }

    /// Assigns each node the address of its network namespace.
    ///
    /// # Errors
    /// If `lab` has no namespace for a node.
    pub fn in_lab(mut self, lab: &Lab) -> Result<Layout, LabError> {
        for node in &mut self.nodes {
            node.addr = lab.netns(&node.name)?.addr();
        }
        Ok(self)
    }

    /// Assigns placeholder addresses for a simulation. No packets are sent to them.
    pub fn in_virtual_time(mut self) -> Layout {
        for (node, n) in self.nodes.iter_mut().zip(1u8..) {
            node.addr = Ipv4Addr::new(10, 0, 0, n);
        }
        self
    }

    /// Assigns each node a separate loopback address on which all `ports` are free.
    ///
    /// # Errors
    /// If no free address range is found in 50 attempts.
    pub fn on_loopback(mut self, ports: &Ports) -> anyhow::Result<Layout> {
        let own = std::process::id();
        let mut last = String::new();
        let first = CLUSTERS.fetch_add(1, Ordering::Relaxed).wrapping_mul(50);
        for attempt in first..first.saturating_add(50) {
            let mixed = own
                .wrapping_mul(2_654_435_761)
                .wrapping_add(attempt.wrapping_mul(977));
            let [a, b, ..] = mixed.to_le_bytes();
            for (node, n) in self.nodes.iter_mut().zip(1u8..) {
                node.addr = Ipv4Addr::new(127, 10 + a % 240, b, n);
            }
            match self.ports_in_use(ports) {
                None => return Ok(self),
                Some(error) => last = error,
            }
        }
        anyhow::bail!("cannot find loopback addresses with free ports; last error: {last}")
    }

    fn ports_in_use(&self, ports: &Ports) -> Option<String> {
        let in_use =
            |socket: SocketAddr| Some(format!("{socket}: {}", TcpListener::bind(socket).err()?));
        let mut nodes = self.nodes.iter();
        nodes.find_map(|node| ports.all().find_map(|port| in_use(node.socket(port))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_are_combined_without_dedicated_controllers() {
        assert!(
            Layout::new(3, 0)
                .nodes
                .iter()
                .all(|n| n.is_broker && n.is_controller)
        );
        let apart = Layout::new(3, 3);
        assert_eq!(apart.names(), ["n1", "n2", "n3", "c1", "c2", "c3"]);
        assert!(apart.nodes.iter().all(|n| n.is_broker != n.is_controller));
    }
}
