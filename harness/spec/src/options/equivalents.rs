//! The Kafka settings that an option also sets.

use super::config_names::{
    BROKER_FLUSH, BROKER_SESSION, MIN_INSYNC, REPLICA_LAG, TOPIC_FLUSH, UNCLEAN_ELECTIONS,
    ZOOKEEPER_SESSION,
};
use super::declarations::Key;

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
