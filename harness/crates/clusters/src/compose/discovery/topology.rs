//! Builds the node list from container state and broker metadata.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;

use anyhow::{Context, Result, bail};
use plimsoll_checkers::and_list;
use plimsoll_engine::system::{Layout, NodeSpec};
use plimsoll_kafka_client::Security;
use plimsoll_kafka_client::messages::BrokerMetadata;
use plimsoll_nemesis::faults::PlanePorts;

use super::probe::Listener;
use super::route::Route;
use super::server::Server;
use crate::compose::inspect::ContainerInfo;

/// A container with a server in it.
#[derive(Clone, Debug)]
pub struct Member {
    pub container: ContainerInfo,
    pub server: Server,
    pub listening: Vec<SocketAddrV4>,
    /// The client listener of a broker that is serving.
    pub listener: Option<Listener>,
    /// The settings of `--command-config`.
    pub security: Security,
}

impl Member {
    /// Returns the route to `port` if it is open.
    pub fn route(&self, port: u16, security: &Security) -> Option<Route> {
        let mut socket = *self.listening.iter().find(|socket| socket.port() == port)?;
        if socket.ip().is_unspecified() {
            socket.set_ip(*self.container.addresses.values().next()?);
        }
        let host = self
            .server
            .listeners
            .get(&port)
            .and_then(|listener| listener.host.as_ref());
        Some(Route {
            socket,
            host: host.unwrap_or(&self.container.host_name).clone(),
            security: security.clone(),
        })
    }

    /// Returns whether `port` has the protocol of our settings, or an unknown one.
    pub(crate) fn can_use(&self, port: u16) -> bool {
        let listener = self.server.listeners.get(&port);
        listener.is_none_or(|listener| listener.protocol == self.security.protocol())
    }

    /// Returns the open ports that may serve clients, in order of preference.
    pub(crate) fn client_routes(&self) -> Vec<Route> {
        let ports = self.server.client_ports.clone().unwrap_or_else(|| {
            let mut open: Vec<u16> = self.open_ports().collect();
            open.retain(|port| !self.server.controller_ports.contains(port));
            open.sort_by_key(|port| (*port != super::KAFKA_PORT, *port));
            open
        });
        ports
            .into_iter()
            .filter(|port| self.can_use(*port))
            .filter_map(|port| self.route(port, &self.security))
            .collect()
    }

    /// Returns the route for Kafka requests. A dedicated controller uses its quorum port (KIP-919),
    /// whose protocol may differ from that of the brokers.
    pub(crate) fn kafka_route(&self) -> Option<Route> {
        if let Some(listener) = &self.listener {
            return Some(listener.route.clone());
        }
        if !self.server.is_controller {
            return None;
        }
        let port = *self.server.controller_ports.first()?;
        let listener = self.server.listeners.get(&port);
        if listener.is_some_and(|listener| listener.protocol == "PLAINTEXT") {
            self.route(port, &Security::default())
        } else if self.can_use(port) {
            self.route(port, &self.security)
        } else {
            None
        }
    }

