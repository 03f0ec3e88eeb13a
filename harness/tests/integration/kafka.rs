//! Apache Kafka in the lab. Maven downloads the jars on first use.

use std::path::Path;
use std::process::{Command, Output};

use crate::binary::{PLIMSOLL, assert_exit_code, printed, stdout_json};
use crate::prerequisites::require_java;
use crate::sandbox::Sandbox;

fn test_kafka(args: &[&str], out: &Path) -> Output {
    require_java();
    Command::new(PLIMSOLL)
        .args(["test", "--format", "json", "--system", "kafka", "--out"])
        .arg(out)
        .args(args)
        .output()
        .unwrap()
}

#[test]
#[ignore = "requires Java and Maven"]
fn acknowledged_records_survive_a_leader_kill() {
    let out = tempfile::tempdir().unwrap();
    let scenario = out.path().join("kill.toml");
    let kill = "title = 'kill'
        steps = [
          { wait = 'acknowledged', count = 100, timeout = '120s' },
          { assign = { A = 'leader' } },
          { inject = 'kill', target = 'A' },
          { wait = 'not-leader', target = 'A', timeout = '120s' },
          { wait = 'acknowledged', count = 100, timeout = '120s' },
        ]";
    std::fs::write(&scenario, kill).unwrap();
    // The longer session timeout tolerates a busy machine.
    let args = [
        "--broker-config",
        "broker.session.timeout.ms=3000,min.insync.replicas=1",
        "--seed",
        "7",
        "--set",
        "default-timers=false",
        "--scenario",
        scenario.to_str().unwrap(),
    ];
    let output = test_kafka(&args, out.path());
    let message = printed(&output);
    let verdict: serde_json::Value = serde_json::from_slice(&output.stdout).expect(&message);
    assert_eq!(verdict["valid"], true, "{message}\n{verdict:#}");
    assert_eq!(verdict["faults"], 1, "{message}");
    assert!(verdict["acked"].as_u64().unwrap() > 100, "{message}");
    assert!(verdict["leader_changes"].as_u64().unwrap() > 0, "{message}");
    let settings = &verdict["guarantees"]["settings"];
    assert_eq!(
        (&settings["min_insync"], &settings["elr"]),
        (&1.into(), &true.into())
    );
    let test = std::fs::read_to_string(out.path().join("latest/test.json")).unwrap();
    assert!(!test.contains("assumed"), "{test}");
    let log = out.path().join("latest/nodes/n2/broker.log");
    assert!(std::fs::read_to_string(log).unwrap().contains("Kafka"));
}

#[test]
#[ignore = "requires Java and Maven"]
fn job_on_kafka_a_soak_repeats_an_incident_and_writes_its_summary() {
    require_java();
    let sandbox = Sandbox::new();
    let output = sandbox.run(
        "soak --system kafka --scenario broker-crash --set default-timers=false --acks all --min-insync 2 --rate 100 --partitions 2 \
         --runs 2 --jobs 1 --seed 1 --format json",
    );
    assert_exit_code(&output, 0);
    let summary = stdout_json(&output);
    assert_eq!(summary["result"], "passed", "{summary:#}");
    assert_eq!(summary["runs"], 2, "{summary:#}");
    let page = std::fs::read_to_string(sandbox.results().join("latest/summary.md")).unwrap();
    assert!(page.contains("Apache Kafka"), "{page}");
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_unrecognized_broker_setting_is_a_usage_error() {
    let out = tempfile::tempdir().unwrap();
    let args = [
        "--nodes=1",
        "--replication-factor=1",
        "--broker-config=min.insync.replica=3,num.io.threads=2",
    ];
    let output = test_kafka(&args, out.path());
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(64), "{message}");
    assert!(
        message.contains("recognize min.insync.replica (did you mean min.insync.replicas?);"),
        "{message}"
    );
}

#[test]
#[ignore = "requires Java and Maven"]
fn invalid_kafka_home_is_rejected() {
    let out = tempfile::tempdir().unwrap();
    let home = format!("kafka-home={}", out.path().display());
    let output = test_kafka(&["--set", &home], out.path());
    let message = printed(&output);
    assert_eq!(output.status.code(), Some(64), "{message}");
    assert!(
        message.contains("kafka-home") && message.contains("libs"),
        "{message}"
    );
}
