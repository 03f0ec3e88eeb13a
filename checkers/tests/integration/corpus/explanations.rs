//! Violations in public histories come with a small witness.

use std::path::{Path, PathBuf};

use plimsoll_checkers::history::{History, HistoryReader, Process};
use plimsoll_checkers::models::{FailedCas, Model, ModelOptions, ModelVerdict, check_model};
use plimsoll_checkers::{Validity, formats};
use serde_json::{Value as Json, json};

use super::{corpus_path, select_cases};

fn files(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).unwrap();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    files.sort();
    assert!(!files.is_empty(), "{} is empty", dir.display());
    files
}

fn history(ops: &[Json]) -> History {
    let mut reader = HistoryReader::new();
    for op in ops {
        reader.push_line(op.to_string().as_bytes()).unwrap();
    }
    reader.finish().unwrap()
}

fn stored(file: &Path) -> History {
    formats::read(&std::fs::read(file).unwrap()).unwrap()
}

fn check(history: &History, model: Model, initial: Option<Json>) -> ModelVerdict {
    check_with(history, model, initial, FailedCas::SaysNothing)
}

fn check_with(
    history: &History,
    model: Model,
    initial: Option<Json>,
    failed_cas: FailedCas,
) -> ModelVerdict {
    let options = ModelOptions {
        initial,
        failed_cas,
        ..ModelOptions::default()
    };
    check_model(history, model, &options).unwrap()
}

/// Asserts that each finding has a violating op, a linearizable prefix and a small witness.
fn assert_explained(verdict: &ModelVerdict) {
    assert!(!verdict.findings.is_empty());
    for anomaly in &verdict.findings {
        assert!(
            !anomaly.ops.is_empty() && anomaly.ops.len() <= 40,
            "{anomaly:?}"
        );
        assert!(anomaly.details["op"].is_u64());
        assert!(anomaly.details["prefix"].is_array(), "{anomaly:?}");
        assert!(anomaly.details["refused"].is_string());
    }
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn every_etcd_log_gets_its_verdict_and_an_explanation() {
    let dir = corpus_path("data/etcd");
    let expected = std::fs::read_to_string(dir.join("expected.tsv")).unwrap();
    let mut count = 0;
    for line in expected.lines() {
        let (name, valid) = line.split_once('\t').unwrap();
        let history = stored(&dir.join(format!("{name}.log")));
        // The published verdicts come from Porcupine's model, which uses this rule.
        let observes = FailedCas::Observes;
        let verdict = check_with(&history, Model::CasRegister, None, observes);
        let validity = if valid == "true" {
            Validity::Valid
        } else {
            Validity::Invalid
        };
        assert_eq!(verdict.valid(), validity, "{name}: {verdict:?}");
        if valid != "true" {
            assert_explained(&verdict);
        }
        count += 1;
    }
    assert_eq!(count, 60);
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn every_knossos_history_gets_its_verdict() {
    let dir = corpus_path("data/knossos/cas-register");
    for (kind, validity) in [("good", Validity::Valid), ("bad", Validity::Invalid)] {
        for file in files(&dir.join(kind)) {
            let history = stored(&file);
            let verdict = check(&history, Model::CasRegister, Some(json!(0)));
            if history
                .ops()
                .iter()
                .all(|op| op.process == Process::Nemesis)
            {
                // Knossos labels one empty history as good.
                assert_eq!(verdict.valid(), Validity::Unknown, "{}", file.display());
                continue;
            }
            assert_eq!(verdict.valid(), validity, "{}: {verdict:?}", file.display());
            if validity == Validity::Invalid {
                assert_explained(&verdict);
            }
        }
    }
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn every_kv_history_gets_its_verdict_and_an_explanation() {
    let dir = corpus_path("data/kv");
    for file in files(&dir) {
        let name = file.file_stem().unwrap().to_string_lossy().into_owned();
        let verdict = check(&stored(&file), Model::Kv, None);
        let validity = if name.ends_with("ok") {
            Validity::Valid
        } else {
            Validity::Invalid
        };
        assert_eq!(verdict.valid(), validity, "{name}: {verdict:?}");
        if validity == Validity::Invalid {
            assert_explained(&verdict);
        }
        for anomaly in &verdict.findings {
            println!(
                "{name} {:?} {:?} {}",
                anomaly.key, anomaly.ops, anomaly.message
            );
            println!("  {}", anomaly.details["refused"]);
        }
    }
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn knossos_cases_match_in_verdict_and_violating_op() {
    let mut count = 0;
    for case in select_cases(|expected| expected["checker"] == "linearizable") {
        let expected = &case["expected"];
        let model: Model = expected["model"].as_str().unwrap().parse().unwrap();
        let initial = Some(expected["initial"].clone());
        let verdict = check(
            &history(case["history"].as_array().unwrap()),
            model,
            initial,
        );
        let valid = verdict.valid() == Validity::Valid;
        assert_eq!(json!(valid), expected["valid"], "{case}\n{verdict:?}");
        if let Some(op) = expected["op_index"].as_u64() {
            assert_eq!(verdict.findings[0].details["op"], json!(op), "{verdict:?}");
            assert!(verdict.findings[0].ops.contains(&op), "{verdict:?}");
        }
        count += 1;
    }
    assert_eq!(count, 7);
}
