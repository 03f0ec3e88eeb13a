//! Builds the fault schedule, and sizes it and the run's limits from the cluster's timers.

use plimsoll_checkers::history::{FaultGoal, Requirement};
use plimsoll_checkers::stores::DEADLINE_MS;
use plimsoll_engine::session::UNTIL_STOPPED_MS;
use plimsoll_nemesis::faults::{FaultGroup, FaultKind, Plane, TargetRole};
use plimsoll_nemesis::schedule::{InstanceSchedule, Schedule, ScheduleSettings};
use plimsoll_spec::options::{Acks, Key, TIME_LIMIT_FACTOR};
use plimsoll_spec::scenario::Scenario;

use crate::context::Run;

const STREAM_FAULTS: u64 = 0x6661_756c_7473;
const MIN_ACKS_MAX: f64 = 250.0;

/// Returns the scenario's fault schedule, or a random one.
pub fn schedule(run: Run<'_>) -> Schedule {
    let open = run.spec.takes_steps().then(Scenario::default);
    let Some(scenario) = run.spec.scenario().or(open.as_ref()) else {
        return random_schedule(run);
    };
    let start_limit_ms = run.cluster.system.description.start_limit.ms;
    scenario.on_topic(&run.options.topic).schedule(
        run.options,
        start_limit_ms,
        run.cluster.dependencies.len(),
    )
}

fn random_schedule(run: Run<'_>) -> Schedule {
    let options = run.options;
    let settings = ScheduleSettings {
        kinds: options.faults.kinds.clone(),
        impairments: options.faults.impairments.clone(),
        target: options.fault_target.clone(),
        plane: options.fault_plane,
        interval_ms: options.fault_interval.ms,
        triggered: options.triggered_faults,
        end_ms: options.time_limit.ms,
        timers: run.effective.timers(),
    };
    let schedule = divide_faults(run, run.effective.seed ^ STREAM_FAULTS, settings)
        .with_request_apis(&options.faults.requests)
        .with_min_duration(min_fault_ms(run))
        .with_min_acks(min_acks(run))
        .with_wait_for_full_isr(destroys_real_data(run));
    // A run on a third-party cluster fits only a few faults, so the first of each kind is long.
    if !options.system.properties.is_fast && options.replication_factor > 1 {
        schedule.with_long_first_round()
    } else if options.fault_target == TargetRole::Leader {
        schedule.with_a_long_fault()
    } else {
        schedule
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

/// A storage fault tests nothing without recent writes, and a real cluster can take longer to
/// restart than the fault interval. This is about one second of writes.
fn min_acks(run: Run<'_>) -> u64 {
    let options = run.options;
    // Verifying a command puts the schedule behind. This keeps its faults apart all the same.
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
    if run.spec.scenario().is_some()
        || options.workload.is_external()
        || options.faults.kinds.is_empty()
    {
        return None;
    }
    let has = |kind| options.faults.kinds.contains(&kind);
    let at_leaders = options.fault_target == TargetRole::Leader && options.replication_factor > 1;
    let partitions = has(FaultKind::Partition).then_some(options.fault_plane);
    let forces_failover = |kind: &FaultKind| {
        kind.disables_node()
            && !(run.cluster.capabilities.has_virtual_time && kind.is_in(FaultGroup::Machine))
            && !kind.affects_requests()
    };
    let requires = match partitions {
        _ if !at_leaders && !instance_fault_kinds(run).is_empty() => match options.is_app() {
            true => Requirement::WorkingInstance,
            false => Requirement::InstanceFault,
        },
        _ if !at_leaders || !options.has_leaders(&run.cluster.system.description) => {
            Requirement::Fault
        }
        // A leader that still reaches the controllers keeps its partitions.
        Some(Plane::Replication) => Requirement::FailoverOrIsrShrink,
        _ if options.faults.kinds.iter().any(forces_failover) => Requirement::Failover,
        None | Some(Plane::Client) => Requirement::Fault,
        Some(_) => Requirement::Failover,
    };
    let detection_ms = options.detection_ms(run.effective.timers());
    let limit_ms = match options.time_limit.ms {
        UNTIL_STOPPED_MS => 2 * options.fault_interval.ms,
        ms => ms,
    };
    Some(FaultGoal {
        requires,
        detection_ms,
        suggested_time_limit_ms: (TIME_LIMIT_FACTOR * detection_ms).max(2 * limit_ms),
        // Triggered faults overlap, so one often finds its target down, or its trigger never fires.
        needs_each_kind: run.spec.is_set(Key::Faults) && !options.triggered_faults,
    })
}

/// Returns the kinds of random faults that target instances.
fn instance_fault_kinds(run: Run<'_>) -> Vec<FaultKind> {
    let options = run.options;
    let mut kinds = options.faults.kinds.clone();
    kinds.retain(|kind| match options.fault_target {
        _ if !options.workload.is_pipeline() => false,
        _ if kind.spares_nodes() => true,
        _ if kind.affects_links() && !run.cluster.capabilities.isolates_instances => false,
        TargetRole::App => true,
        TargetRole::Random => !kind.is_custom() && !kind.needs_node(),
        _ => false,
    });
    kinds
}

/// Returns a random schedule for the nodes and any instances.
fn divide_faults(run: Run<'_>, seed: u64, mut nodes: ScheduleSettings) -> Schedule {
    let instances = ScheduleSettings {
        kinds: instance_fault_kinds(run),
        target: TargetRole::App,
        plane: Plane::All,
        ..nodes.clone()
    };
    nodes
        .kinds
        .retain(|kind| !kind.spares_nodes() && nodes.target != TargetRole::App);
    // A request fault already involves both an instance and a broker.
    nodes
        .kinds
        .retain(|kind| !(kind.affects_requests() && instances.kinds.contains(kind)));
    let schedule = Schedule::random(seed, nodes);
    match instances.kinds.is_empty() {
        true => schedule,
        false => schedule.with_instances(InstanceSchedule::new(!seed, instances)),
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_clusters::{ResolvedSystem, resolve};
    use plimsoll_systems::Description;

    use super::*;
    use crate::simulated::Simulation;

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
                let mut faults = Simulation::new(&spec, &system, seed)
                    .unwrap()
                    .fault_schedule();
                faults.retain(|fault| fault.ends_ms() < spec.options().time_limit.ms);
                let shortest_ms = faults.iter().map(|fault| fault.lasts_ms).min();
                assert!(
                    shortest_ms > Some(detection_ms + DEADLINE_MS),
                    "{name}: {faults:?}"
                );
            }
        }
    }
}
