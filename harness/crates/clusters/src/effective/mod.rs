//! The effective configuration: what is in force, as opposed to what the [`RunSpec`] asks for.
//!
//! Guarantees and fault durations depend on the settings that the cluster enforces, so a run reads
//! them here.

mod adopt;
mod project_topic;
#[cfg(test)]
mod tests;
mod timers;
mod topic;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, Hasher};
use std::str::FromStr;
use std::time::Duration;

use plimsoll_kafka_client::messages::{ConfigEntry, NewTopic};
use plimsoll_nemesis::disk::DiskConfig;
use plimsoll_nemesis::schedule::Timers;
use plimsoll_spec::options::{Key, Options};
use plimsoll_spec::scenario::Scenario;
use plimsoll_spec::{Capabilities, PlannedFaults, RunSpec};

pub use self::project_topic::{NO_TOPIC, ProjectTopic};

/// The values in force in one run.
#[derive(Clone, Debug)]
pub struct Effective<'a> {
    /// What was asked for.
    pub spec: &'a RunSpec,
    /// The seed of the workload and the faults.
    pub seed: u64,
    /// The options of the spec, except where the cluster or the client library reports another value.
    pub options: Options,
    /// The scenario of the spec, without the optional faults that the cluster turned out not to support.
    pub scenario: Option<Scenario>,
    /// Whether eligible leader replicas are enabled (KIP-966).
    pub elr: bool,
    /// The client library's `retries`, if it reports them. They are not passed back to it.
    pub library_retries: Option<u32>,
    /// The library's `max.in.flight.requests.per.connection`, if it reports it. It is not passed
    /// back either.
    pub library_max_in_flight: Option<u32>,
    /// Whether the topic was created while reading the configuration.
    pub topic_created: bool,
    /// The topic of a compose project whose size and settings the run's topic has.
    pub like_topic: Option<ProjectTopic>,
    /// The output topic of a pipeline workload, with its actual size.
    pub output: Option<NewTopic>,
    /// Its input topics besides the run's topic, with their actual sizes.
    pub further_inputs: Vec<NewTopic>,
    /// The time spent reading the configuration.
    pub config_read: Option<Duration>,
    /// Options whose values the cluster did not confirm.
    pub assumed: BTreeSet<Key>,
    /// The settings of all brokers, so a name may appear more than once.
    pub(crate) brokers: Vec<ConfigEntry>,
    /// The settings of dedicated KRaft controllers.
    pub(crate) controllers: Vec<ConfigEntry>,
    pub(crate) topic: Vec<ConfigEntry>,
    /// Finalized feature levels (KIP-584).
    pub(crate) features: BTreeMap<String, i16>,
    /// Time for the controller quorum to detect a failed leader, in milliseconds.
    controller_failover_ms: u64,
    is_shared: bool,
    has_virtual_time: bool,
}

impl<'a> Effective<'a> {
    /// Starts from the options of `spec`, and announces the default faults that `cluster` rules out.
    ///
    /// # Errors
    /// If the cluster does not support a fault that was requested.
    pub fn new(
        spec: &'a RunSpec,
        seed: u64,
        cluster: &Capabilities,
        elr: bool,
    ) -> anyhow::Result<Self> {
        let (options, notes) = cluster.restrict(spec)?;
        // If steps arrive during the run, a step that asks for an unsupported fault gets the reason
        // in its response.
        if !spec.takes_steps() {
            notes.iter().for_each(|note| say!("plimsoll: {note}"));
        }
        let scenario = spec.scenario().cloned();
        Ok(Self {
            spec,
            seed,
            options,
            scenario: scenario.map(|scenario| cluster.without_refused_optional(scenario)),
            elr,
            library_retries: None,
            library_max_in_flight: None,
            topic_created: false,
            like_topic: None,
            output: None,
            further_inputs: Vec::new(),
            config_read: None,
            assumed: BTreeSet::new(),
            brokers: Vec::new(),
            controllers: Vec::new(),
            topic: Vec::new(),
            features: BTreeMap::new(),
            controller_failover_ms: 0,
            is_shared: cluster.is_shared,
            has_virtual_time: cluster.has_virtual_time,
        })
    }

    /// Returns the faults that the run may inject.
    pub fn faults(&self) -> PlannedFaults {
        PlannedFaults::new(&self.options, self.scenario.as_ref())
    }

    /// Returns the times until a failed leader is replaced and a lagging follower leaves the ISR.
    pub fn timers(&self) -> Timers {
        self.options.timers(self.controller_failover_ms)
    }

    /// Returns the maximum number of retries per record.
    pub fn retries(&self) -> u32 {
        self.options
            .client
            .retries(self.library_retries.or(self.options.retries))
    }

    /// Returns whether the run only observes a cluster that changes by itself.
    pub fn is_watching(&self) -> bool {
        self.is_shared && self.options.faults.kinds.is_empty()
    }

    /// Formats the value of an option for a report, marked if the cluster did not confirm it.
    pub fn display(&self, key: Key, value: impl std::fmt::Display) -> String {
        if self.assumed.contains(&key) {
            format!("{value} (assumed)")
        } else {
            value.to_string()
        }
    }
}

/// Returns the settings of the fault-injecting file system, if the run uses it.
pub(crate) fn disk_config(spec: &RunSpec, cluster: &Capabilities, seed: u64) -> Option<DiskConfig> {
    cluster.uses_fuse(&spec.faults()).then(|| DiskConfig {
        torn_writes: spec.options().torn_writes,
        seed,
        ..DiskConfig::default()
    })
}

/// Returns the value of `name` on each node that has one.
pub(crate) fn values<T: FromStr>(entries: &[ConfigEntry], name: &str) -> impl Iterator<Item = T> {
    let named = entries.iter().filter(move |entry| entry.name == name);
    named.filter_map(|entry| entry.value.as_ref()?.to_lowercase().parse().ok())
}

/// Returns a random seed of at most ten digits, so that it is easy to type.
pub fn random_seed() -> u64 {
    // The standard library seeds this hasher from the operating system.
    let random = std::collections::hash_map::RandomState::new()
        .build_hasher()
        .finish();
    1 + (random >> 33)
}
