//! Reproduces each bug in the directory `bugs` whose description has a command.
//!
//! A bug must appear in the first run, and its fix must pass. A miss is a race in the scenario, which
//! needs to wait for some state. `PLIMSOLL_RUNS=5` requires the same of five runs.

use plimsoll_track_record::{Command, bugs};
use serde_json::Value;

use crate::binary::stdout_json;
use crate::sandbox::Sandbox;

fn run(sandbox: &Sandbox, line: &str) -> Value {
    stdout_json(&sandbox.run(&format!("{line} --format json")))
}

/// `symptom` is an anomaly, or a part of the reason for an unknown verdict.
fn has_symptom(verdict: &Value, symptom: &str) -> bool {
    let reason = verdict["reason"].as_str().unwrap_or_default();
    verdict["anomaly_counts"][symptom].is_u64() || reason.contains(symptom)
}

fn reproduce(id: &str) {
    let bug = bugs().unwrap().iter().find(|bug| bug.id == id).unwrap();
    let Command {
        run: command,
        affected,
        symptom,
        fixed,
    } = bug.command.as_ref().unwrap();
    let sandbox = Sandbox::new();
    let runs = std::env::var("PLIMSOLL_RUNS").map_or(1, |runs| runs.parse().unwrap());
    for seed in 1..=runs {
        let verdict = run(&sandbox, &format!("{command} {affected} --seed {seed}"));
        assert!(has_symptom(&verdict, symptom), "no {symptom}: {verdict:#}");
        if let Some(fixed) = fixed {
            let verdict = run(&sandbox, &format!("{command} {fixed} --seed {seed}"));
            assert!(
                verdict["valid"] == true && !has_symptom(&verdict, symptom),
                "{fixed} does not pass: {verdict:#}"
            );
        }
    }
}

macro_rules! command_test {
    ($function:ident, $id:literal) => {
        #[test]
        #[ignore = "requires Java, Maven, Go, pip, FUSE and the feature nats"]
        fn $function() {
            reproduce($id);
        }
    };
}

plimsoll_track_record::for_each_command!(command_test);

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_compaction_is_valid_if_no_replica_is_away() {
    let verdict = run(
        &Sandbox::new(),
        "test --system kafka --workload txn --set compaction --faults none --time-limit 15 --rate 20",
    );
    assert_eq!(verdict["valid"], true, "{verdict:#}");
}
