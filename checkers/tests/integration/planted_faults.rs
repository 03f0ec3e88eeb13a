//! Injects one anomaly into a long valid register, mutex or kv history. The checker must find it
//! and list the modified op as evidence.

use plimsoll_checkers::Validity;
use plimsoll_checkers::history::{History, Op, OpType, Process, Value};
use plimsoll_checkers::models::{Level, Model, ModelOptions, ModelVerdict, check_model};
use serde_json::{Value as Json, json};

use crate::rng::Rng;

/// Builds one history event.
fn line(process: u64, kind: OpType, f: &str, value: Json, key: Option<&str>) -> Op {
    let mut op = Op::new(Process::Client(process), kind, f, Value::Other(value));
    if let Some(key) = key {
        op.extra.insert("key".to_owned(), Json::from(key));
    }
    op
}

/// Simulates five concurrent processes. `step` applies each op at some point while it is in flight.
/// Some responses are lost.
fn record<S>(
    count: usize,
    seed: u64,
    mut state: S,
    step: impl Fn(&mut S, &mut Rng) -> Action,
) -> Vec<Op> {
    let mut rng = Rng::new(seed);
    let mut lines: Vec<Op> = Vec::new();
    let mut open: Vec<Option<(usize, Option<Action>)>> = vec![None; 5];
    let mut names: Vec<u64> = (0..5).collect();
    let mut started = 0;
    while started < count || open.iter().any(Option::is_some) {
        let at = rng.below(5) as usize;
        match open[at].take() {
            None if started < count => {
                // A placeholder, which is replaced when the op takes effect.
                lines.push(line(names[at], OpType::Invoke, "", Json::Null, None));
                open[at] = Some((lines.len() - 1, None));
                started += 1;
            }
            None => {}
            Some((invoked, None)) => {
                let action = step(&mut state, &mut rng);
                let key = action.key;
                lines[invoked] = line(
                    names[at],
                    OpType::Invoke,
                    action.f,
                    action.request.clone(),
                    key,
                );
                open[at] = Some((invoked, Some(action)));
            }
            Some((_, Some(action))) => {
                let lost = action.may_be_lost && rng.below(40) == 0;
                let kind = if lost { OpType::Info } else { OpType::Ok };
                lines.push(line(names[at], kind, action.f, action.response, action.key));
                if lost {
                    names[at] += 5;
                }
            }
        }
    }
    lines
}

#[derive(Clone)]
struct Action {
    f: &'static str,
    request: Json,
    response: Json,
    key: Option<&'static str>,
    may_be_lost: bool,
}

fn action(f: &'static str, request: Json, response: Json) -> Action {
    let may_be_lost = f != "read" && f != "get";
    Action {
        f,
        request,
        response,
        key: None,
        may_be_lost,
    }
}

/// Simulates a register with `values` distinct values, or with unique values if it is 0.
fn register(count: usize, values: u64) -> Vec<Op> {
    record(
        count,
        values + 1,
        (Json::Null, 0_u64),
        |(stored, last), rng| {
            *last += 1;
            let new = json!(if values == 0 {
                *last
            } else {
                rng.below(values)
            });
            match rng.below(4) {
                0 | 1 => action("read", Json::Null, stored.clone()),
                2 => {
                    stored.clone_from(&new);
                    action("write", new.clone(), new)
                }
                _ => {
                    let pair = json!([stored, new]);
                    *stored = new;
                    action("cas", pair.clone(), pair)
                }
            }
        },
    )
}

fn keys(count: usize) -> Vec<Op> {
    let stored = [String::new(), String::new()];
    record(count, 99, (stored, 0_u64), |(stored, last), rng| {
        *last += 1;
        let at = rng.below(2) as usize;
        let piece = format!("<{last}>");
        let acted = match rng.below(20) {
            0 => {
                stored[at].clone_from(&piece);
                action("put", json!(piece), json!(piece))
            }
            1..=9 => {
                stored[at].push_str(&piece);
                action("append", json!(piece), json!(piece))
            }
            _ => action("get", Json::Null, json!(stored[at])),
        };
        Action {
            key: Some(["a", "b"][at]),
            ..acted
        }
    })
}

fn check(mut ops: Vec<Op>, model: Model) -> ModelVerdict {
    for (index, op) in (0..).zip(&mut ops) {
        op.index = index;
    }
    let history = History::new(None, ops).unwrap();
    check_model(&history, model, &ModelOptions::default()).unwrap()
}

fn assert_valid(ops: &[Op], model: Model) {
    let verdict = check(ops.to_vec(), model);
    assert_eq!(verdict.valid(), Validity::Valid, "{:?}", verdict.findings);
    assert_eq!(verdict.level, Level::Linearizable);
}

/// Returns the positions of successful `f` ops in the second half of the history.
fn ok_positions(ops: &[Op], f: &str) -> Vec<usize> {
    let from = ops.len() / 2;
    let wanted = |&at: &usize| ops[at].kind == OpType::Ok && ops[at].f == f;
    (from..ops.len()).filter(wanted).collect()
}

fn text(op: &Op) -> &Json {
    match &op.value {
        Value::Other(value) => value,
        _ => &Json::Null,
    }
}

/// Replaces the result at `at` with `value`, and asserts that the checker reports that op.
fn assert_detected(ops: &[Op], at: usize, value: Json, model: Model) {
    let mut ops = ops.to_vec();
    ops[at].value = Value::Other(value);
    let verdict = check(ops, model);
    assert_eq!(
        verdict.valid(),
        Validity::Invalid,
        "{at}: {:?}",
        verdict.reason()
    );
    let proof = &verdict.findings[0].ops;
    assert!(
        proof.contains(&(at as u64)),
        "{at}: {:?}",
        verdict.findings[0]
    );
    assert!(proof.len() <= 30, "{at}: {:?}", verdict.findings[0]);
}

