//! Tests the causes that the checker infers from observations against the simulator's true state.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::atomic::AtomicBool;

use plimsoll_broker::core::bugs::Bug;
use plimsoll_broker::core::ids::NodeId;
use plimsoll_broker::simulation::Cluster;
use plimsoll_checkers::{Anomaly, CauseKind, LogVerdict, LostRecord, Permitted, Validity};
use plimsoll_clusters::{Observer, ResolvedSystem, resolve};
use plimsoll_engine::runner::simulated::Inspector;
use plimsoll_run::simulated::Simulation;

use crate::binary::{assert_exit_code, plimsoll, printed, stdout_json};
use crate::fixtures::fixture_path;

const ALL_FAULTS: &str = "faults=process,network,machine";

/// What really happened to each partition, by its key.
#[derive(Default)]
struct Truth(BTreeMap<String, PartitionTruth>);

#[derive(Default)]
struct PartitionTruth {
    /// The start count, log end offset and high watermark of each replica at its last step.
    replicas: BTreeMap<NodeId, (u64, i64, i64)>,
    /// The values that a leader's high watermark has passed.
    committed: BTreeSet<i64>,
    /// The offsets that a node no longer had when it restarted, with the time.
    destroyed: Vec<(u64, Range<i64>)>,
    /// The same as `states`, according to each leader, by leader epoch. Two controllers can use one
    /// partition epoch.
    terms: BTreeMap<(i32, NodeId), (NodeId, Vec<NodeId>)>,
    /// The leader and the replicas that were eligible to succeed it, by partition epoch.
    states: BTreeMap<i32, (NodeId, Vec<NodeId>)>,
}

impl Inspector for Truth {
    fn after_step(&mut self, cluster: &Cluster, id: NodeId) {
        let (Some(node), Some(disk)) = (cluster.node(id), cluster.disk(id)) else {
            return;
        };
        for state in node.replica_states().partitions {
            let truth = self
                .0
                .entry(format!("{}-{}", state.topic, state.partition))
                .or_default();
            let Some((_, log)) = disk
                .logs
                .iter()
                .find(|(name, _)| name.partition == state.partition)
            else {
                continue;
            };
            let is_leader = state.role == "leader";
            let now = (
                cluster.starts(id),
                log.end(),
                if is_leader { state.hw } else { 0 },
            );
            let (starts, end, high_watermark) = truth.replicas.insert(id, now).unwrap_or(now);
            if starts != now.0 {
                truth.destroyed.push((cluster.now_ns(), now.1..end));
            }
            let passed = log.records_from(high_watermark).map(|(_, record)| record);
            for record in passed.take_while(|record| record.offset < now.2) {
                truth
                    .committed
                    .extend(String::from_utf8_lossy(&record.value.unwrap()).parse::<i64>());
            }
            let eligible = (state.leader, [state.isr, state.elr].concat());
            if is_leader {
                truth
                    .terms
                    .insert((state.leader_epoch, id), eligible.clone());
            }
            truth.states.insert(state.partition_epoch, eligible);
        }
    }
}

impl Truth {
    /// `lost` are all records that were lost in the run.
    fn confirms(
        &self,
        kind: CauseKind,
        record: &LostRecord,
        lost: &[LostRecord],
        has_acks_all: bool,
    ) -> bool {
        let truth = &self.0[&record.key];
        let mut elections = (truth.states.values().zip(truth.states.values().skip(1)))
            .chain(truth.terms.values().zip(truth.terms.values().skip(1)));
        let has_happened = match kind {
            CauseKind::PowerLoss | CauseKind::DiskLoss => {
                truth.destroyed.iter().any(|(time_ns, offsets)| {
                    *time_ns >= record.acked_ns && offsets.contains(&record.offset.unwrap())
                })
            }
            CauseKind::UncleanElection => elections
                .any(|((_, eligible), (leader, _))| *leader >= 0 && !eligible.contains(leader)),
            CauseKind::LeaderChange => !has_acks_all && elections.any(|(old, new)| old.0 != new.0),
            _ => false,
        };
        // A log loses a suffix. If that began at a committed record, a commit could not have saved the rest.
        let mut same_loss = lost.iter().filter(|other| {
            (&other.key, other.cause) == (&record.key, record.cause)
                && other.offset <= record.offset
        });
        has_happened
            && (!has_acks_all || same_loss.any(|other| truth.committed.contains(&other.value)))
    }
}

