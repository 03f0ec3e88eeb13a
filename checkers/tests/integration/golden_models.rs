//! Compares the verdict on each `golden/<model>/<name>.jsonl` with `<name>.verdict.json`.
//! `golden/README.md` describes the format.

use std::path::{Path, PathBuf};

use plimsoll_checkers::formats::Format;
use plimsoll_checkers::history::{History, HistoryReader};
use plimsoll_checkers::models::{Model, ModelOptions, ModelOverrides, ModelSelection, check_model};
use serde_json::Value as Json;

fn golden_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden")
}

fn read(path: &Path) -> History {
    let mut reader = HistoryReader::new();
    reader.push_bytes(&std::fs::read(path).unwrap()).unwrap();
    reader.finish().unwrap()
}

fn json(path: &Path) -> Json {
    serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap()
}

/// Returns the histories of one model, sorted by name.
fn histories(model: Model) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(golden_dir().join(model.name())).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    let mut histories: Vec<PathBuf> = paths
        .filter(|path| path.extension().is_some_and(|end| end == "jsonl"))
        .collect();
    histories.sort();
    histories
}

/// Returns every model except the log, whose histories are in the parent directory.
fn models() -> impl Iterator<Item = Model> {
    let all = Model::NAMES.into_iter().map(|(_, model)| model);
    all.filter(|model| *model != Model::Log)
}

fn run_checker(history: &History, model: Model, expected: &Json) -> Json {
    let selection =
        ModelSelection::new(history, Format::JsonLines, ModelOverrides::default()).unwrap();
    let mut options = ModelOptions {
        initial: expected.get("initial").cloned(),
        failed_cas: selection.failed_cas,
        independent: selection.independent,
        ..ModelOptions::default()
    };
    if let Some(steps) = expected.get("budget_steps") {
        options.budget.steps = steps.as_u64().unwrap();
    }
    serde_json::to_value(check_model(history, model, &options).unwrap()).unwrap()
}

/// Returns the value at the JSON pointer `field` in each finding.
fn field_of_each(verdict: &Json, field: &str) -> Json {
    let anomalies = verdict["findings"].as_array().unwrap().iter();
    anomalies
        .map(|anomaly| anomaly.pointer(field).cloned().unwrap_or_default())
        .collect()
}

fn proofs(verdict: &Json, anomaly: &str) -> Json {
    let anomalies = verdict["findings"].as_array().unwrap().iter();
    let matching = anomalies.filter(|item| item["anomaly"] == anomaly);
    matching.map(|item| item["ops"].clone()).collect()
}

/// Returns one line for each field that differs or is not part of the format.
fn differences(verdict: &Json, expected: &Json) -> Vec<String> {
    for finding in verdict["findings"].as_array().unwrap() {
        assert_eq!(finding["cause"]["component"], "unknown");
        assert!(finding["cause"]["evidence"].is_string());
    }
    let mut wrong = Vec::new();
    let mut compare = |field: &str, got: &Json, wanted: &Json| {
        if got != wanted {
            wrong.push(format!("{field}: {got} instead of {wanted}"));
        }
    };
    for (field, wanted) in expected.as_object().unwrap() {
        match field.as_str() {
            "valid" | "anomaly_counts" | "level" => compare(field, &verdict[field], wanted),
            "proof" => {
                for (anomaly, ops) in wanted.as_object().unwrap() {
                    compare(anomaly, &proofs(verdict, anomaly), ops);
                }
            }
            "causes" => compare(field, &field_of_each(verdict, "/cause/kind"), wanted),
            "keys" => compare(field, &field_of_each(verdict, "/key"), wanted),
            "counts" => {
                for (name, count) in wanted.as_object().unwrap() {
                    compare(name, &verdict["counts"][name], count);
                }
            }
            "fields" => {
                for (name, value) in wanted.as_object().unwrap() {
                    compare(name, &verdict[name], value);
                }
            }
            "reason_says" => {
                let reason = verdict["reason"].as_str().unwrap_or_default();
                let matches = reason.contains(wanted.as_str().unwrap());
                compare(reason, &Json::from(matches), &Json::from(true));
            }
            "initial" | "budget_steps" | "note" => {}
            unknown => compare(unknown, &Json::from("not a field of the format"), wanted),
        }
    }
    wrong
}

#[test]
fn golden_model_histories_match_their_verdicts() {
    let mut wrong = Vec::new();
    let mut checked = 0;
    for model in models() {
        for path in histories(model) {
            let history = read(&path);
            let expected = json(&path.with_extension("verdict.json"));
            let named = history.header().unwrap().model;
            assert_eq!(named, Some(model), "{}", path.display());
            let verdict = run_checker(&history, model, &expected);
            let name = path.file_stem().unwrap().to_string_lossy().into_owned();
            let all = differences(&verdict, &expected).into_iter();
            wrong.extend(all.map(|item| format!("{}/{name}: {item}\n  {verdict}", model.name())));
            checked += 1;
        }
    }
    assert!(checked >= 100, "only {checked} histories");
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

#[test]
fn every_model_has_a_valid_an_invalid_and_an_unknown_history() {
    let mut missing = Vec::new();
    for model in models() {
        let verdicts: Vec<Json> = histories(model)
            .iter()
            .map(|path| json(&path.with_extension("verdict.json"))["valid"].clone())
            .collect();
        for wanted in [Json::from(true), Json::from(false), Json::from("unknown")] {
            if !verdicts.contains(&wanted) {
                missing.push(format!("{} {wanted}", model.name()));
            }
        }
    }
    assert!(missing.is_empty(), "{}", missing.join("\n"));
}

#[test]
fn every_model_anomaly_has_a_golden_history() {
    let kinds = [
        (Model::Register, &["not-linearizable"][..]),
        (Model::CasRegister, &["not-linearizable"]),
        (
            Model::VersionedRegister,
            &[
                "G1a",
                "inconsistent-revisions",
                "not-linearizable",
                "phantom-read",
                "realtime-order",
                "stale-read",
            ],
        ),
        (
            Model::Queue,
            &[
                "G1a",
                "duplicate",
                "lost-write",
                "not-linearizable",
                "phantom-read",
                "realtime-order",
            ],
        ),
        (Model::TotalQueue, &["lost-write", "phantom-read"]),
        (Model::Set, &["lost-write", "phantom-read"]),
        (Model::SetFull, &["duplicate", "lost-write", "phantom-read"]),
        (
            Model::Counter,
            &[
                "counter-out-of-bounds",
                "counter-unreachable",
                "not-linearizable",
            ],
        ),
        (Model::MultiRegister, &["not-linearizable"]),
        (Model::UniqueIds, &["duplicate"]),
        (Model::Mutex, &["not-linearizable"]),
        (Model::Kv, &["not-linearizable"]),
        (Model::Stats, &["never-succeeded"]),
    ];
    for (model, kinds) in kinds {
        let mut found: Vec<String> = Vec::new();
        for path in histories(model) {
            let expected = json(&path.with_extension("verdict.json"));
            found.extend(
                expected["anomaly_counts"]
                    .as_object()
                    .unwrap()
                    .keys()
                    .cloned(),
            );
        }
        found.sort();
        found.dedup();
        assert_eq!(found, kinds, "{}", model.name());
    }
}
