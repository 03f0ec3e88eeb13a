//! Tests that independent keys are checked separately.

use plimsoll_checkers::Validity;
use plimsoll_checkers::formats::Format;
use plimsoll_checkers::history::OpType;
use plimsoll_checkers::models::{
    Model, ModelOptions, ModelOverrides, ModelSelection, SettingSource, check_model,
};
use proptest::prelude::*;
use serde_json::{Value as Json, json};

use super::{TestOp, history, run_checker};

/// (key, start, duration, op selector, value, outcome selector)
type Raw = (u8, u32, u32, u8, i64, u8);

fn build_ops(raw: &[Raw], is_counter: bool) -> Vec<(u8, TestOp)> {
    let ops = raw
        .iter()
        .enumerate()
        .map(|(index, &(key, begin, length, selector, value, end))| {
            let kind = match end {
                0..=7 => OpType::Ok,
                8 => OpType::Info,
                _ => OpType::Fail,
            };
            let write = if is_counter { "add" } else { "write" };
            let (f, request) = match selector {
                0 | 1 => ("read", Json::Null),
                _ => (write, json!(value)),
            };
            let result = match (f, kind) {
                ("read", OpType::Ok) => json!(value),
                _ => request.clone(),
            };
            let index = index as u32;
            let op = TestOp {
                begin: begin * 16 + index,
                end: (begin + length) * 16 + index,
                f,
                request,
                kind,
                result,
            };
            (key, op)
        });
    ops.collect()
}

fn paired(key: u8, mut op: TestOp) -> TestOp {
    op.request = json!([key, op.request]);
    // Some tools omit the value of an `info` completion.
    op.result = match op.kind {
        OpType::Info => Json::Null,
        _ => json!([key, op.result]),
    };
    op
}

proptest! {
    #![proptest_config(crate::sample_size::proptest_cases(1_250))]

    #[test]
    fn key_value_pairs_are_checked_per_key(
        raw in prop::collection::vec((0..3_u8, 0..12_u32, 1..8_u32, 0..5_u8, 0..3_i64, 0..10_u8), 2..14),
        is_counter in any::<bool>(),
    ) {
        let model = if is_counter { Model::Counter } else { Model::Register };
        let ops = build_ops(&raw, is_counter);
        let for_key = |key: u8| ops.iter().filter(move |(for_key, _)| *for_key == key).map(|(_, op)| op.clone());
        let mut alone: Vec<(u8, Validity)> = Vec::new();
        for key in 0..3 {
            let ops: Vec<TestOp> = for_key(key).collect();
            if !ops.is_empty() {
                alone.push((key, run_checker(&ops, model).valid()));
            }
        }
        let together: Vec<TestOp> = ops.iter().map(|(key, op)| paired(*key, op.clone())).collect();
        let options = ModelOptions { independent: true, ..ModelOptions::default() };
        let verdict = check_model(&history(&together), model, &options).unwrap();
        let failed = alone.iter().filter(|(_, valid)| *valid == Validity::Invalid);
        let failed: Vec<String> = failed.map(|(key, _)| key.to_string()).collect();
        let mut reported: Vec<String> = verdict.findings.iter().map(|item| item.key.clone()).collect();
        reported.sort();
        reported.dedup();
        prop_assert_eq!(&reported, &failed, "{:?}", verdict);
        prop_assert_eq!(verdict.valid() == Validity::Valid, failed.is_empty());
    }
}

#[test]
fn pairs_are_inferred_only_when_unambiguous() {
    let op = |at: u32, f, request: Json, result: Json| TestOp {
        begin: 2 * at,
        end: 2 * at + 1,
        f,
        request,
        kind: OpType::Ok,
        result,
    };
    let inferred = |ops: &[TestOp]| {
        let choice =
            ModelSelection::new(&history(ops), Format::Edn, ModelOverrides::default()).unwrap();
        (choice.model, choice.independent)
    };
    let pairs = [
        op(0, "write", json!([7, 1]), json!([7, 1])),
        op(1, "read", json!([7, null]), json!([7, 1])),
    ];
    assert_eq!(inferred(&pairs), (Model::Register, true));
    let lists = [
        op(0, "write", json!([7, 1]), json!([7, 1])),
        op(1, "read", json!(null), json!([7, 1])),
    ];
    assert_eq!(inferred(&lists), (Model::Register, false));
    let only_cas = [op(0, "cas", json!([7, 1]), json!([7, 1]))];
    assert_eq!(inferred(&only_cas), (Model::CasRegister, false));
    let revisions = [
        op(0, "write", json!([null, 1]), json!([3, 1])),
        op(1, "read", json!([null, null]), json!([3, 1])),
    ];
    assert_eq!(inferred(&revisions), (Model::VersionedRegister, false));
    let txns = [op(
        0,
        "txn",
        json!([["r", "x", null], ["r", "y", null]]),
        json!([["r", "x", 0], ["r", "y", 0]]),
    )];
    assert_eq!(inferred(&txns), (Model::MultiRegister, false));
    let txns = [op(
        0,
        "txn",
        json!([4, [["r", "x", null]]]),
        json!([4, [["r", "x", 0]]]),
    )];
    assert_eq!(inferred(&txns), (Model::MultiRegister, true));
    let set = [
        op(0, "add", json!([1, 5]), json!([1, 5])),
        op(1, "read", json!([1, null]), json!([1, [5]])),
    ];
    assert_eq!(inferred(&set), (Model::Set, true));
    let overrides = ModelOverrides {
        independent: Some(false),
        ..ModelOverrides::default()
    };
    let choice = ModelSelection::new(&history(&pairs), Format::Edn, overrides).unwrap();
    assert_eq!(
        (choice.independent, choice.independent_from),
        (false, SettingSource::Option)
    );
}
