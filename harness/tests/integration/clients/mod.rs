//! Runs that produce through a client library or an `exec:` program.

mod libraries;
mod order;
mod shared_jvm;
mod tiny_runs;
mod traffic;

pub use traffic::assert_nowhere;

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::Value;

use crate::binary::{PLIMSOLL, assert_exit_code, printed, stdout_json};
use crate::fixtures::fixture_path;
use crate::prerequisites::{require_java, require_programs, require_python};

/// Runs `plimsoll test` in `dir` with the given client.
fn run(dir: &Path, client: &str, line: &str) -> Output {
    Command::new(PLIMSOLL)
        .args(["test", "--format", "json", "--client", client])
        .args(line.split_whitespace())
        .current_dir(dir)
        .output()
        .unwrap()
}

/// Returns an `exec:` client that runs a script with confluent-kafka.
fn confluent_client(script: &str) -> String {
    format!(
        "exec:{} {}",
        require_python("confluent_kafka").display(),
        fixture_path(script).display()
    )
}

/// Returns an `exec:` client that acknowledges records without sending them.
fn fake_ack_client() -> String {
    require_programs(&["python3"]);
    format!(
        "exec:python3 {}",
        fixture_path("scripts/fake_ack_producer.py").display()
    )
}

/// Returns a setting from the latest run's `test.json`.
fn setting(dir: &Path, name: &str) -> String {
    let path = dir.join("results/latest/test.json");
    let test: Value = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    test["settings"][name].as_str().unwrap().to_owned()
}

const LOCAL: &str = "--set isolation=none --faults none --partitions 2 --time-limit 2 --seed 1";
const KILLS: &str = "--faults kill --fault-target leader --fault-interval 2s --time-limit 8 --partitions 2 --seed 7";

/// Asserts that an idempotent producer neither loses nor duplicates records when leaders are
/// killed.
fn survives_killed_leaders(client: &str) {
    let dir = tempfile::tempdir().unwrap();
    let output = run(dir.path(), client, &format!("{KILLS} --idempotent"));
    let verdict = stdout_json(&output);
    let context = format!("{:#}\n{}", verdict["findings"], printed(&output));
    assert_eq!(output.status.code(), Some(0), "{context}");
    assert_eq!(verdict["valid"], true, "{context}");
    assert!(verdict["acked"].as_u64().unwrap() > 50, "{context}");
    assert!(verdict["faults"].as_u64().unwrap() > 0, "{context}");
    assert_eq!(verdict["duplicates"], 0, "{context}");
    let recorded = setting(dir.path(), "client");
    assert!(recorded.starts_with(client), "{recorded}");
}

#[test]
#[ignore = "requires Java and Maven"]
fn java_client_survives_killed_leaders() {
    require_java();
    survives_killed_leaders("java");
}

#[test]
#[ignore = "requires Python"]
fn acks_1_does_not_permit_loss_without_a_fault_or_a_leader_change() {
    let dir = tempfile::tempdir().unwrap();
    let client = fake_ack_client();
    let output = run(
        dir.path(),
        &client,
        &format!("{LOCAL} --acks 1 --set broker-session-timeout=9s"),
    );
    let violations = stdout_json(&output)["violations"].to_string();
    assert!(violations.contains("lost-write"), "{violations}");
}

#[test]
#[ignore = "requires Python"]
fn fake_acknowledgments_are_reported_as_lost_writes() {
    let dir = tempfile::tempdir().unwrap();
    let client = fake_ack_client();
    let output = run(dir.path(), &client, LOCAL);
    let verdict = stdout_json(&output);
    assert_exit_code(&output, 1);
    assert!(verdict["acked"].as_u64().unwrap() > 50, "{verdict:#}");
    assert_eq!(verdict["lost_acked"], verdict["acked"], "{verdict:#}");
    for finding in verdict["findings"].as_array().unwrap() {
        assert_eq!(finding["cause"]["component"], "unknown", "{finding}");
    }
}

