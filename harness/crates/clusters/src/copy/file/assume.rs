//! Chooses what a file does not say, and records each choice that an option could correct.

use plimsoll_engine::usage::UsageError;
use plimsoll_kafka_client::messages::{ConfigEntry, ConfigSource};
use plimsoll_spec::options::config_names::{
    MIN_INSYNC, REPLICA_LAG, UNCLEAN_ELECTIONS, ZOOKEEPER_SESSION,
};
use plimsoll_spec::options::{KAFKA_OPTION_TIMERS, Key, Overrides, Setting};
use plimsoll_systems::{MinorVersion, SystemChoice, minor_version};

use super::declared::{
    Config, Declared, PARTITIONS, TRANSACTION_MIN_INSYNC, TRANSACTION_REPLICAS, Topic,
};
use crate::copy::LocalCopy;
use crate::copy::settings::{DEFAULT_REPLICAS, OFFSETS_REPLICAS};
use crate::copy::topology::{BROKERS, CONTROLLERS_MAX, Layout, Quorum, separate_nodes};
use crate::copy::version::{PROTOCOL_VERSION, release_of};

/// The usual number of zones in a region of a cloud.
const RACKS: usize = 3;
/// Kafka's default replication factor for its internal topics.
const INTERNAL_REPLICAS: u16 = 3;
/// The first version whose new clusters have eligible leader replicas (KIP-966).
const ELR_DEFAULT_FROM: MinorVersion = (4, 1);
/// The first version that asks for no more in-sync replicas than a partition has (KAFKA-15583).
const CAPPED_MINIMUM_FROM: MinorVersion = (3, 7);
/// The first version with today's defaults for [`OLD_TIMERS`] (KIP-537).
const LONGER_TIMERS_FROM: MinorVersion = (2, 5);
const OLD_TIMERS: [(&str, u64); 2] = [(ZOOKEEPER_SESSION, 6_000), (REPLICA_LAG, 10_000)];

/// Chooses the version of Kafka, whether it has ZooKeeper, and its feature levels.
pub fn system(declared: &Declared, copy: &mut LocalCopy) -> Result<(), UsageError> {
    let system = declared_system(declared)?;
    if let Some(key) = copy.options.first_of(&[Key::System, Key::KafkaHome]) {
        if let Some(version) = &declared.version {
            copy.differs("version", format!("{key} replaces the file's {version}"));
        }
    } else if declared.version.is_none() {
        let evidence = match (&declared.zookeeper, declared.protocol) {
            (Some(_), Some(_)) => format!("going by {PROTOCOL_VERSION}"),
            (Some(evidence), None) => format!("because the file has {evidence} but no version"),
            (None, _) => "because the file has no version".to_owned(),
        };
        let (name, version) = (system.properties.name, system.kafka_version());
        let reason = format!("{name}:{version}, {evidence}. --system selects another");
        copy.assumes("version", reason);
    }
    if !copy.options.contains(Key::System) {
        copy.set(Setting::System(system));
    }
    if let Some(evidence) = &declared.zookeeper
        && !copy.uses_zookeeper()
    {
        let reason = format!(
            "the file has {evidence}, but the copy uses KRaft; --system kafka-zookeeper:VERSION keeps ZooKeeper"
        );
        copy.differs("ZooKeeper", reason);
    }
    eligible_leader_replicas(declared, copy);
    Ok(())
}

fn declared_system(declared: &Declared) -> Result<SystemChoice, UsageError> {
    let (name, version) = match declared.zookeeper {
        Some(_) => {
            let inferred = declared.protocol.map(release_of);
            ("kafka-zookeeper", declared.version.clone().or(inferred))
        }
        None => ("kafka", declared.version.clone()),
    };
    let text = version.map_or(name.to_owned(), |version| format!("{name}:{version}"));
    SystemChoice::parse(&text).map_err(UsageError)
}

fn version_of(copy: &LocalCopy) -> Option<MinorVersion> {
    minor_version(copy.options.options().system.kafka_version())
}

/// Chooses whether the copy has eligible leader replicas (KIP-966). They are a feature level, which
/// is set when a cluster is created and appears in no file.
fn eligible_leader_replicas(declared: &Declared, copy: &mut LocalCopy) {
    if version_of(copy) < Some(ELR_DEFAULT_FROM) || copy.options.contains(Key::Elr) {
        return;
    }
    let reason = if declared
        .protocol
        .is_some_and(|series| series < ELR_DEFAULT_FROM)
    {
        copy.set(Setting::Elr(false));
        "off, because the cluster's metadata is older than 4.1. If you have enabled them, add --elr"
    } else {
        "on, as in a new cluster. If yours was upgraded from before 4.1, add --elr=false"
    };
    copy.assumes("eligible leader replicas", reason);
}

/// Returns the size of the cluster and of the tested `topic`.
pub fn layout(
    declared: &Declared,
    topic: Option<&Topic>,
    copy: &mut LocalCopy,
) -> Result<Layout, UsageError> {
    let config = &declared.config;
    let replication_factor = usize::from(declared.durability(topic).replicas);
    let internal = [OFFSETS_REPLICAS, TRANSACTION_REPLICAS].map(|name| config.count(name));
    let internal_replicas = usize::from(internal.into_iter().flatten().max().unwrap_or(1));
    let brokers = brokers(declared, replication_factor.max(internal_replicas), copy);
    let is_replaced = copy.options.first_of(&[Key::Nodes, Key::ReplicationFactor]);
    if replication_factor > brokers && is_replaced.is_none() {
        return Err(UsageError(format!(
            "the topic has {replication_factor} replicas, but the cluster's brokers can hold only {brokers}; add the missing node pools to the file, or give --nodes"
        )));
    }
    let partitions = topic.and_then(|topic| topic.partitions);
    Ok(Layout {
        brokers,
        racks: racks(declared, copy).min(brokers),
        quorum: declared.quorum.unwrap_or_else(|| quorum(copy)),
        partitions: usize::from(partitions.or(config.count(PARTITIONS)).unwrap_or(1)),
        replication_factor,
        internal_replicas,
    })
}

