//! Reads what a copy needs to know about a live cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use plimsoll_checkers::history::error_code::{self, CLUSTER_AUTHORIZATION_FAILED};
use plimsoll_engine::usage::UsageError;
use plimsoll_kafka_client::messages::{
    BrokerMetadata, ConfigEntry, ConfigResource, PartitionMetadata, Request, Response,
};
use plimsoll_kafka_client::{AclResource, Bootstrap, RemoteCluster};
use plimsoll_spec::options::config_names::{REMOTE_STORAGE, suggestion};
use plimsoll_systems::Topology;

use crate::{command_config, topology};

pub const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// A live cluster and one of its topics.
#[derive(Debug, Default)]
pub struct LiveCluster {
    /// The cluster id, or else the bootstrap servers.
    pub name: String,
    pub security: String,
    /// The settings of each broker that is online, by ID.
    pub brokers: BTreeMap<i32, Vec<ConfigEntry>>,
    /// The IDs of all brokers that hold a visible replica.
    pub replica_hosts: BTreeSet<i32>,
    pub racks: BTreeMap<i32, String>,
    /// The finalized feature levels.
    pub features: BTreeMap<String, i16>,
    /// The highest `metadata.version` that each broker supports.
    pub software_levels: BTreeSet<i16>,
    pub topic: String,
    pub topic_settings: Vec<ConfigEntry>,
    pub partitions: Vec<PartitionMetadata>,
    /// Empty if `__consumer_offsets` does not exist or may not be described.
    pub offsets_partitions: Vec<PartitionMetadata>,
}

impl LiveCluster {
    pub fn read(bootstrap: &Bootstrap, command_config: Option<&Path>, topic: &str) -> Result<Self> {
        let remote = command_config::connect(bootstrap, command_config)?;
        let first = remote.brokers().first().context("no broker is online")?;
        let ask = |broker, request| remote.ask(broker, &request, topic);
        // The list of all topics silently omits a topic that we may not describe. Asking for it by
        // name gives an error that names the missing ACL.
        ask(first, Request::Metadata)?;
        let mut cluster = remote.describe()?;
        let all_partitions = cluster.topics.values().flatten();
        let replica_hosts = all_partitions
            .flat_map(|partition| partition.replicas.clone())
            .collect();
        let offsets_partitions = cluster.topics.get(OFFSETS_TOPIC).cloned();
        let Some(partitions) = cluster.topics.remove(topic) else {
            let hint = suggestion(topic, cluster.topics.keys().map(String::as_str));
            bail!(UsageError(format!(
                "--like-topic: the cluster has no topic {topic}{hint}"
            )));
        };
        let mut live = LiveCluster {
            name: cluster.id.unwrap_or_else(|| bootstrap.to_string()),
            security: remote.context().security.to_string(),
            replica_hosts,
            racks: cluster.racks,
            features: levels(ask(first, Request::Features)?),
            topic: topic.to_owned(),
            topic_settings: settings(&remote, first, ConfigResource::Topic, topic)?,
            partitions,
            offsets_partitions: offsets_partitions.unwrap_or_default(),
            ..LiveCluster::default()
        };
        for broker in remote.brokers() {
            let entries = settings(&remote, broker, ConfigResource::Broker(broker.id), topic)?;
            live.brokers.insert(broker.id, entries);
            let supported = levels(ask(broker, Request::SupportedFeatures)?);
            live.software_levels
                .extend(supported.get("metadata.version"));
        }
        Ok(live)
    }

    /// Counts the brokers, including those that are offline but still have replicas.
    pub fn broker_count(&self) -> usize {
        let all = self.brokers.keys().chain(&self.replica_hosts);
        all.collect::<BTreeSet<_>>().len()
    }

    pub fn replication_factor(&self) -> usize {
        fewest_replicas(&self.partitions).unwrap_or(1)
    }

    /// Returns the values that the brokers have for a setting, in the order of their IDs.
    pub fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let entries = self.brokers.values().flatten();
        let named = entries.filter(move |entry| entry.name == name);
        named.filter_map(|entry| entry.value.as_deref())
    }

    /// Returns the first broker's value for a setting.
    pub fn value<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.values(name).next()
    }

    /// Returns the disks and the quorum of the cluster, and whether the topic has a remote tier.
    pub fn topology(&self) -> Topology {
        let kraft_version = self.features.get("kraft.version").copied();
        let entries = || self.brokers.values().flatten();
        let setting = |name: &str| entries().find(|it| it.name == name)?.value.as_deref();
        let mut topic = self.topic_settings.iter();
        Topology {
            has_remote_tier: topic.any(|entry| {
                entry.name == REMOTE_STORAGE && entry.value.as_deref() == Some("true")
            }),
            ..topology::of_settings(setting, kraft_version)
        }
    }

    pub fn uses_zookeeper(&self) -> bool {
        self.value("zookeeper.connect").is_some() && self.value("process.roles").is_none()
    }
}

pub fn fewest_replicas(partitions: &[PartitionMetadata]) -> Option<usize> {
    partitions
        .iter()
        .map(|partition| partition.replicas.len())
        .min()
}

fn levels(response: Option<Response>) -> BTreeMap<String, i16> {
    match response {
        Some(Response::Features(levels)) => levels,
        _ => BTreeMap::new(),
    }
}

/// Without the settings, the copy would have defaults and the audit would say nothing about the cluster.
fn settings(
    remote: &RemoteCluster,
    broker: &BrokerMetadata,
    resource: ConfigResource,
    topic: &str,
) -> Result<Vec<ConfigEntry>> {
    let reason = match remote.ask(broker, &Request::DescribeConfigs(resource), topic)? {
        Some(Response::Configs { code: 0, entries }) => return Ok(entries),
        Some(Response::Configs {
            code: CLUSTER_AUTHORIZATION_FAILED,
            ..
        }) => {
            let security = remote.context().security;
            bail!(security.missing_acl("DescribeConfigs", AclResource::Cluster))
        }
        Some(Response::Configs { code, .. }) => error_code::name(code),
        _ => "it requires Kafka 1.1 or later".to_owned(),
    };
    let id = broker.id;
    Err(anyhow!("DescribeConfigs failed on broker {id}: {reason}"))
}
