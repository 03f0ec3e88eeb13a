//! A change to one setting: how to apply it to a run, and how to print it for the user.

use std::collections::BTreeMap;
use std::fmt;

use plimsoll_checkers::guarantees::SaferSetting;
use plimsoll_clusters::capabilities;
use plimsoll_console::text::{and_list, text_if};
use plimsoll_engine::duration::Duration;
use plimsoll_run::{ClusterFacts, FinishedRun};
use plimsoll_spec::options::config_names::{
    BROKER_FLUSH, BROKER_SESSION, MIN_INSYNC, TOPIC_FLUSH, UNCLEAN_ELECTIONS, ZOOKEEPER_SESSION,
};
use plimsoll_spec::options::{
    Acks, Flush, Key, METADATA_MAX_AGE, Overrides, REQUEST_TIMEOUT, Setting,
};

use serde::{Deserialize, Serialize};

use super::override_file::OverrideFile;
use super::setup::{edit_pairs, speaks_kafka};

/// Three replicas allow one to be down while two acknowledge.
pub(crate) const REPLICAS: u16 = 3;
/// Why a placement cannot be both safe and available.
pub(crate) const TRADE_OFF: &str = "This is the CAP choice: the loss of a site that has half of a partition's replicas either loses acknowledged records or stops writes. To avoid both, put replicas in three sites, with fewer than half in each, and set min.insync.replicas to a majority of them. One replica in each of three sites is enough.";
/// The command that sets a feature level, which follows it as `NAME=LEVEL`.
pub(crate) const UPGRADE_FEATURE: &str =
    "kafka-features.sh --bootstrap-server HOST:PORT upgrade --feature";
const OFFSETS_REPLICAS: &str = "offsets.topic.replication.factor";
const DEFAULT_REPLICAS: &str = "default.replication.factor";

/// A setting and its new value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    AcksAll,
    Idempotence,
    ReplicationFactor(u16),
    MinInsync(u16),
    /// A `min.insync.replicas` that is higher than the number of replicas in any one site, at the
    /// price that writes can stop while a site is down.
    MinInsyncOverSites(u16),
    CleanElections,
    EligibleLeaderReplicas,
    DefaultReplicationFactor(u16),
    OffsetsReplicationFactor(u16),
    TransactionReplicationFactor(u16),
    TransactionMinInsync(u16),
    BrokerSessionMs(u64),
    ZookeeperSessionMs(u64),
    RequestTimeoutMs(u64),
    MetadataAgeMs(u64),
    SyncBatches,
    /// Moves controllers so that no site has half of them.
    SpreadControllers,
    /// Puts the data of every compose service on a named volume.
    Volumes,
}

/// Where the user makes a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    Producer,
    /// Both producers and consumers.
    Clients,
    Topic,
    Broker,
    /// A feature level, which `kafka-features` sets.
    Feature,
    /// The sites of the nodes.
    Placement,
    /// The volumes of a compose project.
    Volumes,
}

impl Scope {
    /// Returns whether, in a compose project, a change of this scope is one to its file.
    pub(crate) fn is_in_compose_file(self) -> bool {
        matches!(self, Self::Broker | Self::Volumes)
    }
}

/// A serious disadvantage of a change.
pub(crate) struct Drawback {
    /// A short form that completes "..., which", such as "can stop writes while a site is down".
    pub clause: &'static str,
    /// The disadvantage in full sentences.
    pub text: &'static str,
}

impl Change {
    /// Returns Kafka's name for the setting, and the value.
    pub(crate) fn property(self) -> (&'static str, String) {
        let property = |name, value: &dyn ToString| (name, value.to_string());
        match self {
            Self::AcksAll => property("acks", &"all"),
            Self::Idempotence => property("enable.idempotence", &true),
            Self::ReplicationFactor(count) => property("replication.factor", &count),
            Self::MinInsync(count) | Self::MinInsyncOverSites(count) => {
                property(MIN_INSYNC, &count)
            }
            Self::CleanElections => property(UNCLEAN_ELECTIONS, &false),
            Self::EligibleLeaderReplicas => property("eligible.leader.replicas.version", &1),
            Self::OffsetsReplicationFactor(count) => property(OFFSETS_REPLICAS, &count),
            Self::DefaultReplicationFactor(count) => property(DEFAULT_REPLICAS, &count),
            Self::TransactionReplicationFactor(count) => {
                property("transaction.state.log.replication.factor", &count)
            }
            Self::TransactionMinInsync(count) => property("transaction.state.log.min.isr", &count),
            Self::BrokerSessionMs(ms) => property(BROKER_SESSION, &ms),
            Self::ZookeeperSessionMs(ms) => property(ZOOKEEPER_SESSION, &ms),
            Self::RequestTimeoutMs(ms) => property(REQUEST_TIMEOUT, &ms),
            Self::MetadataAgeMs(ms) => property(METADATA_MAX_AGE, &ms),
            Self::SyncBatches => property(TOPIC_FLUSH, &1),
            Self::SpreadControllers => property("controllers", &"in three sites"),
            Self::Volumes => property("data", &"on volumes"),
        }
    }

