//! Checks the core's replication guarantees under seeded schedules of crashes, network partitions,
//! delays and power losses. The tests run in virtual time, and every seed replays exactly.

mod cluster;
mod invariants;

use cluster::{Cluster, CorruptionMode, RunSetup, Settings};
use plimsoll_broker::core::bugs::{Bug, Bugs};

/// Returns the base number of seeds. `PLIMSOLL_TEST_SCALE` multiplies it for a longer search.
fn seeds() -> u64 {
    200 * std::env::var("PLIMSOLL_TEST_SCALE").map_or(1, |scale| scale.parse().unwrap())
}

fn survives(seed: u64, plan: RunSetup) -> Result<usize, String> {
    let mut cluster = Cluster::new(seed, plan);
    cluster.run()
}

fn all_survive(seeds: std::ops::Range<u64>, plan: impl Fn(u64) -> RunSetup) {
    let mut acked = 0;
    let count = seeds.end - seeds.start;
    for seed in seeds {
        match survives(seed, plan(seed)) {
            Ok(sends) => acked += sends,
            Err(violation) => panic!("seed {seed}: {violation}"),
        }
    }
    // One schedule may make no progress, but together they must exercise the cluster.
    assert!(
        acked as u64 > 20 * count,
        "only {acked} sends were acknowledged in {count} schedules"
    );
}

fn plan(seed: u64) -> RunSetup {
    RunSetup {
        flush_every_batch: seed.is_multiple_of(2),
        min_insync_replicas: 1 + i32::try_from(seed / 2 % 2).unwrap(),
        mode: "isr",
        retention_bytes: None,
        compacts: false,
        settings: Settings::default(),
        bugs: Bugs::default(),
    }
}

#[test]
#[ignore = "slow: many simulated schedules"]
fn committed_records_survive_faults_first_half() {
    all_survive(0..seeds() / 2, plan);
}

#[test]
#[ignore = "slow: many simulated schedules"]
fn nightly_committed_records_survive_faults_second_half() {
    all_survive(seeds() / 2..seeds(), plan);
}

#[test]
#[ignore = "slow: many simulated schedules"]
fn committed_records_survive_faults_in_raft_mode() {
    all_survive(0..seeds() / 2, |seed| RunSetup {
        mode: "raft",
        ..plan(seed)
    });
}

#[test]
fn committed_records_survive_faults_in_primary_sync_mode() {
    all_survive(0..seeds() / 4, |seed| RunSetup {
        mode: "primary-sync",
        ..plan(seed)
    });
}

#[test]
fn retention_removes_only_old_records_under_faults() {
    all_survive(0..seeds() / 8, |seed| RunSetup {
        retention_bytes: Some(600),
        ..plan(seed)
    });
}

#[test]
fn compaction_keeps_latest_records_under_faults() {
    all_survive(0..seeds() / 8, |seed| RunSetup {
        compacts: true,
        ..plan(seed)
    });
}

#[test]
fn compaction_with_retention_keeps_required_records_under_faults() {
    all_survive(0..seeds() / 8, |seed| RunSetup {
        compacts: true,
        retention_bytes: Some(900),
        ..plan(seed)
    });
}

#[test]
fn no_acknowledged_record_is_lost_with_one_damaged_disk_at_a_time() {
    let seeds = seeds() / 8;
    let (mut acked, mut corruptions, mut offline) = (0, 0, 0);
    for seed in 0..seeds {
        let mut cluster = Cluster::new(seed, with(CorruptionMode::Detected, seed));
        match cluster.run_with_corruption() {
            Ok(stats) => {
                acked += stats.acked;
                corruptions += stats.corruptions;
                offline += usize::from(stats.is_offline);
            }
            Err(violation) => panic!("seed {seed}: {violation}"),
        }
    }
    println!(
        "{seeds} seeds: {acked} acknowledged, {corruptions} corruptions, {offline} left offline"
    );
    assert!(
        corruptions as u64 > seeds / 2,
        "only {corruptions} corruptions"
    );
    // A partition stays offline if its only complete replica was corrupted.
    assert!((offline as u64) < seeds / 4, "{offline} of {seeds}");
}

fn with(corruptions: CorruptionMode, seed: u64) -> RunSetup {
    RunSetup {
        min_insync_replicas: 2,
        settings: Settings {
            corruptions,
            elr: seed.is_multiple_of(4),
            ..Settings::default()
        },
        ..plan(seed)
    }
}

#[test]
fn finds_storage_that_misses_corruption() {
    let is_found = |seed: &u64| {
        Cluster::new(*seed, with(CorruptionMode::Undetected, *seed))
            .run_with_corruption()
            .is_err()
    };
    let found = (0..100).filter(is_found).count();
    assert!(found >= 10, "found in {found} of 100 seeds");
}

#[test]
fn same_seed_produces_the_same_trace() {
    let trace = |seed| {
        let mut cluster = Cluster::new(seed, plan(seed));
        let outcome = cluster.run();
        (outcome, cluster.trace())
    };
    for seed in 0..5 {
        assert_eq!(trace(seed), trace(seed));
    }
}

#[test]
fn recreated_topic_has_no_old_records_after_a_node_rejoins() {
    for seed in 0..100 {
        let mut cluster = Cluster::new(seed, plan(seed));
        if let Err(violation) = cluster.delete_and_create_while_a_node_is_down() {
            panic!("seed {seed}: {violation}");
        }
    }
}

fn finds(bug: Bug) -> usize {
    let with_bug = |seed| RunSetup {
        bugs: Bugs::new(vec![bug]),
        ..plan(seed)
    };
    (0..100)
        .filter(|seed| survives(*seed, with_bug(*seed)).is_err())
        .count()
}

#[test]
fn finds_acks_that_do_not_wait_for_the_isr() {
    let found = finds(Bug::AckAllOnLocalAppend);
    assert!(found >= 30, "found in {found} of 100 seeds");
}

#[test]
fn finds_a_deposed_leader_that_does_not_step_down() {
    // Most schedules never replace a live leader, or restart it before healing.
    let found = finds(Bug::IgnoresDeposition);
    assert!(found >= 8, "found in {found} of 100 seeds");
}

#[test]
fn finds_reads_above_the_high_watermark() {
    let found = finds(Bug::ReadAboveHw);
    assert!(found >= 80, "found in {found} of 100 seeds");
}

#[test]
fn finds_a_leader_that_commits_with_an_unconfirmed_isr() {
    let found = finds(Bug::ShrinkBeforeConfirm);
    assert!(found >= 10, "found in {found} of 100 seeds");
}

#[test]
fn finds_a_follower_that_truncates_to_its_high_watermark() {
    // This needs two leader changes, or a crash, before a lagging replica catches up (KIP-101).
    let found = finds(Bug::TruncateToHw);
    assert!(found >= 6, "found in {found} of 100 seeds");
}
