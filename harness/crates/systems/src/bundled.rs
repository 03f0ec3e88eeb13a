//! The systems that `--system` can name: what each can do, and its description.

use crate::kafka_version::{DEFAULT_VERSION, DEFAULT_WITH_ZOOKEEPER};

/// What a system can do, as far as `--system` alone tells. Its description and its cluster may refuse more.
#[derive(Debug, PartialEq, Eq)]
pub struct SystemProperties {
    /// The name in `--system`.
    pub name: &'static str,
    /// What it is and what it requires, for `plimsoll list`. Empty if users do not name it.
    pub summary: &'static str,
    /// The description as TOML.
    pub(crate) description: &'static str,
    /// Whether the user defines how its nodes start, so that nothing is known to work.
    pub is_user_defined: bool,
    /// The options that it takes, of those that other systems refuse.
    pub own_options: &'static [&'static str],
    /// Whether its settings are known in advance, so that others can be refused without asking a node.
    pub has_known_settings: bool,
    /// The defaults of Apache Kafka, if the bundled description starts it.
    pub kafka: Option<KafkaDefaults>,
    /// Whether its nodes may be started from Apache Kafka's jars.
    pub may_be_kafka: bool,
    /// Whether it may be a third-party key-value store.
    pub may_be_store: bool,
    /// Whether it can run the workloads that need a log.
    pub has_log: bool,
    /// Whether it has compare-and-set, if it stores keys.
    pub has_cas: bool,
    /// Whether it has transactions, if it has a log.
    pub has_transactions: bool,
    /// Whether it has the consumer rebalance protocol (KIP-848), if it has a log.
    pub has_consumer_protocol: bool,
    /// Whether it can add partitions to a topic (KIP-195), if it has a log.
    pub adds_partitions: bool,
    /// Whether it ignores racks, which Kafka uses to place replicas (KIP-36) and to serve reads (KIP-392).
    pub ignores_racks: bool,
    /// Whether the simulator can run it.
    pub can_be_simulated: bool,
    /// Whether it needs no download, and starts and fails over so quickly that a run fits many faults.
    pub is_fast: bool,
    /// Whether its nodes need so little CPU that several clusters can share a core.
    pub is_light: bool,
    /// Whether its nodes inherit the resource limits of the harness.
    pub inherits_limits: bool,
}

/// The defaults of Apache Kafka with one way to store metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KafkaDefaults {
    /// The release that runs unless another is named.
    pub version: &'static str,
    /// Whether ZooKeeper stores the metadata. Otherwise KRaft does.
    pub uses_zookeeper: bool,
}

/// Expands to `properties` with the name, the summary and the text of `systems/NAME.toml`.
macro_rules! described {
    ($name:literal, $summary:literal, $properties:expr) => {
        SystemProperties {
            name: $name,
            summary: $summary,
            description: include_str!(concat!("../../../../systems/", $name, ".toml")),
            ..$properties
        }
    };
}

const THIRD_PARTY: SystemProperties = SystemProperties {
    name: "",
    summary: "",
    // A placeholder for a system that describes itself later.
    description: include_str!("../../../../systems/builtin.toml"),
    is_user_defined: false,
    own_options: &[],
    has_known_settings: false,
    kafka: None,
    may_be_kafka: false,
    may_be_store: false,
    has_log: true,
    has_cas: true,
    has_transactions: true,
    has_consumer_protocol: true,
    adds_partitions: true,
    ignores_racks: false,
    can_be_simulated: false,
    is_fast: false,
    is_light: false,
    inherits_limits: true,
};

pub(crate) const BUILTIN: SystemProperties = SystemProperties {
    own_options: &["bug", "replica-lag-max-messages", "mode", "elr"],
    has_known_settings: true,
    has_transactions: false,
    has_consumer_protocol: false,
    adds_partitions: false,
    ignores_racks: true,
    can_be_simulated: true,
    is_fast: true,
    is_light: true,
    ..described!(
        "builtin",
        "The built-in broker, which speaks Kafka's protocol but is not Kafka. It needs no installation.",
        THIRD_PARTY
    )
};

