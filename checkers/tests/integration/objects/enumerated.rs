//! Checks every history of up to three ops, or four with `PLIMSOLL_ORACLE_OPS=4`, over all
//! interleavings, op types, values and outcomes.

use plimsoll_checkers::Validity;
use plimsoll_checkers::history::OpType;
use plimsoll_checkers::models::Model;
use serde_json::{Value as Json, json};

use super::order::{Oracle, some_order_fits};
use super::queue::Fifo;
use super::versioned_register::{Versioned, is_expected_unknown};
use super::{TestOp, agrees, run_checker};

/// An op without its timing.
#[derive(Debug, Clone)]
struct Kind {
    f: &'static str,
    request: Json,
    outcome: OpType,
    result: Json,
}

fn kind(f: &'static str, outcome: OpType, request: Json, result: Json) -> Kind {
    Kind {
        f,
        request,
        outcome,
        result,
    }
}

/// Returns the maximum number of ops in a history.
fn largest() -> usize {
    let request = std::env::var("PLIMSOLL_ORACLE_OPS").ok();
    request.map_or(3, |text| text.parse().unwrap())
}

/// Returns every interleaving of `count` intervals with distinct endpoints.
fn layouts(count: usize) -> Vec<Vec<(u32, u32)>> {
    const OPEN: u32 = u32::MAX;
    fn extend(
        moment: u32,
        spans: &mut Vec<(u32, u32)>,
        count: usize,
        all: &mut Vec<Vec<(u32, u32)>>,
    ) {
        if moment as usize == 2 * count {
            all.push(spans.clone());
            return;
        }
        for index in 0..spans.len() {
            if spans[index].1 == OPEN {
                spans[index].1 = moment;
                extend(moment + 1, spans, count, all);
                spans[index].1 = OPEN;
            }
        }
        if spans.len() < count {
            spans.push((moment, OPEN));
            extend(moment + 1, spans, count, all);
            spans.pop();
        }
    }
    let mut all = Vec::new();
    extend(0, &mut Vec::new(), count, &mut all);
    all
}

/// The number of valid, invalid and unknown verdicts.
#[derive(Debug, Default)]
struct VerdictCounts {
    valid: u64,
    invalid: u64,
    open: u64,
}

/// Compares the model with `oracle` on all histories of `count` ops. `kinds` gives the candidates
/// for each op.
fn compare<O: Oracle>(
    model: Model,
    oracle: &O,
    count: usize,
    kinds: impl Fn(usize) -> Vec<Kind>,
    counts: &mut VerdictCounts,
) {
    let kinds: Vec<Vec<Kind>> = (0..count).map(kinds).collect();
    let all: usize = kinds.iter().map(Vec::len).product();
    for layout in layouts(count) {
        for number in 0..all {
            let mut rest = number;
            let op = |(candidates, &(begin, end)): (&Vec<Kind>, &(u32, u32))| {
                let kind = candidates[rest % candidates.len()].clone();
                rest /= candidates.len();
                TestOp {
                    begin,
                    end,
                    f: kind.f,
                    request: kind.request,
                    kind: kind.outcome,
                    result: kind.result,
                }
            };
            let ops: Vec<TestOp> = kinds.iter().zip(&layout).map(op).collect();
            let verdict = run_checker(&ops, model);
            let fits = some_order_fits(oracle, &ops);
            if is_expected_unknown(&verdict) {
                counts.open += 1;
                continue;
            }
            assert!(agrees(&verdict, fits), "{fits} {verdict:?}\n{ops:?}");
            match verdict.valid() {
                Validity::Valid => counts.valid += 1,
                _ => counts.invalid += 1,
            }
        }
    }
}

