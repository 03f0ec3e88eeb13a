//! Resolves option layers into a validated test configuration.
//!
//! In order of precedence, a value comes from the user, the scenario, the system description, the
//! calling program's defaults, or the option's declaration.

mod derived;
mod external;
mod instances;
mod layers;
mod machines;
mod nats;
mod request_faults;
#[cfg(test)]
mod tests;

use plimsoll_nemesis::faults::{FaultKind, instance_name};

pub use self::derived::{PIPELINE_SETTLE_LIMIT_MS, TIME_LIMIT_FACTOR};
use self::layers::Layers;
use crate::scenario::{INCIDENTS, RunBounds, Scenario, leaderless};
use crate::settings::{NodeEnvironment, Options, Overrides};
use plimsoll_engine::session::Placement;
use plimsoll_engine::session::key;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_systems::Protocol;

/// The validated configuration of one run.
#[derive(Clone, Debug)]
pub struct TestConfig {
    /// The resolved value of every option.
    pub options: Options,
    /// The scenario that replaces random faults, if any.
    pub scenario: Option<Scenario>,
    /// The options that the user set, from which the replay command is rendered.
    pub overrides: Overrides,
    /// The user's options plus those from the scenario, the system description and Kafka settings.
    pub explicit: Overrides,
    /// Whether an explicit option or fault rules out falling back to `--where local`.
    pub needs_lab: bool,
}

impl TestConfig {
    /// Resolves and validates the user's options.
    ///
    /// # Errors
    /// If an option is unknown or invalid, options conflict, or a file that they name is unusable.
    pub fn resolve(overrides: &Overrides) -> Result<Self, UsageError> {
        Self::resolve_with_defaults(overrides, &Overrides::default())
    }

    /// Resolves the user's options, with `defaults` replacing the declared defaults.
    ///
    /// # Errors
    /// The same as [`Self::resolve`].
    pub fn resolve_with_defaults(
        overrides: &Overrides,
        defaults: &Overrides,
    ) -> Result<Self, UsageError> {
        let mut layers = Layers::new(overrides, defaults)?;
        external::apply(&mut layers.options, overrides)?;
        let mut scenario = layers.add_scenario()?;
        let description = layers.add_system()?;
        if let Some(reason) = layers.options.inapplicable_option(overrides) {
            return Err(UsageError(reason));
        }
        layers.options.apply_member_defaults(&layers.explicit);
        layers.add_kafka_settings(&description)?;
        layers.options.apply_pipeline_defaults(&layers.explicit);
        if let Some(scenario) = &mut scenario {
            scenario.name_partitions(&layers.options.topic);
            let is_incident = INCIDENTS.iter().any(|(name, _)| *name == scenario.name);
            if is_incident && !layers.options.has_leaders(&description) {
                leaderless::adapt(&mut scenario.steps);
            }
        }
        let mut config = Self {
            options: layers.options,
            scenario,
            overrides: overrides.clone(),
            explicit: layers.explicit,
            needs_lab: false,
        };
        if description.speaks == Protocol::Nats {
            config.resolve_nats()?;
        }
        let nodes = config.resolve_nodes()?;
        if let Some(conflict) = config.options.conflict(config.is_set("faults")) {
            return Err(UsageError(conflict));
        }
        config.resolve_instances()?;
        config.resolve_faults()?;
        config.resolve_request_faults()?;
        config.validate_machines()?;
        config.validate_scenario(nodes)?;
        config.size_limits(0);
        tracing::debug!(explicit = ?config.explicit, "resolved options");
        Ok(config)
    }

    /// Resolves an argument list.
    #[cfg(test)]
    pub(crate) fn from_args(args: &[String]) -> Result<Self, UsageError> {
        Self::resolve(&Overrides::from_args(args)?)
    }

    /// Returns whether `option` was set rather than left at its default.
    pub fn is_set(&self, option: &str) -> bool {
        self.explicit.contains(option)
    }

