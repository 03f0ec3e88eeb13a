//! The nodes of a cluster, and how clients reach them.

use std::collections::BTreeMap;

use plimsoll_engine::forward::TrafficSource;
use plimsoll_engine::runner::real::Monitor;
use plimsoll_engine::system::{Instances, Layout};
use plimsoll_kafka_client::messages::BrokerMetadata;
use plimsoll_kafka_client::monitor::{Focus, kafka_monitor, remote_monitor};
use plimsoll_kafka_client::{KafkaClient, KnownNodes, RemoteCluster, Security, broker_name};
use plimsoll_proxy::{HostProxy, Proxy};
use plimsoll_spec::Capabilities;
use plimsoll_systems::{Protocol, State};
use serde_json::{Value, json};

use crate::compose::VolatileData;
use crate::effective::ProjectTopic;
use crate::missing_features::MissingFeatureFiles;
use crate::system::ResolvedSystem;

/// The subdirectory of a run that holds the instances' logs.
pub const INSTANCE_LOG_DIR: &str = "instances";

/// The cluster to which a mirror copies the run's topic.
pub struct Backup {
    /// Its nodes, with the addresses that the harness uses.
    pub layout: Layout,
    /// Their port for client requests.
    pub port: u16,
    /// The name of its site.
    pub site: String,
    /// What reports call the mirror.
    pub mirror: String,
    /// Whether the mirror was also seen to copy from the backup to the primary.
    pub is_two_way: bool,
}

/// What a [`Cluster`](crate::Cluster) says about itself.
pub struct ClusterInfo {
    /// The system's name and version. It is final once the cluster has started.
    pub title: String,
    /// Whether Apache Kafka's jar was found in a container.
    pub has_kafka_jar: bool,
    /// Whether the run's topic has a remote tier that the harness has set up.
    pub(crate) has_remote_tier: bool,
    /// The kind of network, as displayed in reports.
    pub network: &'static str,
    /// The system that the nodes run.
    pub system: ResolvedSystem,
    /// The nodes, with the addresses that the harness uses.
    pub layout: Layout,
    /// Present if those nodes are the primary of a mirror.
    pub backup: Option<Backup>,
    /// The faults, operations and options that the cluster supports.
    pub capabilities: Capabilities,
    /// Whether the run started the nodes, and removes them with their data.
    pub is_disposable: bool,
    /// The client instances, which the workload starts.
    pub instances: Instances,
    /// The services that the instances use and that faults can disturb.
    pub dependencies: Vec<String>,
    /// What the instances have sent to those services, if that is observed.
    pub dependency_traffic: Option<TrafficSource>,
    /// The proxy for request faults, once it has started.
    pub proxy: Option<Proxy>,
    /// The proxy through which the user's own clients connect. It serves all runs on this cluster.
    pub host_proxy: Option<HostProxy>,
    /// The port that the clients pinned to each broker must use. Empty if they have network namespaces.
    pub pinned_ports: Vec<u16>,
    /// The prefix of Kafka's variables in each compose service that takes its settings from them.
    pub services: BTreeMap<String, String>,
    /// The compose service of each node that has one, by node name.
    pub node_services: BTreeMap<String, String>,
    /// The data of each compose service that is not on a named volume or a bind mount.
    pub volatile_data: BTreeMap<String, VolatileData>,
    /// A sentence for each job of a compose project that did not succeed.
    pub job_problems: Vec<String>,
    /// Whether the topics that exist before the first test are those that a compose project has created.
    pub(crate) has_project_topics: bool,
    /// The topics that the compose project has created, once they have been read.
    pub(crate) project_topics: Option<Vec<ProjectTopic>>,
    /// Where built-in brokers that run as local processes report what they lack.
    pub missing_features: MissingFeatureFiles,
    /// Set if the brokers are found through their metadata instead of the layout.
    pub(crate) remote: Option<RemoteCluster>,
}

impl ClusterInfo {
    pub(crate) fn new(
        system: ResolvedSystem,
        layout: Layout,
        network: &'static str,
        capabilities: Capabilities,
    ) -> Self {
        Self {
            title: String::new(),
            has_kafka_jar: false,
            has_remote_tier: false,
            network,
            system,
            layout,
            is_disposable: !capabilities.is_discovered && !capabilities.is_shared,
            capabilities,
            instances: Instances::default(),
            backup: None,
            dependencies: Vec::new(),
            dependency_traffic: None,
            proxy: None,
            host_proxy: None,
            pinned_ports: Vec::new(),
            services: BTreeMap::new(),
            node_services: BTreeMap::new(),
            volatile_data: BTreeMap::new(),
            job_problems: Vec::new(),
            has_project_topics: false,
            project_topics: None,
            missing_features: MissingFeatureFiles::default(),
            remote: None,
        }
    }