#[test]
#[ignore = "requires Python"]
fn client_exit_is_a_harness_failure_with_indeterminate_sends() {
    let dir = tempfile::tempdir().unwrap();
    let client = format!("{} 20", fake_ack_client());
    let output = run(dir.path(), &client, LOCAL);
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(3), "{message}");
    assert!(message.contains("exited unexpectedly"), "{message}");
    assert!(message.contains("record limit reached"), "{message}");
    let path = dir.path().join("results/latest/history.jsonl.zst");
    let history = zstd::decode_all(std::fs::File::open(path).unwrap()).unwrap();
    let history = String::from_utf8(history).unwrap();
    let ops: Vec<Value> = history
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    let sends = |kind: &str| {
        let matches_kind = |op: &&Value| op["f"] == "send" && op["type"] == kind;
        ops.iter().filter(matches_kind).count()
    };
    assert_eq!(sends("ok"), 20);
    assert!(sends("info") > 0, "{history}");
    assert_eq!(sends("invoke"), sends("ok") + sends("info"), "{history}");
}

#[test]
#[ignore = "requires Python"]
fn a_producer_that_aborts_is_a_finding() {
    assert_crash_is_found("abort");
}

#[test]
#[ignore = "requires Python"]
fn a_producer_that_aborts_in_the_middle_of_a_line_is_a_finding() {
    assert_crash_is_found("abort-mid-line");
}

#[test]
#[ignore = "requires Python"]
fn a_producer_that_aborts_after_its_close_is_a_finding() {
    let dir = tempfile::tempdir().unwrap();
    let scenario = r#"
        title = "The producer closes"
        steps = [{ wait = "acknowledged", count = 5 }, { clients = "close" }]
    "#;
    std::fs::write(dir.path().join("close.toml"), scenario).unwrap();
    let options = "--set isolation=none --scenario close.toml --set default-timers=false --seed 1";
    let verdict = stdout_json(&run(dir.path(), &fake_ack_client(), options));
    assert_eq!(verdict["anomaly_counts"]["client-crash"], 1, "{verdict:#}");
}

fn assert_crash_is_found(manner: &str) {
    let dir = tempfile::tempdir().unwrap();
    let client = format!("{} 0 {manner}", fake_ack_client());
    let output = run(dir.path(), &client, LOCAL);
    assert_exit_code(&output, 1);
    let verdict = stdout_json(&output);
    assert_eq!(verdict["anomaly_counts"]["client-crash"], 1, "{verdict:#}");
    assert_eq!(
        verdict["findings"][0]["cause"]["component"], "client",
        "{verdict:#}"
    );
}

#[test]
#[ignore = "requires Python"]
fn a_fatal_error_ends_the_run_with_its_reason() {
    let dir = tempfile::tempdir().unwrap();
    let client = format!("{} 0 fatal", fake_ack_client());
    let options = "--set isolation=none --set churn=topics --faults none --time-limit 60 --seed 1";
    let output = run(dir.path(), &client, options);
    assert_exit_code(&output, 2);
    let reason = stdout_json(&output)["reason"].to_string();
    assert!(reason.contains("must be replaced: out of luck"), "{reason}");
    assert!(!reason.contains("could not write to"), "{reason}");
}

#[test]
fn client_protocol_error_is_a_harness_failure() {
    for (client, reason) in [
        ("exec:./no-interpreter", "could not be started"),
        ("exec:true", "exited before it was ready (exit status: 0)"),
        ("exec:true", "its stderr is empty"),
        ("exec:cat", "instead of a ready line"),
        ("exec:cat /dev/zero", "a line of more than 65536 bytes"),
        ("exec:head -c 100 /bin/true", "not UTF-8"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let script = dir.path().join("no-interpreter");
        std::fs::write(&script, "#!/no/such/interpreter\n").unwrap();
        std::fs::set_permissions(&script, PermissionsExt::from_mode(0o755)).unwrap();
        let output = run(dir.path(), client, LOCAL);
        let message = printed(&output);
        assert_eq!(output.status.code(), Some(3), "{client}: {message}");
        assert!(message.contains(reason), "{client}: {message}");
    }
}
