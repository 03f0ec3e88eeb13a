//! Tests of custom checkers, merged verdicts and the rules for recorded runs.

use plimsoll_checkers_core::finding::{Decision, Finding, Permitted};
use plimsoll_checkers_core::history::{Header, Model, Op, OpType, Process};
use plimsoll_checkers_core::verdict::Validity;
use serde_json::{Value as Json, json};

use super::*;
use crate::history::History;

const OVERDRAFT: Anomaly = Anomaly::Custom("overdraft");

impl Checker for AnyVerdict {
    fn check(&self, _: &History, _: &Timeline) -> Result<AnyVerdict, CheckError> {
        Ok(self.clone())
    }
}

fn call(f: &str, value: Json, outcome: OpType) -> Vec<Op> {
    let op = |kind| Op::new(Process::Client(0), kind, f, value.clone().into());
    vec![op(OpType::Invoke), op(outcome)]
}

fn nemesis(f: &str, value: Json) -> Vec<Op> {
    vec![Op::new(Process::Nemesis, OpType::Info, f, value.into())]
}

/// Builds a history with one event per millisecond.
fn history_with(header: Header, ops: &[Vec<Op>]) -> History {
    let ops = (0..).zip(ops.concat()).map(|(index, op)| Op {
        index,
        time: index * 1_000_000,
        ..op
    });
    History::new(Some(header), ops.collect()).unwrap()
}

fn history(ops: &[Vec<Op>]) -> History {
    history_with(Header::custom("bank", 7), ops)
}

fn write() -> Vec<Op> {
    call("write", json!(5), OpType::Ok)
}

fn valid() -> Box<dyn Checker> {
    Box::new(AnyVerdict::from_findings("bank", 1, []))
}

fn invalid() -> Box<dyn Checker> {
    let finding = Finding::new(OVERDRAFT, "The balance is negative.", &[]);
    Box::new(AnyVerdict::from_findings("bank", 1, [finding]))
}

#[test]
fn custom_verdict_gets_totals_from_the_history() {
    let history = history(&[write(), call("audit", Json::Null, OpType::Info)]);
    let json = json!(check_all(&[valid()], &history).unwrap());
    let expected = json!({"valid": true, "checker": "bank", "seed": 7, "attempted": 2, "acked": 1,
        "indeterminate": 1, "lost_acked": null});
    for (name, value) in expected.as_object().unwrap() {
        assert_eq!(json.get(name), Some(value), "{name}");
    }
    assert_eq!(json["latency_ms"]["max"], 1.0);
}

#[test]
fn invalid_outranks_unknown_which_outranks_valid() {
    let history = history(&[write()]);
    let unknown = || Box::new(AnyVerdict::unknown("audit", "no final read"));
    let idle = Box::new(AnyVerdict::from_findings("idle", 0, []));
    let merged = check_all(&[valid(), unknown(), idle], &history).unwrap();
    assert_eq!(merged.valid(), Validity::Unknown);
    assert_eq!(
        merged.reason(),
        Some("audit: no final read; idle: no operation was examined")
    );
    let merged = check_all(&[unknown(), invalid(), unknown()], &history).unwrap();
    assert_eq!((merged.valid(), merged.reason()), (Validity::Invalid, None));
    assert_eq!(check_all(&[], &history), Err(CheckError::NoChecker));
}

#[test]
fn a_custom_finding_that_is_neither_a_violation_nor_permitted_does_not_pass() {
    let validity = |finding| AnyVerdict::from_findings("bank", 1, [finding]).valid();
    let overdraft =
        |permitted| Finding::of(OVERDRAFT).decided(Decision::new(permitted, "a credit line"));
    assert_eq!(validity(overdraft(Permitted::Yes)), Validity::Valid);
    assert_eq!(validity(overdraft(Permitted::Undecided)), Validity::Unknown);
    assert_eq!(
        validity(Finding::of(Anomaly::NoProgress)),
        Validity::Unknown
    );
}

#[test]
fn custom_findings_merge_into_every_built_in_verdict() {
    let header = Header::new("bank", 7);
    let history = history_with(header, &[write()]);
    let built_in: [Box<dyn Checker>; 3] = [
        Box::new(LogChecker::default()),
        Box::new(KeyValueChecker::default()),
        Box::new(ModelChecker::new(Model::Register)),
    ];
    for first in built_in {
        let merged = check_all(&[first, invalid()], &history).unwrap();
        assert_eq!(merged.violations(), [OVERDRAFT]);
        assert_eq!(json!(merged)["findings"][0]["anomaly"], "overdraft");
    }
}

#[test]
fn incomplete_runs_are_unknown() {
    let mut header = Header::custom("bank", 7);
    let goal = json!({"requires": "fault", "detection_ms": 1, "suggested_time_limit_ms": 1});
    header.fault_goal = serde_json::from_value(goal).unwrap();
    let ending_with = |f, value| history(&[write(), nemesis(f, value)]);
    for (history, expected) in [
        (history(&[write()]).into_partial(), "truncated"),
        (
            history(&[call("write", json!(5), OpType::Fail)]),
            "no operation succeeded",
        ),
        (history_with(header, &[write()]), "no fault"),
        (ending_with("stopped", Json::Null), "stopped"),
        (
            ending_with("phase", json!({"name": "faults"})),
            "ended before",
        ),
        (
            ending_with("settled", json!({"settled": false})),
            "did not recover",
        ),
    ] {
        let verdict = check_all(&[valid()], &history).unwrap();
        assert_eq!(verdict.valid(), Validity::Unknown, "{expected}");
        assert!(verdict.reason().unwrap().contains(expected), "{verdict:?}");
    }
}