#[test]
fn finds_a_phantom_register_read() {
    for values in [0, 5] {
        let ops = register(1_500, values);
        assert_valid(&ops, Model::CasRegister);
        for at in ok_positions(&ops, "read").into_iter().step_by(97) {
            assert_detected(&ops, at, json!("phantom"), Model::CasRegister);
        }
    }
}

#[test]
fn finds_a_stale_register_read() {
    let ops = register(1_500, 0);
    let writes = ok_positions(&ops[..ops.len() / 3], "write");
    let old = text(&ops[writes[0]]).clone();
    for at in ok_positions(&ops, "read").into_iter().step_by(97) {
        assert_detected(&ops, at, old.clone(), Model::CasRegister);
    }
}

#[test]
fn a_wrong_read_among_repeated_values_is_found() {
    // Without concurrency, any other value is a violation.
    let mut stored = Json::Null;
    let mut ops = Vec::new();
    let mut rng = Rng::new(3);
    for _ in 0..1_500 {
        let new = json!(rng.below(4));
        let (f, value) = match rng.below(2) {
            0 => ("read", stored.clone()),
            _ => ("write", new.clone()),
        };
        stored = value.clone();
        ops.push(line(1, OpType::Invoke, f, value.clone(), None));
        ops.push(line(1, OpType::Ok, f, value, None));
    }
    assert_valid(&ops, Model::Register);
    for at in ok_positions(&ops, "read").into_iter().step_by(97) {
        let other = text(&ops[at]).as_u64().map_or(3, |value| (value + 1) % 4);
        assert_detected(&ops, at, json!(other), Model::Register);
    }
}

#[test]
fn finds_a_lost_update() {
    let ops = register(1_500, 0);
    let updates = ok_positions(&ops, "cas");
    let from = text(&ops[updates[0]])[0].clone();
    let second = updates[40];
    let invoked = (0..second)
        .rev()
        .find(|&at| ops[at].process == ops[second].process);
    let mut ops = ops;
    let mut pair = text(&ops[second]).clone();
    pair[0] = from;
    let request = invoked.unwrap();
    ops[request].value = Value::Other(pair.clone());
    assert_detected(&ops, second, pair, Model::CasRegister);
}

#[test]
fn finds_missing_reordered_and_phantom_appends() {
    let ops = keys(1_500);
    assert_valid(&ops, Model::Kv);
    let mut long_reads = ok_positions(&ops, "get");
    long_reads.retain(|&at| text(&ops[at]).as_str().unwrap().matches('>').count() >= 8);
    assert!(long_reads.len() >= 10, "{}", long_reads.len());
    for &at in long_reads.iter().step_by(long_reads.len() / 10) {
        let seen = text(&ops[at]).as_str().unwrap().to_owned();
        let pieces: Vec<&str> = seen.split_inclusive('>').collect();
        let lacking = [&pieces[..2], &pieces[3..]].concat().concat();
        let swapped = [&pieces[..2], &[pieces[3], pieces[2]], &pieces[4..]]
            .concat()
            .concat();
        for wrong in [lacking, swapped, format!("{seen}<0>"), pieces[..3].concat()] {
            assert_detected(&ops, at, json!(wrong), Model::Kv);
        }
    }
}

#[test]
fn a_lock_taken_twice_is_found() {
    let mut ops = Vec::new();
    for round in 0..800_u64 {
        let process = round % 3;
        for f in ["acquire", "release"] {
            ops.push(line(process, OpType::Invoke, f, Json::Null, None));
            ops.push(line(process, OpType::Ok, f, Json::Null, None));
        }
    }
    assert_valid(&ops, Model::Mutex);
    // Process 7 acquires the lock while another process holds it.
    let within = 2_002;
    for (at, kind) in [(within, OpType::Invoke), (within + 1, OpType::Ok)] {
        ops.insert(at, line(7, kind, "acquire", Json::Null, None));
    }
    let verdict = check(ops.clone(), Model::Mutex);
    assert_eq!(verdict.valid(), Validity::Invalid);
    assert!(
        verdict.findings[0].ops.contains(&(within as u64 + 1)),
        "{:?}",
        verdict.findings
    );
    // Without a completion, the acquire may not have taken effect.
    ops.remove(within + 1);
    assert_eq!(check(ops, Model::Mutex).valid(), Validity::Valid);
}

#[test]
fn unknown_op_is_rejected_with_its_line() {
    let ops = vec![line(1, OpType::Invoke, "enqueue", json!(1), None)];
    for model in [Model::Register, Model::CasRegister, Model::Kv, Model::Mutex] {
        let history = History::new(None, ops.clone()).unwrap();
        let error = check_model(&history, model, &ModelOptions::default()).unwrap_err();
        assert_eq!(error.line, 1);
        assert!(error.reason.contains("enqueue"), "{error}");
    }
}

#[test]
fn exhausted_budget_is_unknown_and_reports_the_step_count() {
    let ops = register(1_500, 5);
    let history = History::new(
        None,
        (0..)
            .zip(ops)
            .map(|(index, op)| Op { index, ..op })
            .collect(),
    );
    let mut options = ModelOptions::default();
    options.budget.steps = 10;
    let verdict = check_model(&history.unwrap(), Model::CasRegister, &options).unwrap();
    assert_eq!(verdict.valid(), Validity::Unknown);
    assert!(verdict.reason().unwrap().contains("steps"));
    assert!(verdict.counts.steps_count.unwrap() > 0);
}
