//! Request faults, and the client bugs that they reproduce.

use serde_json::{Value, json};

use crate::binary::stdout_json;
use crate::fixtures::fixture_path;
use crate::prerequisites::require_python;
use crate::sandbox::Sandbox;

const ONE_BROKER: &str = "--nodes 1 --replication-factor 1 --seed 1";

/// Runs `steps` and then waits for more writes. There is one producer.
fn run_steps(steps: &str, options: &str) -> (i32, Value) {
    let sandbox = Sandbox::new();
    let scenario = format!("title='t'\nsteps=[{steps}, {{wait='acknowledged', count=10}}]");
    std::fs::write(sandbox.path().join("s.toml"), scenario).unwrap();
    sandbox.verdict(&format!(
        "--scenario s.toml {ONE_BROKER} --set concurrency=2 --rate 50 {options}"
    ))
}

#[test]
fn a_retry_duplicates_an_applied_request_unless_the_producer_is_idempotent() {
    let steps = [
        "drop-response",
        "error-response",
        "hold-request",
        "reset-connection",
    ]
    .map(|fault| format!("{{inject='{fault}', api='Produce'}}"))
    .join(", {wait='acknowledged', count=5}, ");
    for (options, duplicates) in [("--idempotent=false", 3), ("", 0)] {
        let (code, verdict) = run_steps(&steps, options);
        assert_eq!(code, 0, "{verdict:#}");
        assert_eq!(verdict["faults"], 4);
        assert_eq!(verdict["duplicates"], duplicates);
    }
}

#[test]
fn a_fault_that_hits_no_request_makes_the_run_unknown() {
    for (timeout, options) in [("200ms", ""), ("1h", "--time-limit 2")] {
        let step = format!("{{inject='drop-response', api='EndTxn', timeout='{timeout}'}}");
        let (code, verdict) = run_steps(&step, options);
        assert_eq!((code, &verdict["faults"]), (2, &json!(0)), "{verdict:#}");
    }
}

#[test]
fn a_partition_blocks_clients_behind_the_proxy() {
    let steps = "{inject='drop-response'}, {wait='acknowledged', count=5}, \
        {inject='partition', target='n1', shape='isolate-one'}, \
        {wait='acknowledged', count=5, timeout='2s'}";
    let (_, verdict) = run_steps(steps, "--set client-placement=everywhere");
    assert!(
        verdict.to_string().contains("step 4 timed out"),
        "{verdict:#}"
    );
}

#[test]
#[ignore = "requires confluent-kafka"]
fn a_kill_after_the_commit_loses_records_that_were_committed_first() {
    let python = require_python("confluent_kafka");
    let script = fixture_path("../../examples/consumer-app.py");
    let sandbox = Sandbox::new();
    let mut command = sandbox.command(&format!("scenario kill-after-commit {ONE_BROKER} --rate 50 --set control-runs=none --input input --output output --format json --app"));
    let app = format!("{} {} commit-first", python.display(), script.display());
    let verdict = stdout_json(&command.arg(app).output().unwrap());
    assert_eq!(verdict["valid"], false, "{verdict:#}");
    assert!(verdict["lost_acked"].as_u64().unwrap() > 0, "{verdict:#}");
}
