//! Tests of random schedules and their mutations.

use super::planned::PlannedFault;
use super::random::{MAX_CONCURRENT_FAULTS, ScheduleSettings};
use super::source::Schedule;
use super::timers::Timers;
use crate::faults::{FaultGroup, FaultKind, Plane, TargetRole, Trigger, TriggerEvent};

fn settings() -> ScheduleSettings {
    ScheduleSettings {
        kinds: [FaultGroup::Process.kinds(), FaultGroup::Network.kinds()].concat(),
        impairments: Vec::new(),
        target: TargetRole::Random,
        plane: Plane::All,
        interval_ms: 5000,
        triggered: false,
        end_ms: 30_000,
        timers: Timers {
            session_timeout_ms: 1500,
            replica_lag_time_max_ms: 2000,
        },
    }
}

fn all(seed: u64, settings: ScheduleSettings) -> Vec<PlannedFault> {
    let mut schedule = Schedule::random(seed, settings);
    std::iter::from_fn(|| schedule.next_fault()).collect()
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
    let many = ScheduleSettings {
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
    let durations =
        |mut schedule: Schedule| std::iter::from_fn(move || Some(schedule.next_fault()?.lasts_ms));
    for seed in 0..200 {
        let schedule = || Schedule::random(seed, settings());
        assert!(durations(schedule().with_a_long_fault()).any(|ms| ms >= 3000));
        assert!(
            durations(schedule().with_long_first_round())
                .take(3)
                .eq([3000; 3])
        );
    }
}

#[test]
fn no_kinds_means_no_faults() {
    let none = ScheduleSettings {
        kinds: Vec::new(),
        ..settings()
    };
    assert!(all(1, none).is_empty());
}

#[test]
fn faults_round_trip_through_json() {
    for planned in all(3, settings()) {
        let text = serde_json::to_string(&planned).expect("serializable");
        assert_eq!(
            serde_json::from_str::<PlannedFault>(&text).expect("valid JSON"),
            planned
        );
    }
}

#[test]
fn triggered_faults_overlap_and_use_every_event() {
    let triggered = ScheduleSettings {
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
        let for_instances = ScheduleSettings {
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
        let mut schedule = Schedule::random(seed, settings())
            .with_instances(super::InstanceSchedule::new(seed, for_instances));
        let round = Vec::from_iter(std::iter::from_fn(|| schedule.next_instance_fault()).take(7));
        let mut names = Vec::from_iter(round.iter().map(|it| it.planned.fault.name()));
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
        assert_eq!(round.iter().filter(|it| it.awaits_rebalance).count(), 3);
        while let Some(on_node) = schedule.next_fault() {
            assert!(round.iter().all(|it| it.planned.id != on_node.id));
        }
    }
}