    /// Returns Kafka's name for the setting.
    pub(crate) fn name(self) -> &'static str {
        let (name, _) = self.property();
        name
    }

    /// Returns the name of the setting, or of its default, in `server.properties`.
    pub(crate) fn broker_name(self) -> Option<&'static str> {
        match self {
            Self::AcksAll
            | Self::Idempotence
            | Self::RequestTimeoutMs(_)
            | Self::MetadataAgeMs(_)
            | Self::EligibleLeaderReplicas
            | Self::Volumes => None,
            Self::ReplicationFactor(_) => Some(DEFAULT_REPLICAS),
            Self::SyncBatches => Some(BROKER_FLUSH),
            _ => Some(self.name()),
        }
    }

    /// Returns the test option that makes the change.
    pub(crate) fn option(self) -> Option<Setting> {
        Some(match self {
            Self::AcksAll => Setting::Acks(Acks::All),
            Self::Idempotence => Setting::Idempotent(true),
            Self::ReplicationFactor(count) => Setting::ReplicationFactor(count),
            Self::MinInsync(count) | Self::MinInsyncOverSites(count) => Setting::MinInsync(count),
            Self::CleanElections => Setting::UncleanElections(false),
            Self::EligibleLeaderReplicas => Setting::Elr(true),
            Self::DefaultReplicationFactor(_)
            | Self::OffsetsReplicationFactor(_)
            | Self::TransactionReplicationFactor(_)
            | Self::TransactionMinInsync(_)
            | Self::RequestTimeoutMs(_)
            | Self::MetadataAgeMs(_)
            | Self::SpreadControllers
            | Self::Volumes => return None,
            Self::BrokerSessionMs(ms) | Self::ZookeeperSessionMs(ms) => {
                Setting::BrokerSessionTimeout(Duration { ms })
            }
            Self::SyncBatches => Setting::Flush(Flush::Batch),
        })
    }

    /// Returns where the setting of `setup` comes from. A discovered cluster provides the topic settings
    /// that neither an option nor a topic of its project sets. `facts` describe the unchanged setup.
    pub(crate) fn scope(self, setup: &Overrides, facts: &ClusterFacts) -> Scope {
        let name = self.name();
        let options = setup.options();
        let is_given = self
            .option()
            .is_some_and(|setting| setup.contains(setting.key()))
            || options.topic_config.iter().any(|(other, _)| other == name);
        let is_of_topic = facts.like_topic.as_ref().is_some_and(|topic| {
            matches!(self, Self::ReplicationFactor(_)) || topic.settings.contains_key(name)
        });
        match self {
            Self::AcksAll | Self::Idempotence => Scope::Producer,
            Self::RequestTimeoutMs(_) | Self::MetadataAgeMs(_) => Scope::Clients,
            Self::EligibleLeaderReplicas => Scope::Feature,
            Self::SpreadControllers => Scope::Placement,
            Self::Volumes => Scope::Volumes,
            Self::BrokerSessionMs(_) | Self::ZookeeperSessionMs(_) => Scope::Broker,
            _ => {
                // If no variable changes the brokers' default, a topic can still override it.
                let is_inherited = capabilities(&options).is_discovered
                    && !(is_given || is_of_topic || facts.lacks_setting_variables);
                if self.option().is_none() || is_inherited {
                    Scope::Broker
                } else {
                    Scope::Topic
                }
            }
        }
    }

    /// Returns whether a cluster with these facts has the change.
    pub(crate) fn is_in_effect(self, facts: &ClusterFacts) -> bool {
        match self {
            Self::AcksAll => facts.acks_all,
            Self::Idempotence => facts.idempotent,
            Self::ReplicationFactor(count) => facts.replication_factor == count,
            Self::MinInsync(count) | Self::MinInsyncOverSites(count) => facts.min_insync == count,
            Self::CleanElections => !facts.unclean_elections,
            Self::EligibleLeaderReplicas => facts.elr,
            Self::DefaultReplicationFactor(count)
            | Self::OffsetsReplicationFactor(count)
            | Self::TransactionReplicationFactor(count)
            | Self::TransactionMinInsync(count) => self.reported(facts) == Some(count),
            Self::BrokerSessionMs(ms) | Self::ZookeeperSessionMs(ms) => {
                facts.session_timeout_ms == ms
            }
            Self::SyncBatches => facts.syncs_batches,
            Self::Volumes => facts.volatile_data.is_empty(),
            // The sites of the controllers are in a run's site map, not in `facts`.
            Self::SpreadControllers => false,
            Self::RequestTimeoutMs(ms) => facts.request_timeout_ms == Some(ms),
            Self::MetadataAgeMs(ms) => facts.metadata_age_ms == Some(ms),
        }
    }

    /// Returns the brokers' value of a setting that has no test option.
    pub(crate) fn reported(self, facts: &ClusterFacts) -> Option<u16> {
        match self {
            Self::DefaultReplicationFactor(_) => facts.default_replication_factor,
            Self::OffsetsReplicationFactor(_) => facts.offsets_replication_factor,
            Self::TransactionReplicationFactor(_) => facts.transaction_replication_factor,
            Self::TransactionMinInsync(_) => facts.transaction_min_insync,
            _ => None,
        }
    }

    /// Returns why the change is optional, if it is. Such a change is in none of the recommended files.
    pub(crate) fn drawback(self) -> Option<Drawback> {
        let (clause, text) = match self {
            Self::SyncBatches => ("slows every write", SaferSetting::Flush.cost()),
            Self::BrokerSessionMs(_) | Self::ZookeeperSessionMs(_) => (
                "can cause needless failovers",
                "A garbage collection or network delay that outlasts the shorter timeout causes a needless failover.",
            ),
            Self::RequestTimeoutMs(_) => (
                "can cause needless retries",
                "A client gives up on a broker that is only slow, and sends its request again.",
            ),
            Self::MinInsyncOverSites(_) => (
                "can stop writes while a site is down",
                "Writes stop while a site with half of the replicas is lost or cut off, so rack-outage and link-cut fail.",
            ),
            Self::SpreadControllers => (
                "needs a machine in another site",
                "A controller needs a machine in another site.",
            ),
            _ => return None,
        };
        Some(Drawback { clause, text })
    }

    /// Returns what an operator should know before making the change.
    pub(crate) fn caveat(self) -> Option<&'static str> {
        Some(match self {
            Self::MinInsync(_) => SaferSetting::TwoInSync.cost(),
            Self::MinInsyncOverSites(_) => TRADE_OFF,
            Self::CleanElections => SaferSetting::CleanElections.cost(),
            Self::EligibleLeaderReplicas => SaferSetting::EligibleLeaderReplicas.cost(),
            _ => return None,
        })
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, value) = self.property();
        match self {
            Self::SpreadControllers | Self::Volumes => write!(f, "{name} {value}"),
            _ => write!(f, "{name}={value}"),
        }
    }
}

