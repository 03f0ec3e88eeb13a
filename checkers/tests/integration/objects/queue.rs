//! Tests the queue model's patterns and its fallback search against the oracle.

use plimsoll_checkers::history::OpType;
use plimsoll_checkers::models::Model;
use proptest::prelude::*;
use serde_json::{Value as Json, json};

use super::order::{Oracle, some_order_fits};
use super::{TestOp, agrees, run_checker};

pub struct Fifo;

impl Oracle for Fifo {
    type State = Vec<Json>;

    fn initial(&self) -> Vec<Json> {
        Vec::new()
    }

    fn apply(&self, state: &Vec<Json>, op: &TestOp) -> Vec<Vec<Json>> {
        let rest = || state[1..].to_vec();
        match (op.f, op.kind) {
            ("enqueue", _) => vec![[state.as_slice(), std::slice::from_ref(&op.request)].concat()],
            ("dequeue", OpType::Ok) if op.result.is_null() => {
                state.is_empty().then(Vec::new).into_iter().collect()
            }
            ("dequeue", OpType::Ok) => {
                let first = state.first() == Some(&op.result);
                first.then(rest).into_iter().collect()
            }
            _ => (!state.is_empty()).then(rest).into_iter().collect(),
        }
    }
}

/// (start, duration, op selector, value, outcome selector)
type Raw = (u32, u32, u8, i64, u8);

fn build_ops(raw: &[Raw], repeats: bool) -> Vec<TestOp> {
    let mut next = 0;
    let ops = raw
        .iter()
        .enumerate()
        .map(|(index, &(begin, length, selector, value, end))| {
            let kind = match end {
                0..=6 => OpType::Ok,
                7 | 8 => OpType::Info,
                _ => OpType::Fail,
            };
            let (f, request, result) = match selector {
                0..=3 => {
                    next += 1;
                    let value = json!(if repeats { value % 2 } else { next - 1 });
                    ("enqueue", value.clone(), value)
                }
                4 => ("dequeue", Json::Null, Json::Null),
                _ if kind == OpType::Ok => ("dequeue", Json::Null, json!(value)),
                _ => ("dequeue", Json::Null, Json::Null),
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
        });
    ops.collect()
}

fn small() -> impl Strategy<Value = Vec<Raw>> {
    let op = (0..12_u32, 1..8_u32, 0..9_u8, 0..4_i64, 0..10_u8);
    prop::collection::vec(op, 2..7)
}

proptest! {
    #![proptest_config(crate::sample_size::proptest_cases(2_000))]

    #[test]
    fn queue_with_distinct_values_matches_the_oracle(raw in small()) {
        let ops = build_ops(&raw, false);
        let verdict = run_checker(&ops, Model::Queue);
        prop_assert!(agrees(&verdict, some_order_fits(&Fifo, &ops)), "{:?}\n{:?}", verdict, ops);
    }

    #[test]
    fn queue_with_repeated_values_matches_the_oracle(raw in small()) {
        let ops = build_ops(&raw, true);
        let verdict = run_checker(&ops, Model::Queue);
        prop_assert!(agrees(&verdict, some_order_fits(&Fifo, &ops)), "{:?}\n{:?}", verdict, ops);
    }
}
