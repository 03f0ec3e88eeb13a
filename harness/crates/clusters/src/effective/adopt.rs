//! Replaces options by the values that the cluster reported, and rejects settings that it ignored.
//! Errors are usage messages.

use plimsoll_engine::duration::Duration;
use plimsoll_engine::usage::{UsageError, caused_by};
use plimsoll_kafka_client::messages::ConfigEntry;
use plimsoll_spec::options::config_names::{
    BROKER_FLUSH, BROKER_SESSION, MIN_INSYNC, REPLICA_LAG, TOPIC_FLUSH, UNCLEAN_ELECTIONS,
    ZOOKEEPER_SESSION, suggestion,
};
use plimsoll_spec::options::{Acks, Flush, KAFKA_REPLICA_LAG_MS, KAFKA_SESSION_MS, Key};
use plimsoll_systems::Topology;
use plimsoll_systems::minor_version;

use super::{Effective, values};
use crate::durability::Durability;
use crate::topology;

/// The longest that Kafka collects ISR changes before it announces them through ZooKeeper.
const ISR_PROPAGATION_MS_MAX: u64 = 60_000;

/// Returns whether, in a protocol version such as `2.8-IV1`, only the controller changes an ISR (KIP-497).
fn has_alter_isr(version: &str) -> bool {
    minor_version(version).is_some_and(|version| version >= (2, 7))
}

