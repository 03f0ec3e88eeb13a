//! Recognizes the server in a container, and reads its id, roles and ports.
//!
//! The source is the running process and the configuration file that it was given, so it does not
//! matter how an image turns variables into settings. Labels override the result.

use std::collections::BTreeMap;
use std::str::FromStr;

use anyhow::{Context, bail};

use crate::compose::helper::{Process, Snapshot};
use crate::compose::inspect::ContainerInfo;

type Properties = BTreeMap<String, String>;

const KAFKA_CLASSES: [&str; 2] = ["kafka.Kafka", "io.confluent.support.metrics.SupportedKafka"];
const ZOOKEEPER_CLASSES: [&str; 2] = [
    "org.apache.zookeeper.server.quorum.QuorumPeerMain",
    "org.apache.zookeeper.server.ZooKeeperServerMain",
];
const REDPANDA_RPC_PORT: u16 = 33145;

/// The identity, roles and ports of the server in a container.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Server {
    pub pid: Option<i32>,
    pub id: Option<i32>,
    pub is_broker: bool,
    pub is_controller: bool,
    pub is_zookeeper: bool,
    /// Whether it is Apache Kafka in KRaft mode.
    pub is_kraft: bool,
    /// The configured rack. Metadata responses have only those of brokers.
    pub rack: Option<String>,
    /// Kafka ports in order of preference. If `None`, every open port is tried.
    pub client_ports: Option<Vec<u16>>,
    /// The Kafka listeners in its configuration, by port.
    pub listeners: BTreeMap<u16, ListenerConfig>,
    pub replication_port: Option<u16>,
    /// Whether its requests to the controller go to that broker's replication port.
    pub changes_isr_by_replication_port: bool,
    pub controller_ports: Vec<u16>,
    pub admin_port: Option<u16>,
    /// The hosts in its configuration that nodes use to reach each other.
    pub peer_hosts: Vec<String>,
    /// Empty if unknown.
    pub data_dirs: Vec<String>,
}

/// How clients are meant to connect to a listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListenerConfig {
    /// Its name, in upper case.
    pub name: String,
    /// A value of `security.protocol`.
    pub protocol: String,
    /// The advertised host. If `None`, Kafka advertises the container's host name.
    pub host: Option<String>,
    /// The advertised port.
    pub port: u16,
}

impl Server {
    /// Returns a broker whose configuration is unknown.
    pub(crate) fn unknown_broker() -> Server {
        Server {
            is_broker: true,
            is_controller: true,
            ..Server::default()
        }
    }

    /// Returns the server that is running in a container, or that its labels declare.
    pub fn running(
        container: &ContainerInfo,
        snapshot: &Snapshot,
    ) -> anyhow::Result<Option<Server>> {
        let servers = snapshot.processes.iter().filter_map(|process| {
            Some(Server {
                pid: Some(process.pid),
                ..recognize(container, process)?
            })
        });
        // All-in-one images run ZooKeeper beside the broker.
        let server = servers.max_by_key(|server| server.is_broker);
        let is_labeled = ["node-id", "roles", "client-port"]
            .iter()
            .any(|name| container.label(name).is_some());
        let server = server.or_else(|| is_labeled.then(Server::unknown_broker));
        server
            .map(|server| server.with_labels(container))
            .transpose()
    }

    /// Returns the server that a container is expected to start.
    pub fn expected(container: &ContainerInfo) -> Option<Server> {
        let settings = kafka_environment(container);
        let from_environment = kafka(&settings);
        if from_environment.id.is_some() {
            return Some(from_environment);
        }
        let command = Process {
            args: container.command.clone(),
            ..Process::default()
        };
        let text = container.command.join(" ");
        // Confluent's init containers set `KAFKA_BROKER_ID: ignored`, and its image an empty
        // listener.
        let is_broker = settings
            .get("advertised.listeners")
            .is_some_and(|listeners| listeners.contains("://"))
            || ["kafka-server-start", "redpanda start"]
                .iter()
                .any(|command| text.contains(command));
        let is_zookeeper = zookeeper_id(container).is_some()
            || container.environment.contains_key("ZOOKEEPER_CLIENT_PORT");
        recognize(container, &command)
            .or_else(|| is_broker.then(Server::unknown_broker))
            .or_else(|| is_zookeeper.then(|| zookeeper(container, &Properties::new())))
    }

