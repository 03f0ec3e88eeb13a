//! Chooses the steps of a run. Without a scenario, they are generated from the seed and the cluster's timers.

use plimsoll_checkers::history::{FaultGoal, Requirement};
use plimsoll_checkers::key_value::DEADLINE_MS;
use plimsoll_engine::session::UNTIL_STOPPED_MS;
use plimsoll_nemesis::faults::{FaultGroup, FaultKind, Plane, TargetRole};
use plimsoll_nemesis::schedule::script::Step;
use plimsoll_nemesis::schedule::{LongFaults, RandomScenario, RandomSettings, Script, StepSource};
use plimsoll_spec::options::{Acks, Key, TIME_LIMIT_FACTOR};

use crate::context::Run;
use crate::unroll::unroll;

const STREAM_FAULTS: u64 = 0x6661_756c_7473;
const MIN_ACKS_MAX: f64 = 250.0;

/// Returns the steps that the session runs.
pub fn script(run: Run<'_>) -> Script {
    let description = &run.cluster.system.description;
    Script {
        source: match step_source(run) {
            StepSource::Listed(steps) if run.options.names_application() => {
                StepSource::Listed(unroll(run, steps))
            }
            source => source,
        },
        // A step's duration refers to the configured timers, without an allowance for controller failover.
        timers: run.options.timers(0),
        client_delay_ms: run.options.client_delay_ms(description),
        metadata_age_ms: run.options.client_behavior(description).metadata_age_ms,
        start_limit_ms: description.start_limit.ms,
    }
}

fn step_source(run: Run<'_>) -> StepSource {
    match &run.effective.scenario {
        Some(scenario) => StepSource::Listed(scenario.on_topic(&run.options.topic).steps),
        None if run.spec.takes_steps() => StepSource::Caller,
        None => StepSource::Generated(Box::new(random_scenario(run))),
    }
}

/// Lists the steps of `run`, unless a caller sends them or `count_max` or more would be generated.
pub fn list_steps(run: Run<'_>, count_max: usize) -> Option<Vec<Step>> {
    match step_source(run) {
        StepSource::Listed(steps) => Some(steps),
        StepSource::Generated(scenario) => scenario.list_steps(count_max),
        StepSource::Caller => None,
    }
}

fn random_scenario(run: Run<'_>) -> RandomScenario {
    let options = run.options;
    let instance_kinds = instance_fault_kinds(run);
    let nodes = RandomSettings {
        kinds: node_fault_kinds(run, &instance_kinds),
        impairments: options.faults.impairments.clone(),
        requests: options.faults.requests.clone(),
        target: options.fault_target.clone(),
        plane: options.fault_plane,
        interval_ms: options.fault_interval.ms,
        end_ms: options.time_limit.ms,
        timers: run.effective.timers(),
        triggered: options.triggered_faults,
        long_faults: long_faults(run),
        min_duration_ms: min_fault_ms(run),
        min_acks: min_acks(run),
        waits_for_full_isr: destroys_real_data(run),
    };
    let instances = RandomSettings {
        kinds: instance_kinds,
        target: TargetRole::App,
        plane: Plane::All,
        ..nodes.clone()
    };
    RandomScenario {
        seed: run.effective.seed ^ STREAM_FAULTS,
        nodes,
        instances,
    }
}

fn long_faults(run: Run<'_>) -> LongFaults {
    let options = run.options;
    // A run on a third-party cluster fits only a few faults, so the first of each kind is long.
    if !options.system.properties.is_fast && options.replication_factor > 1 {
        LongFaults::FirstRound
    } else if options.fault_target == TargetRole::Leader {
        LongFaults::AtLeastOne
    } else {
        LongFaults::ByChance
    }
}

/// A fault on a third-party key-value store lasts until operations that were invoked after its
/// detection have had time to miss their deadline. The built-in store keeps its short faults, which
/// search for bugs on both sides of each timeout.
fn min_fault_ms(run: Run<'_>) -> u64 {
    match run.cluster.system.description.speaks.store() {
        Some(_) => run.effective.timers().session_timeout_ms + 2 * DEADLINE_MS,
        None => 0,
    }
}

/// Returns the number of writes that must be acknowledged between one random fault and the next. A
/// storage fault tests nothing without recent writes, and a real cluster can take longer to restart
/// than the fault interval.
/// With storage faults, the result is about one second of writes.
fn min_acks(run: Run<'_>) -> u64 {
    let options = run.options;
    // On a shared cluster, verifying a fault's command is slow, so faults fall behind schedule.
    // Waiting for writes keeps them from running back to back.
    if run.cluster.capabilities.is_shared && options.acks != Acks::None {
        return (options.rate * options.fault_interval.ms as f64 / 4000.0) as u64;
    }
    if destroys_real_data(run) && options.acks != Acks::None {
        (options.rate / 2.0).clamp(1.0, MIN_ACKS_MAX) as u64
    } else {
        0
    }
}

fn destroys_real_data(run: Run<'_>) -> bool {
    let destroys = |kind: FaultKind| kind.affects_storage() || kind == FaultKind::Recreate;
    !run.cluster.capabilities.has_virtual_time && run.effective.faults().any(destroys)
}