/// Returns the changes in a fixed order, with the highest value of a setting that has several.
pub(crate) fn combine(changes: &[Change]) -> Vec<Change> {
    let mut sorted = changes.to_vec();
    sorted.sort_unstable_by(|a, b| b.cmp(a));
    sorted.dedup_by_key(|change| change.name());
    sorted.reverse();
    sorted
}

/// Formats changes as `a=1 and b=2`.
pub(crate) fn describe(changes: &[Change]) -> String {
    and_list(&Vec::from_iter(changes.iter().map(Change::to_string)))
}

/// Returns the options of `setup` with the changes, except the placement and those that need a
/// [`compose_override`]. `facts` describe the unchanged setup.
pub(crate) fn apply(changes: &[Change], setup: &Overrides, facts: &ClusterFacts) -> Overrides {
    let options = &setup.options();
    let is_discovered = capabilities(options).is_discovered;
    let mut changed = setup.clone();
    // In a cluster that plimsoll configures, `min.insync.replicas` and the replication factor of
    // the offsets topic default to values derived from the replication factor. Pin them, so that a
    // rerun changes only one setting.
    let adds_replicas = changes
        .iter()
        .any(|change| matches!(change, Change::ReplicationFactor(_)));
    let mut unchanged = Vec::new();
    if adds_replicas && speaks_kafka(options) && !is_discovered {
        unchanged.push(Change::MinInsync(facts.min_insync));
        if options.system.properties.may_be_kafka {
            unchanged.extend(
                facts
                    .offsets_replication_factor
                    .map(Change::OffsetsReplicationFactor),
            );
        }
    }
    for change in unchanged.iter().chain(changes).copied() {
        let scope = change.scope(setup, facts);
        if scope == Scope::Placement || is_discovered && scope.is_in_compose_file() {
            continue;
        }
        // In a cluster that plimsoll configures, the topic has the brokers' default.
        if let Change::DefaultReplicationFactor(count) = change {
            changed.set(Setting::ReplicationFactor(count));
        }
        let (name, value) = change.property();
        let is_other = |other: &str| other != name && Some(other) != change.broker_name();
        for option in [Key::BrokerConfig, Key::TopicConfig, Key::ClientConfig] {
            edit_pairs(&mut changed, option, |pairs| pairs.filter(is_other));
        }
        let config = if scope == Scope::Clients {
            Key::ClientConfig
        } else {
            Key::BrokerConfig
        };
        match change.option() {
            Some(setting) => changed.set(setting),
            None => edit_pairs(&mut changed, config, |pairs| pairs.with(name, &value)),
        }
    }
    changed
}

