//! The `group` workload, with a real client library and deliberately faulty versions of it.

use std::process::Output;

use serde_json::{Value, json};

use crate::binary::{assert_exit_code, printed, stdout_json};
use crate::fixtures::fixture_path;
use crate::prerequisites::require_python;
use crate::sandbox::Sandbox;

const SMALL: &str = "--nodes 1 --replication-factor 1 --partitions 2 --faults none";
const STEADY: &str = "--set churn=none --time-limit 4 --seed 1";
const LEAVING: &str = "--set churn=leave --fault-interval 1 --time-limit 5 --seed 1";
const CALLING: &str = "--set churn=calls --time-limit 4 --seed 1";

/// Runs a class of `faulty_client.py` on the built-in broker.
fn run(sandbox: &Sandbox, class: &str, options: &str) -> Output {
    let python = require_python("confluent_kafka");
    let script = fixture_path("scripts/faulty_client.py");
    let line = format!("test --workload group --format json {SMALL} {options} --client");
    let client = format!("exec:{} {} {class}", python.display(), script.display());
    sandbox.command(&line).arg(client).output().unwrap()
}

/// Asserts the exit code of a run and of checking it again, and returns the verdict.
fn verdict(class: &str, options: &str, code: i32) -> Value {
    let sandbox = Sandbox::new();
    let output = run(&sandbox, class, options);
    let verdict = stdout_json(&output);
    assert_eq!(output.status.code(), Some(code), "{class}: {verdict:#}");
    let again = sandbox.run("check results/latest --format json");
    assert_exit_code(&again, code);
    assert_eq!(stdout_json(&again)["findings"], verdict["findings"]);
    verdict
}