    /// Moves the listeners that some other broker of the cluster lacks to the end of
    /// `client_ports`. An example is a listener that is published for a single broker. Its clients
    /// never learn of the other brokers.
    pub(super) fn prefer_common_listeners(&mut self, others: &[Server]) {
        let is_peer = |other: &&Server| {
            let mut hosts = other.peer_hosts.iter();
            other.is_broker && hosts.any(|host| self.peer_hosts.contains(host))
        };
        let peers = Vec::from_iter(others.iter().filter(is_peer));
        let is_common = |listener: &ListenerConfig| {
            let is_same = |other: &ListenerConfig| other.name == listener.name;
            let has_it = |peer: &&Server| peer.listeners.values().any(is_same);
            peers.iter().all(has_it)
        };
        if let Some(ports) = &mut self.client_ports {
            ports.sort_by_key(|port| !self.listeners.get(port).is_none_or(is_common));
        }
    }

    fn with_labels(mut self, container: &ContainerInfo) -> anyhow::Result<Server> {
        if let Some(roles) = container.label("roles") {
            (self.is_broker, self.is_controller, self.is_zookeeper) = (false, false, false);
            for role in list(roles) {
                match role {
                    "broker" => self.is_broker = true,
                    "controller" => self.is_controller = true,
                    "zookeeper" => self.is_zookeeper = true,
                    _ => bail!(
                        "container {}: the label plimsoll.roles is \"{roles}\"; use broker, controller or zookeeper",
                        container.name
                    ),
                }
            }
        }
        self.id = number_label(container, "node-id")?.or(self.id);
        self.rack = container.label("rack").map(str::to_owned).or(self.rack);
        self.client_ports = number_label(container, "client-port")?
            .map(|port| vec![port])
            .or(self.client_ports);
        self.replication_port =
            number_label(container, "replication-port")?.or(self.replication_port);
        self.admin_port = number_label(container, "admin-port")?;
        if let Some(port) = number_label(container, "controller-port")? {
            self.controller_ports = vec![port];
        }
        Ok(self)
    }
}

fn number_label<T: FromStr>(container: &ContainerInfo, name: &str) -> anyhow::Result<Option<T>> {
    let parse = |value: &str| {
        let number = if value.starts_with('-') {
            None
        } else {
            value.parse().ok()
        };
        number.with_context(|| {
            format!(
                "container {}: \"{value}\" is not a valid number for the label plimsoll.{name}",
                container.name
            )
        })
    };
    container.label(name).map(parse).transpose()
}

fn recognize(container: &ContainerInfo, process: &Process) -> Option<Server> {
    let names: Vec<&str> = process
        .args
        .iter()
        .filter_map(|arg| arg.rsplit('/').next())
        .collect();
    // A health check such as `pgrep -f kafka.Kafka` mentions the class too.
    let runs = |classes: [&str; 2]| match names[..] {
        ["java", ..] => names.iter().any(|name| classes.contains(name)),
        [native, ..] => classes.contains(&native),
        [] => false,
    };
    let file = || process.config.as_ref().map(|text| properties(text));
    if runs(KAFKA_CLASSES) {
        let mut settings = file().unwrap_or_else(|| kafka_environment(container));
        settings.extend(options(&process.args, "--override").flat_map(properties));
        return Some(kafka(&settings));
    }
    if runs(ZOOKEEPER_CLASSES) {
        return Some(zookeeper(container, &file().unwrap_or_default()));
    }
    match names[..] {
        ["redpanda", ..] => Some(redpanda(&container.command)),
        ["plimsoll", "broker", ..] => Some(built_in(&process.args)),
        _ => None,
    }
}

/// Reads settings from `KAFKA_` variables (Apache, Confluent) and `KAFKA_CFG_` variables (Bitnami).
fn kafka_environment(container: &ContainerInfo) -> Properties {
    let setting = |(name, value): (&String, &String)| {
        let name = name
            .strip_prefix("KAFKA_CFG_")
            .or(name.strip_prefix("KAFKA_"))?;
        Some((name.to_lowercase().replace('_', "."), value.clone()))
    };
    container.environment.iter().filter_map(setting).collect()
}

