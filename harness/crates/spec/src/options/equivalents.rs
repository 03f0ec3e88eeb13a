//! The Kafka settings that an option also sets.

use super::client_options::OPTIONS;
use super::config_names::{
    BROKER_FLUSH, BROKER_SESSION, MIN_INSYNC, REPLICA_LAG, TOPIC_FLUSH, UNCLEAN_ELECTIONS,
    ZOOKEEPER_SESSION,
};
use super::declarations::{Key, Setting};

/// Returns the option that corresponds to a broker or topic setting.
pub fn equivalent_option(name: &str) -> Option<Key> {
    Some(match name {
        MIN_INSYNC => Key::MinInsync,
        UNCLEAN_ELECTIONS => Key::UncleanElections,
        "num.partitions" => Key::Partitions,
        "default.replication.factor" => Key::ReplicationFactor,
        BROKER_SESSION | ZOOKEEPER_SESSION => Key::BrokerSessionTimeout,
        REPLICA_LAG => Key::ReplicaLagTimeMax,
        TOPIC_FLUSH | BROKER_FLUSH => Key::Flush,
        _ => return None,
    })
}

impl Setting {
    /// Returns whether this sets the option `key`, directly or through a Kafka setting or a list of sites.
    pub fn sets(&self, key: Key) -> bool {
        match self {
            _ if self.key() == key => true,
            Self::BrokerConfig(config) | Self::TopicConfig(config) => config
                .iter()
                .any(|(name, _)| equivalent_option(name) == Some(key)),
            Self::Sites(sites) => {
                matches!(key, Key::Nodes | Key::Controllers) && sites.node_counts().is_some()
            }
            Self::ClientConfig(config) => {
                let mut config = config.clone();
                // An unreadable file is reported when the options are resolved.
                let _ = config.load();
                OPTIONS
                    .iter()
                    .any(|(name, option)| *option == key && config.settings().contains_key(*name))
            }
            _ => false,
        }
    }
}
