//! Compares the consistency levels of registers and sets with a brute-force oracle.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::Validity;
use plimsoll_checkers::history::OpType;
use plimsoll_checkers::key_value::{ReadConsistency, ReadLevel};
use serde_json::{Value as Json, json};

use super::oracle::{Action, NEVER, Order, Step, explains};
use super::recorder::{Recorder, Request};
use crate::rng::Rng;
use crate::sample_size::cases;

const CLIENTS: usize = 3;

/// Records `count` operations from `generate`, interleaved at random over three clients.
fn record<S>(
    recorder: &mut Recorder,
    count: usize,
    rng: &mut Rng,
    mut generate: impl FnMut(&mut Rng) -> RandomOp<S>,
) -> Vec<Step<S>> {
    let mut steps: Vec<Step<S>> = Vec::new();
    let mut open: [Option<(usize, Request, Json, Json)>; CLIENTS] = [const { None }; CLIENTS];
    let mut processes = [0, 1, 2_u64];
    while steps.len() < count || open.iter().any(Option::is_some) {
        let client_index = rng.below(CLIENTS);
        let Some((step, request, value, response)) = open[client_index].take() else {
            if steps.len() == count {
                continue;
            }
            let op = generate(rng);
            let request = Request {
                client: format!("c{client_index}"),
                f: op.f,
                key: op.key,
                node: "n1",
                level: None,
            };
            let inv = recorder.lines.len();
            recorder.op(
                processes[client_index],
                OpType::Invoke,
                &request,
                op.value.clone(),
            );
            open[client_index] = Some((steps.len(), request, op.value, op.response));
            steps.push(Step {
                inv,
                ret: NEVER,
                client: client_index,
                action: op.action,
            });
            continue;
        };
        if request.f != "read" && rng.one_in(6) {
            recorder.op(processes[client_index], OpType::Info, &request, value);
            processes[client_index] += CLIENTS as u64;
        } else {
            steps[step].ret = recorder.lines.len();
            recorder.op(processes[client_index], OpType::Ok, &request, response);
        }
    }
    steps
}

struct RandomOp<S> {
    f: &'static str,
    key: String,
    value: Json,
    response: Json,
    action: Action<S>,
}

type Values = BTreeMap<usize, i64>;

/// Checks a random history on two registers. Also returns the oracle's results for linearizability
/// and sequential consistency.
fn registers(count: usize, rng: &mut Rng) -> (ReadConsistency, bool, bool) {
    let mut recorder = Recorder::new("cas-register", "small", json!({}));
    let mut written = [0_i64; 2];
    let steps = record(&mut recorder, count, rng, |rng| {
        let key = rng.below(2);
        let name = format!("k{key}");
        let observed = rng.below(written[key] as usize + 2) as i64;
        let json_of = |value: i64| if value == 0 { Json::Null } else { json!(value) };
        let kind = rng.below(5);
        if kind < 3 {
            return RandomOp {
                f: "read",
                key: name,
                value: Json::Null,
                response: json_of(observed),
                action: Box::new(move |state: &Values| {
                    (state.get(&key).copied().unwrap_or(0) == observed).then(|| state.clone())
                }),
            };
        }
        written[key] += 1;
        let to = written[key];
        let from = (kind == 4 && observed != to).then_some(observed);
        let value = from.map_or(json!(to), |from| json!([json_of(from), to]));
        RandomOp {
            f: if from.is_some() { "cas" } else { "write" },
            key: name,
            response: value.clone(),
            value,
            action: Box::new(move |state: &Values| {
                let stored = state.get(&key).copied().unwrap_or(0);
                let mut next = state.clone();
                next.insert(key, to);
                from.is_none_or(|from| from == stored).then_some(next)
            }),
        }
    });
    let linearizable = explains(&steps, Order::RealTime, Values::new());
    let sequential = explains(&steps, Order::PerClient, Values::new());
    (consistency(&recorder), linearizable, sequential)
}

fn consistency(recorder: &Recorder) -> ReadConsistency {
    let mut levels = recorder.check().detail.levels;
    levels
        .remove(&ReadLevel::Newest)
        .unwrap_or_else(|| ReadConsistency::new(0))
}

/// Like [`registers`], for one set whose reads return random subsets of the adds.
fn set(count: usize, rng: &mut Rng) -> (ReadConsistency, bool, bool) {
    let mut recorder = Recorder::new("set-full", "small", json!({}));
    let mut added = 0;
    let steps = record(&mut recorder, count, rng, |rng| {
        if rng.one_in(2) {
            added += 1;
            let element = added;
            return RandomOp {
                f: "add",
                key: "s".to_owned(),
                value: json!(element),
                response: json!(element),
                action: Box::new(move |state: &BTreeSet<i64>| {
                    let mut next = state.clone();
                    next.insert(element);
                    Some(next)
                }),
            };
        }
        let observed: BTreeSet<i64> = (1..=added).filter(|_| !rng.one_in(3)).collect();
        RandomOp {
            f: "read",
            key: "s".to_owned(),
            value: Json::Null,
            response: json!(observed),
            action: Box::new(move |state| (*state == observed).then(|| state.clone())),
        }
    });
    let linearizable = explains(&steps, Order::RealTime, BTreeSet::new());
    let sequential = explains(&steps, Order::PerClient, BTreeSet::new());
    (consistency(&recorder), linearizable, sequential)
}

/// Asserts that every definite result matches the oracle and that few results are unknown.
fn agrees(
    mut make: impl FnMut(usize, &mut Rng) -> (ReadConsistency, bool, bool),
    max_unknown_ratio: f64,
) {
    let mut rng = Rng::new(3);
    let mut summary = [[0_u64; 3]; 2];
    for case in 0..cases(4_000) {
        let count = 2 + rng.below(7);
        let (consistency, linearizable, sequential) = make(count, &mut rng);
        if consistency.refutable_reads == 0 {
            continue;
        }
        let responses = [
            (consistency.linearizable, linearizable),
            (consistency.sequential, sequential),
        ];
        for (index, (response, truth)) in responses.into_iter().enumerate() {
            match response {
                Validity::Valid => assert!(truth, "{case}: {consistency:?}"),
                Validity::Invalid => assert!(!truth, "{case}: {consistency:?}"),
                Validity::Unknown => {}
            }
            summary[index][response as usize] += 1;
        }
    }
    for [valid, invalid, open] in summary {
        assert!(valid > cases(200) && invalid > cases(200), "{summary:?}");
        assert!(
            open as f64 <= max_unknown_ratio * (valid + invalid) as f64,
            "{summary:?}"
        );
    }
}

#[test]
fn register_levels_match_the_oracle() {
    agrees(registers, 0.02);
}

#[test]
fn set_levels_match_the_oracle() {
    agrees(set, 0.02);
}
