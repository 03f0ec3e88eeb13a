//! Reproduces the published bugs in `docs/reference/track-record.md`.
//!
//! A bug must appear within three runs, and its fix must pass. `PLIMSOLL_RUNS=5` runs every
//! reproduction five times instead, and prints its hit rate.

use serde_json::Value;

use crate::binary::stdout_json;
use crate::sandbox::Sandbox;

const RUNS_DEFAULT: u32 = 3;

fn run(line: &str) -> Value {
    stdout_json(&Sandbox::new().run(&format!("{line} --format json")))
}

/// `symptom` is an anomaly, or a part of the reason for an unknown verdict.
fn has_symptom(verdict: &Value, symptom: &str) -> bool {
    let reason = verdict["reason"].as_str().unwrap_or_default();
    verdict["anomaly_counts"][symptom].is_u64() || reason.contains(symptom)
}

fn reproduce(command: &str, affected: &str, symptom: &str, fixed: Option<&str>) {
    let line = format!("{command} {affected}");
    let hit = |seed: &u32| has_symptom(&run(&format!("{line} --seed {seed}")), symptom);
    let hits = match std::env::var("PLIMSOLL_RUNS") {
        Ok(runs) => {
            let hits = (1..=runs.parse().unwrap()).filter(hit).count();
            println!("{symptom} in {hits} of {runs} runs: plimsoll {line}");
            hits
        }
        Err(_) => (1..=RUNS_DEFAULT).find(hit).iter().count(),
    };
    assert!(hits > 0, "no run of `plimsoll {line}` had {symptom}");
    if let Some(fixed) = fixed {
        // A scenario that misses the state it aims for tests nothing, so it is run again.
        let is_finished = |verdict: &Value| !has_symptom(verdict, "the scenario did not finish");
        let verdict = (1..=RUNS_DEFAULT)
            .map(|seed| run(&format!("{command} {fixed} --seed {seed}")))
            .find(is_finished)
            .unwrap_or_else(|| panic!("`plimsoll {command} {fixed}` never finished its scenario"));
        assert!(
            verdict["valid"] == true && !has_symptom(&verdict, symptom),
            "{verdict:#}"
        );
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
    nightly_nats_6888: "scenario new-stream-then-crash", "--system nats:2.10.22"
        => "lost-write", Some("--system nats:2.10.23");
    nightly_nats_7564: "scenario replicated-but-unsynced --system nats:2.12.1", ""
        => "lost-write", Some("--flush batch");
    nightly_nats_7549: "scenario minority-corrupted", ""
        => "divergent-replicas", None;
}

#[test]
#[ignore = "requires Java and Maven"]
fn nightly_compaction_is_valid_if_no_replica_is_away() {
    let verdict = run(
        "test --system kafka --workload txn --set compaction --faults none --time-limit 15 --rate 20",
    );
    assert_eq!(verdict["valid"], true, "{verdict:#}");
}