/// Simulates a run, and asserts that each permitted loss had the cause that the verdict gives.
fn checked_run(options: &str, seed: u64) -> LogVerdict {
    let options = format!(
        "simulate time-limit=10 rate=100 concurrency=8 partitions=2 fault-interval=1 triggered-faults {options}"
    );
    let spec = resolve(&options.parse().unwrap()).unwrap();
    let system = ResolvedSystem::find(spec.options(), None).unwrap();
    let (mut truth, canceled) = (Truth::default(), AtomicBool::new(false));
    let observer = Observer {
        inspector: Some(&mut truth),
        ..Observer::until(&canceled)
    };
    let (_, verdict) = Simulation::new(&spec, &system, seed)
        .unwrap()
        .run_log(observer)
        .unwrap();
    for record in &verdict.measures.lost {
        let cause = &verdict.measures.causes[record.cause];
        assert!(
            cause.permitted != Permitted::Yes
                || truth.confirms(
                    cause.kind,
                    record,
                    &verdict.measures.lost,
                    !options.contains("acks=1")
                ),
            "{}: {cause:?} is not true of {record:?}",
            spec.given().replay_command(seed)
        );
    }
    verdict
}

/// Simulates a run with every kind of fault, and asserts that it has no violation.
fn run_of_correct_broker(settings: &str, seed: u64) -> LogVerdict {
    let verdict = checked_run(&format!("{ALL_FAULTS} {settings}"), seed);
    assert_ne!(
        verdict.valid(),
        Validity::Invalid,
        "{settings} seed={seed}: {:?} {:?}",
        verdict.violations,
        verdict.measures.causes
    );
    verdict
}

fn assert_correct_broker_passes(seeds: Range<u64>, unknown_max: u64) {
    let settings = [
        "",
        "acks=1",
        "elr",
        "min-insync=1 unclean-elections",
        "fault-target=all idempotent retries=5",
    ];
    let (mut kinds, mut unknown, mut wrong) = (BTreeSet::new(), 0, Vec::new());
    for (seed, settings) in seeds.zip(settings.iter().cycle()) {
        // A long search goes on after a wrong verdict, so that one run reports all of them.
        let run = || run_of_correct_broker(settings, seed);
        let Ok(verdict) = std::panic::catch_unwind(run) else {
            wrong.push(seed);
            continue;
        };
        kinds.extend(verdict.measures.causes.iter().map(|cause| cause.kind));
        unknown += u64::from(verdict.valid() == Validity::Unknown);
    }
    println!("{unknown} runs are unknown");
    assert!(wrong.is_empty(), "see above for the seeds {wrong:?}");
    assert!(kinds.len() >= 2, "only {kinds:?} were exercised");
    assert!(unknown <= unknown_max, "{unknown} runs are unknown");
}

#[test]
#[ignore = "slow: many simulated runs"]
fn a_correct_broker_loses_records_only_for_true_causes() {
    // In one of these runs, faults on all nodes keep the monitor from seeing the leader.
    assert_correct_broker_passes(0..20, 1);
}

/// Checks one quarter of 10,000 seeds. A single test for all of them would use one core for most of an hour.
fn assert_quarter_of_seeds_passes(quarter: u64) {
    // At most 0.2% may be unknown.
    assert_correct_broker_passes(quarter * 2500..(quarter + 1) * 2500, 5);
}

#[test]
#[ignore = "nightly: 2,500 simulated runs"]
fn nightly_a_correct_broker_has_no_violation_under_any_fault_first_quarter() {
    assert_quarter_of_seeds_passes(0);
}

#[test]
#[ignore = "nightly: 2,500 simulated runs"]
fn nightly_a_correct_broker_has_no_violation_under_any_fault_second_quarter() {
    assert_quarter_of_seeds_passes(1);
}

#[test]
#[ignore = "nightly: 2,500 simulated runs"]
fn nightly_a_correct_broker_has_no_violation_under_any_fault_third_quarter() {
    assert_quarter_of_seeds_passes(2);
}

#[test]
#[ignore = "nightly: 2,500 simulated runs"]
fn nightly_a_correct_broker_has_no_violation_under_any_fault_fourth_quarter() {
    assert_quarter_of_seeds_passes(3);
}

