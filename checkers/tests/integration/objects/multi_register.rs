//! Tests the multi-register model against the oracle.

use std::collections::BTreeMap;

use plimsoll_checkers::history::OpType;
use plimsoll_checkers::models::Model;
use proptest::prelude::*;
use serde_json::{Value as Json, json};

use super::order::{Oracle, some_order_fits};
use super::{TestOp, agrees, run_checker};

struct Registers;

impl Oracle for Registers {
    type State = BTreeMap<String, i64>;

    fn initial(&self) -> Self::State {
        BTreeMap::new()
    }

    fn apply(&self, state: &Self::State, op: &TestOp) -> Vec<Self::State> {
        let mut after = state.clone();
        for mop in op.result.as_array().unwrap() {
            let name = mop[1].as_str().unwrap();
            let value = mop[2].as_i64();
            if mop[0] == "write" {
                after.insert(name.to_owned(), value.unwrap());
            } else if op.kind == OpType::Ok
                && after.get(name).copied().unwrap_or(0) != value.unwrap()
            {
                return Vec::new();
            }
        }
        vec![after]
    }
}

/// (start, duration, micro-ops, outcome selector)
type Raw = (u32, u32, Vec<(bool, usize, i64)>, u8);

fn build_ops(raw: &[Raw], registers: &[&str]) -> Vec<TestOp> {
    let ops = raw
        .iter()
        .enumerate()
        .map(|(index, (begin, length, mops, end))| {
            let kind = match end {
                0..=6 => OpType::Ok,
                7 | 8 => OpType::Info,
                _ => OpType::Fail,
            };
            let to_json = |observed: bool| -> Json {
                let mops = mops.iter().map(|&(writes, register, value)| {
                    let name = registers[register % registers.len()];
                    match writes {
                        true => json!(["write", name, value]),
                        false if observed => json!(["read", name, value]),
                        false => json!(["read", name, null]),
                    }
                });
                mops.collect()
            };
            let index = index as u32;
            TestOp {
                begin: begin * 16 + index,
                end: (begin + length) * 16 + index,
                f: "txn",
                request: to_json(false),
                kind,
                result: to_json(kind == OpType::Ok),
            }
        });
    ops.collect()
}

fn small() -> impl Strategy<Value = Vec<Raw>> {
    let mop = (any::<bool>(), 0..3_usize, 0..3_i64);
    let mops = prop::collection::vec(mop, 1..4);
    prop::collection::vec((0..12_u32, 1..8_u32, mops, 0..10_u8), 2..6)
}

proptest! {
    #![proptest_config(crate::sample_size::proptest_cases(2_000))]

    #[test]
    fn transactions_match_the_oracle(raw in small(), count in 1..4_usize) {
        let ops = build_ops(&raw, &["x", "y", "z"][..count]);
        let verdict = run_checker(&ops, Model::MultiRegister);
        prop_assert!(agrees(&verdict, some_order_fits(&Registers, &ops)), "{:?}\n{:?}", verdict, ops);
    }
}
