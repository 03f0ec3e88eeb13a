//! Tests the set and counter workloads with valid histories and one example of each anomaly.

use std::collections::BTreeMap;

use plimsoll_checkers::key_value::{ReadLevel, StoreVerdict};
use plimsoll_checkers::models::Level;
use plimsoll_checkers::{Anomaly, Validity};
use serde_json::{Value as Json, json};

use super::recorder::{Recorder, Request};

/// (client, f, the amount or element added, or the value read)
type Action = (&'static str, &'static str, Json);

fn check(model: &str, level: &str, actions: &[Action], stored: [&str; 3]) -> StoreVerdict {
    let guarantees = json!({"level": level, "keeps_acknowledged": true, "converges": true});
    let mut recorder = Recorder::new(model, "small", guarantees);
    for (process, (client, f, value)) in (0..).zip(actions) {
        let request = Request {
            client: (*client).to_owned(),
            f,
            key: "k".to_owned(),
            node: "n1",
            level: None,
        };
        let begin = if *f == "read" {
            Json::Null
        } else {
            value.clone()
        };
        recorder.ok_op(process, &request, begin, value.clone());
    }
    let stored = stored.map(|text| BTreeMap::from([("k".to_owned(), vec![text.to_owned()])]));
    recorder.round(0, &stored);
    recorder.check()
}

fn add(client: &'static str, value: i64) -> Action {
    (client, "add", json!(value))
}

fn read(client: &'static str, value: Json) -> Action {
    (client, "read", value)
}

#[test]
fn set_with_current_reads_is_linearizable() {
    let actions = [
        add("p", 1),
        read("q", json!([1])),
        add("q", 2),
        read("p", json!([2, 1])),
    ];
    let verdict = check(
        "set-full",
        "linearizable",
        &actions,
        ["[1,2]", "[2,1]", "[1,2]"],
    );
    assert_eq!(verdict.valid(), Validity::Valid, "{:?}", verdict.reason());
    assert_eq!(verdict.level, Level::Linearizable);
}

#[test]
fn an_element_that_no_replica_has_is_a_lost_update() {
    let actions = [add("p", 1), add("q", 2)];
    let verdict = check("set-full", "eventual", &actions, ["[1]"; 3]);
    assert_eq!(verdict.violations, [Anomaly::LostUpdate]);
    assert_eq!(verdict.findings[0].values, [2]);
    let verdict = check("set-full", "eventual", &actions, ["[1]", "[1,2]", "[1]"]);
    assert_eq!(verdict.violations, [Anomaly::Diverged]);
}

#[test]
fn set_reads_reveal_all_four_session_anomalies() {
    let cases: [(Anomaly, &[Action]); 4] = [
        (
            Anomaly::ReadYourWrites,
            &[add("p", 1), read("p", json!([]))],
        ),
        (
            Anomaly::MonotonicReads,
            &[add("p", 1), read("q", json!([1])), read("q", json!([]))],
        ),
        (
            Anomaly::MonotonicWrites,
            &[add("p", 1), add("p", 2), read("q", json!([2]))],
        ),
        (
            Anomaly::WritesFollowReads,
            &[
                add("p", 1),
                read("q", json!([1])),
                add("q", 2),
                read("r", json!([2])),
            ],
        ),
    ];
    for (anomaly, actions) in cases {
        let stored = if actions.len() == 3 && anomaly == Anomaly::MonotonicReads {
            "[1]"
        } else {
            "[1,2]"
        };
        let stored = if anomaly == Anomaly::ReadYourWrites {
            "[1]"
        } else {
            stored
        };
        let verdict = check("set-full", "sessions", actions, [stored; 3]);
        assert_eq!(verdict.violations, [anomaly], "{:?}", verdict.findings);
    }
}

#[test]
fn counter_distinguishes_lost_updates_from_stale_reads() {
    let actions = [add("p", 5), add("q", 3), read("r", json!(5))];
    let verdict = check("counter", "eventual", &actions, ["8"; 3]);
    assert_eq!(verdict.valid(), Validity::Valid, "{:?}", verdict.reason());
    assert_eq!(verdict.staleness[&ReadLevel::Newest].stale, 1);
    let verdict = check("counter", "eventual", &actions, ["5"; 3]);
    assert_eq!(verdict.violations, [Anomaly::LostUpdate]);
    let verdict = check("counter", "linearizable", &actions, ["8"; 3]);
    assert_eq!(
        verdict.violations,
        [Anomaly::NotLinearizable, Anomaly::StaleRead]
    );
}
