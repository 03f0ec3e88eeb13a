//! Tests the versioned register model against the oracle.

use plimsoll_checkers::Validity;
use plimsoll_checkers::history::OpType;
use plimsoll_checkers::models::{Model, ModelVerdict};
use proptest::prelude::*;
use serde_json::{Value as Json, json};

use super::order::{Oracle, some_order_fits};
use super::{TestOp, agrees, run_checker};

/// The highest revision that an indeterminate write can create.
const REVISIONS: u64 = 6;

pub struct Versioned;

impl Oracle for Versioned {
    type State = (u64, Json);

    fn initial(&self) -> (u64, Json) {
        (0, Json::Null)
    }

    fn apply(&self, state: &(u64, Json), op: &TestOp) -> Vec<(u64, Json)> {
        let (from, to) = match op.f {
            "cas" => (Some(&op.request[1][0]), op.request[1][1].clone()),
            _ => (None, op.request[1].clone()),
        };
        let named = op.result[0].as_u64().filter(|_| op.kind == OpType::Ok);
        if op.f == "read" {
            let same = named.unwrap_or(0) == state.0 && (state.0 == 0 || op.result[1] == state.1);
            return same.then(|| state.clone()).into_iter().collect();
        }
        if from.is_some_and(|from| *from != state.1) {
            return Vec::new();
        }
        let fits =
            |revision: &u64| *revision > state.0 && named.is_none_or(|named| named == *revision);
        (1..=REVISIONS)
            .filter(fits)
            .map(|revision| (revision, to.clone()))
            .collect()
    }
}

/// (start, duration, op selector, revision, value, expected value, outcome selector)
type Raw = (u32, u32, u8, u64, i64, i64, u8);

fn build_ops(raw: &[Raw]) -> Vec<TestOp> {
    let ops = raw.iter().enumerate().map(
        |(index, &(begin, length, selector, revision, value, other, end))| {
            let kind = match end {
                0..=6 => OpType::Ok,
                7 | 8 => OpType::Info,
                _ => OpType::Fail,
            };
            let ok = kind == OpType::Ok;
            let named = if ok { json!(revision) } else { Json::Null };
            let (f, request, result) = match selector {
                0..=2 if ok && revision == 0 => ("read", Json::Null, Json::Null),
                0..=2 => (
                    "read",
                    Json::Null,
                    if ok {
                        json!([revision, value])
                    } else {
                        Json::Null
                    },
                ),
                3..=5 => ("write", json!([null, value]), json!([named, value])),
                _ => (
                    "cas",
                    json!([null, [other, value]]),
                    json!([named, [other, value]]),
                ),
            };
            // Only reads can return revision zero.
            let (kind, result) = if ok && f != "read" && revision == 0 {
                (OpType::Info, request.clone())
            } else {
                (kind, result)
            };
            let index = index as u32;
            TestOp {
                begin: begin * 16 + index,
                end: (begin + length) * 16 + index,
                f,
                request,
                kind,
                result,
            }
        },
    );
    ops.collect()
}

/// Returns whether the verdict is unknown because of an ambiguous indeterminate write.
pub fn is_expected_unknown(verdict: &ModelVerdict) -> bool {
    let reason = verdict.reason().unwrap_or_default();
    let is_expected = reason.contains("cas may follow") || reason.contains("indeterminate ops");
    verdict.valid() == Validity::Unknown && is_expected
}

proptest! {
    #![proptest_config(crate::sample_size::proptest_cases(2_000))]

    #[test]
    fn versioned_register_matches_the_oracle(
        raw in prop::collection::vec((0..12_u32, 1..8_u32, 0..8_u8, 0..4_u64, 0..3_i64, 0..3_i64, 0..10_u8), 2..6)
    ) {
        let ops = build_ops(&raw);
        let verdict = run_checker(&ops, Model::VersionedRegister);
        let fits = some_order_fits(&Versioned, &ops);
        let open = is_expected_unknown(&verdict);
        prop_assert!(open || agrees(&verdict, fits), "{} {:?}\n{:?}", fits, verdict, ops);
    }
}