impl Effective<'_> {
    /// Returns whether ZooKeeper stores the cluster's metadata.
    pub fn uses_zookeeper(&self) -> bool {
        let is_set = |name| values::<String>(&self.brokers, name).next().is_some();
        is_set("zookeeper.connect") && !is_set("process.roles")
    }

    /// Returns the disks, tiers and quorum that the brokers report.
    pub fn topology(&self) -> Topology {
        let setting = |name: &str| {
            let mut named = self.brokers.iter().filter(|entry| entry.name == name);
            named.find_map(|entry| entry.value.as_deref())
        };
        topology::of_settings(setting, self.features.get("kraft.version").copied())
    }

    /// Returns how long a leader may keep a change of its ISR from the other brokers, if it can.
    pub fn isr_report_lag_ms(&self) -> Option<u64> {
        let versions = values::<String>(&self.brokers, "inter.broker.protocol.version");
        let is_prompt = versions.map(|version| has_alter_isr(&version)).min() == Some(true);
        (self.uses_zookeeper() && !is_prompt).then_some(ISR_PROPAGATION_MS_MAX)
    }

    /// Returns the settings of the nodes that fence brokers and elect leaders.
    fn controller_settings(&self) -> &[ConfigEntry] {
        if self.controllers.is_empty() {
            &self.brokers
        } else {
            &self.controllers
        }
    }

    /// Returns whether there are dedicated controllers whose settings could not be read.
    fn has_unread_controllers(&self) -> bool {
        let mut roles = values::<String>(&self.brokers, "process.roles").peekable();
        self.controllers.is_empty()
            && roles.peek().is_some()
            && roles.all(|roles| roles == "broker")
    }

    /// Adopts the cluster's timers, the longest if nodes differ, and sizes the run's limits from them.
    /// `configured_by_us` is true if the nodes were started with the timers from the options.
    pub(crate) fn adopt_timers(&mut self, configured_by_us: bool) -> Result<(), UsageError> {
        let session = if self.uses_zookeeper() {
            ZOOKEEPER_SESSION
        } else {
            BROKER_SESSION
        };
        let session_ms = values(self.controller_settings(), session).max();
        let confirmed_session_ms = if self.has_unread_controllers() {
            None
        } else {
            session_ms
        };
        let lag_ms = values(&self.brokers, REPLICA_LAG).max();
        if !self.uses_zookeeper() {
            let timeouts = values(
                self.controller_settings(),
                "controller.quorum.fetch.timeout.ms",
            );
            self.controller_failover_ms = timeouts.max().unwrap_or(0);
        }
        let options = &self.options;
        // Without replicas nothing fails over. But where brokers have sessions, a crashed one can
        // return only after its session has expired.
        let has_no_timer = options.replication_factor == 1 && session_ms.is_none();
        let keeps_options = configured_by_us || has_no_timer;
        let mut resolve = |option: Key,
                           name,
                           requested: Duration,
                           reported: Option<u64>,
                           guess_ms| {
            match reported {
                Some(ms) if ms != requested.ms && self.spec.given().contains(option) => {
                    Err(UsageError(format!(
                        "{option} {requested} conflicts with the cluster, which has {name}={ms}; remove the option, or change the cluster's configuration"
                    )))
                }
                Some(ms) => Ok(Duration { ms }),
                None => {
                    self.assumed.insert(option);
                    let keeps = keeps_options || self.spec.is_set(option);
                    Ok(if keeps {
                        requested
                    } else {
                        Duration { ms: guess_ms }
                    })
                }
            }
        };
        let guess_ms = session_ms.unwrap_or(0).max(KAFKA_SESSION_MS);
        let session = resolve(
            Key::BrokerSessionTimeout,
            session,
            options.session_timeout,
            confirmed_session_ms,
            guess_ms,
        )?;
        let lag = resolve(
            Key::ReplicaLagTimeMax,
            REPLICA_LAG,
            options.replica_lag_time_max,
            lag_ms,
            KAFKA_REPLICA_LAG_MS,
        )?;
        self.options.session_timeout = session;
        self.options.replica_lag_time_max = lag;
        self.options
            .size_limits(self.controller_failover_ms, |key| self.spec.is_set(key));
        Ok(())
    }

    /// Takes the topic settings that no option sets from the cluster's defaults, the weakest if nodes
    /// differ. They are then set on the topic, so that they hold whichever node leads.
    pub(crate) fn inherit_topic_defaults(&mut self) {
        if self.options.cluster_defaults {
            self.inherit_topic_size();
        }
        if !self.spec.is_set(Key::UncleanElections) {
            self.options.unclean_elections = self.default_durability().unclean_elections;
        }
        if !self.spec.is_set(Key::MinInsync) {
            self.options.min_insync = values(&self.brokers, MIN_INSYNC).min();
        }
        let options = &self.options;
        let (min_insync, factor) = (options.min_insync(), options.replication_factor);
        if min_insync > factor && options.acks == Acks::All {
            // No request reveals whether a broker caps the minimum at the replication factor. Only
            // the first write does.
            say!(
                "plimsoll: the cluster's {MIN_INSYNC}={min_insync} exceeds the replication factor {factor}. Kafka 3.7 and later cap it; if an older broker rejects every write, add --min-insync {factor}"
            );
        }
    }

    fn inherit_topic_size(&mut self) {
        let options = &mut self.options;
        for (option, name, value) in [
            (Key::Partitions, "num.partitions", &mut options.partitions),
            (
                Key::ReplicationFactor,
                "default.replication.factor",
                &mut options.replication_factor,
            ),
        ] {
            if !self.spec.given().contains(option) {
                *value = values(&self.brokers, name).min().unwrap_or(*value);
            }
        }
    }

    /// Returns what a topic without settings of its own has, the weakest if nodes differ.
    pub(super) fn default_durability(&self) -> Durability {
        Durability {
            replicas: self
                .broker_minimum("default.replication.factor")
                .unwrap_or(1),
            min_insync: self.broker_minimum(MIN_INSYNC).unwrap_or(1),
            unclean_elections: values(self.controller_settings(), UNCLEAN_ELECTIONS)
                .any(|on: bool| on),
            syncs_batches: values::<u64>(&self.brokers, BROKER_FLUSH).max() == Some(1),
        }
    }

    /// Returns the lowest value that a broker reports for the setting `name`.
    pub fn broker_minimum(&self, name: &str) -> Option<u16> {
        values(&self.brokers, name).min()
    }

    /// Returns the brokers' defaults that differ from the settings of the run's topic, as `name=value`.
    pub fn overridden_defaults(&self) -> Vec<String> {
        let options = &self.options;
        let mut defaults = Vec::new();
        for (name, of_topic) in [
            ("default.replication.factor", options.replication_factor),
            (MIN_INSYNC, options.min_insync()),
        ] {
            if let Some(default) = self.broker_minimum(name)
                && default != of_topic
            {
                defaults.push(format!("{name}={default}"));
            }
        }
        let is_unclean = values::<bool>(self.controller_settings(), UNCLEAN_ELECTIONS).max();
        if let Some(default) = is_unclean
            && default != options.unclean_elections
        {
            defaults.push(format!("{UNCLEAN_ELECTIONS}={default}"));
        }
        defaults
    }

    /// Adopts the settings that the topic has after its creation.
    pub(crate) fn adopt_topic(&mut self) {
        let options = &mut self.options;
        match values(&self.topic, MIN_INSYNC).next() {
            Some(count) => options.min_insync = Some(count),
            None => _ = self.assumed.insert(Key::MinInsync),
        }
        match values(&self.topic, UNCLEAN_ELECTIONS).next() {
            Some(on) => options.unclean_elections = on,
            None => _ = self.assumed.insert(Key::UncleanElections),
        }
        match values::<String>(&self.topic, TOPIC_FLUSH).next() {
            Some(interval) => options.flush = Flush::from_interval(&interval),
            None => _ = self.assumed.insert(Key::Flush),
        }
    }

    /// Returns whether eligible leader replicas (KIP-966) are enabled, or `None` if the cluster
    /// reports no features.
    pub(crate) fn reported_elr(&self) -> Option<bool> {
        let level = self.features.get("eligible.leader.replicas.version");
        (!self.features.is_empty()).then(|| level.is_some_and(|level| *level > 0))
    }

    /// Rejects the names in `option`, which is the topic's or the brokers' settings, that the cluster
    /// does not recognize.
    pub(crate) fn check_config(&mut self, option: Key) -> anyhow::Result<()> {
        let (given, reported) = match option {
            Key::TopicConfig => (&self.options.topic_config, &self.topic),
            _ => (&self.options.broker_config, &self.brokers),
        };
        if reported.is_empty() && !given.is_empty() {
            self.assumed.insert(option);
        }
        let known = || {
            reported
                .iter()
                .filter(|entry| entry.recognized)
                .map(|entry| entry.name.as_str())
        };
        let unknown = given
            .iter()
            .filter(|(name, _)| !known().any(|known| known == *name));
        let unknown: Vec<String> = unknown
            .map(|(name, _)| format!("{name}{}", suggestion(name, known())))
            .collect();
        if unknown.is_empty() || reported.is_empty() || self.options.allow_unknown_config {
            return Ok(());
        }
        let message = format!(
            "{option}: the cluster does not recognize {}; for a plugin's setting, add --set allow-unknown-config=true",
            unknown.join(", ")
        );
        Err(caused_by([option.name()], UsageError(message)))
    }
}

#[cfg(test)]
#[test]
fn the_controller_owns_the_isr_since_2_7() {
    let versions = ["0.11.0-iv2", "2.6-iv0", "2.7", "3.4-iv0", "?"];
    assert_eq!(
        versions.map(has_alter_isr),
        [false, false, true, true, false]
    );
}
