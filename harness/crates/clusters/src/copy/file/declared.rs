//! What a file says about a cluster, in either format.

use std::collections::BTreeMap;

use plimsoll_console::secret::is_secret;
use plimsoll_engine::usage::UsageError;
use plimsoll_kafka_client::messages::{ConfigEntry, ConfigSource};
use plimsoll_spec::options::config_names::{MIN_INSYNC, TOPIC_FLUSH, UNCLEAN_ELECTIONS};
use plimsoll_spec::options::{Key, equivalent_option};
use plimsoll_systems::MinorVersion;
use plimsoll_systems::Topology;
use serde::{Deserialize, Serialize};

use crate::copy::settings::{DEFAULT_REPLICAS, OFFSETS_REPLICAS};
use crate::copy::topology::Quorum;
use crate::durability::Durability;

pub const TRANSACTION_REPLICAS: &str = "transaction.state.log.replication.factor";
pub const TRANSACTION_MIN_INSYNC: &str = "transaction.state.log.min.isr";
pub const PARTITIONS: &str = "num.partitions";

/// The settings whose value is a number of replicas or partitions.
const COUNTS: [&str; 6] = [
    DEFAULT_REPLICAS,
    MIN_INSYNC,
    OFFSETS_REPLICAS,
    TRANSACTION_REPLICAS,
    TRANSACTION_MIN_INSYNC,
    PARTITIONS,
];
/// The endings of the settings whose value is a word from a fixed list.
const KEYWORD_SETTINGS: [&str; 4] = [".policy", ".type", ".protocols", ".version"];

/// A cluster as a file describes it. `None` means that the file does not say.
#[derive(Debug, Default)]
pub struct Declared {
    /// The release of Kafka.
    pub version: Option<String>,
    /// The series that the brokers' protocol or metadata has, which may be older than the release.
    pub protocol: Option<MinorVersion>,
    /// What shows that the cluster uses ZooKeeper, if anything does.
    pub zookeeper: Option<String>,
    pub brokers: Option<usize>,
    pub quorum: Option<Quorum>,
    pub has_racks: bool,
    pub topology: Topology,
    /// The settings of the brokers.
    pub config: Config,
    pub topics: Vec<Topic>,
    /// The parts of the file that were left out, each with the reason.
    pub ignored: Vec<(String, &'static str)>,
    /// Strimzi's `Kafka` resource.
    pub resource: Option<ResourceName>,
    /// The groups of nodes that have ephemeral storage, such as `node pool brokers`.
    pub ephemeral: Vec<String>,
}

/// What identifies a Kubernetes resource of a known kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceName {
    pub name: String,
    pub namespace: Option<String>,
}

/// A `KafkaTopic`.
#[derive(Debug)]
pub struct Topic {
    pub resource: ResourceName,
    /// The name in Kafka.
    pub name: String,
    pub partitions: Option<u16>,
    pub replicas: Option<u16>,
    pub config: Config,
}

impl Declared {
    /// Returns the settings of `topic`, or of a topic that has none of its own. Strimzi keeps
    /// Kafka's defaults for all of them.
    pub fn durability(&self, topic: Option<&Topic>) -> Durability {
        let own = |name| topic.and_then(|topic| topic.config.get(name));
        let min_insync = topic.and_then(|topic| topic.config.count(MIN_INSYNC));
        let replicas = topic.and_then(|topic| topic.replicas);
        let unclean = own(UNCLEAN_ELECTIONS).or(self.config.get(UNCLEAN_ELECTIONS));
        Durability {
            replicas: replicas
                .or(self.config.count(DEFAULT_REPLICAS))
                .unwrap_or(1),
            min_insync: min_insync.or(self.config.count(MIN_INSYNC)).unwrap_or(1),
            unclean_elections: unclean.is_some_and(|text| text.eq_ignore_ascii_case("true")),
            syncs_batches: own(TOPIC_FLUSH) == Some("1"),
        }
    }
}

/// The settings of brokers or of a topic. Those that decide an audit's result have valid values.
#[derive(Debug, Default)]
pub struct Config(BTreeMap<String, String>);

impl Config {
    /// Why one of the [`Self::entries`] has no value.
    pub const NO_VALUE: &str =
        "only numbers and keywords are copied, because other values may be secrets";

    /// The last value of a name counts, as in Kafka.
    ///
    /// # Errors
    /// If an important setting has a value such as `${env:REPLICAS}`. The message does not quote it.
    pub fn new(pairs: impl IntoIterator<Item = (String, String)>) -> Result<Self, UsageError> {
        let mut settings = BTreeMap::from_iter(pairs);
        settings.retain(|_, value| !value.is_empty());
        for (name, value) in &settings {
            if let Some(expected) = unmet_expectation(name, value) {
                return Err(UsageError(format!(
                    "{name} must be {expected}; write the value that the brokers have, without a placeholder or a comment"
                )));
            }
        }
        Ok(Self(settings))
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// Returns the value of a setting that is a number of replicas or partitions.
    pub fn count(&self, name: &str) -> Option<u16> {
        self.get(name)?.parse().ok()
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Returns the settings as a broker would report them: without a value that may be a secret.
    pub fn entries(&self, source: ConfigSource) -> Vec<ConfigEntry> {
        let entry = |(name, value): (&String, &String)| ConfigEntry {
            name: name.clone(),
            value: is_public(name, value).then(|| value.clone()),
            recognized: true,
            source,
        };
        self.0.iter().map(entry).collect()
    }
}

fn unmet_expectation(name: &str, value: &str) -> Option<&'static str> {
    let (is_met, expected) = match equivalent_option(name) {
        _ if COUNTS.contains(&name) => (
            value.parse::<u16>().is_ok_and(|count| count > 0),
            "a number from 1 to 65535",
        ),
        Some(Key::UncleanElections) => (is_boolean(value), "true or false"),
        Some(_) => (value.parse::<u64>().is_ok(), "a number"),
        None => return None,
    };
    (!is_met).then_some(expected)
}

fn is_boolean(value: &str) -> bool {
    value.eq_ignore_ascii_case("true") || value.eq_ignore_ascii_case("false")
}

fn is_public(name: &str, value: &str) -> bool {
    let is_keyword = KEYWORD_SETTINGS.iter().any(|ending| name.ends_with(ending));
    !is_secret(name) && (is_keyword || is_boolean(value) || value.parse::<f64>().is_ok())
}
