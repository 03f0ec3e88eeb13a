//! Reads a cluster from Strimzi's `Kafka` resource, its `KafkaNodePool`s and its `KafkaTopic`s.

use plimsoll_console::text::and_list;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_systems::{Topology, check_version, minor_version};
use serde_norway::Value;

use super::declared::{Config, Declared, Topic};
use super::yaml::{self, Resource};
use crate::copy::topology::Quorum;
use crate::copy::version::PROTOCOL_VERSION;

const ANNOTATIONS: &str = "metadata.annotations";
/// Strimzi drops the settings with these prefixes, except for [`ALLOWED`]. It drops others too, which
/// no copy has anyway.
const RESERVED: [&str; 2] = ["broker.", "controller."];
const ALLOWED: [&str; 6] = [
    "broker.session.timeout.ms",
    "broker.heartbeat.interval.ms",
    "controller.socket.timeout.ms",
    "controller.quorum.election.backoff.max.ms",
    "controller.quorum.election.timeout.ms",
    "controller.quorum.fetch.timeout.ms",
];
/// Older topic operators create resources for the topics of Kafka and of Strimzi itself.
const INTERNAL_TOPICS: [&str; 2] = ["__", "strimzi.cruisecontrol."];

pub fn parse(text: &str) -> Result<Declared, UsageError> {
    let resources = yaml::resources(text)?;
    let kafka = only_cluster(&resources)?;
    let members = |kind: &str| {
        let all = resources.iter();
        Vec::from_iter(all.filter(|other| other.kind == kind && belongs_to(other, kafka)))
    };
    let mut declared = cluster(kafka)?;
    let pools = members("KafkaNodePool");
    if pools.is_empty() {
        declared.brokers = kafka.count("spec.kafka.replicas", 1)?.map(usize::from);
        if is_ephemeral(kafka.get("spec.kafka.storage")) {
            declared.ephemeral.push("spec.kafka".to_owned());
        }
    } else {
        add_pools(kafka, &pools, &mut declared)?;
    }
    if declared.zookeeper.is_some() {
        let servers = kafka.count("spec.zookeeper.replicas", 1)?;
        declared.quorum = servers.map(|count| Quorum::Separate(count.into()));
        if is_ephemeral(kafka.get("spec.zookeeper.storage")) {
            declared.ephemeral.push("spec.zookeeper".to_owned());
        }
    }
    for resource in members("KafkaTopic") {
        declared.topics.extend(topic(resource)?);
    }
    let strangers = resources.iter().filter(|other| !belongs_to(other, kafka));
    let strangers = Vec::from_iter(strangers.map(|other| other.id.name.as_str()));
    if !strangers.is_empty() {
        let reason = "the label strimzi.io/cluster names another cluster";
        declared.ignored.push((strangers.join(", "), reason));
    }
    Ok(declared)
}

fn only_cluster(resources: &[Resource]) -> Result<&Resource, UsageError> {
    let clusters = Vec::from_iter(resources.iter().filter(|other| other.kind == "Kafka"));
    match clusters[..] {
        [kafka] => Ok(kafka),
        [] => Err(usage_error(
            "it has no resource of kind Kafka; put that one in the same file as its node pools and topics",
        )),
        _ => Err(UsageError(format!(
            "it has the clusters {}; an audit copies one, so remove the other Kafka resources",
            and_list(&Vec::from_iter(clusters.iter().map(|kafka| &kafka.id.name)))
        ))),
    }
}

/// A resource without the label counts, because a tool such as Kustomize may add it later.
fn belongs_to(resource: &Resource, kafka: &Resource) -> bool {
    let cluster = resource.tag("metadata.labels", "strimzi.io/cluster");
    resource.kind == kafka.kind || cluster.is_none_or(|name| name == kafka.id.name)
}