fn assert_finds(anomaly: &str, class: &str, options: &str) {
    assert_eq!(verdict(class, options, 1)["violations"], json!([anomaly]));
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_finds_a_coordinator_that_does_not_load_offsets() {
    let line = "test --workload group --faults kill --fault-target coordinator --fault-interval 2 \
                --time-limit 20 --rate 50 --seed 2 --format json";
    assert_exit_code(&Sandbox::new().run(line), 0);
    let output = Sandbox::new().run(&format!("{line} --bug offsets-not-loaded"));
    assert_exit_code(&output, 1);
    let violations = stdout_json(&output)["violations"].to_string();
    assert!(violations.contains("lost-commit"), "{violations}");
}

#[test]
fn conflicting_options_are_usage_errors() {
    for (options, hint) in [
        (
            "--workload group --set rebalance=consumer",
            "use --system kafka",
        ),
        ("--workload group --client raw", "requires a client library"),
        (
            "--workload group --client-config enable.auto.commit=true",
            "use `commit`",
        ),
        ("--set commit=auto", "requires --workload group"),
    ] {
        let output = Sandbox::new().run(&format!("test {options}"));
        assert_exit_code(&output, 64);
        assert!(printed(&output).contains(hint), "{}", printed(&output));
    }
}

#[test]
#[ignore = "requires confluent-kafka"]
fn correct_client_is_valid_while_members_leave_and_join() {
    let verdict = verdict("Correct", LEAVING, 0);
    assert_eq!(verdict["lost_acked"], 0);
    assert!(verdict["counts"]["processed"].as_u64() >= verdict["acked"].as_u64());
}

#[test]
#[ignore = "requires confluent-kafka"]
fn missing_feature_is_an_error() {
    let output = run(&Sandbox::new(), "LacksGroups", STEADY);
    assert_exit_code(&output, 3);
    assert!(
        printed(&output).contains("consumer groups"),
        "{}",
        printed(&output)
    );
}

#[test]
#[ignore = "requires confluent-kafka"]
fn an_exception_in_the_adapter_is_a_harness_failure() {
    let output = run(&Sandbox::new(), "RaisesInCallback", CALLING);
    assert_exit_code(&output, 3);
    let message = printed(&output);
    assert!(message.contains("in on_rebalance"), "{message}");
    assert!(message.contains("a bug in the adapter"), "{message}");
}

#[test]
#[ignore = "requires confluent-kafka"]
fn an_internal_error_of_the_library_is_a_crash() {
    let verdict = verdict("BindingFails", CALLING, 1);
    let violations = verdict["violations"].to_string();
    assert!(violations.contains("client-crash"), "{violations}");
}

#[test]
#[ignore = "requires confluent-kafka"]
fn finds_a_skipped_record() {
    assert_finds(
        "skipped-record",
        "DropsFirstRecord",
        "--set churn=none --time-limit 1 --seed 1",
    );
}

#[test]
#[ignore = "requires confluent-kafka"]
fn finds_a_redelivery() {
    assert_finds("redelivery", "IgnoresCommittedOffsets", LEAVING);
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_finds_a_position_reset() {
    assert_finds("position-reset", "Rewinds", STEADY);
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_finds_a_lost_commit() {
    assert_finds("lost-commit", "FakesCommits", STEADY);
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_finds_a_commit_regression() {
    assert_finds(
        "commit-regression",
        "CommitsStaleOffset",
        &format!("{STEADY} --set commit=auto"),
    );
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_finds_a_stuck_partition() {
    assert_finds(
        "stuck-partition",
        "StopsFetching",
        &format!("{STEADY} --set settle-limit=60"),
    );
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_finds_two_owners() {
    assert_finds("two-owners", "ClaimsPartition", STEADY);
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_finds_a_vanished_read() {
    assert_finds("vanished-read", "CorruptsRecord", STEADY);
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_finds_an_unowned_partition() {
    assert_finds(
        "unowned-partition",
        "IgnoresPartition",
        &format!("{STEADY} --set settle-limit=20"),
    );
}

#[test]
#[ignore = "requires pip"]
fn nightly_a_crash_skips_records_whose_offsets_are_stored_on_delivery() {
    for (stores_on_delivery, code) in [(true, 1), (false, 0)] {
        let (exit, verdict) = Sandbox::new().verdict(&format!(
            "--workload group --set commit=auto --set churn=none --app-instances 1 --set static-membership=true \
             --client-config enable.auto.offset.store={stores_on_delivery},auto.commit.interval.ms=10 \
             --faults kill --fault-target app --fault-interval 2 --rate 50 --time-limit 40 --seed 2"
        ));
        assert_eq!(exit, code, "{verdict:#}");
        // The observer can also see the commit itself, as `premature-commit`.
        let violations = verdict["violations"].to_string();
        assert_eq!(violations.contains("skipped-record"), stores_on_delivery);
    }
}

/// The seed enables pauses, seeks and overlapping commits.
const CALLS: &str = "--set churn=calls --time-limit 20 --seed 6";

/// One bug can cause several anomalies.
fn assert_calls_find(anomaly: &str, class: &str, options: &str) {
    let violations = verdict(class, options, 1)["violations"].to_string();
    assert!(violations.contains(anomaly), "{violations}");
}

#[test]
#[ignore = "requires Go"]
fn nightly_correct_client_passes_random_calls() {
    let options = format!("--workload group --client franz-go {SMALL} {CALLS}");
    let (exit, verdict) = Sandbox::new().verdict(&options);
    assert_eq!(exit, 0, "{verdict:#}");
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_calls_find_a_faulty_pause_seek_and_commit() {
    assert_calls_find("paused-delivery", "IgnoresPause", CALLS);
    assert_calls_find("position-skip", "SeeksTooFar", CALLS);
    assert_calls_find("wrong-committed-offset", "SwapsCommits", CALLS);
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_calls_find_a_stall() {
    let options = format!("{CALLS} --set settle-limit=20");
    assert_calls_find("stuck-partition", "IgnoresResume", &options);
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_finds_an_unstable_group() {
    let options = "--set churn=none --app-instances 1 --time-limit 35";
    let violations = verdict("Rejoins", options, 1)["violations"].clone();
    assert_eq!(violations, json!(["rebalance-storm", "spurious-eviction"]));
}

/// Starts the members into a fault on their first requests, and closes them into another.
fn run_start_and_close(class: &str) -> Output {
    let scenario = r#"
        title = "The first and the last request fail"
        steps = [
          { inject = "reset-connection", api = "ApiVersions", target = "app-1", background = true },
          { burst = 600 },
          { clients = "start" },
          { wait = "consumed" },
          { inject = "drop-response", api = "LeaveGroup", background = true, optional = true },
          { clients = "close" },
        ]
        [test]
        workload = "group"
        churn = "none"
        isolation = "none"
        nodes = 1
        replication-factor = 1
        partitions = 2
    "#;
    let sandbox = Sandbox::new();
    std::fs::write(sandbox.path().join("steps.toml"), scenario).unwrap();
    let python = require_python("confluent_kafka");
    let script = fixture_path("scripts/faulty_client.py");
    let client = format!("exec:{} {} {class}", python.display(), script.display());
    let mut command =
        sandbox.command("scenario steps.toml --set default-timers=false --format json --client");
    command.arg(client).output().unwrap()
}

#[test]
#[ignore = "requires confluent-kafka"]
fn faults_hit_the_start_and_the_close_of_members() {
    let output = run_start_and_close("Correct");
    assert_exit_code(&output, 0);
    assert_eq!(stdout_json(&output)["faults"], 2);
}

#[test]
#[ignore = "requires confluent-kafka"]
fn nightly_a_member_that_never_closes_is_blocked() {
    let output = run_start_and_close("NeverCloses");
    assert_exit_code(&output, 2);
    let verdict = stdout_json(&output).to_string();
    assert!(verdict.contains("library in one close"), "{verdict}");
}