fn kafka(settings: &Properties) -> Server {
    let get = |name: &str| {
        settings
            .get(name)
            .map(String::as_str)
            .filter(|value| !value.is_empty())
    };
    let values = |name: &str| list(get(name).unwrap_or_default());
    let roles = get("process.roles").unwrap_or("broker");
    let listeners = get("listeners").or(get("advertised.listeners"));
    let is_controller = |endpoint: &Endpoint| {
        values("controller.listener.names").any(|name| endpoint.is_named(name))
    };
    let (controller, mut broker): (Vec<_>, Vec<_>) = endpoints(listeners).partition(is_controller);
    let internal = get("inter.broker.listener.name")
        .or(get("security.inter.broker.protocol"))
        .unwrap_or("PLAINTEXT");
    broker.sort_by_key(|endpoint| endpoint.is_named(internal));
    let advertised =
        endpoints(get("advertised.listeners")).filter(|endpoint| endpoint.is_named(internal));
    let quorum = ["controller.quorum.voters", "zookeeper.connect"]
        .into_iter()
        .flat_map(|name| endpoints(get(name)));
    let hosts = advertised
        .chain(quorum)
        .map(|endpoint| endpoint.host)
        .chain(get("advertised.host.name"));
    let data_dirs = get("log.dirs")
        .or(get("log.dir"))
        .unwrap_or("/tmp/kafka-logs");
    Server {
        // With a broker.id of -1, the id is generated through ZooKeeper.
        id: ["node.id", "broker.id"]
            .iter()
            .find_map(|name| get(name)?.parse().ok().filter(|id| *id >= 0)),
        is_broker: roles.contains("broker"),
        is_controller: roles.contains("controller"),
        is_kraft: get("process.roles").is_some(),
        rack: get("broker.rack").map(str::to_owned),
        client_ports: (!broker.is_empty())
            .then(|| broker.iter().map(|endpoint| endpoint.port).collect()),
        listeners: endpoints(listeners)
            .map(|endpoint| {
                (
                    endpoint.port,
                    listener_config(settings, &endpoint, is_controller(&endpoint)),
                )
            })
            .collect(),
        replication_port: broker
            .iter()
            .find(|endpoint| endpoint.is_named(internal))
            .map(|endpoint| endpoint.port),
        changes_isr_by_replication_port: get("process.roles").is_none()
            && get("control.plane.listener.name").is_none(),
        controller_ports: controller.iter().map(|endpoint| endpoint.port).collect(),
        peer_hosts: hosts.map(str::to_owned).collect(),
        data_dirs: list(data_dirs)
            .chain(get("metadata.log.dir"))
            .map(str::to_owned)
            .collect(),
        ..Server::default()
    }
}

fn listener_config(
    settings: &Properties,
    listener: &Endpoint,
    is_controller: bool,
) -> ListenerConfig {
    let get = |name: &str| settings.get(name).map(String::as_str);
    let mapped = list(get("listener.security.protocol.map").unwrap_or_default())
        .filter_map(|pair| pair.split_once(':'))
        .find(|(name, _)| listener.is_named(name));
    let protocol = mapped
        .map_or(listener.name, |(_, protocol)| protocol)
        .trim()
        .to_uppercase();
    // Kafka maps a controller listener with any other name to PLAINTEXT.
    let is_secure = ["SSL", "SASL_PLAINTEXT", "SASL_SSL"].contains(&protocol.as_str());
    let advertised =
        endpoints(get("advertised.listeners")).filter(|endpoint| endpoint.is_named(listener.name));
    let voter = endpoints(get("controller.quorum.voters"))
        .filter(|endpoint| is_controller && Some(endpoint.name) == get("node.id"));
    let advertised = advertised.chain(voter).next();
    let Endpoint { host, port, .. } = *advertised.as_ref().unwrap_or(listener);
    ListenerConfig {
        name: listener.name.to_uppercase(),
        protocol: if is_secure {
            protocol
        } else {
            "PLAINTEXT".to_owned()
        },
        host: (!["", "0.0.0.0"].contains(&host)).then(|| host.to_owned()),
        port,
    }
}

fn zookeeper_id(container: &ContainerInfo) -> Option<i32> {
    let variables = ["ZOO_MY_ID", "ZOO_SERVER_ID", "ZOOKEEPER_SERVER_ID"];
    variables
        .iter()
        .find_map(|name| container.environment.get(*name)?.parse().ok())
}