#[test]
#[ignore = "nightly: every bug that loses records, with more faults"]
fn nightly_no_fault_or_setting_hides_a_bug_that_loses_records() {
    let (mut violations, mut wrong) = (0, 0);
    for bug in Bug::ALL.map(Bug::info) {
        let Some(flags) = bug
            .search()
            .filter(|_| bug.anomalies.contains(&"lost-write"))
        else {
            continue;
        };
        if ["--workload", "--scenario", "--strict"]
            .iter()
            .any(|flag| flags.contains(flag))
        {
            continue;
        }
        let settings = flags
            .replace("--set ", "--")
            .replace(' ', "=")
            .replace("=--", " ")
            .replace("--", "");
        for more in [
            "faults=kill,partition,power,wipe,bit-flip",
            "unclean-elections",
        ] {
            for seed in 0..20 {
                // One run reports every wrong cause.
                match std::panic::catch_unwind(|| checked_run(&format!("{settings} {more}"), seed))
                {
                    Ok(verdict) => violations += usize::from(verdict.valid() == Validity::Invalid),
                    Err(_) => wrong += 1,
                }
            }
        }
    }
    assert_eq!(wrong, 0, "see the messages above");
    assert!(violations > 50, "only {violations} runs showed a bug");
}

#[test]
fn overlapping_power_losses_and_unclean_elections_cause_no_violation() {
    let options = "replication-factor=2 min-insync=1 acks=1 unclean-elections faults=power,partition \
                   fault-plane=controller rate=50 time-limit=15";
    for (seed, trap) in [
        (59, "lost records come back with their leader"),
        (
            77,
            "an ISR expansion is reported after the power loss that followed it",
        ),
        (93, "an isolated leader keeps reporting its old ISR"),
    ] {
        let verdict = checked_run(options, seed);
        assert!(
            verdict.measures.lost_acked > 0,
            "the schedule has changed: {trap}"
        );
        assert_ne!(verdict.valid(), Validity::Invalid, "{trap}");
    }
}

#[test]
fn a_later_fault_or_a_setting_does_not_permit_an_earlier_loss() {
    for more in [
        "faults=kill,partition,power",
        "faults=kill,partition,wipe",
        "faults=kill,partition unclean-elections",
    ] {
        let options = format!(
            "bug=ack-all-on-local-append fault-target=leader triggered-faults=false time-limit=6 {more}"
        );
        let mut verdicts = (1..20).map(|seed| checked_run(&options, seed));
        let lossy = verdicts
            .find(|verdict| verdict.measures.lost_acked > 0)
            .unwrap();
        assert_eq!(lossy.violations, [Anomaly::LostWrite], "{more}");
    }
}

#[test]
#[ignore = "slow: many simulated runs"]
fn following_the_next_step_removes_the_loss() {
    let dir = tempfile::tempdir().unwrap();
    for (faults, settings) in [
        ("test --faults partition --fault-target leader", "--acks 1"),
        (
            "test --faults partition --fault-target leader",
            "--mode primary-async",
        ),
        ("test --faults power --fault-target all", "--flush never"),
        ("test --faults power --fault-target all", "--acks 1"),
        (
            "test --faults power --fault-target all --workload set",
            "--flush never",
        ),
        ("scenario last-isr-restarts-last", "--unclean-elections"),
    ] {
        let run = |settings: &str| {
            let limit = if faults.starts_with("test") {
                "--time-limit 10 --fault-interval 2"
            } else {
                ""
            };
            printed(&plimsoll(
                dir.path(),
                &format!("{faults} {limit} --simulate --rate 60 --seed 1 {settings}"),
            ))
        };
        let lossy = run(settings);
        let hint = lossy
            .split_once("Next:")
            .unwrap_or_else(|| panic!("{lossy}"))
            .1;
        let options = hint
            .trim_start()
            .strip_prefix("run again with ")
            .unwrap()
            .split_once(" to confirm")
            .unwrap()
            .0;
        let fixed = run(options);
        assert!(
            lossy.contains("LOSS, PERMITTED") && fixed.contains("PASSED:"),
            "{options}: {fixed}"
        );
    }
}

/// Returns the first word of the verdict of a simulated run.
fn verdict_of(options: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    let command = format!(
        "test --simulate --time-limit 10 --rate 100 --fault-interval 1 --format json {options}"
    );
    let verdict: serde_json::Value =
        serde_json::from_slice(&plimsoll(dir.path(), &command).stdout).unwrap();
    verdict["valid"].to_string()
}

#[test]
fn a_later_storage_fault_does_not_permit_the_loss_of_a_store() {
    for options in [
        "--bug old-primary-unfenced --workload register --set client-placement=pinned --faults partition,wipe --seed 364",
        "--bug ack-all-on-local-append --workload set --faults partition,power --seed 372",
    ] {
        assert_ne!(
            verdict_of(&format!("--fault-target leader {options}")),
            "true",
            "{options}"
        );
    }
}