/// Returns a compose file that makes the changes to brokers and volumes, or `None` if it would make none.
/// `run` has the unchanged setup.
pub(crate) fn compose_override(
    changes: &[Change],
    setup: &Overrides,
    run: &FinishedRun,
) -> Option<String> {
    let mut file = OverrideFile::default();
    for change in changes {
        if let (Scope::Broker, Some(name)) = (change.scope(setup, &run.facts), change.broker_name())
        {
            let (_, value) = change.property();
            let variable = name.to_uppercase().replace('.', "_");
            for (service, prefix) in &run.services {
                file.set(service, &format!("{prefix}{variable}"), &value);
            }
        }
    }
    if changes.contains(&Change::Volumes) {
        file.add_volumes(&run.facts.volatile_data);
    }
    file.text()
}

/// Returns the changes as properties, under a comment for each scope.
pub(crate) fn properties(changes: &[Change], setup: &Overrides, facts: &ClusterFacts) -> String {
    let mut scopes: BTreeMap<Scope, String> = BTreeMap::new();
    for change in changes.iter().filter(|change| **change != Change::Volumes) {
        let scope = change.scope(setup, facts);
        let (name, value) = change.property();
        let name = match change.broker_name() {
            Some(broker_name) if scope == Scope::Broker => broker_name,
            _ => name,
        };
        let command = text_if(scope == Scope::Feature, format!("# {UPGRADE_FEATURE} "));
        *scopes.entry(scope).or_default() += &format!("{command}{name}={value}\n");
    }
    let section = |(scope, lines): (Scope, String)| {
        let place = match scope {
            Scope::Producer => "Producer",
            Scope::Clients => "Producer and consumer",
            Scope::Topic if facts.like_topic.is_some() => {
                "Topic: set these where the project creates its topics"
            }
            Scope::Topic => "Topic",
            Scope::Broker => "server.properties",
            Scope::Feature => "This one needs Kafka 4.0 or later, and is set with a command:",
            Scope::Placement => "Sites",
            Scope::Volumes => "Volumes",
        };
        format!("# {place}\n{lines}")
    };
    scopes.into_iter().map(section).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_feature_level_is_not_written_as_a_property() {
        let changes = [Change::AcksAll, Change::EligibleLeaderReplicas];
        let text = properties(&changes, &Overrides::default(), &ClusterFacts::default());
        let settings = Vec::from_iter(text.lines().filter(|line| !line.starts_with('#')));
        assert_eq!(settings, ["acks=all"]);
        assert!(text.contains("--feature eligible.leader.replicas.version=1"));
    }
}
