//! The settings and steps that shrinking modifies.

use plimsoll_console::numbers::{counted, duration_ms};
use plimsoll_console::text::{and_list, text_if};
use plimsoll_engine::duration::Duration;
use plimsoll_engine::session::key;
use plimsoll_nemesis::faults::{Fault, TargetRole};
use plimsoll_nemesis::schedule::UNTIL_HEALED_MS;
use plimsoll_nemesis::schedule::script::{Action, Span, Step, flatten, is_timed};
use plimsoll_run::ResolvedRun;
use plimsoll_spec::options::{Key, Options, Overrides, Setting};
use plimsoll_spec::scenario::Scenario;

use super::steps::retain;

/// A candidate run.
#[derive(Clone, Debug)]
pub struct Case {
    pub options: Options,
    pub steps: Vec<Step>,
    pub seed: u64,
    /// The explicit options of the original run.
    pub overrides: Overrides,
}

/// The parts of an `inject` step that shrinking simplifies.
pub struct Injection<'a> {
    pub fault: &'a mut Fault,
    pub lasts: &'a mut Option<Span>,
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
            steps: self.steps.clone(),
            ..Scenario::default()
        }
    }

    /// Summarizes the size of the case.
    pub fn describe(&self) -> String {
        let options = &self.options;
        let size = if self.is_timed() {
            counted(self.fault_count() as u64, "fault")
        } else {
            counted(self.steps.len() as u64, "step")
        };
        let parts = [
            size,
            counted(options.nodes.into(), "node"),
            counted(options.partitions.into(), "partition"),
            counted(options.concurrency.into(), "client"),
        ];
        let length = format!(" for {}", duration_ms(options.time_limit.ms as f64));
        let length = text_if(self.is_timed(), length);
        format!("{}, at {} ops/s{length}", and_list(&parts), options.rate)
    }

    /// Replaces what the options imply with what the run actually used.
    pub fn adopt(&mut self, resolved: &ResolvedRun) {
        self.options.time_limit.ms = resolved.time_limit_ms;
        self.options.nodes = resolved.cluster.brokers;
        self.options.replication_factor = resolved.cluster.replication_factor;
        self.options.min_insync = Some(resolved.cluster.min_insync);
    }

    /// Returns whether the run lasts for its time limit.
    pub fn is_timed(&self) -> bool {
        is_timed(&self.steps)
    }

    /// Returns the number of `inject` steps, including those inside other steps.
    pub fn fault_count(&self) -> usize {
        let steps = flatten(&self.steps).into_iter();
        steps
            .filter(|step| matches!(step.action, Action::Inject { .. }))
            .count()
    }

    /// Returns the `inject` steps in file order.
    pub fn injections(&mut self) -> Vec<Injection<'_>> {
        injections(&mut self.steps)
    }

    /// Drops the faults whose target does not exist. A run skips such random faults, but a scenario
    /// file may not contain them.
    pub fn without_impossible_faults(mut self) -> Case {
        let replicas = usize::from(self.options.replication_factor);
        let is_possible = |index: usize| match &self.steps[index].action {
            Action::Inject { fault, .. } => {
                !matches!(fault.selector().role, TargetRole::Follower(nth) if nth >= replicas)
            }
            _ => true,
        };
        self.steps = retain(&self.steps, is_possible);
        self
    }

    /// Sets the time limit of a timed case, dropping or shortening faults that extend past it.
    pub fn with_time_limit(mut self, limit_ms: u64) -> Case {
        self.options.time_limit = Duration { ms: limit_ms };
        let is_late = |step: &Step| matches!(step.action, Action::At(ms) if ms >= limit_ms);
        if let Some(first_late) = self.steps.iter().position(is_late) {
            self.steps.truncate(first_late);
        }
        let mut at_ms = 0;
        for step in &mut self.steps {
            match &mut step.action {
                Action::At(ms) => at_ms = *ms,
                Action::Inject {
                    lasts: Some(Span::Millis(ms)),
                    ..
                } if *ms < UNTIL_HEALED_MS => *ms = (*ms).min(limit_ms - at_ms),
                _ => {}
            }
        }
        self
    }

    /// Sets the partition count. Faults that targeted a removed partition move to the first.
    pub fn with_partitions(mut self, count: u16) -> Case {
        self.options.partitions = count;
        let topic = self.options.topic.clone();
        let known: Vec<String> = (0..i32::from(count)).map(|p| key(&topic, p)).collect();
        for injection in self.injections() {
            let target = &mut injection.fault.selector_mut().partition;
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
        let is_kept = |index: usize| match &self.steps[index].action {
            Action::Inject { fault, .. } => is_among_first(&fault.selector().role, count),
            _ => true,
        };
        self.steps = retain(&self.steps, is_kept);
        self.without_impossible_faults()
    }

    /// Returns when the last fault of a timed case starts or ends, in milliseconds.
    pub fn ends_ms(&self) -> u64 {
        let mut at_ms = 0;
        let mut ends_ms = 0;
        for step in &self.steps {
            match step.action {
                Action::At(ms) => at_ms = ms,
                Action::Inject {
                    lasts: Some(Span::Millis(ms)),
                    ..
                } if ms < UNTIL_HEALED_MS => ends_ms = ends_ms.max(at_ms + ms),
                _ => {}
            }
        }
        ends_ms.max(at_ms)
    }

    /// Returns the time of each `at` step, in milliseconds.
    pub fn times_ms(&mut self) -> Vec<&mut u64> {
        let times = self
            .steps
            .iter_mut()
            .filter_map(|step| match &mut step.action {
                Action::At(ms) => Some(ms),
                _ => None,
            });
        times.collect()
    }
}

fn injections(steps: &mut [Step]) -> Vec<Injection<'_>> {
    let mut all = Vec::new();
    for step in steps {
        match &mut step.action {
            Action::Inject { fault, lasts, .. } => all.push(Injection { fault, lasts }),
            Action::ForEach(_, body)
            | Action::ForEachDependency(body)
            | Action::ForEachTopic(body)
            | Action::Meanwhile(body) => {
                all.extend(injections(body));
            }
            _ => {}
        }
    }
    all
}

/// Returns whether `role` can still be a target in a cluster of `count` brokers.
fn is_among_first(role: &TargetRole, count: u16) -> bool {
    match role {
        TargetRole::Node(name) => node_number(name).is_none_or(|number| number <= count),
        _ => true,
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
        steps: Vec::new(),
        seed: 1,
        overrides,
    };
    let system = case.scenario("").options.options().system;
    assert_eq!(system.kafka_version(), plimsoll_systems::PREVIOUS_VERSION);
}
