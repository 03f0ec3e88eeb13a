//! Checks each `golden/<name>.jsonl` against `golden/<name>.verdict.json`.
//!
//! Only the fields in the verdict file are compared. Its `proof` field lists, by anomaly, the
//! operations that each finding must cite.

use std::path::{Path, PathBuf};

use plimsoll_checkers::guarantees::{Guarantees, SaferSetting, SaferSettings};
use plimsoll_checkers::history::{History, HistoryReader};
use plimsoll_checkers::{
    Anomaly, CauseKind, LogVerdict, Recommendation, StoredVerdict, check, evaluate, log_anomalies,
};
use serde_json::{Value as Json, json};

fn golden_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden")
}

fn read(path: &Path) -> History {
    let mut reader = HistoryReader::new();
    let bytes = std::fs::read(path).expect("a golden history");
    reader.push_bytes(&bytes).expect("well-formed lines");
    reader.finish().expect("a well-formed history")
}

fn verdict_of(history: &History) -> LogVerdict {
    let guarantees = history
        .header()
        .map_or_else(Guarantees::unspecified, |header| header.guarantees.clone());
    evaluate(check(history), &guarantees)
}

fn proofs(verdict: &Json, anomaly: &str) -> Json {
    let list = verdict["findings"].as_array().expect("a list");
    let matching = list.iter().filter(|finding| finding["anomaly"] == anomaly);
    matching.map(|finding| finding["ops"].clone()).collect()
}

fn differences(verdict: &Json, expected: &Json) -> Vec<String> {
    let mut mismatches = Vec::new();
    for (field, wanted) in expected.as_object().expect("an object") {
        if field == "proof" {
            for (anomaly, ops) in wanted.as_object().expect("an object") {
                let actual = proofs(verdict, anomaly);
                if &actual != ops {
                    mismatches.push(format!("proof of {anomaly}: {actual} instead of {ops}"));
                }
            }
        } else if verdict.get(field) != Some(wanted) {
            let actual = verdict.get(field).unwrap_or(&Json::Null);
            mismatches.push(format!("{field}: {actual} instead of {wanted}"));
        }
    }
    mismatches
}

#[test]
fn every_golden_history_gets_its_verdict() {
    let mut names: Vec<PathBuf> = std::fs::read_dir(golden_dir())
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|end| end == "jsonl"))
        .collect();
    names.sort();
    assert!(names.len() >= 50, "only {} histories", names.len());
    let mut mismatches = Vec::new();
    for path in names {
        let expected = std::fs::read_to_string(path.with_extension("verdict.json")).unwrap();
        let expected: Json = serde_json::from_str(&expected).unwrap();
        let verdict = serde_json::to_value(verdict_of(&read(&path))).unwrap();
        for difference in differences(&verdict, &expected) {
            let sentences: Vec<&Json> = verdict["findings"]
                .as_array()
                .unwrap()
                .iter()
                .map(|finding| &finding["message"])
                .collect();
            let name = path.file_stem().unwrap().to_string_lossy().into_owned();
            mismatches.push(format!(
                "{name}: {difference} ({sentences:?}, {})",
                verdict["reason"]
            ));
        }
    }
    assert!(mismatches.is_empty(), "\n{}", mismatches.join("\n"));
}

fn named(name: &str) -> History {
    read(&golden_dir().join(format!("{name}.jsonl")))
}

fn recommendation(verdict: &LogVerdict, anomaly: Anomaly) -> Option<Recommendation> {
    let mut findings = verdict.findings.iter();
    let first = findings.find(|finding| finding.anomaly == anomaly);
    first.expect("a finding").recommendation
}

#[test]
fn the_cause_of_a_divergence_says_whether_one_replica_lacks_the_record() {
    let path = golden_dir().join("divergent-replicas-invalid.jsonl");
    let text = std::fs::read_to_string(path).unwrap();
    // The other replicas have the value 2 at offset 1.
    let without_record = "[[2,-1]]";
    for (last_read, expected) in [
        (without_record, CauseKind::MissingRecord),
        ("[[1,1],[2,-1]]", CauseKind::DifferentRecords),
    ] {
        let mut reader = HistoryReader::new();
        let edited = text.replace(without_record, last_read);
        reader.push_bytes(edited.as_bytes()).unwrap();
        let verdict = verdict_of(&reader.finish().unwrap());
        let mut findings = verdict.findings.iter();
        let found = findings.find(|finding| finding.anomaly == Anomaly::DivergentReplicas);
        assert_eq!(found.unwrap().cause.kind, expected);
    }
}