    /// Returns the nodes, followed by those of a backup.
    pub fn layout_with_backup(&self) -> Layout {
        let backup = self.backup.iter().flat_map(|backup| &backup.layout.nodes);
        Layout {
            nodes: self.layout.nodes.iter().chain(backup).cloned().collect(),
        }
    }

    /// Returns whether the nodes speak the Kafka protocol.
    pub fn speaks_kafka(&self) -> bool {
        self.system.description.speaks == Protocol::Kafka && self.system.custom.is_none()
    }

    /// Returns whether the nodes are known to run the built-in broker, which alone has the admin API.
    pub fn is_built_in_broker(&self) -> bool {
        let is_described = self.system.custom.is_none() && self.remote.is_none();
        is_described && self.system.description.state == State::Admin
    }

    /// Returns the port for client requests.
    pub fn client_port(&self) -> u16 {
        self.system.description.ports.client
    }

    /// Returns a Kafka client for `topic` that bypasses the proxy.
    pub fn kafka_client(&self, topic: &str) -> KafkaClient {
        match &self.remote {
            Some(remote) => KafkaClient::remote(remote, topic),
            None => KafkaClient::new(&self.layout, self.client_port(), topic),
        }
    }

    /// Returns a monitor of `topic` and its replicas, if the nodes speak the Kafka protocol.
    /// If the run `is_steady`, it cannot change the cluster, and the polls are rare.
    pub fn monitor(&self, topic: &str, is_steady: bool) -> Option<Monitor> {
        let description = &self.system.description;
        let focus = if self.host_proxy.is_some() {
            Focus::AllTopics
        } else if self.has_remote_tier {
            Focus::TieredTopic
        } else if is_steady {
            Focus::SteadyTopic
        } else {
            Focus::Topic
        };
        self.speaks_kafka().then(|| {
            if let Some(remote) = &self.remote {
                return remote_monitor(remote, topic);
            }
            let admin_addrs = match (description.state, description.ports.admin) {
                (State::Admin, Some(port)) => {
                    Some(self.layout.at_port(port).map(|(_, addr)| addr).collect())
                }
                _ => None,
            };
            kafka_monitor(self.kafka_client(topic), admin_addrs, focus)
        })
    }

    /// Returns `bootstrap.servers` for the clients under test. It lists every broker, so that a
    /// library outlives any one of them.
    pub fn bootstrap_servers(&self) -> String {
        match &self.proxy {
            Some(proxy) => brokers(proxy.layout(), proxy.port()),
            None => self.direct_bootstrap_servers(),
        }
    }

    /// Like [`Self::bootstrap_servers`], but bypasses the proxy.
    pub fn direct_bootstrap_servers(&self) -> String {
        let Some(remote) = &self.remote else {
            return self.bootstrap_servers_at(self.client_port());
        };
        let brokers = remote.brokers().iter().map(address);
        Vec::from_iter(brokers.chain([remote.bootstrap().to_string()])).join(",")
    }

    /// Returns `bootstrap.servers` for clients that reach the brokers on `port`.
    pub fn bootstrap_servers_at(&self, port: u16) -> String {
        brokers(&self.layout, port)
    }

    /// Returns the TLS and SASL settings that clients need.
    pub fn security(&self) -> Security {
        let remote = self.remote.as_ref();
        remote
            .map(|remote| remote.context().security)
            .unwrap_or_default()
    }

    /// Identifies a cluster that outlives the run, for the history's header.
    pub fn identity(&self) -> Option<Value> {
        let remote = self.remote.as_ref()?;
        let broker = |broker: &BrokerMetadata| json!({ "node": broker_name(broker.id), "id": broker.id, "address": address(broker) });
        let brokers = Vec::from_iter(remote.brokers().iter().map(broker));
        let security = self.security().to_string();
        Some(json!({ "cluster_id": remote.id(), "security": security, "brokers": brokers }))
    }

    /// Returns each broker's client address and each dedicated controller's listener address.
    pub(crate) fn admin_addresses(&self) -> KnownNodes {
        if let Some(remote) = &self.remote {
            return remote.context().nodes;
        }
        let ports = self.system.description.ports;
        KnownNodes::new(self.layout.nodes.iter().map(|node| {
            let port = match ports.controller {
                Some(port) if !node.is_broker => port,
                _ => ports.client,
            };
            (node.id, node.socket(port))
        }))
    }
}

fn brokers(layout: &Layout, port: u16) -> String {
    let brokers = layout.nodes.iter().filter(|node| node.is_broker);
    Vec::from_iter(brokers.map(|node| node.socket(port).to_string())).join(",")
}

fn address(broker: &BrokerMetadata) -> String {
    if broker.host.contains(':') {
        format!("[{}]:{}", broker.host, broker.port)
    } else {
        format!("{}:{}", broker.host, broker.port)
    }
}
