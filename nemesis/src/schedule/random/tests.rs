//! Tests of random faults and of the steps that inject them.

use super::nodes::{MAX_CONCURRENT_FAULTS, NodeFaults, TimedFault};
use super::{LongFaults, RandomScenario, RandomSettings};
use crate::faults::{FaultGroup, FaultKind, Plane, TargetRole, Trigger, TriggerEvent};
use crate::schedule::script::{Action, Condition, Step, is_timed};
use crate::schedule::timers::Timers;

fn settings() -> RandomSettings {
    RandomSettings {
        kinds: [FaultGroup::Process.kinds(), FaultGroup::Network.kinds()].concat(),
        interval_ms: 5000,
        end_ms: 30_000,
        timers: Timers {
            session_timeout_ms: 1500,
            replica_lag_time_max_ms: 2000,
        },
        ..RandomSettings::default()
    }
}

fn all(seed: u64, settings: RandomSettings) -> Vec<TimedFault> {
    NodeFaults::new(seed, settings).collect()
}

fn with_instances(seed: u64) -> RandomScenario {
    let instances = RandomSettings {
        kinds: vec![
            FaultKind::Pause,
            FaultKind::Kill,
            FaultKind::Partition,
            FaultKind::Rescale,
        ],
        target: TargetRole::App,
        end_ms: 120_000,
        ..settings()
    };
    RandomScenario {
        seed,
        nodes: settings(),
        instances,
    }
}

#[test]
fn the_same_seed_gives_the_same_faults() {
    assert_eq!(all(7, settings()), all(7, settings()));
    assert_ne!(all(7, settings()), all(8, settings()));
}

#[test]
fn thirty_seconds_contain_several_disjoint_faults() {
    for seed in 0..200 {
        let faults = all(seed, settings());
        assert!(
            (3..=10).contains(&faults.len()),
            "seed {seed}: {} faults",
            faults.len()
        );
        assert!(faults.iter().all(|f| f.ends_ms() <= 30_000));
        assert!(faults.windows(2).all(|w| w[0].ends_ms() < w[1].at_ms));
    }
}

#[test]
fn durations_fall_on_both_sides_of_the_timeout() {
    let mut replication = settings();
    replication.kinds = vec![FaultKind::Partition];
    replication.plane = Plane::Replication;
    let durations: std::collections::BTreeSet<u64> = (0..20)
        .flat_map(|seed| all(seed, replication.clone()))
        .map(|f| f.lasts_ms)
        .collect();
    for expected in [600, 2400, 6000] {
        assert!(durations.contains(&expected), "{durations:?}");
    }
}

#[test]
fn every_kind_occurs_before_any_repeats() {
    let many = RandomSettings {
        end_ms: 300_000,
        ..settings()
    };
    let kinds: Vec<_> = all(5, many).iter().map(|p| p.fault.kind()).collect();
    assert!(kinds.len() >= 2 * settings().kinds.len());
    for round in kinds.chunks_exact(settings().kinds.len()) {
        let distinct: std::collections::BTreeSet<_> = round.iter().collect();
        assert_eq!(distinct.len(), settings().kinds.len(), "{round:?}");
    }
}

#[test]
fn long_faults_outlast_the_session_timeout_on_every_seed() {
    for seed in 0..200 {
        let durations = |long_faults| {
            let settings = RandomSettings {
                long_faults,
                ..settings()
            };
            NodeFaults::new(seed, settings).map(|timed| timed.lasts_ms)
        };
        assert!(durations(LongFaults::AtLeastOne).any(|ms| ms >= 3000));
        assert!(durations(LongFaults::FirstRound).take(3).eq([3000; 3]));
    }
}

#[test]
fn no_kinds_means_no_faults() {
    let none = RandomSettings {
        kinds: Vec::new(),
        ..settings()
    };
    assert!(all(1, none).is_empty());
}

#[test]
fn steps_round_trip_through_json() {
    let steps = with_instances(3).list_steps(1000).expect("few steps");
    let text = serde_json::to_string(&steps).expect("serializable");
    let read: Vec<Step> = serde_json::from_str(&text).expect("valid JSON");
    assert_eq!(read, steps);
}

#[test]
fn faults_on_instances_alone_still_make_a_timed_scenario() {
    let mut scenario = with_instances(3);
    scenario.nodes.kinds.clear();
    assert!(is_timed(&scenario.list_steps(1000).expect("few steps")));
}

#[test]
fn an_endless_scenario_has_steps_but_no_list() {
    let mut scenario = with_instances(3);
    scenario.nodes.end_ms = 1 << 39;
    assert_eq!(scenario.node_steps().take(5000).count(), 5000);
    assert_eq!(scenario.list_steps(1000), None);
}

#[test]
fn triggered_faults_overlap_and_use_every_event() {
    let triggered = RandomSettings {
        triggered: true,
        end_ms: 120_000,
        ..settings()
    };
    let faults = all(3, triggered);
    assert!(
        faults
            .windows(2)
            .any(|pair| pair[0].ends_ms() > pair[1].at_ms)
    );
    let at_once = |at_ms| {
        let active = faults
            .iter()
            .filter(|planned| planned.at_ms <= at_ms && at_ms < planned.ends_ms());
        active.count()
    };
    assert!(
        faults
            .iter()
            .all(|planned| at_once(planned.at_ms) <= MAX_CONCURRENT_FAULTS)
    );
    for event in TriggerEvent::ALL {
        let uses_event =
            |trigger: Option<Trigger>| trigger.is_some_and(|trigger| trigger.event == event);
        assert!(
            faults
                .iter()
                .any(|planned| uses_event(planned.fault.selector().trigger))
        );
    }
}

#[test]
fn instance_faults_start_with_crashes_and_cover_every_kind() {
    for seed in 0..50 {
        let (mut names, mut takeovers) = (Vec::new(), 0);
        for step in with_instances(seed).instance_steps() {
            match step.action {
                Action::Inject { fault, .. } => names.push(fault.name()),
                Action::Wait(wait) if matches!(wait.condition, Condition::Takeover { .. }) => {
                    takeovers += 1;
                }
                Action::Wait(_) if names.len() == 7 => break,
                _ => {}
            }
        }
        names[2..].sort_unstable();
        assert_eq!(
            names,
            [
                "kill",
                "kill",
                "kill",
                "partition",
                "pause",
                "rescale",
                "shutdown"
            ]
        );
        assert_eq!(takeovers, 3);
    }
}