    /// Returns the prefix of the variables from which the container takes Kafka's settings, if it does.
    pub(crate) fn setting_prefix(&self) -> Option<&'static str> {
        let variables = &self.container.environment;
        let has_settings = |prefix: &&str| {
            let names = ["LISTENERS", "ADVERTISED_LISTENERS", "PROCESS_ROLES"];
            let mut names = names.iter().map(|name| format!("{prefix}{name}"));
            names.any(|name| variables.contains_key(&name))
        };
        let prefix = ["KAFKA_CFG_", "KAFKA_"].into_iter().find(has_settings)?;
        // Bitnami's image also accepts a few settings without its own prefix.
        let is_bitnami = variables.contains_key("BITNAMI_APP_NAME");
        Some(if is_bitnami { "KAFKA_CFG_" } else { prefix })
    }

    /// Returns whether the user wants its cluster to be the primary of a mirror that copies both ways.
    pub(crate) fn is_labeled_primary(&self) -> bool {
        self.container.label("cluster") == Some("primary")
    }

    /// Returns the configured rack, or else the one that the broker `id` reports.
    fn rack(&self, id: i32) -> Option<String> {
        let reported = self
            .listener
            .as_ref()
            .and_then(|listener| listener.racks.get(&id));
        self.server.rack.as_ref().or(reported).cloned()
    }

    fn open_ports(&self) -> impl Iterator<Item = u16> {
        self.listening.iter().map(SocketAddrV4::port)
    }

    /// Assigns every open port to a plane, so that a full partition leaves no path open.
    pub fn planes(&self) -> PlanePorts {
        let client = self
            .listener
            .as_ref()
            .map(|listener| listener.route.socket.port());
        let replication = Vec::from_iter(self.server.replication_port.or(client));
        let mut controller = BTreeSet::from_iter(self.server.controller_ports.iter().copied());
        if !self.server.is_broker {
            controller.extend(self.open_ports());
        }
        let others = self
            .open_ports()
            .filter(|port| !controller.contains(port) && !replication.contains(port));
        PlanePorts {
            client: Vec::from_iter(others.chain(client).collect::<BTreeSet<_>>()),
            replication,
            controller: Vec::from_iter(controller),
            changes_isr_by_replication_port: self.server.changes_isr_by_replication_port,
        }
    }

    /// Finds this broker in its own Metadata response.
    fn broker_id(&self, is_only_broker: bool) -> Option<i32> {
        let Listener { brokers, route, .. } = self.listener.as_ref()?;
        let is_advertised = |broker: &BrokerMetadata| {
            let own = self.server.listeners.get(&route.socket.port());
            own.is_some_and(|own| {
                own.host.as_ref() == Some(&broker.host) && i32::from(own.port) == broker.port
            })
        };
        let unique = |matches: &dyn Fn(&BrokerMetadata) -> bool| {
            let mut found = brokers.iter().filter(|broker| matches(broker));
            match (found.next(), found.next()) {
                (Some(only), None) => Some(only.id),
                _ => None,
            }
        };
        unique(&|broker| Some(broker.id) == self.server.id)
            .or_else(|| unique(&is_advertised))
            .or_else(|| unique(&|broker| self.container.is_host(&broker.host)))
            .or_else(|| {
                unique(&|broker| {
                    self.container
                        .host_ports
                        .iter()
                        .any(|port| i32::from(*port) == broker.port)
                })
            })
            .or_else(|| unique(&|_| is_only_broker))
    }
}

/// The nodes of a cluster: brokers, then controllers, then ZooKeeper servers.
#[derive(Debug)]
pub struct Topology {
    /// The address in each spec is the node's gateway address.
    pub nodes: Vec<(NodeSpec, Member)>,
    /// The cluster to which a mirror copies this one. It has a gateway port of its own.
    pub backup: Option<Box<Topology>>,
}

impl Topology {
    /// Assigns a name, id and gateway address to each member.
    ///
    /// # Errors
    /// Unless every broker's metadata lists exactly the brokers among `members`.
    pub(crate) fn assemble(mut members: Vec<Member>) -> Result<Topology> {
        identify_brokers(&mut members)?;
        Ok(Self::as_configured(members))
    }

    /// Assigns a name, id and gateway address to each member, with the id from its configuration.
    /// The members need not serve yet.
    pub(super) fn as_configured(mut members: Vec<Member>) -> Topology {
        members.sort_by_key(|member| {
            (
                !member.server.is_broker,
                member.server.is_zookeeper,
                member.server.id,
                member.container.name.clone(),
            )
        });
        // ZooKeeper numbers its servers independently, so they get ids that no Kafka node has.
        let mut spare_id = members
            .iter()
            .filter_map(|member| member.server.id)
            .max()
            .unwrap_or(0);
        let (mut nodes, mut zookeepers) = (Vec::new(), 0);
        for (member, index) in members.into_iter().zip(0..) {
            let Server {
                id,
                is_broker,
                is_controller,
                is_zookeeper,
                ..
            } = member.server;
            let id = match id {
                Some(id) if is_broker || !is_zookeeper => id,
                _ => {
                    spare_id = spare_id.wrapping_add(1);
                    spare_id
                }
            };
            let name = match (is_broker, is_zookeeper) {
                (true, _) => format!("n{id}"),
                (false, false) => format!("c{id}"),
                (false, true) => {
                    zookeepers += 1;
                    format!("z{zookeepers}")
                }
            };
            let (is_controller, addr) = (is_controller || is_zookeeper, gateway_address(index));
            nodes.push((
                NodeSpec {
                    rack: member.rack(id),
                    is_broker,
                    is_controller,
                    addr,
                    ..NodeSpec::new(name, id)
                },
                member,
            ));
        }
        Topology {
            nodes,
            backup: None,
        }
    }

    /// Returns the nodes with their gateway addresses.
    pub fn layout(&self) -> Layout {
        let nodes = self.nodes.iter().map(|(spec, _)| spec.clone());
        Layout {
            nodes: nodes.collect(),
        }
    }

    /// Iterates over the nodes, followed by those of the backup.
    pub(crate) fn all_nodes(&self) -> impl Iterator<Item = &(NodeSpec, Member)> {
        let backup = self.backup.iter().flat_map(|backup| &backup.nodes);
        self.nodes.iter().chain(backup)
    }