fn zookeeper(container: &ContainerInfo, settings: &Properties) -> Server {
    // Only the current leader listens on the quorum port, so open ports do not show it.
    let with_ports = settings
        .iter()
        .filter(|(name, _)| name.starts_with("server.") || *name == "clientPort");
    let fields = with_ports.flat_map(|(_, value)| value.split([':', ';']));
    Server {
        id: zookeeper_id(container),
        is_zookeeper: true,
        controller_ports: fields.filter_map(|field| field.parse().ok()).collect(),
        data_dirs: ["dataDir", "dataLogDir"]
            .iter()
            .filter_map(|name| settings.get(*name).cloned())
            .collect(),
        ..Server::default()
    }
}

/// `rpk redpanda start` replaces itself with the server, so its options are the container's
/// command.
fn redpanda(command: &[String]) -> Server {
    let addresses = |name| options(command, name).flat_map(|value| endpoints(Some(value)));
    let rpc = addresses("--rpc-addr")
        .next()
        .map_or(REDPANDA_RPC_PORT, |endpoint| endpoint.port);
    let ports: Vec<u16> = addresses("--kafka-addr")
        .map(|endpoint| endpoint.port)
        .collect();
    Server {
        id: options(command, "--node-id").find_map(|id| id.parse().ok()),
        client_ports: (!ports.is_empty()).then_some(ports),
        replication_port: Some(rpc),
        controller_ports: vec![rpc],
        peer_hosts: addresses("--advertise-rpc-addr")
            .map(|endpoint| endpoint.host.to_owned())
            .collect(),
        data_dirs: vec!["/var/lib/redpanda/data".to_owned()],
        ..Server::unknown_broker()
    }
}

fn built_in(args: &[String]) -> Server {
    let port = |name| {
        endpoints(options(args, name).next())
            .next()
            .map(|endpoint| endpoint.port)
    };
    let plane = |name, offset| port(name).or_else(|| port("--listen")?.checked_add(offset));
    let roles = options(args, "--roles")
        .next()
        .unwrap_or("broker,controller");
    Server {
        id: options(args, "--node-id").find_map(|id| id.parse().ok()),
        is_broker: roles.contains("broker"),
        is_controller: roles.contains("controller"),
        client_ports: port("--listen").map(|port| vec![port]),
        replication_port: plane("--replication-listen", 1),
        controller_ports: plane("--controller-listen", 2).into_iter().collect(),
        data_dirs: options(args, "--data-dir").map(str::to_owned).collect(),
        ..Server::default()
    }
}

/// Returns the values of an option that is written as `NAME VALUE` or `NAME=VALUE`.
fn options<'a>(args: &'a [String], name: &'a str) -> impl Iterator<Item = &'a str> {
    args.iter()
        .enumerate()
        .filter_map(move |(at, arg)| match arg.strip_prefix(name)? {
            "" => args.get(at + 1).map(String::as_str),
            rest => rest.strip_prefix('='),
        })
}

fn properties(text: &str) -> Properties {
    // A server with a malformed file does not start.
    Properties::from_iter(plimsoll_systems::properties::parse(text).unwrap_or_default())
}

fn list(text: &str) -> impl Iterator<Item = &str> {
    text.split(',')
        .map(str::trim)
        .filter(|item| !item.is_empty())
}

/// `NAME://HOST:PORT`, `ID@HOST:PORT` or `HOST:PORT/CHROOT`.
struct Endpoint<'a> {
    name: &'a str,
    host: &'a str,
    port: u16,
}

impl Endpoint<'_> {
    fn is_named(&self, name: &str) -> bool {
        self.name.eq_ignore_ascii_case(name.trim())
    }
}

fn endpoints(text: Option<&str>) -> impl Iterator<Item = Endpoint<'_>> {
    list(text.unwrap_or_default()).filter_map(|item| {
        let (name, addr) = item
            .split_once("://")
            .or(item.split_once('@'))
            .unwrap_or(("", item));
        let (host, port) = addr.split('/').next()?.rsplit_once(':')?;
        Some(Endpoint {
            name,
            host,
            port: port.parse().ok()?,
        })
    })
}