#[test]
fn register_run_is_valid_only_if_it_was_read() {
    let checkers: [Box<dyn Checker>; 1] = [Box::new(ModelChecker::new(Model::Register))];
    let validity = |ops: &[Vec<Op>]| check_all(&checkers, &history(ops)).unwrap().valid();
    assert_eq!(validity(&[write()]), Validity::Unknown);
    assert_eq!(
        validity(&[write(), call("read", json!(5), OpType::Ok)]),
        Validity::Valid
    );
}

#[test]
fn harness_failure_discards_findings() {
    let failure = nemesis("harness-failed", json!({"reason": "disk full"}));
    let verdict = check_all(&[invalid(), invalid()], &history(&[write(), failure])).unwrap();
    assert_eq!(verdict.reason(), Some("the harness failed: disk full"));
    assert!(verdict.violations().is_empty());
}

#[test]
fn custom_history_round_trips_names_and_values_that_logs_reserve() {
    let original = history(&[
        call("send", json!({"to": ["a", 1.5]}), OpType::Ok),
        call("txn", json!([["send", 1, 2]]), OpType::Ok),
        call("txn", json!([["send", 1, 2]]), OpType::Info),
    ]);
    let mut bytes = serde_json::to_vec(&original.header()).unwrap();
    bytes.push(b'\n');
    for op in original.ops() {
        op.write_json_line(&mut bytes);
    }
    let parsed = plimsoll_checkers_core::formats::read(&bytes).unwrap();
    assert_eq!(parsed.ops(), original.ops());
    let operations: Vec<_> = parsed.operations().collect();
    assert_eq!(operations[0].output()["to"][1], 1.5);
    assert!(operations[0].precedes(&operations[1]));
    assert!(!operations[1].precedes(&operations[0]));
    assert_eq!(parsed.ok_operations("txn").count(), 1);
}

fn check_with(model: Model, ops: &[Vec<Op>]) -> AnyVerdict {
    check_all(&[Box::new(ModelChecker::new(model))], &history(ops)).unwrap()
}

#[test]
fn adding_an_acknowledged_element_again_is_unknown() {
    for model in [Model::Set, Model::SetFull] {
        for (first, second, read, expected) in [
            (OpType::Ok, OpType::Ok, json!([1]), Validity::Unknown),
            (OpType::Ok, OpType::Info, json!([1]), Validity::Unknown),
            (OpType::Ok, OpType::Fail, json!([1]), Validity::Valid),
            (OpType::Info, OpType::Ok, json!([1]), Validity::Valid),
            (OpType::Ok, OpType::Ok, json!([]), Validity::Invalid),
        ] {
            let mut ops = [
                call("add", json!(1), first),
                call("add", json!(1), second),
                call("read", read, OpType::Ok),
            ];
            for (process, call) in (0..).zip(&mut ops) {
                for op in call {
                    op.process = Process::Client(process);
                }
            }
            assert_eq!(check_with(model, &ops).valid(), expected, "{ops:?}");
        }
    }
}

#[test]
fn run_without_a_successful_write_reports_the_last_write_error() {
    let ops = [("add", "LOADING"), ("add", "READONLY"), ("read", "reset")].map(|(f, error)| {
        let mut ops = call(f, json!(1), OpType::Fail);
        ops[1].error = Some(error.to_owned());
        ops
    });
    let verdict = check_with(Model::Set, &ops);
    assert!(
        verdict.reason().unwrap().contains("READONLY"),
        "{verdict:?}"
    );
}

#[test]
fn element_added_after_the_last_read_is_not_counted_as_lost() {
    let add = |element: u64| call("add", json!(element), OpType::Ok);
    let ops = [add(1), call("read", json!([]), OpType::Ok), add(2)];
    let json = json!(check_with(Model::Set, &ops));
    assert_eq!(json["anomaly_counts"]["lost-write"], 1);
    assert_eq!(json["lost_acked"], 1);
}

#[test]
fn queued_elements_are_lost_only_if_a_recorded_run_drained_the_queue() {
    let phase = |name| nemesis("phase", json!({ "name": name }));
    let settled = |settled| nemesis("settled", json!({ "settled": settled }));
    let enqueue = || call("enqueue", json!(1), OpType::Ok);
    let drain = || call("drain", json!([]), OpType::Ok);
    for (ops, expected) in [
        (
            vec![enqueue(), settled(false), phase("done")],
            Validity::Unknown,
        ),
        (
            vec![enqueue(), settled(true), phase("done")],
            Validity::Unknown,
        ),
        (
            vec![enqueue(), drain(), settled(true), phase("done")],
            Validity::Invalid,
        ),
        // A third-party history.
        (vec![enqueue()], Validity::Invalid),
    ] {
        let checker = Box::new(ModelChecker::new(Model::TotalQueue));
        let verdict = check_all(&[checker], &history(&ops)).unwrap();
        assert_eq!(verdict.valid(), expected, "{verdict:?}");
        assert_eq!(
            verdict.totals().lost_acked,
            (expected == Validity::Invalid).then_some(1)
        );
    }
}
