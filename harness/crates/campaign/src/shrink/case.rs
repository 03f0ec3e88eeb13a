//! The settings and fault schedule that shrinking modifies.

use plimsoll_engine::duration::Duration;
use plimsoll_engine::session::key;
use plimsoll_nemesis::faults::TargetRole;
use plimsoll_nemesis::schedule::PlannedFault;
use plimsoll_nemesis::schedule::script::Step;
use plimsoll_report::numbers::counted;
use plimsoll_report::text::{join, text_if};
use plimsoll_run::ResolvedRun;
use plimsoll_spec::options::{Key, Options, Overrides, Setting};
use plimsoll_spec::scenario::Scenario;

/// A candidate run.
#[derive(Clone, Debug)]
pub struct Case {
    pub options: Options,
    pub faults: Vec<PlannedFault>,
    /// The steps, if the faults have no fixed times.
    pub steps: Vec<Step>,
    pub seed: u64,
    /// The explicit options of the original run.
    pub overrides: Overrides,
}

/// Options that configure random faults or apply only to the original run.
const EXCLUDED_OPTIONS: [Key; 11] = [
    Key::Seed,
    Key::Out,
    Key::Format,
    Key::Simulate,
    Key::Scenario,
    Key::Faults,
    Key::FaultInterval,
    Key::FaultTarget,
    Key::FaultPlane,
    Key::TriggeredFaults,
    Key::StopOnViolation,
];

impl Case {
    /// Returns the scenario that repeats this run without any further option.
    pub fn scenario(&self, title: &str) -> Scenario {
        let options = &self.options;
        let sizes = [
            Setting::Nodes(options.nodes),
            Setting::ReplicationFactor(options.replication_factor),
            Setting::MinInsync(options.min_insync()),
            Setting::Partitions(options.partitions),
            Setting::Concurrency(options.concurrency),
            Setting::Rate(options.rate),
            Setting::TimeLimit(options.time_limit),
            Setting::Seed(self.seed),
        ];
        let mut overrides = self
            .overrides
            .clone()
            .without(&EXCLUDED_OPTIONS)
            .with_all(&sizes.into_iter().collect());
        if options.simulate {
            overrides.set(Setting::Simulate(true));
        }
        // An upgrade step may have implied the version, and shrinking can remove that step.
        if options.system.names_version() {
            overrides.set(Setting::System(options.system.clone()));
        }
        Scenario {
            title: title.to_owned(),
            minimized: true,
            options: overrides,
            faults: self.faults.clone(),
            steps: self.steps.clone(),
            ..Scenario::default()
        }
    }

    /// Summarizes the size of the case.
    pub fn describe(&self) -> String {
        let options = &self.options;
        let parts = [
            match self.steps.len() {
                0 => counted(self.faults.len() as u64, "fault"),
                steps => counted(steps as u64, "step"),
            },
            counted(options.nodes.into(), "node"),
            counted(options.partitions.into(), "partition"),
            counted(options.concurrency.into(), "client"),
            format!("{} ops/s", options.rate),
            text_if(self.steps.is_empty(), options.time_limit.to_string()),
        ];
        join(parts, ", ")
    }

    /// Replaces what the options imply with what the run actually used.
    pub fn adopt(&mut self, resolved: &ResolvedRun) {
        self.options.time_limit.ms = resolved.time_limit_ms;
        self.options.nodes = resolved.cluster.brokers;
        self.options.replication_factor = resolved.cluster.replication_factor;
        self.options.min_insync = Some(resolved.cluster.min_insync);
    }

    /// Drops random faults that the run had to skip, because a scenario may not contain them.
    pub fn without_impossible_faults(mut self) -> Case {
        let replicas = usize::from(self.options.replication_factor);
        self.faults.retain(|planned| {
            let lacks_target =
                matches!(planned.fault.selector().role, TargetRole::Follower(nth) if nth >= replicas);
            planned.at_ms < self.options.time_limit.ms && !lacks_target
        });
        self
    }

    /// Sets the time limit, dropping or shortening faults that extend past it.
    pub fn with_time_limit(mut self, ms: u64) -> Case {
        self.options.time_limit = Duration { ms };
        self.faults.retain(|fault| fault.at_ms < ms);
        for fault in self.faults.iter_mut().filter(|fault| !fault.is_forever()) {
            fault.lasts_ms = fault.lasts_ms.min(ms - fault.at_ms);
        }
        self
    }

    /// Sets the partition count. Faults that targeted a removed partition move to the first.
    pub fn with_partitions(mut self, count: u16) -> Case {
        self.options.partitions = count;
        let topic = self.options.topic.clone();
        let known: Vec<String> = (0..i32::from(count)).map(|p| key(&topic, p)).collect();
        for fault in &mut self.faults {
            let target = &mut fault.fault.selector_mut().partition;
            if target.as_ref().is_some_and(|name| !known.contains(name)) {
                *target = known.first().cloned();
            }
        }
        self
    }

    /// Sets the node count, dropping faults that targeted a removed node.
    pub fn with_nodes(mut self, count: u16) -> Case {
        self.options.nodes = count;
        self.options.replication_factor = self.options.replication_factor.min(count);
        let min_insync = self
            .options
            .min_insync()
            .min(self.options.replication_factor);
        self.options.min_insync = Some(min_insync);
        self.faults
            .retain(|fault| match &fault.fault.selector().role {
                TargetRole::Node(name) => node_number(name).is_none_or(|number| number <= count),
                TargetRole::Follower(nth) => *nth < usize::from(self.options.replication_factor),
                _ => true,
            });
        self
    }

    /// Returns the time of the last fault event, in milliseconds.
    pub fn ends_ms(&self) -> u64 {
        let faults = self.faults.iter();
        let ends = faults.map(|fault| match fault.is_forever() {
            true => fault.at_ms,
            false => fault.ends_ms(),
        });
        ends.max().unwrap_or(0)
    }
}

/// Returns the number in a node name, such as 2 for `n2`.
fn node_number(name: &str) -> Option<u16> {
    name.strip_prefix('n')?.parse().ok()
}

#[cfg(test)]
#[test]
fn a_case_that_loses_its_upgrade_starts_on_the_same_version() {
    let overrides: Overrides = "scenario=rolling-upgrade system=kafka".parse().unwrap();
    let spec = plimsoll_clusters::resolve(&overrides).unwrap();
    let case = Case {
        options: spec.options().clone(),
        faults: Vec::new(),
        steps: Vec::new(),
        seed: 1,
        overrides,
    };
    let system = case.scenario("").options.options().system;
    assert_eq!(system.kafka_version(), plimsoll_systems::PREVIOUS_VERSION);
}