fn brokers(declared: &Declared, replicas_max: usize, copy: &mut LocalCopy) -> usize {
    if let Some(count) = declared.brokers {
        return count;
    }
    if copy.options.contains(Key::Nodes) {
        return usize::from(copy.options.options().nodes);
    }
    let (count, evidence) = match declared.quorum {
        Some(Quorum::OnBrokers(voters)) if voters >= replicas_max => {
            (voters, "one for each controller that the file lists")
        }
        _ => (BROKERS.max(replicas_max), "because the file has no number"),
    };
    let reason = format!("{count}, {evidence}. --nodes selects another");
    copy.assumes("brokers", reason);
    count
}

/// Returns 0 if there are none, or the user has given them.
fn racks(declared: &Declared, copy: &mut LocalCopy) -> usize {
    if !declared.has_racks || copy.options.contains(Key::Sites) {
        return 0;
    }
    let reason = format!(
        "the nodes are spread evenly over up to {RACKS}, because the file does not say where they run. --set sites=N selects another layout"
    );
    copy.assumes("racks", reason);
    RACKS
}

fn quorum(copy: &mut LocalCopy) -> Quorum {
    if copy.options.contains(Key::Controllers) {
        return Quorum::Separate(usize::from(copy.options.options().controllers));
    }
    let reason =
        format!("{CONTROLLERS_MAX}, because the file has no number. --controllers selects another");
    copy.assumes(separate_nodes(copy.uses_zookeeper()), reason);
    Quorum::Separate(CONTROLLERS_MAX)
}

/// Lowers a `min.insync.replicas` that exceeds the replicas of the tested topic, as the brokers do.
///
/// # Errors
/// If the version is too old for that.
pub fn capped_minimum(
    declared: &Declared,
    topic: Option<&Topic>,
    copy: &mut LocalCopy,
) -> Result<(), UsageError> {
    let minimum = declared.durability(topic).min_insync;
    let replicas = copy.options.options().replication_factor;
    if minimum <= replicas || copy.options.contains(Key::MinInsync) {
        return Ok(());
    }
    let name = topic.map_or("a topic with the defaults", |topic| &topic.name);
    let conflict =
        format!("{name} has {MIN_INSYNC}={minimum} but a replication factor of {replicas}");
    if version_of(copy) < Some(CAPPED_MINIMUM_FROM) {
        return Err(UsageError(format!(
            "{conflict}, so this version rejects every write to it with acks=all; give it more replicas, or test another topic with --like-topic or --replication-factor"
        )));
    }
    copy.set(Setting::MinInsync(replicas));
    copy.assumes(
        MIN_INSYNC,
        format!("{replicas}, as Kafka does, because {conflict}"),
    );
    Ok(())
}

/// Returns whether the file itself has fewer brokers than the default replicas of `__consumer_offsets`.
pub fn lacks_offsets_topic(declared: &Declared, given: &Overrides) -> bool {
    let is_too_small = |brokers| brokers < usize::from(INTERNAL_REPLICAS);
    let given_settings = given.options().broker_config;
    declared.brokers.is_some_and(is_too_small)
        && declared.config.get(OFFSETS_REPLICAS).is_none()
        && !given.contains(Key::Nodes)
        && given_settings
            .iter()
            .all(|(name, _)| name != OFFSETS_REPLICAS)
}

/// Returns Kafka's defaults for the settings that `config` lacks, and that a cluster which plimsoll
/// configures would otherwise have other values for. The audit restores the remaining timers.
pub fn defaults(config: &Config, copy: &mut LocalCopy) -> Vec<ConfigEntry> {
    let options = copy.options.options();
    let mut defaults = vec![
        (DEFAULT_REPLICAS, 1.to_string()),
        (MIN_INSYNC, 1.to_string()),
        (UNCLEAN_ELECTIONS, false.to_string()),
    ];
    // Without enough brokers, Kafka would never create the internal topics.
    let replicas = INTERNAL_REPLICAS.min(options.nodes);
    for name in [OFFSETS_REPLICAS, TRANSACTION_REPLICAS] {
        if replicas < INTERNAL_REPLICAS && config.get(name).is_none() {
            let reason =
                format!("{replicas}, because Kafka's default needs {INTERNAL_REPLICAS} brokers");
            copy.assumes(name, reason);
        }
        defaults.push((name, replicas.to_string()));
    }
    defaults.push((TRANSACTION_MIN_INSYNC, replicas.min(2).to_string()));
    let mut timers = Vec::from(KAFKA_OPTION_TIMERS);
    if version_of(copy) < Some(LONGER_TIMERS_FROM) {
        timers = Vec::from(OLD_TIMERS);
    }
    defaults.extend(timers.into_iter().map(|(name, ms)| (name, ms.to_string())));
    defaults.retain(|(name, _)| config.get(name).is_none());
    let entry = |(name, value): (&str, String)| ConfigEntry {
        name: name.to_owned(),
        value: Some(value),
        recognized: true,
        source: ConfigSource::Default,
    };
    defaults.into_iter().map(entry).collect()
}