#[test]
fn raft_replicas_may_diverge_after_a_majority_has_lost_power() {
    for options in ["--seed 719", "--workload register --seed 87"] {
        let verdict = verdict_of(&format!("--mode raft --faults power {options}"));
        assert_eq!(verdict, "\"unknown\"", "{options}");
    }
}

#[test]
fn a_damaged_follower_is_not_elected_ahead_of_the_last_known_leader() {
    // The seed reaches that election only with exactly these kinds.
    let faults = "process,network,power,wipe,io-error,disk-full,slow-disk,bit-flip,clock";
    let verdict = checked_run(&format!("faults={faults} elr"), 5765);
    assert_eq!(verdict.measures.lost_acked, 0);
}

#[test]
fn an_unclean_election_that_no_broker_reported_is_deduced() {
    let dir = tempfile::tempdir().unwrap();
    let scenario = fixture_path("real-world/unseen-unclean-election.toml");
    std::fs::copy(scenario, dir.path().join("s.toml")).unwrap();
    let output = plimsoll(dir.path(), "scenario s.toml");
    assert_exit_code(&output, 0);
    let report = Vec::from_iter(printed(&output).split_whitespace()).join(" ");
    assert!(
        report.contains("No broker reported that election"),
        "{report}"
    );
}

/// Runs a simulation, and returns the exit code and the first finding of `anomaly`.
fn first_finding(command: &str, anomaly: &str) -> (Option<i32>, serde_json::Value) {
    let dir = tempfile::tempdir().unwrap();
    let line = format!("{command} --simulate --seed 1 --format json");
    let output = plimsoll(dir.path(), &line);
    let verdict = stdout_json(&output);
    let mut findings = verdict["findings"].as_array().unwrap().iter();
    let finding = findings.find(|finding| finding["anomaly"] == anomaly);
    let finding = finding.unwrap_or_else(|| panic!("no {anomaly}: {}", verdict["anomaly_counts"]));
    (output.status.code(), finding.clone())
}

#[test]
fn a_store_may_lose_writes_in_an_unclean_election_and_strict_does_not_blame_it() {
    for (strict, code) in [("", 0), ("--strict", 1)] {
        let command = format!(
            "scenario isr-shrink-kill-leader --unclean-elections --workload set --mode isr --min-insync 1 {strict}"
        );
        let (exit, loss) = first_finding(&command, "lost-update");
        assert_eq!(exit, Some(code), "{command}");
        assert_eq!(loss["cause"]["component"], "configuration", "{command}");
        assert_ne!(loss["recommendation"]["kind"], "report-server-bug");
    }
}

#[test]
fn a_store_is_not_blamed_when_its_only_in_sync_replica_loses_power() {
    let command = "scenario lagging-followers --workload set --mode isr --min-insync 1";
    let (exit, stale) = first_finding(command, "stale-read");
    assert_ne!(exit, Some(1));
    assert_eq!(stale["permitted"], true);

    let (exit, stale) = first_finding(&format!("{command} --strict"), "stale-read");
    assert_eq!(exit, Some(1));
    assert_eq!(stale["recommendation"]["kind"], "sync-writes");
}

#[test]
fn the_recommendation_after_an_unclean_election_also_survives_the_power_loss() {
    let scenario = "scenario lagging-followers --min-insync 1";
    let (_, loss) = first_finding(&format!("{scenario} --unclean-elections"), "lost-write");
    let settings =
        serde_json::json!(["two-in-sync", "clean-elections", "eligible-leader-replicas"]);
    assert_eq!(loss["recommendation"]["settings"], settings);

    let dir = tempfile::tempdir().unwrap();
    let fixed = scenario.replace("--min-insync 1", "--min-insync 2 --elr");
    let line = format!("{fixed} --simulate --seed 1 --format json");
    assert_eq!(stdout_json(&plimsoll(dir.path(), &line))["lost_acked"], 0);
}

#[test]
fn a_mirror_run_does_not_blame_the_broker_for_a_loss_with_acks_1() {
    let command = "test --workload mirror --set sites=east=n1+n2+n3,west=mirror --acks 1 \
                   --faults kill,partition --fault-target leader --time-limit 20 --rate 100";
    let (_, loss) = first_finding(command, "lost-in-primary");
    assert_eq!(loss["cause"]["component"], "configuration");
    assert_eq!(loss["cause"]["kind"], "leader-change");
}
