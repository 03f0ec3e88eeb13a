//! Cases from Jepsen's checker tests get the same results here.

use plimsoll_checkers::history::{History, HistoryReader};
use plimsoll_checkers::models::{Model, ModelOptions, check_model};
use plimsoll_checkers::{check, realtime_lag};
use serde_json::Value as Json;

use super::select_cases;

fn read(case: &Json) -> History {
    let mut reader = HistoryReader::new();
    for op in case["history"].as_array().expect("a list of ops") {
        let line = op.to_string();
        reader.push_line(line.as_bytes()).expect("a valid line");
    }
    reader.finish().expect("a valid history")
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn log_findings_match_jepsen() {
    let cases = select_cases(|expected| expected["checker"] == "kafka");
    assert!(cases.len() >= 20, "only {} cases", cases.len());
    let mut mismatches = Vec::new();
    for case in cases {
        let anomaly = case["expected"]["anomaly"].as_str().unwrap();
        let found = check(&read(&case));
        let matching = found
            .findings
            .iter()
            .filter(|actual| actual.anomaly.name() == anomaly);
        let sentences: Vec<_> = matching.map(|actual| actual.message.clone()).collect();
        if sentences.len() as u64 != case["expected"]["count"].as_u64().unwrap() {
            mismatches.push(format!("{}: {sentences:?}", case["id"]));
        }
        if found
            .not_tested
            .iter()
            .any(|untested| untested.missing.contains("bug"))
        {
            mismatches.push(format!("{}: {:?}", case["id"], found.not_tested));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn realtime_lag_matches_jepsen() {
    let cases = select_cases(|expected| expected["function"] == "realtime-lag");
    for case in cases {
        let lags = serde_json::to_value(realtime_lag(&read(&case))).unwrap();
        assert_eq!(lags, case["expected"]["lags"]);
        let measures = check(&read(&case)).measures;
        let worst = serde_json::to_value(measures.worst_realtime_lag).unwrap();
        assert_eq!(worst, case["expected"]["worst-realtime-lag"]);
    }
}

/// Returns the verdict field that corresponds to a field of Jepsen's result.
fn field<'v>(verdict: &'v Json, name: &str) -> &'v Json {
    let name = name.replace('-', "_");
    match name.as_str() {
        "attempted_count" => &verdict["counts"]["attempt_count"],
        _ if name.ends_with("_count") => &verdict["counts"][&name],
        _ => &verdict[&name],
    }
}

/// Replaces the hyphens in Jepsen's field names with underscores.
fn underscored(value: &Json) -> Json {
    match value {
        Json::Array(list) => list.iter().map(underscored).collect(),
        Json::Object(map) => {
            let fields = map.iter();
            let fields = fields.map(|(name, value)| (name.replace('-', "_"), underscored(value)));
            Json::Object(fields.collect())
        }
        other => other.clone(),
    }
}

#[test]
#[ignore = "requires the third-party corpus in PLIMSOLL_CORPUS"]
fn model_results_match_jepsen() {
    let models = [
        "total-queue",
        "set-full",
        "counter",
        "unique-ids",
        "queue(unordered-queue)",
    ];
    let is_model_case = |expected: &Json| {
        expected["checker"]
            .as_str()
            .is_some_and(|name| models.contains(&name))
    };
    let cases = select_cases(is_model_case);
    assert!(cases.len() >= 18, "only {} cases", cases.len());
    let mut mismatches = Vec::new();
    let mut empty = 0;
    for case in cases {
        let name = case["expected"]["checker"].as_str().unwrap();
        let model: Model = name.split('(').next().unwrap().parse().unwrap();
        let verdict = check_model(&read(&case), model, &ModelOptions::default()).unwrap();
        let verdict = serde_json::to_value(verdict).unwrap();
        if case["history"].as_array().unwrap().is_empty() {
            // This differs from Jepsen on purpose: an empty history is unknown, not valid.
            assert_eq!(case["expected"]["result"]["valid"], true);
            assert_eq!(verdict["valid"], "unknown", "{}", case["id"]);
            empty += 1;
            continue;
        }
        for (name, expected) in case["expected"]["result"].as_object().unwrap() {
            let got = field(&verdict, name);
            if *got != underscored(expected) {
                mismatches.push(format!(
                    "{} {name}: {got} instead of {expected}",
                    case["id"]
                ));
            }
        }
    }
    assert_eq!(empty, 2);
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}