/// Returns a dequeue of each value, and an empty, an indeterminate and a failed dequeue.
fn dequeues(values: &[i64]) -> Vec<Kind> {
    let mut kinds = vec![
        kind("dequeue", OpType::Ok, Json::Null, Json::Null),
        kind("dequeue", OpType::Info, Json::Null, Json::Null),
        kind("dequeue", OpType::Fail, Json::Null, Json::Null),
    ];
    let taken = values.iter();
    kinds.extend(taken.map(|value| kind("dequeue", OpType::Ok, Json::Null, json!(value))));
    kinds
}

#[test]
fn small_queues_with_distinct_values_match_the_oracle() {
    let mut counts = VerdictCounts::default();
    for count in 1..=largest() {
        // Each op can enqueue only its own index, so values are distinct. It can dequeue any value.
        let values: Vec<i64> = (0..count as i64).collect();
        let kinds = |index: usize| {
            let mut kinds = dequeues(&values);
            for outcome in [OpType::Ok, OpType::Info, OpType::Fail] {
                kinds.push(kind("enqueue", outcome, json!(index), json!(index)));
            }
            kinds
        };
        compare(Model::Queue, &Fifo, count, kinds, &mut counts);
    }
    assert_eq!(counts.open, 0, "{counts:?}");
    assert!(counts.valid > 1_000 && counts.invalid > 1_000, "{counts:?}");
}

#[test]
fn small_queues_with_repeated_values_match_the_oracle() {
    let mut counts = VerdictCounts::default();
    for count in 1..=largest() {
        let kinds = |_| {
            let mut kinds = dequeues(&[0, 1]);
            for value in [0, 1] {
                for outcome in [OpType::Ok, OpType::Info] {
                    kinds.push(kind("enqueue", outcome, json!(value), json!(value)));
                }
            }
            kinds
        };
        compare(Model::Queue, &Fifo, count, kinds, &mut counts);
    }
    assert_eq!(counts.open, 0, "{counts:?}");
    assert!(counts.valid > 1_000 && counts.invalid > 1_000, "{counts:?}");
}

/// Returns all reads, writes and cas operations over two values and the given revisions.
fn versioned(revisions: &[u64], compared: &[Json]) -> Vec<Kind> {
    let mut kinds = vec![kind("read", OpType::Ok, Json::Null, Json::Null)];
    for value in [0, 1] {
        let request = json!([null, value]);
        kinds.push(kind("write", OpType::Info, request.clone(), Json::Null));
        for revision in revisions {
            let result = json!([revision, value]);
            kinds.push(kind("read", OpType::Ok, Json::Null, result.clone()));
            kinds.push(kind("write", OpType::Ok, request.clone(), result));
        }
        for from in compared {
            let request = json!([null, [from, value]]);
            kinds.push(kind("cas", OpType::Info, request.clone(), Json::Null));
            for revision in revisions {
                let result = json!([revision, [from, value]]);
                kinds.push(kind("cas", OpType::Ok, request.clone(), result));
            }
        }
    }
    kinds.push(kind("write", OpType::Fail, json!([null, 0]), Json::Null));
    kinds
}

#[test]
#[ignore = "nightly: exhaustive; a default test samples larger histories"]
fn nightly_small_versioned_registers_match_the_oracle() {
    let mut counts = VerdictCounts::default();
    // Test both adjacent revisions and revisions with a gap.
    for revisions in [[1, 2], [1, 3]] {
        for count in 1..=largest() {
            let compared = match count {
                4.. => vec![json!(0)],
                _ => vec![Json::Null, json!(0), json!(1)],
            };
            let kinds = |_| versioned(&revisions, &compared);
            compare(
                Model::VersionedRegister,
                &Versioned,
                count,
                kinds,
                &mut counts,
            );
        }
    }
    // These histories have many indeterminate ops, so the predecessor of a cas is often unknown.
    let all = counts.valid + counts.invalid + counts.open;
    assert!(counts.open * 8 < all, "{counts:?}");
    assert!(counts.valid > 1_000 && counts.invalid > 1_000, "{counts:?}");
}
