//! Merges the sources of option values, from the highest precedence to the lowest.

use plimsoll_broker::core::metadata::configs::KEYS;
use plimsoll_broker::server::BrokerSetting;
use plimsoll_engine::system::Sites;
use plimsoll_engine::usage::{UsageError, unsupported, usage_error};
use plimsoll_systems::{Description, Protocol};
use plimsoll_workloads::{PipelineKind, WorkloadChoice};

use crate::capabilities::Capabilities;
use crate::options::config_names::suggestion;
use crate::options::{Flush, Key, Options, Overrides, Setting, SettingError, equivalent_option};
use crate::scenario::{self, Scenario};

/// Scenario options that a discovered cluster determines. The steps adapt to the cluster instead.
const DISCOVERED: [Key; 5] = [
    Key::Sites,
    Key::Nodes,
    Key::Controllers,
    Key::BrokerSessionTimeout,
    Key::ReplicaLagTimeMax,
];
/// Scenarios set these so that Kafka reaches a state. Their faults also work without them.
const OPTIONAL_IN_SCENARIOS: [Key; 4] = [
    Key::MinInsync,
    Key::BrokerSessionTimeout,
    Key::ReplicaLagTimeMax,
    Key::TornWrites,
];
const GROUP: WorkloadChoice = WorkloadChoice::Pipeline(PipelineKind::Group);

/// The result of merging the sources so far.
pub(super) struct Layers<'a> {
    pub options: Options,
    pub explicit: Overrides,
    given: &'a Overrides,
    from_scenario: Overrides,
    /// The replacements of declared defaults.
    defaults: Overrides,
}

impl<'a> Layers<'a> {
    pub fn new(given: &'a Overrides) -> Self {
        let explicit = given.clone().with_implied_nodes();
        Self {
            options: explicit.options(),
            explicit,
            given,
            from_scenario: Overrides::default(),
            defaults: Overrides::default(),
        }
    }

    /// Loads the scenario, if there is one, and applies its options.
    pub fn add_scenario(&mut self, cluster: &Capabilities) -> Result<Option<Scenario>, UsageError> {
        let Some(path) = &self.options.scenario else {
            return Ok(None);
        };
        let mut scenario = scenario::find(path, &self.options)?;
        scenario.adjust_expectation(self.given);
        if cluster.is_discovered && !scenario.is_timed() {
            scenario.options = scenario.options.without(&DISCOVERED);
        }
        // A scenario's `simulate` is the default only for the built-in broker and workloads.
        if !self.options.system.properties.can_be_simulated
            || self.options.workload.properties().is_supplied
        {
            scenario.options = scenario.options.without(&[Key::Simulate]);
        }
        // An application brings its own consumer group.
        if self.options.names_application() && scenario.options.options().workload == GROUP {
            scenario.options = scenario.options.without(&[Key::Workload]);
        }
        // If the user gives `sites`, drop the scenario's, along with the node counts that they
        // would imply.
        let replaced = Vec::from_iter(self.given.first_of(&[Key::Sites]));
        let options = scenario.options.clone().without(&replaced);
        self.add(&options.clone().with_implied_nodes());
        self.from_scenario = options;
        // The figures of a scenario must predict production, so it keeps the default timers.
        self.add(&Overrides::default().with(Setting::DefaultTimers(true)));
        Ok(Some(scenario))
    }

    /// Chooses the workload that the other options imply, unless one is set.
    pub fn imply_workload(&mut self, description: &Description) {
        let implied = self.options.implied_workload(description.speaks);
        self.add(&implied.map(Setting::Workload).into_iter().collect());
    }

    /// Refuses the first option that `subject` does not support, unless it has its default value.
    pub fn refuse(&self, subject: &str, refused: &[(Key, &str)]) -> anyhow::Result<()> {
        let defaults = self.defaults.options();
        let is_changed = |key: Key| {
            let source = if OPTIONAL_IN_SCENARIOS.contains(&key) {
                self.given
            } else {
                &self.explicit
            };
            source
                .get(key)
                .is_some_and(|setting| defaults.get(key).as_ref() != Some(setting))
        };
        let Some(&(key, reason)) = refused.iter().find(|(key, _)| is_changed(*key)) else {
            return Ok(());
        };
        let refusal = format!("{key} does not apply to {subject}: {reason}");
        if self.from_scenario.contains(key) && !self.given.contains(key) {
            return Err(unsupported(format!(
                "the scenario sets {key}, and {refusal}"
            )));
        }
        Err(unsupported(refusal))
    }

    /// Applies the restrictions and the options of the system description.
    pub fn add_system(&mut self, description: &Description) -> anyhow::Result<()> {
        let system = self.options.system.to_string();
        let invalid =
            |reason: SettingError| UsageError(format!("the description of {system}: {reason}"));
        let refused = description
            .unsupported
            .iter()
            .map(|(name, reason)| Ok((name.parse()?, reason.as_str())));
        let refused: Vec<_> = refused.collect::<Result<_, _>>().map_err(invalid)?;
        self.refuse(&system, &refused)?;
        self.refuse(&system, &unread_by_store(description))?;
        let options = description
            .options
            .iter()
            .map(|(name, text)| Setting::parse(name, text));
        let options: Overrides = options.collect::<Result<_, _>>().map_err(invalid)?;
        // A description may shorten timers, which `default-timers` undoes.
        let restored = Vec::from_iter(self.options.timer_defaults().iter().map(Setting::key));
        self.add(&options.without(&restored));
        // Only the built-in broker has a Raft mode with a minimum of its own.
        if self.options.mode.properties.uses_consensus && description.speaks != Protocol::Kafka {
            self.options.min_insync = Some(self.options.replication_factor / 2 + 1);
        }
        Ok(())
    }

