//! Reproduces the published bugs in `docs/reference/track-record.md`.
//!
//! A bug must appear in the first run, and its fix must pass. A miss is a race in the scenario, which
//! needs to wait for some state. `PLIMSOLL_RUNS=5` requires the same of five runs.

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

fn reproduce(command: &str, affected: &str, symptom: &str, fixed: Option<&str>) {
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

/// Declares one test per bug: the command, the options that fail, the symptom and those that pass.
macro_rules! bugs {
    ($($name:ident: $command:literal, $affected:literal => $symptom:literal, $fixed:expr;)+) => {$(
        #[test]
        #[ignore = "requires Java, Maven, Go, pip and FUSE"]
        fn $name() {
            reproduce($command, $affected, $symptom, $fixed);
        }
    )+};
}

bugs! {
    nightly_kafka_6361: "scenario two-quick-failovers", "--system kafka:1.1.0"
        => "divergent-replicas", Some("--system kafka:2.8.2");
    nightly_kafka_7128: "scenario isr-expand-missing-records", "--system kafka:1.1.0"
        => "lost-write", Some("--system kafka:2.8.2");
    nightly_kip_966: "scenario last-isr-loses-power --system kafka", "--elr=false"
        => "lost-write", Some("--elr=true");
    nightly_kafka_fsync: "scenario unsynced-tail", ""
        => "lost-write", Some("--flush batch");
    nightly_kafka_17754: "scenario delayed-end-txn", ""
        => "torn-transaction", Some("--system kafka");
    nightly_kip_890: "scenario produce-after-abort", ""
        => "hanging-transaction", Some("--system kafka:3.6.2");
    nightly_compaction: "scenario away-during-compaction", "--system kafka:4.4.0"
        => "resurrected-key", None;
    nightly_kafka_17582: "scenario abort-without-seek", ""
        => "lost-input", Some("--set after-abort=rewind");
    nightly_kafka_14196:
        "test --workload group --set commit=auto --set churn=leave --faults none --nodes 1 --replication-factor 1",
        "--client java:3.2.1" => "redelivery", Some("--client java:3.2.3");
    nightly_kafka_19357: "scenario close-without-coordinator", ""
        => "needless-failure", Some("--client java");
    nightly_franz_go_1217: "scenario canceled-after-timeout", "--client franz-go:1.20.6"
        => "lost-write", Some("--client franz-go:1.20.7");
    nightly_librdkafka_4953: "scenario epoch-bump-after-timeout", ""
        => "duplicate", Some("--client java");
    nightly_sarama_needless_failures: "scenario rejected-while-slow", ""
        => "needless-failure", Some("--client sarama:1.62.0");
    nightly_librdkafka_5511: "scenario send-offsets-after-rebootstrap", "--client confluent-kafka:2.16.2"
        => "waiting for its client library", Some("--client confluent-kafka:2.8.2");
}

#[cfg(feature = "nats")]
bugs! {
    // 2.10.23 has the fix, but can leave a server out of a Raft group, and the run then has no verdict.
    nightly_nats_6888: "scenario new-stream-then-crash", "--system nats:2.10.22"
        => "lost-write", Some("--system nats");
    nightly_nats_7564: "scenario replicated-but-unsynced --system nats:2.12.1", ""
        => "lost-write", Some("--flush batch");
    nightly_nats_7549: "scenario minority-corrupted", ""
        => "divergent-replicas", None;
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_compaction_is_valid_if_no_replica_is_away() {
    let verdict = run(
        &Sandbox::new(),
        "test --system kafka --workload txn --set compaction --faults none --time-limit 15 --rate 20",
    );
    assert_eq!(verdict["valid"], true, "{verdict:#}");
}
