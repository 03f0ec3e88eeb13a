//! Reads the `server.properties` of a broker, or the part of it that a managed service shows.

use std::path::Path;

use plimsoll_console::numbers::counted;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_systems::{minor_version, properties};

use super::declared::{Config, Declared};
use crate::copy::topology::Quorum;
use crate::copy::version::PROTOCOL_VERSION;
use crate::topology;

const ROLES: &str = "process.roles";
const ZOOKEEPER_SERVERS: &str = "zookeeper.connect";

pub fn read(path: &Path) -> Result<Declared, UsageError> {
    let text = properties::read(path).map_err(UsageError)?;
    let entries = properties::parse(&text).map_err(UsageError)?;
    let (settings, others): (Vec<_>, Vec<_>) =
        entries.into_iter().partition(|(name, _)| is_setting(name));
    let config = Config::new(settings)?;
    require_broker(&config)?;
    let zookeeper = zookeeper_evidence(&config);
    let mut ignored = Vec::new();
    if !others.is_empty() {
        ignored.push((
            counted(others.len() as u64, "other line"),
            "without the name of a setting, a line may be part of a secret, so it is not shown",
        ));
    }
    Ok(Declared {
        // KRaft ignores this setting.
        protocol: zookeeper
            .as_ref()
            .and_then(|_| minor_version(config.get(PROTOCOL_VERSION)?)),
        zookeeper,
        quorum: quorum(&config),
        has_racks: config.get("broker.rack").is_some(),
        topology: topology::of_settings(|name| config.get(name), None),
        config,
        ignored,
        ..Declared::default()
    })
}

/// The report lists the names of settings. If a key or a token spans lines without a backslash, each
/// further line is read as a name.
fn is_setting(name: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    name.split_once('.').is_some_and(|(family, rest)| {
        family.chars().all(|c| c.is_ascii_lowercase()) && rest.chars().all(is_plain)
    }) || ["listeners", "port"].contains(&name)
}

/// Any other file would be audited with Kafka's defaults, and the result would look like the user's.
fn require_broker(config: &Config) -> Result<(), UsageError> {
    if config.get(ROLES) == Some("controller") {
        return Err(usage_error(
            "this is the file of a dedicated controller; name that of a broker",
        ));
    }
    if config.get("bootstrap.servers").is_some() {
        return Err(usage_error(
            "it has bootstrap.servers, so it is the file of a client; name that of a broker, and give this one with --client-config",
        ));
    }
    let families = "auto. broker. controller. default.replication. listeners log.dir log.retention \
        min.insync. node.id num. offsets. process.roles replica. unclean. zookeeper.";
    let is_of_broker = |name: &str| families.split(' ').any(|family| name.starts_with(family));
    if !config.names().any(is_of_broker) {
        return Err(usage_error(
            "it has no setting of a Kafka broker, such as default.replication.factor=3; name a server.properties, and give the file of a client with --client-config",
        ));
    }
    Ok(())
}

/// A managed service shows no addresses, so a timer of ZooKeeper is the only sign there.
fn zookeeper_evidence(config: &Config) -> Option<String> {
    if config.get(ROLES).is_some() {
        return None;
    }
    let name = config.names().find(|name| name.starts_with("zookeeper."));
    name.map(str::to_owned)
}

fn quorum(config: &Config) -> Option<Quorum> {
    let count = |name| config.get(name).map(|list| list.split(',').count());
    let Some(roles) = config.get(ROLES) else {
        return count(ZOOKEEPER_SERVERS).map(Quorum::Separate);
    };
    let voters = count("controller.quorum.voters");
    // A single bootstrap name other than `localhost` can resolve to any number of controllers, so
    // it gives no count.
    let bootstrap = config.get("controller.quorum.bootstrap.servers");
    let bootstrap = bootstrap.filter(|list| list.contains(',') || list.starts_with("localhost:"));
    let voters = voters.or(bootstrap.map(|list| list.split(',').count()))?;
    Some(if roles.contains("controller") {
        Quorum::OnBrokers(voters)
    } else {
        Quorum::Separate(voters)
    })
}