    /// Replaces declared defaults.
    pub fn add_defaults(&mut self, defaults: &Overrides) {
        let unset = defaults
            .iter()
            .filter(|setting| !self.explicit.contains(setting.key()));
        unset.for_each(|setting| self.options.set(setting.clone()));
        self.defaults = std::mem::take(&mut self.defaults).with_all(defaults);
    }

    /// Replaces the default replication factor by the one that a list of sites implies.
    pub fn add_site_defaults(&mut self) {
        let sites = self.options.sites.as_ref();
        let factor = sites.and_then(Sites::replication_factor);
        self.add_defaults(&factor.map(Setting::ReplicationFactor).into_iter().collect());
    }

    /// Validates the broker, topic and client settings, and applies the options that they imply.
    pub fn add_kafka_settings(&mut self, description: &Description) -> Result<(), UsageError> {
        for setting in implied_options(&self.options, self.given)?.iter() {
            self.set(setting);
        }
        check_topic_config(&self.options)?;
        self.options
            .apply_client_config(self.given, &self.explicit)
            .map_err(|reason| UsageError(format!("--client-config: {reason}")))?;
        if is_compacted(&self.options) {
            self.options.require_keys()?;
        }
        check_broker_config(&self.options, description)
    }

    /// Applies the options in `layer` that no earlier source has set.
    fn add(&mut self, layer: &Overrides) {
        for setting in layer.iter() {
            if !self.explicit.contains(setting.key()) {
                self.set(setting);
            }
        }
    }

    fn set(&mut self, setting: &Setting) {
        self.explicit.set(setting.clone());
        self.options.set(setting.clone());
    }
}

/// Returns the options that `--broker-config` and `--topic-config` imply. A topic setting overrides
/// the broker's default, as in Kafka. Neither may contradict an option that is `given`.
fn implied_options(options: &Options, given: &Overrides) -> Result<Overrides, UsageError> {
    let mut implied = Overrides::default();
    for (source, config) in [
        (Key::BrokerConfig, &options.broker_config),
        (Key::TopicConfig, &options.topic_config),
    ] {
        for (name, text) in config.iter() {
            let Some(key) = equivalent_option(name) else {
                continue;
            };
            let setting = key.parse(&match key {
                Key::BrokerSessionTimeout | Key::ReplicaLagTimeMax => format!("{text}ms"),
                Key::Flush => Flush::from_interval(text).to_string(),
                _ => text.to_lowercase(),
            });
            let setting = setting
                .map_err(|reason| UsageError(format!("{source} {name}={text}: {reason}")))?;
            if let Some(other) = given.get(key).filter(|other| **other != setting) {
                return Err(UsageError(format!(
                    "{source} {name}={text} conflicts with {key}={}; remove one of them",
                    other.text()
                )));
            }
            implied.set(setting);
        }
    }
    Ok(implied)
}

fn is_compacted(options: &Options) -> bool {
    let settings = options.topic_config.iter();
    let cleanup = settings
        .filter(|(name, _)| *name == "cleanup.policy")
        .last();
    cleanup.is_some_and(|(_, list)| list.split(',').any(|policy| policy.trim() == "compact"))
}

/// Checks the built-in broker's topic settings here, because a simulated run has no preflight step.
fn check_topic_config(options: &Options) -> Result<(), UsageError> {
    if !options.system.properties.has_known_settings {
        return Ok(());
    }
    let known = || KEYS.iter().map(|key| key.name);
    for (name, _) in options.topic_config.iter() {
        if known().all(|known| known != name) {
            return Err(UsageError(format!(
                "--topic-config: the built-in broker does not support {name}{}; use --system kafka, or see docs/reference/broker.md",
                suggestion(name, known())
            )));
        }
    }
    Ok(())
}

fn check_broker_config(options: &Options, description: &Description) -> Result<(), UsageError> {
    if options.system.properties.has_known_settings {
        for (name, value) in options.broker_config.iter() {
            BrokerSetting::parse(name, value)
                .map_err(|reason| UsageError(format!("--broker-config: {reason}")))?;
        }
    }
    if options.broker_config.is_empty() || description.uses("broker_config") {
        return Ok(());
    }
    Err(usage_error(
        "--broker-config requires a {broker_config} placeholder in the system description",
    ))
}

/// Returns the options of which the description of a key-value store makes no use, each with a hint.
fn unread_by_store(description: &Description) -> Vec<(Key, &'static str)> {
    let mut unread = Vec::new();
    if description.speaks.store().is_none() {
        return unread;
    }
    let reads = |names: &[&str]| names.iter().any(|name| description.uses(name));
    if !reads(&["flush", "flush_batch"]) {
        let hint = "use its own setting, as in --system redis:fsync=always (see docs/reference/systems.md)";
        unread.push((Key::Flush, hint));
    }
    if description.controller.is_none() && !reads(&["roles", "controllers", "quorum"]) {
        let hint = "its description has no command for a dedicated controller";
        unread.push((Key::Controllers, hint));
    }
    unread
}