#[test]
fn a_permitted_loss_has_the_settings_that_forbid_it() {
    for (name, setting) in [
        ("acks-1", Some(SaferSetting::AcksAll)),
        ("unclean-elections", Some(SaferSetting::CleanElections)),
        ("disk-faults", None),
    ] {
        let verdict = verdict_of(&named(&format!("lost-write-permitted-with-{name}")));
        let settings = setting.map(|setting| SaferSettings::from(vec![setting]));
        assert_eq!(verdict.loss_prevented_by, settings, "{name}");
        let expected = settings.map(Recommendation::from);
        assert_eq!(
            recommendation(&verdict, Anomaly::LostWrite),
            expected,
            "{name}"
        );

        let json = serde_json::to_string(&verdict).unwrap();
        let stored: StoredVerdict = serde_json::from_str(&json).unwrap();
        let mut pairs = stored.findings.iter().zip(&verdict.findings);
        assert!(pairs.all(|(read, written)| read.recommendation == written.recommendation));
    }
}

#[test]
fn strict_does_not_change_a_recommendation() {
    let history = named("lost-write-permitted-with-acks-1");
    let mut guarantees = history.header().unwrap().guarantees.clone();
    guarantees.make_strict();
    let verdict = evaluate(check(&history), &guarantees);
    assert_eq!(verdict.violations, [Anomaly::LostWrite]);
    let found = recommendation(&verdict, Anomaly::LostWrite).unwrap();
    assert_eq!(found.to_string(), "Set acks=all.");
}

#[test]
fn a_duplicate_after_a_retry_needs_idempotence() {
    let verdict = verdict_of(&named(
        "duplicate-permitted-when-sent-twice-without-idempotence",
    ));
    let found = recommendation(&verdict, Anomaly::Duplicate).unwrap();
    assert_eq!(found.to_string(), "Set enable.idempotence=true.");
}

#[test]
fn a_violation_is_to_be_reported_only_if_its_component_is_known() {
    for (name, expected) in [
        ("lost-write-invalid", Some(Recommendation::ReportServerBug)),
        ("lost-write-without-header-is-checked-strictly", None),
        ("lost-write-unknown-after-a-harness-failure", None),
    ] {
        let verdict = verdict_of(&named(name));
        assert_eq!(
            recommendation(&verdict, Anomaly::LostWrite),
            expected,
            "{name}"
        );
    }
}

#[test]
fn verdicts_are_deterministic() {
    let path = golden_dir().join("inconsistent-offsets-invalid-for-two-reads.jsonl");
    let once = serde_json::to_string(&verdict_of(&read(&path))).unwrap();
    let again = serde_json::to_string(&verdict_of(&read(&path))).unwrap();
    assert_eq!(once, again);
}

#[test]
fn the_verdict_has_the_keys_that_scripts_rely_on() {
    let path = golden_dir().join("lost-write-invalid.jsonl");
    let verdict = serde_json::to_value(verdict_of(&read(&path))).unwrap();
    for key in [
        "valid",
        "permitted",
        "anomaly_counts",
        "findings",
        "attempted",
        "acked",
        "failed",
        "indeterminate",
        "lost_acked",
        "duplicates",
        "faults",
        "leader_changes",
        "isr_shrinks",
        "unavailable_ms",
        "latency_ms",
        "seed",
        "run",
        "replay",
    ] {
        assert!(verdict.get(key).is_some(), "{key} is missing");
    }
    assert_eq!(verdict["valid"], json!(false));
    for quantile in ["p50", "p99", "max"] {
        assert!(verdict["latency_ms"][quantile].is_number(), "{quantile}");
    }
}

/// The log's anomalies that do not have all three golden histories.
const WITHOUT_FULL_SET: [Anomaly; 10] = [
    // Kafka permits them, so they have no invalid history.
    Anomaly::IntSendSkip,
    Anomaly::G0,
    // They are found by the search for `G0` and `G1c`, with further edges.
    Anomaly::G0Process,
    Anomaly::G0Realtime,
    Anomaly::G1cProcess,
    Anomaly::G1cRealtime,
    // They are tested with generated histories, or with real runs.
    Anomaly::ProducerOrder,
    Anomaly::ClientCrash,
    Anomaly::FailedRestart,
    Anomaly::NotRecovered,
];

#[test]
fn every_anomaly_has_a_valid_an_invalid_and_an_unknown_history() {
    let exempt = |anomaly: &Anomaly| WITHOUT_FULL_SET.contains(anomaly);
    let anomalies = log_anomalies()
        .into_iter()
        .filter(|anomaly| !exempt(anomaly));
    let anomalies = anomalies.map(|anomaly| anomaly.name().to_lowercase());
    let names: Vec<String> = std::fs::read_dir(golden_dir())
        .unwrap()
        .map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned())
        .collect();
    let mut missing = Vec::new();
    for anomaly in anomalies {
        for kinds in [&["valid", "permitted"][..], &["invalid"], &["unknown"]] {
            let is_match = |name: &&String| {
                let kinds = kinds.iter().map(|kind| format!("{anomaly}-{kind}"));
                kinds.into_iter().any(|wanted| name.starts_with(&wanted))
            };
            if !names.iter().any(|name| is_match(&name)) {
                missing.push(format!("{anomaly} {kinds:?}"));
            }
        }
    }
    assert!(missing.is_empty(), "{}", missing.join("\n"));
}
