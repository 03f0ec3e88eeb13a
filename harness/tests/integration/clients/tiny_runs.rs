//! The tiny runs of a soak, on one Apache Kafka broker.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::binary::{assert_exit_code, send_signal, stdout_json};
use crate::prerequisites::require_java;
use crate::sandbox::{Sandbox, processes_mentioning};
use crate::wait::{eventually, poll};

/// Returns the lines of the tiny runs that the soak in `dir` has completed.
fn tiny_runs(dir: &Path) -> Vec<Value> {
    let log = std::fs::read_to_string(dir.join("runs.jsonl")).unwrap_or_default();
    // The last line may be incomplete.
    let lines = log
        .lines()
        .filter_map(|line| serde_json::from_str(line).ok());
    lines.filter(|run: &Value| run["is_tiny"] == true).collect()
}

/// Waits until the tiny runs meet `condition`, and returns them.
#[track_caller]
fn await_runs(dir: &Path, condition: impl Fn(&[Value]) -> bool) -> Vec<Value> {
    let (timeout, interval) = (Duration::from_secs(600), Duration::from_millis(200));
    let is_met = poll(timeout, interval, || condition(&tiny_runs(dir)));
    assert!(is_met, "{:#?}", tiny_runs(dir));
    tiny_runs(dir)
}

fn has_passed_a_fault(run: &Value) -> bool {
    run["valid"] == true && run["request_faults"]["met_count"].as_u64() > Some(0)
}

fn has_lost_its_broker(run: &Value) -> bool {
    let reason = run["reason"].as_str().unwrap_or_default();
    run["result"] == "harness-failed" && reason.contains("the warm broker failed")
}

#[test]
#[ignore = "requires Java and Maven"]
fn tiny_runs_share_a_broker_that_is_replaced_if_it_dies() {
    require_java();
    let sandbox = Sandbox::new();
    let mut soak = sandbox
        .command("soak --client java --workload log --time-budget 20m --seed 1")
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let dir = sandbox.results().join("latest");
    let runs = await_runs(&dir, |runs| {
        runs.iter().filter(|run| has_passed_a_fault(run)).count() >= 2
    });
    assert!(!runs.iter().any(has_lost_its_broker), "{runs:#?}");
    let running = dir.canonicalize().unwrap().join("running");
    assert!(!running.join("broker-2").exists());

    let brokers = processes_mentioning(&running.join("broker-1"));
    let [broker] = &brokers[..] else {
        panic!("{brokers:?}");
    };
    let pid = broker.file_name().unwrap().to_str().unwrap();
    kill(Pid::from_raw(pid.parse().unwrap()), Signal::SIGKILL).unwrap();
    await_runs(&dir, |runs| {
        let mut later = runs.iter().skip_while(|run| !has_lost_its_broker(run));
        later.any(has_passed_a_fault)
    });
    assert!(running.join("broker-2").exists());

    send_signal(&soak, Signal::SIGINT);
    soak.wait().unwrap();
    eventually("all processes to exit", || {
        processes_mentioning(sandbox.path()).is_empty()
    });
    assert_eq!(std::fs::read_dir(running).unwrap().count(), 0);
}

/// The member closes, but the heartbeat with which it leaves is lost, so its instance id stays taken.
/// Any number of ordinary heartbeats can precede that one, so the fault hits them all.
const LOST_LEAVE: &str = r#"
title = "A static member fails to leave"
steps = [
  { clients = "start" },
  { wait = "consumed" },
  { inject = "reset-connection", api = ["ConsumerGroupHeartbeat"], background = true, count = "all" },
  { clients = "close" },
]

[test]
client = "java"
workload = "group"
system = "kafka"
nodes = 1
replication-factor = 1
isolation = "none"
rebalance = "consumer"
static-membership = true
# The id must still be taken when the next JVM has started, even on a busy machine.
broker-config = "group.consumer.session.timeout.ms=30000"
churn = "none"
app-instances = 1
default-timers = false
partitions = 1
rate = 20
"#;

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_a_static_member_whose_instance_id_is_still_taken_is_restarted() {
    require_java();
    let sandbox = Sandbox::new();
    std::fs::write(sandbox.path().join("lost-leave.toml"), LOST_LEAVE).unwrap();
    let output = sandbox.run("scenario lost-leave.toml --format json");
    assert_exit_code(&output, 0);
    let notes = stdout_json(&output)["notes"].to_string();
    assert!(notes.contains("UNRELEASED_INSTANCE_ID"), "{notes}");
}
