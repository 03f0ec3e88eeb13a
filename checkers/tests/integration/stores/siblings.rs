//! Tests reads that return siblings.

use std::collections::BTreeMap;

use plimsoll_checkers::history::OpType;
use plimsoll_checkers::{Anomaly, Validity};
use serde_json::json;

use super::recorder::{NODES, Recorder, Request};

#[test]
fn temporary_sibling_does_not_violate_monotonic_reads() {
    let guarantees = json!({"level": "eventual", "keeps_acknowledged": false});
    let mut recorder = Recorder::new("cas-register", "quorum:W=2,R=2", guarantees);
    let request = |client: &str, f, level| Request {
        client: client.to_owned(),
        f,
        key: "k".to_owned(),
        node: NODES[0],
        level,
    };
    let read = request("c3", "read", Some("newest"));
    let writes = [(0, 1), (1, 2)].map(|(process, value)| {
        let write = request(&format!("c{process}"), "write", None);
        recorder.op(process, OpType::Invoke, &write, json!(value));
        (process, write, value)
    });
    recorder.ok_op(3, &read, json!(null), json!(1));
    recorder.op(3, OpType::Invoke, &read, json!(null));
    let both = recorder.op(3, OpType::Ok, &read, json!(1));
    both.extra.insert("siblings".to_owned(), json!([1, 2]));
    recorder.ok_op(3, &read, json!(null), json!(1));
    for (process, write, value) in writes {
        recorder.op(process, OpType::Ok, &write, json!(value));
    }
    let stored = BTreeMap::from([("k".to_owned(), vec!["1".to_owned()])]);
    recorder.round(1, &[stored.clone(), stored.clone(), stored]);
    let verdict = recorder.check();
    assert_eq!(verdict.valid(), Validity::Valid, "{verdict:?}");
    assert!(
        !verdict
            .anomaly_counts
            .contains_key(&Anomaly::MonotonicReads)
    );
}
