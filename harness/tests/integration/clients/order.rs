//! Producer order and the responsible component, with confluent-kafka as the client library.

use std::path::Path;

use serde_json::Value;

use super::{confluent_client, run};
use crate::binary::{PLIMSOLL, assert_exit_code, stdout_json};
use crate::prerequisites::require_java;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// Runs a test with `real-world/producer.py` and returns the verdict.
fn run_producer(directory: &Path, argument: &str, options: &str) -> Value {
    let client = confluent_client(&format!("real-world/producer.py {argument}"));
    stdout_json(&run(
        directory,
        &client,
        &format!("--idempotent --set client-placement=everywhere --seed 1 {options}"),
    ))
}

/// Asserts that `anomaly` is a violation and that every report names the client as its cause.
fn assert_due_to_the_client(directory: &Path, verdict: &Value, anomaly: &str) {
    assert_eq!(verdict["violations"], serde_json::json!([anomaly]));
    let findings = verdict["findings"].as_array().unwrap();
    for finding in findings
        .iter()
        .filter(|finding| finding["anomaly"] == anomaly)
    {
        assert_eq!(finding["cause"]["component"], "client", "{finding}");
    }
    let run = directory.join("results/latest");
    let checked = std::process::Command::new(PLIMSOLL)
        .args(["check", "--stream", "--format", "full"])
        .arg(&run)
        .output()
        .unwrap();
    assert_exit_code(&checked, 1);
    let files = ["report.html", "report.md", "junit.xml"]
        .map(|name| std::fs::read(run.join(name)).unwrap());
    for report in files.into_iter().chain([checked.stdout]) {
        let text = String::from_utf8(report).unwrap();
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        assert!(text.contains("The client is responsible."), "{text}");
        assert!(text.contains("Component: client"), "{text}");
    }
}

fn only_the_swapping_producer_violates_order(system: &str) {
    let options = format!("{system} --faults none --partitions 1 --time-limit 2");
    let directory = tempfile::tempdir().unwrap();
    let correct = run_producer(directory.path(), "", &options);
    assert_eq!(correct["valid"], true, "{correct:#}");
    assert_eq!(correct["reordered"], 0);
    let swapped = run_producer(directory.path(), "swap", &options);
    assert_due_to_the_client(directory.path(), &swapped, "producer-order");
}

#[test]
#[ignore = "requires the Python package confluent-kafka"]
fn reversed_batches_violate_producer_order() {
    only_the_swapping_producer_violates_order("--set isolation=none");
}

#[test]
#[ignore = "nightly: requires Java, Maven and confluent-kafka"]
fn nightly_reversed_batches_violate_producer_order_on_kafka() {
    require_java();
    only_the_swapping_producer_violates_order("--system kafka");
}

#[test]
#[ignore = "nightly: requires confluent-kafka; the scenario takes 45 s"]
fn nightly_duplicates_after_an_epoch_bump_are_caused_by_the_client() {
    let options = format!(
        "--scenario {ROOT}/tests/real-world/freeze-two-brokers.toml --set concurrency=400 --rate 40"
    );
    let directory = tempfile::tempdir().unwrap();
    let verdict = run_producer(directory.path(), "", &options);
    assert_due_to_the_client(directory.path(), &verdict, "duplicate");
}
