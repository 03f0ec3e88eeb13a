//! Only a complete replica report can prove divergence.

use std::collections::BTreeMap;

use plimsoll_checkers::Validity;
use serde_json::{Value as Json, json};

use super::recorder::{NODES, Recorder, Request};

/// Records a write that n3 lacks in the first round, followed by a round in which n3 sends
/// `last_report`.
fn run_with_last_report(last_report: Json) -> Recorder {
    let guarantees = json!({"level": "eventual", "converges": true});
    let mut recorder = Recorder::new("cas-register", "quorum:W=2,R=2", guarantees);
    let write = Request {
        client: "c0".to_owned(),
        f: "write",
        key: "k".to_owned(),
        node: NODES[0],
        level: None,
    };
    recorder.ok_op(0, &write, json!(1), json!(1));
    let stored = BTreeMap::from([("k".to_owned(), vec!["1".to_owned()])]);
    recorder.round(1, &[stored.clone(), stored.clone(), BTreeMap::new()]);
    recorder.round(2, &[stored.clone(), stored]);
    recorder.nemesis("replica", last_report);
    recorder
}

#[test]
fn incomplete_replica_report_is_unknown() {
    let report = json!({"node": NODES[2], "round": 2, "values": {}, "incomplete": true});
    let verdict = run_with_last_report(report).check();
    assert_eq!(verdict.valid(), Validity::Unknown, "{verdict:?}");
}

#[test]
fn complete_report_with_a_missing_key_is_invalid() {
    let report = json!({"node": NODES[2], "round": 2, "values": {}});
    let verdict = run_with_last_report(report).check();
    assert_eq!(verdict.valid(), Validity::Invalid, "{verdict:?}");
}