pub(crate) const KAFKA: SystemProperties = SystemProperties {
    own_options: &["elr", "log-dirs", "tiered-storage", "dynamic-quorum"],
    kafka: Some(KafkaDefaults {
        version: DEFAULT_VERSION,
        uses_zookeeper: false,
    }),
    may_be_kafka: true,
    ..described!(
        "kafka",
        "Apache Kafka in KRaft mode. kafka:VERSION selects a release. It requires Java and Maven.",
        THIRD_PARTY
    )
};

pub(crate) const KAFKA_ZOOKEEPER: SystemProperties = SystemProperties {
    own_options: &["elr"],
    kafka: Some(KafkaDefaults {
        version: DEFAULT_WITH_ZOOKEEPER,
        uses_zookeeper: true,
    }),
    has_consumer_protocol: false,
    ..described!(
        "kafka-zookeeper",
        "Apache Kafka 1.1 to 3.9 with ZooKeeper. It also takes a :VERSION, and requires Java and Maven.",
        KAFKA
    )
};

pub(crate) const NATS: SystemProperties = SystemProperties {
    own_options: &["mode"],
    is_light: true,
    ..described!(
        "nats",
        "NATS JetStream. It also takes a :VERSION, and requires Go and a build with `--features nats`.",
        THIRD_PARTY
    )
};

pub(crate) const CUSTOM: SystemProperties = SystemProperties {
    name: "custom",
    is_user_defined: true,
    ..THIRD_PARTY
};

/// A description file may start any of the bundled systems.
pub(crate) const FILE: SystemProperties = SystemProperties {
    name: "file",
    own_options: BUILTIN.own_options,
    may_be_kafka: true,
    may_be_store: true,
    ..CUSTOM
};

/// A placeholder for a settings file. It never runs: an audit replaces it with the Kafka cluster
/// that the file describes.
pub(crate) const SETTINGS_FILE: SystemProperties = SystemProperties {
    name: "settings",
    ..THIRD_PARTY
};

pub(crate) const COMPOSE: SystemProperties = SystemProperties {
    name: "compose",
    inherits_limits: false,
    ..THIRD_PARTY
};

pub(crate) const EXISTING: SystemProperties = SystemProperties {
    name: "existing",
    // Only the limits apply, because no node is ever started.
    description: r#"
name = "existing cluster"
[ports]
client = 9092
[limits]
start = "60s"
settle = "90s"
[node]
command = ["false"]
"#,
    inherits_limits: false,
    ..THIRD_PARTY
};

const STORE: SystemProperties = SystemProperties {
    own_options: &["mode"],
    may_be_store: true,
    has_log: false,
    ..THIRD_PARTY
};

/// The systems that a name alone selects. One entry registers a new key-value store.
pub(crate) const NAMED: &[SystemProperties] = &[
    BUILTIN,
    KAFKA,
    KAFKA_ZOOKEEPER,
    NATS,
    EXISTING,
    CUSTOM,
    described!(
        "etcd",
        "The key-value store etcd, which must be installed.",
        STORE
    ),
    described!(
        "redis",
        "Redis with Sentinel as a key-value store. Redis must be installed.",
        STORE
    ),
    described!(
        "zookeeper",
        "Apache ZooKeeper as a key-value store. It requires Java and Maven.",
        STORE
    ),
    SystemProperties {
        has_cas: false,
        ..described!(
            "cassandra",
            "Apache Cassandra as a key-value store. It requires Java and Maven.",
            STORE
        )
    },
    described!(
        "postgresql",
        "PostgreSQL with streaming replication as a key-value store. It must be installed.",
        STORE
    ),
];

pub(crate) fn find(name: &str) -> Option<&'static SystemProperties> {
    NAMED.iter().find(|system| system.name == name)
}

impl SystemProperties {
    /// Returns the bundled systems that a user can name in `--system`.
    pub fn listed() -> impl Iterator<Item = &'static Self> {
        NAMED.iter().filter(|system| !system.summary.is_empty())
    }

    /// Returns whether it supports maintenance operations, such as a reassignment or an upgrade.
    pub fn has_operations(&self) -> bool {
        self.kafka.is_some_and(|kafka| !kafka.uses_zookeeper)
    }
}