    /// Iterates over the members in node order.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.nodes.iter().map(|(_, member)| member)
    }

    /// Returns whether the nodes keep the cluster's metadata themselves, and not in ZooKeeper.
    pub(crate) fn has_quorum(&self) -> bool {
        self.members().any(|member| member.server.is_controller)
    }

    /// Names the cluster by the services of its brokers.
    pub(crate) fn broker_services(&self) -> String {
        let brokers = self.members().filter(|member| member.server.is_broker);
        let services = BTreeSet::from_iter(brokers.map(|member| member.container.service()));
        and_list(&Vec::from_iter(services))
    }

    /// Returns a reason if traffic between nodes could bypass a network fault.
    pub(crate) fn network_bypass(&self) -> Option<String> {
        if self.nodes.len() == 1 {
            return None;
        }
        let is_only_broker = self
            .members()
            .filter(|other| other.server.is_broker)
            .count()
            == 1;
        let is_direct = |host: &str| {
            let is_own = host
                .parse()
                .is_ok_and(|addr: Ipv4Addr| addr.is_loopback() || addr.is_unspecified());
            is_own
                || ["", "localhost"].contains(&host)
                || self.members().any(|member| member.container.is_host(host))
        };
        self.members().find_map(|member| {
            let name = &member.container.name;
            if member.container.has_ipv6 {
                return Some(format!("container {name} has an IPv6 address, and network faults cover only IPv4"));
            }
            // No other node connects to the address that a single broker advertises.
            let is_unused = |host: &str| is_only_broker && member.listener.iter().flat_map(|listener| &listener.brokers).any(|broker| broker.host == host);
            let host = member.server.peer_hosts.iter().find(|host| !is_direct(host) && !is_unused(host))?;
            Some(format!("container {name} uses {host} for traffic between nodes, which is not the name of a node's container, so network faults would miss that traffic"))
        })
    }

    /// Returns a reason if the nodes' containers cannot be replaced one by one, or their data cannot
    /// be located.
    pub(crate) fn unreplaceable(&self) -> Option<String> {
        self.members().find_map(
            |Member {
                 container, server, ..
             }| {
                let (name, service) = (&container.name, container.service());
                if self
                    .members()
                    .filter(|other| other.container.service() == service)
                    .count()
                    > 1
                {
                    return Some(format!("the service {service} has several containers"));
                }
                let dirs = &server.data_dirs;
                (dirs.is_empty() || dirs.iter().any(|dir| !dir.starts_with('/'))).then(|| {
                    format!(
                        "the absolute path of the data directory in container {name} is unknown"
                    )
                })
            },
        )
    }

    /// Returns a reason if killing a node would erase its data.
    pub(crate) fn volatile_storage(&self) -> Option<String> {
        self.members().find_map(|member| {
            let dirs = &member.server.data_dirs;
            let holds_data = |mount: &&String| {
                dirs.is_empty() || dirs.iter().any(|dir| Path::new(dir).starts_with(mount))
            };
            let mount = member.container.tmpfs.iter().find(holds_data)?;
            Some(format!(
                "killing container {} would erase its data on the tmpfs {mount}",
                member.container.name
            ))
        })
    }
}

fn identify_brokers(members: &mut [Member]) -> Result<()> {
    let mut brokers: Vec<_> = members
        .iter_mut()
        .filter(|member| member.server.is_broker)
        .collect();
    let (count, mut ids) = (brokers.len(), BTreeSet::new());
    for broker in &mut brokers {
        let id = broker.broker_id(count == 1).filter(|id| ids.insert(*id));
        broker.server.id = Some(id.with_context(|| format!(
            "container {} is not among the registered brokers; if it is registered, give its id in the label plimsoll.node-id",
            broker.container.name
        ))?);
    }
    for broker in &brokers {
        let name = &broker.container.name;
        let listed = broker
            .listener
            .as_ref()
            .map_or(&[][..], |listener| &listener.brokers);
        if let Some(BrokerMetadata { id, host, port }) =
            listed.iter().find(|broker| !ids.contains(&broker.id))
        {
            bail!(
                "container {name} lists broker {id} at {host}:{port}, which is not a container of this file"
            );
        }
        if listed.len() < count {
            bail!(
                "container {name} lists only {} of {count} brokers",
                listed.len()
            );
        }
    }
    Ok(())
}

/// Returns the loopback address of the node at `index`.
fn gateway_address(index: u32) -> Ipv4Addr {
    Ipv4Addr::from_bits(Ipv4Addr::new(127, 9, 0, 1).to_bits() + index)
}