    /// Returns whether the run may inject a fault whose kind satisfies `predicate`.
    pub fn has_fault(&self, predicate: impl Fn(FaultKind) -> bool) -> bool {
        match &self.scenario {
            Some(scenario) => scenario.fault_kinds().into_iter().any(predicate),
            None => self.options.faults.kinds.iter().copied().any(predicate),
        }
    }

    /// Returns whether the run may partition the network.
    pub fn partitions_network(&self) -> bool {
        self.has_fault(|kind| kind == FaultKind::Partition)
    }

    /// Returns whether the run may inject clock faults.
    pub fn disturbs_clocks(&self) -> bool {
        self.has_fault(FaultKind::affects_clock)
    }

    /// Returns whether the run may inject packet faults, such as delay or loss.
    pub fn impairs_links(&self) -> bool {
        self.has_fault(FaultKind::is_impairment)
    }

    /// Raises the default time limit and fault interval if the cluster's timeouts require it.
    pub fn size_limits(&mut self, controller_failover_ms: u64) {
        if self.scenario.is_some() {
            return;
        }
        let timers = self.options.timers(controller_failover_ms);
        let detection_ms = self.options.detection_ms(timers);
        if !self.is_set("time-limit") {
            let limit = &mut self.options.time_limit.ms;
            *limit = (TIME_LIMIT_FACTOR * detection_ms).max(*limit);
        }
        if !self.is_set("fault-interval") {
            let interval = &mut self.options.fault_interval.ms;
            *interval = detection_ms.max(*interval);
        }
    }

    /// Checks the scenario against the cluster. Node names are checked only if `nodes` is given.
    ///
    /// # Errors
    /// If the scenario refers to a missing node or partition, or a fault starts after the time limit.
    pub fn validate_scenario(&self, nodes: Option<Vec<String>>) -> Result<(), UsageError> {
        let Some(scenario) = &self.scenario else {
            return Ok(());
        };
        let options = &self.options;
        let bounds = RunBounds {
            nodes,
            instances: (1..=options.instance_count().unwrap_or(0))
                .map(instance_name)
                .collect(),
            partitions: (0..i32::from(options.partitions))
                .map(|partition| key(&options.topic, partition))
                .collect(),
            replication_factor: options.replication_factor,
            time_limit_ms: options.time_limit.ms,
        };
        scenario
            .bounds_error(&bounds)
            .map(UsageError)
            .map_or(Ok(()), Err)
    }

    /// Returns the node names. An attached cluster has none until it is discovered, so it gets a
    /// provisional node count.
    fn resolve_nodes(&mut self) -> Result<Option<Vec<String>>, UsageError> {
        if !self.options.system.is_attached() {
            return Ok(Some(self.layout().names()));
        }
        let options = &mut self.options;
        if !self.explicit.contains("nodes") {
            options.nodes = options.replication_factor.max(2 * options.lost_nodes + 1);
        }
        if self.explicit.contains("clients") && options.clients != Placement::Everywhere {
            return Err(usage_error(
                "clients run outside a compose cluster and cannot be pinned; remove --clients",
            ));
        }
        options.clients = Placement::Everywhere;
        Ok(None)
    }

    /// Drops default faults that the environment does not support, and rejects scripted ones.
    fn resolve_faults(&mut self) -> Result<(), UsageError> {
        let scripted: Vec<FaultKind> = self
            .scenario
            .iter()
            .flat_map(Scenario::fault_kinds)
            .collect();
        let affect_network = |kinds: &[FaultKind]| kinds.iter().any(|kind| kind.affects_links());
        if self.options.environment == NodeEnvironment::Local {
            self.options.faults.remove_network_faults();
            if affect_network(&scripted) {
                return Err(usage_error(
                    "this scenario has network faults, which require --where lab",
                ));
            }
        }
        if self.options.simulate && self.has_fault(FaultKind::is_custom) {
            return Err(usage_error(
                "custom faults cannot be simulated; remove --simulate",
            ));
        }
        self.needs_lab = affect_network(&scripted)
            || self.is_set("faults") && affect_network(&self.options.faults.kinds)
            || ["where", "fabric", "cut-with", "app-forward"]
                .iter()
                .any(|name| self.is_set(name));
        Ok(())
    }
}