/// Returns what the `Kafka` resource says, apart from its nodes.
fn cluster(kafka: &Resource) -> Result<Declared, UsageError> {
    let is_reserved = |name: &str| {
        RESERVED.iter().any(|prefix| name.starts_with(prefix)) && !ALLOWED.contains(&name)
    };
    let settings = kafka.settings("spec.kafka.config")?.into_iter();
    let (reserved, settings): (Vec<_>, Vec<_>) = settings.partition(|(name, _)| is_reserved(name));
    let config = Config::new(settings).map_err(|error| kafka.error(&error.0))?;
    // The status has what the operator chose where the specification is silent.
    let first_of = |paths: [&str; 2]| paths.into_iter().find_map(|path| kafka.text(path));
    let version = first_of(["spec.kafka.version", "status.kafkaVersion"]);
    if let Some(Err(reason)) = version.as_deref().map(check_version) {
        return Err(kafka.error(&format!("spec.kafka.version: {reason}")));
    }
    let is_kraft = kafka.tag(ANNOTATIONS, "strimzi.io/kraft").as_deref() == Some("enabled");
    let has_zookeeper = !is_kraft && !kafka.get("spec.zookeeper").is_null();
    let protocol = if has_zookeeper {
        config.get(PROTOCOL_VERSION).map(str::to_owned)
    } else {
        first_of(["spec.kafka.metadataVersion", "status.kafkaMetadataVersion"])
    };
    let ignored = reserved.into_iter();
    Ok(Declared {
        version,
        protocol: protocol.as_deref().and_then(minor_version),
        zookeeper: has_zookeeper.then(|| "spec.zookeeper".to_owned()),
        has_racks: !kafka.get("spec.kafka.rack").is_null(),
        topology: Topology {
            log_dirs: log_dirs(kafka.get("spec.kafka.storage")),
            has_remote_tier: !kafka.get("spec.kafka.tieredStorage").is_null(),
            has_dynamic_quorum: false,
        },
        config,
        ignored: ignored
            .map(|(name, _)| (name, "Strimzi ignores it"))
            .collect(),
        resource: Some(kafka.id.clone()),
        ..Declared::default()
    })
}

fn add_pools(
    kafka: &Resource,
    pools: &[&Resource],
    declared: &mut Declared,
) -> Result<(), UsageError> {
    let (mut brokers, mut controllers, mut combined) = (0, 0, 0);
    for pool in pools {
        let replicas = pool.count("spec.replicas", 0)?;
        let replicas = usize::from(replicas.ok_or_else(|| pool.error("spec.replicas is missing"))?);
        let roles = pool.get("spec.roles").as_sequence();
        let has_role =
            |name: &str| roles.is_some_and(|roles| roles.iter().any(|role| role == name));
        match (has_role("broker"), has_role("controller")) {
            (true, true) => combined += replicas,
            (true, false) => brokers += replicas,
            (false, true) => controllers += replicas,
            (false, false) => {
                return Err(pool.error("spec.roles must list broker, controller or both"));
            }
        }
        if replicas > 0 && has_role("broker") {
            let most = &mut declared.topology.log_dirs;
            *most = log_dirs(pool.get("spec.storage")).max(*most);
        }
        if replicas > 0 && is_ephemeral(pool.get("spec.storage")) {
            declared
                .ephemeral
                .push(format!("node pool {}", pool.id.name));
        }
    }
    if brokers + combined == 0 {
        return Err(
            kafka.error("none of its node pools has a broker; add those that do to the file")
        );
    }
    declared.brokers = Some(brokers + combined);
    declared.quorum = match (combined, controllers) {
        (0, 0) => None,
        (0, _) => Some(Quorum::Separate(controllers)),
        _ => Some(Quorum::OnBrokers(combined + controllers)),
    };
    Ok(())
}

/// Counts the JBOD volumes of `storage`.
fn log_dirs(storage: &Value) -> u16 {
    let volumes = storage["volumes"].as_sequence().map_or(1, Vec::len);
    u16::try_from(volumes).unwrap_or(u16::MAX)
}

/// Returns whether `storage`, or one of its JBOD volumes, is deleted with the pod.
fn is_ephemeral(storage: &Value) -> bool {
    let mut volumes = storage["volumes"].as_sequence().into_iter().flatten();
    storage["type"] == "ephemeral" || volumes.any(is_ephemeral)
}

/// Returns `None` for an internal topic, and for a resource that the operator does not apply.
fn topic(resource: &Resource) -> Result<Option<Topic>, UsageError> {
    let name = resource.text("spec.topicName");
    let name = name.unwrap_or_else(|| resource.id.name.clone());
    let is_internal = INTERNAL_TOPICS.iter().any(|start| name.starts_with(start));
    let is_unmanaged = resource.tag(ANNOTATIONS, "strimzi.io/managed").as_deref() == Some("false");
    if is_internal || is_unmanaged {
        return Ok(None);
    }
    let config = Config::new(resource.settings("spec.config")?);
    Ok(Some(Topic {
        resource: resource.id.clone(),
        name,
        partitions: resource.count("spec.partitions", 1)?,
        replicas: resource.count("spec.replicas", 1)?,
        config: config.map_err(|error| resource.error(&error.0))?,
    }))
}
