//! Compares the timers of the nodes with their defaults.

use plimsoll_spec::options::config_names::{BROKER_SESSION, REPLICA_LAG, ZOOKEEPER_SESSION};
use plimsoll_spec::options::{KAFKA_OPTION_TIMERS, KAFKA_OTHER_TIMERS, Key};
use plimsoll_systems::SystemChoice;

use super::{Effective, values};
use crate::info::ClusterInfo;

impl Effective<'_> {
    /// Returns the name and value in milliseconds of each timer that is known not to have its default.
    /// The built-in broker stands in for Kafka, so it is compared with Kafka.
    pub fn changed_node_timers(&self, cluster: &ClusterInfo) -> Vec<(String, u64)> {
        let description = &cluster.system.description;
        if cluster.system.custom.is_some() {
            return Vec::new();
        }
        let is_ours = !cluster.capabilities.is_discovered
            && (description.uses("session_timeout_ms") || description.failover_manager.is_some());
        let mut timers = if cluster.speaks_kafka() {
            self.changed_kafka_timers(is_ours)
        } else {
            let name = Key::BrokerSessionTimeout.name().to_owned();
            Vec::from_iter(is_ours.then_some((name, self.options.session_timeout.ms)))
        };
        timers.extend(description.timers.clone());
        timers
    }

    /// Returns the longest session timeout that a broker gives to KIP-848 members, in milliseconds, or
    /// `None` if no broker reports one.
    pub fn consumer_session_timeout_ms(&self) -> Option<u64> {
        values(&self.brokers, "group.consumer.session.timeout.ms").max()
    }

    /// `is_ours` is true if the nodes were started with the timers from the options.
    pub(super) fn changed_kafka_timers(&self, is_ours: bool) -> Vec<(String, u64)> {
        let options = &self.options;
        let option = |key, ms| (is_ours || !self.assumed.contains(&key)).then_some(ms);
        let in_force = |name: &str| match name {
            BROKER_SESSION if self.uses_zookeeper() => None,
            ZOOKEEPER_SESSION if !self.uses_zookeeper() => None,
            BROKER_SESSION | ZOOKEEPER_SESSION => {
                option(Key::BrokerSessionTimeout, options.session_timeout.ms)
            }
            REPLICA_LAG => option(Key::ReplicaLagTimeMax, options.replica_lag_time_max.ms),
            // The built-in broker's remaining timers have defaults of their own, so they are not
            // compared with Kafka's.
            _ if options.system == SystemChoice::BUILTIN => None,
            _ if name.starts_with("group.") || name.starts_with("transaction.") => {
                if options.workload.properties().has_group {
                    values(&self.brokers, name).min()
                } else {
                    None
                }
            }
            _ => values(&self.brokers, name).min(),
        };
        let changed = |(name, default_ms): (&str, u64)| {
            Some((
                name.to_owned(),
                in_force(name).filter(|ms| *ms != default_ms)?,
            ))
        };
        KAFKA_OPTION_TIMERS
            .into_iter()
            .chain(KAFKA_OTHER_TIMERS)
            .filter_map(changed)
            .collect()
    }
}
