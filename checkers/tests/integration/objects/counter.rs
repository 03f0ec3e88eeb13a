//! Tests the counter model against the oracle and on long simulated histories.

use plimsoll_checkers::Validity;
use plimsoll_checkers::history::OpType;
use plimsoll_checkers::models::{Budget, Model, ModelOptions, check_model};
use proptest::prelude::*;
use serde_json::{Value as Json, json};

use super::order::{Oracle, some_order_fits};
use super::{TestOp, agrees, history, run_checker};

struct Sum;

impl Oracle for Sum {
    type State = i64;

    fn initial(&self) -> i64 {
        0
    }

    fn apply(&self, state: &i64, op: &TestOp) -> Vec<i64> {
        match op.f {
            "add" => vec![state + op.request.as_i64().unwrap_or(0)],
            _ if op.kind != OpType::Ok || op.result == *state => vec![*state],
            _ => Vec::new(),
        }
    }
}

/// (start, duration, op selector, amount, outcome selector)
type Raw = (u32, u32, u8, i64, u8);

fn build_ops(raw: &[Raw]) -> Vec<TestOp> {
    let ops = raw
        .iter()
        .enumerate()
        .map(|(index, &(begin, length, selector, number, end))| {
            let kind = match end {
                0..=6 => OpType::Ok,
                7 | 8 => OpType::Info,
                _ => OpType::Fail,
            };
            let (f, request, result) = match selector {
                0..=2 => ("add", json!(number), json!(number)),
                _ => ("read", Json::Null, json!(number)),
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

proptest! {
    #![proptest_config(crate::sample_size::proptest_cases(2_000))]

    #[test]
    fn counter_matches_the_oracle(
        raw in prop::collection::vec((0..12_u32, 1..8_u32, 0..5_u8, -2..4_i64, 0..10_u8), 2..7)
    ) {
        let ops = build_ops(&raw);
        let verdict = run_checker(&ops, Model::Counter);
        prop_assert!(agrees(&verdict, some_order_fits(&Sum, &ops)), "{:?}\n{:?}", verdict, ops);
        prop_assert!(verdict.counts.unchecked_read_count.is_none(), "the search gave up");
        // The fallback for an exhausted budget must not produce false positives.
        let low_budget = ModelOptions { budget: Budget { steps: 3, bytes: 1 << 20 }, ..ModelOptions::default() };
        let low_budget = check_model(&history(&ops), Model::Counter, &low_budget).unwrap();
        let valid = verdict.valid() == Validity::Valid;
        prop_assert!(!valid || low_budget.valid() != Validity::Invalid, "{:?}\n{:?}", low_budget, ops);
    }

    #[test]
    fn read_must_equal_a_subset_sum(
        adds in prop::collection::vec((1..40_i64, any::<bool>()), 1..7),
        value in 0..120_i64,
    ) {
        // All adds precede the read. Any subset of the indeterminate ones may count.
        let add = |(index, &(by, ends)): (usize, &(i64, bool))| TestOp {
            begin: 2 * index as u32,
            end: 2 * index as u32 + 1,
            f: "add",
            request: json!(by),
            kind: if ends { OpType::Ok } else { OpType::Info },
            result: json!(by),
        };
        let mut ops: Vec<TestOp> = adds.iter().enumerate().map(add).collect();
        let (begin, end) = (100, 101);
        ops.push(TestOp { begin, end, f: "read", request: Json::Null, kind: OpType::Ok, result: json!(value) });
        let (certain, open): (Vec<_>, Vec<_>) = adds.iter().partition(|(_, ends)| *ends);
        let certain: i64 = certain.iter().map(|(by, _)| by).sum();
        let parts = 0..1_u32 << open.len();
        let sum = |part: u32| -> i64 {
            let taken = open.iter().enumerate().filter(|(index, _)| part >> index & 1 == 1);
            taken.map(|(_, (by, _))| by).sum()
        };
        let fits = parts.map(sum).any(|sum| certain + sum == value);
        prop_assert!(agrees(&run_checker(&ops, Model::Counter), fits), "{:?}", ops);
    }
}

/// Simulates a correct counter with overlapping ops. `info_percent` is the percentage of
/// indeterminate adds.
fn simulate(seed: u64, count: u32, info_percent: u64, numbers: &[i64]) -> Vec<TestOp> {
    let mut state = seed;
    let mut rng = |below: u64| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % below
    };
    let mut late: Vec<(u32, i64)> = Vec::new();
    let mut sum = 0;
    let mut ops = Vec::new();
    for at in 0..count {
        let moment = 100 * at + 1_000;
        late.retain(|(when, by)| {
            let due = *when <= at;
            sum += if due { *by } else { 0 };
            !due
        });
        let begin = moment - rng(800) as u32 / 100 * 100 + at % 90;
        let end = moment + rng(800) as u32 / 100 * 100 + at % 90 + 1;
        let by = numbers[rng(numbers.len() as u64) as usize];
        let (f, kind, result) = match rng(3) {
            0 => ("read", OpType::Ok, json!(sum)),
            _ if rng(100) < info_percent => {
                late.push((at + rng(60) as u32, by));
                ("add", OpType::Info, json!(by))
            }
            _ => {
                sum += by;
                ("add", OpType::Ok, json!(by))
            }
        };
        let request = if f == "read" { Json::Null } else { json!(by) };
        ops.push(TestOp {
            begin,
            end,
            f,
            request,
            kind,
            result,
        });
    }
    // Give every event a distinct position, as in a recorded history.
    let mut lines: Vec<&mut u32> = ops
        .iter_mut()
        .flat_map(|op| [&mut op.begin, &mut op.end])
        .collect();
    lines.sort_by_key(|moment| **moment);
    for (order, moment) in (0..).zip(lines) {
        *moment = order;
    }
    ops
}

#[test]
fn long_history_is_valid_until_a_read_is_corrupted() {
    for (seed, numbers) in (1..).zip([&[1][..], &[1, 2, 3, 4, 5], &[7, 11, 500], &[3, -1, -2]]) {
        let mut ops = simulate(seed, 3_000, 3, numbers);
        let verdict = run_checker(&ops, Model::Counter);
        assert_eq!(
            verdict.valid(),
            Validity::Valid,
            "{numbers:?} {:?}",
            verdict.findings
        );
        let last = ops.iter().rposition(|op| op.f == "read").unwrap();
        ops[last].result = json!(ops[last].result.as_i64().unwrap() + 1_000_003);
        assert_eq!(
            run_checker(&ops, Model::Counter).valid(),
            Validity::Invalid,
            "{numbers:?}"
        );
    }
}

/// Returns an acknowledged op whose invocation and completion are at these positions.
fn acknowledged(f: &'static str, number: i64, begin: u32, end: u32) -> TestOp {
    TestOp {
        begin,
        end,
        f,
        request: if f == "add" {
            json!(number)
        } else {
            Json::Null
        },
        kind: OpType::Ok,
        result: json!(number),
    }
}

#[test]
fn a_history_is_unknown_if_the_search_gives_up() {
    let ops = [
        acknowledged("add", 1, 0, 10),
        acknowledged("add", 2, 1, 11),
        acknowledged("read", 2, 2, 3),
        acknowledged("read", 3, 12, 13),
    ];
    assert_eq!(run_checker(&ops, Model::Counter).valid(), Validity::Valid);
    let options = ModelOptions {
        budget: Budget {
            steps: 1,
            bytes: 1 << 20,
        },
        ..ModelOptions::default()
    };
    let verdict = check_model(&history(&ops), Model::Counter, &options).unwrap();
    assert_eq!(verdict.valid(), Validity::Unknown);
}

#[test]
fn the_lowest_amount_does_not_overflow() {
    // Each read is possible by itself, but the add cannot be undone.
    let ops = [
        acknowledged("add", i64::MIN, 0, 10),
        acknowledged("read", i64::MIN, 1, 2),
        acknowledged("read", 0, 3, 4),
    ];
    assert_eq!(run_checker(&ops, Model::Counter).valid(), Validity::Invalid);
}