/// Returns the effect that random faults must have for the run to be conclusive.
pub fn fault_goal(run: Run<'_>) -> Option<FaultGoal> {
    let options = run.options;
    if run.effective.is_watching() && !run.spec.is_set(Key::Faults) {
        return Some(FaultGoal {
            requires: Requirement::Change,
            detection_ms: 0,
            suggested_time_limit_ms: 0,
            needs_each_kind: false,
        });
    }
    if run.spec.scenario().is_some() || options.faults.kinds.is_empty() {
        return None;
    }
    let detection_ms = options.detection_ms(run.effective.timers());
    let limit_ms = match options.time_limit.ms {
        UNTIL_STOPPED_MS => 2 * options.fault_interval.ms,
        ms => ms,
    };
    Some(FaultGoal {
        requires: requirement(run),
        detection_ms,
        suggested_time_limit_ms: (TIME_LIMIT_FACTOR * detection_ms).max(2 * limit_ms),
        // Triggered faults overlap, so one often finds its target down, or its trigger never fires.
        needs_each_kind: run.spec.is_set(Key::Faults) && !options.triggered_faults,
    })
}

/// Returns the strongest effect that the random faults can be expected to have.
fn requirement(run: Run<'_>) -> Requirement {
    let options = run.options;
    let at_leaders = options.fault_target == TargetRole::Leader && options.replication_factor > 1;
    if !at_leaders && !instance_fault_kinds(run).is_empty() {
        return if options.workload.properties().reports_progress {
            Requirement::WorkingInstance
        } else {
            Requirement::InstanceFault
        };
    }
    if !at_leaders || !options.has_leaders(&run.cluster.system.description) {
        return Requirement::Fault;
    }
    let has_partitions = options.faults.kinds.contains(&FaultKind::Partition);
    // A leader that still reaches the controllers keeps its partitions.
    if has_partitions && options.fault_plane == Plane::Replication {
        return Requirement::FailoverOrIsrShrink;
    }
    let forces_failover = |kind: &FaultKind| {
        kind.disables_node()
            && !(run.cluster.capabilities.has_virtual_time && kind.is_in(FaultGroup::Machine))
            && !kind.affects_requests()
    };
    let isolates_leaders = has_partitions && options.fault_plane != Plane::Client;
    if isolates_leaders || options.faults.kinds.iter().any(forces_failover) {
        Requirement::Failover
    } else {
        Requirement::Fault
    }
}

/// Returns the kinds of random faults that target instances.
fn instance_fault_kinds(run: Run<'_>) -> Vec<FaultKind> {
    if !run.options.workload.properties().has_instance_faults {
        return Vec::new();
    }
    let kinds = run.options.faults.kinds.iter().copied();
    kinds.filter(|kind| targets_instances(run, *kind)).collect()
}

fn targets_instances(run: Run<'_>, kind: FaultKind) -> bool {
    if kind.spares_nodes() {
        return true;
    }
    if kind.affects_links() && !run.cluster.capabilities.isolates_instances {
        return false;
    }
    match run.options.fault_target {
        TargetRole::App => true,
        TargetRole::Random => !kind.is_custom() && !kind.needs_node(),
        _ => false,
    }
}

/// Returns the kinds of random faults that target nodes.
fn node_fault_kinds(run: Run<'_>, instance_kinds: &[FaultKind]) -> Vec<FaultKind> {
    if run.options.fault_target == TargetRole::App {
        return Vec::new();
    }
    let mut kinds = run.options.faults.kinds.clone();
    kinds.retain(|kind| !kind.spares_nodes());
    // A request fault already involves both an instance and a broker.
    kinds.retain(|kind| !(kind.affects_requests() && instance_kinds.contains(kind)));
    kinds
}

#[cfg(test)]
mod tests {
    use plimsoll_clusters::{ResolvedSystem, resolve};
    use plimsoll_nemesis::schedule::script::{Action, Span};
    use plimsoll_systems::Description;

    use super::*;
    use crate::simulated::Simulation;

    /// Returns the duration of the shortest fault that the time limit does not cut.
    fn shortest_fault_ms(steps: &[Step], time_limit_ms: u64) -> Option<u64> {
        let (mut at_ms, mut durations) = (0, Vec::new());
        for step in steps {
            match step.action {
                Action::At(ms) => at_ms = ms,
                Action::Inject {
                    lasts: Some(Span::Millis(ms)),
                    ..
                } if at_ms + ms < time_limit_ms => durations.push(ms),
                _ => {}
            }
        }
        durations.into_iter().min()
    }

    #[test]
    fn faults_on_third_party_stores_outlast_failure_detection_and_the_deadline() {
        let mut system =
            ResolvedSystem::find(&Default::default(), None).expect("the built-in system");
        for (name, detection_ms) in [
            ("zookeeper", 2000),
            ("etcd", 2000),
            ("redis", 1500),
            ("postgresql", 1500),
            ("cassandra", 19_000),
        ] {
            let spec = resolve(&format!("system={name}").parse().unwrap()).expect("valid options");
            system.description = Description::built_in(name).expect("a description");
            for seed in 0..50 {
                let steps = Simulation::new(&spec, &system, seed).unwrap().steps();
                let shortest_ms = shortest_fault_ms(&steps, spec.options().time_limit.ms);
                assert!(
                    shortest_ms > Some(detection_ms + DEADLINE_MS),
                    "{name}: {steps:?}"
                );
            }
        }
    }
}
