//! Injects one anomaly into a long valid queue, counter, set or versioned register history. The
//! checker must find it and list the modified op as evidence.

use std::collections::VecDeque;

use plimsoll_checkers::history::{History, Op, OpType, Process, Value};
use plimsoll_checkers::models::{Model, ModelOptions, ModelVerdict, check_model};
use plimsoll_checkers::{Anomaly, Validity};
use serde_json::{Value as Json, json};

use crate::rng::Rng;

/// The number of ops in each history.
const OPS: usize = 900;

/// A request and its response, unless the response was lost.
struct Action {
    f: &'static str,
    request: Json,
    response: Option<Json>,
}

fn action(f: &'static str, request: Json, response: impl Into<Option<Json>>) -> Action {
    let response = response.into();
    Action {
        f,
        request,
        response,
    }
}

fn line(process: u64, kind: OpType, f: &str, value: Json) -> Op {
    let value = match value {
        Json::Null => Value::None,
        value => Value::Other(value),
    };
    Op::new(Process::Client(process), kind, f, value)
}

/// Simulates four concurrent processes. `step` applies each op at some point while it is in flight.
/// A process gets a new number after a lost response.
fn record(mut step: impl FnMut(&mut Rng) -> Action) -> Vec<Op> {
    let mut rng = Rng::new(11);
    let mut lines: Vec<Op> = Vec::new();
    let mut numbers = [0, 1, 2, 3_u64];
    let mut open: [Option<(usize, Option<Action>)>; 4] = [const { None }; 4];
    let mut started = 0;
    while started < OPS || open.iter().any(Option::is_some) {
        let client_index = rng.below(4) as usize;
        let process = numbers[client_index];
        open[client_index] = match open[client_index].take() {
            None if started == OPS => None,
            None => {
                started += 1;
                lines.push(line(process, OpType::Invoke, "", Json::Null));
                Some((lines.len() - 1, None))
            }
            Some((invoke, None)) => {
                let action = step(&mut rng);
                lines[invoke] = line(process, OpType::Invoke, action.f, action.request.clone());
                Some((invoke, Some(action)))
            }
            Some((_, Some(action))) => {
                let (kind, value) = match action.response {
                    Some(response) => (OpType::Ok, response),
                    None => (OpType::Info, action.request),
                };
                lines.push(line(process, kind, action.f, value));
                numbers[client_index] += u64::from(kind == OpType::Info) * 4;
                None
            }
        };
    }
    lines
}

/// Appends a successful op that overlaps no other.
fn push_op(lines: &mut Vec<Op>, f: &str, request: Json, response: Json) {
    lines.push(line(1_000_000, OpType::Invoke, f, request));
    lines.push(line(1_000_000, OpType::Ok, f, response));
}

fn check(mut ops: Vec<Op>, model: Model) -> ModelVerdict {
    for (index, op) in (0..).zip(&mut ops) {
        (op.index, op.time) = (index, index * 1_000_000);
    }
    let history = History::new(None, ops).unwrap();
    check_model(&history, model, &ModelOptions::default()).unwrap()
}

fn value(op: &Op) -> Json {
    match &op.value {
        Value::Other(value) => value.clone(),
        _ => Json::Null,
    }
}

/// Returns the positions of successful, non-null `f` ops in the middle third of the history.
fn ok_positions(ops: &[Op], f: &str) -> Vec<usize> {
    let is_one =
        |&at: &usize| ops[at].kind == OpType::Ok && ops[at].f == f && !value(&ops[at]).is_null();
    (ops.len() / 3..2 * ops.len() / 3).filter(is_one).collect()
}

fn begin_of(ops: &[Op], end: usize) -> usize {
    let same = |&at: &usize| ops[at].process == ops[end].process;
    (0..end).rev().find(same).unwrap()
}

/// Returns the position of the completion with this `f` and value.
fn end_of(ops: &[Op], f: &str, wanted: &Json) -> usize {
    let is_it = |op: &Op| op.f == f && op.kind != OpType::Invoke && value(op) == *wanted;
    ops.iter().position(is_it).unwrap()
}

/// Asserts that a finding of this kind lists the op at `at`.
#[track_caller]
fn assert_finding(ops: Vec<Op>, model: Model, kind: Anomaly, at: usize) {
    let verdict = check(ops, model);
    assert_eq!(verdict.valid(), Validity::Invalid, "{:?}", verdict.reason());
    let names_it = |ops: &[u64]| ops.contains(&(at as u64)) && ops.len() <= 30;
    let mut anomalies = verdict.findings.iter();
    assert!(
        anomalies.any(|item| item.anomaly == kind && names_it(&item.ops)),
        "no {kind} at {at}: {:?}",
        verdict.findings.iter().take(5).collect::<Vec<_>>()
    );
}

/// Returns a copy of `ops` with the value at `at` replaced.
fn with(ops: &[Op], at: usize, value: Json) -> Vec<Op> {
    let mut ops = ops.to_vec();
    ops[at].value = Value::Other(value);
    ops
}

#[track_caller]
fn assert_valid(ops: &[Op], model: Model) {
    let verdict = check(ops.to_vec(), model);
    assert_eq!(
        verdict.valid(),
        Validity::Valid,
        "{:?} {:?}",
        verdict.reason(),
        verdict.findings
    );
}

/// Simulates a correct queue that loses some enqueue responses.
fn queue() -> Vec<Op> {
    let (mut stored, mut last) = (VecDeque::new(), 0);
    record(move |rng| match rng.below(20) {
        0..11 => {
            last += 1;
            stored.push_back(last);
            let response = (rng.below(30) > 0).then(|| json!(last));
            action("enqueue", json!(last), response)
        }
        _ => action(
            "dequeue",
            Json::Null,
            stored.pop_front().map_or(Json::Null, Json::from),
        ),
    })
}

#[test]
fn finds_phantom_duplicate_and_aborted_dequeues() {
    let ops = queue();
    assert_valid(&ops, Model::Queue);
    let taken = ok_positions(&ops, "dequeue");
    for &at in taken.iter().step_by(23) {
        assert_finding(
            with(&ops, at, json!(-1)),
            Model::Queue,
            Anomaly::PhantomRead,
            at,
        );
        if at != taken[0] {
            let again = value(&ops[taken[0]]);
            assert_finding(with(&ops, at, again), Model::Queue, Anomaly::Duplicate, at);
        }
        let mut failed = ops.clone();
        let put = end_of(&ops, "enqueue", &value(&ops[at]));
        failed[put].kind = OpType::Fail;
        if put < at {
            assert_finding(failed, Model::Queue, Anomaly::G1a, at);
        }
    }
}

#[test]
fn finds_reordered_and_skipped_queue_elements() {
    let ops = queue();
    let taken = ok_positions(&ops, "dequeue");
    let put = |at: usize| end_of(&ops, "enqueue", &value(&ops[at]));
    let acked = |at: usize| ops[put(at)].kind == OpType::Ok;
    let mut tried = 0;
    for &first in taken.iter().step_by(17).filter(|&&at| acked(at)) {
        // Neither the two enqueues nor the two dequeues may overlap.
        let later = |&&second: &&usize| {
            first < begin_of(&ops, second) && put(first) < begin_of(&ops, put(second))
        };
        let Some(&second) = taken.iter().find(later) else {
            continue;
        };
        let swapped = with(&ops, first, value(&ops[second]));
        let swapped = with(&swapped, second, value(&ops[first]));
        assert_finding(swapped, Model::Queue, Anomaly::RealtimeOrder, first);
        // Make the dequeue fail, so that the element is skipped.
        let mut lost = ops.clone();
        lost[first].kind = OpType::Fail;
        assert_finding(lost, Model::Queue, Anomaly::LostWrite, put(first));
        tried += 1;
    }
    assert!(tried > 5, "{tried}");
}

#[test]
fn finds_an_empty_dequeue_from_a_nonempty_queue() {
    let ops = queue();
    let mut tried = 0;
    for at in ok_positions(&ops, "enqueue").into_iter().step_by(29) {
        // Insert an empty dequeue between an element's enqueue and its dequeue.
        let out = ops
            .iter()
            .position(|op| op.f == "dequeue" && value(op) == value(&ops[at]));
        if out.is_none_or(|out| begin_of(&ops, out) <= at) {
            continue;
        }
        let mut empty = Vec::new();
        push_op(&mut empty, "dequeue", Json::Null, Json::Null);
        let mut planted = ops.clone();
        planted.splice(at + 1..=at, empty);
        assert_finding(planted, Model::Queue, Anomaly::LostWrite, at + 2);
        tried += 1;
    }
    assert!(tried > 3, "{tried}");
}

#[test]
fn total_queue_finds_lost_and_phantom_elements() {
    let mut ops = queue();
    let model = Model::TotalQueue;
    // Jepsen's total-queue workload records an empty dequeue as a failure.
    let empty: Vec<usize> = (0..ops.len())
        .filter(|&at| ops[at].f == "dequeue" && ops[at].kind == OpType::Ok)
        .filter(|&at| value(&ops[at]).is_null())
        .collect();
    for at in empty {
        ops[at].kind = OpType::Fail;
    }
    let put: Vec<Json> = ops
        .iter()
        .filter(|op| op.f == "enqueue" && op.kind == OpType::Ok)
        .map(value)
        .collect();
    let taken: Vec<Json> = ops
        .iter()
        .filter(|op| op.f == "dequeue")
        .map(value)
        .collect();
    let left: Vec<Json> = put
        .into_iter()
        .filter(|item| !taken.contains(item))
        .collect();
    push_op(&mut ops, "drain", Json::Null, Json::from(left.clone()));
    assert_valid(&ops, model);
    let drain = ops.len() - 1;
    for index in (0..left.len()).step_by(left.len().div_ceil(5)) {
        let mut without = left.clone();
        let lost = without.remove(index);
        let put = end_of(&ops, "enqueue", &lost);
        assert_finding(
            with(&ops, drain, Json::from(without)),
            model,
            Anomaly::LostWrite,
            put,
        );
        let mut more = left.clone();
        more.insert(index, json!("never put in"));
        assert_finding(
            with(&ops, drain, Json::from(more)),
            model,
            Anomaly::PhantomRead,
            drain,
        );
    }
    for at in ok_positions(&ops, "dequeue").into_iter().step_by(37) {
        assert_finding(with(&ops, at, json!(-1)), model, Anomaly::PhantomRead, at);
        let put = end_of(&ops, "enqueue", &value(&ops[at]));
        let mut failed = ops.clone();
        failed[at].kind = OpType::Fail;
        if ops[put].kind == OpType::Ok {
            assert_finding(failed, model, Anomaly::LostWrite, put);
        }
    }
}

#[test]
fn finds_a_counter_read_out_of_bounds() {
    let mut sum = 0_i64;
    let ops = record(move |rng| {
        let by = rng.below(9) as i64 - 3;
        match rng.below(2) {
            0 => action("read", Json::Null, json!(sum)),
            _ => {
                sum += by;
                let response = (rng.below(40) > 0).then(|| json!(by));
                action("add", json!(by), response)
            }
        }
    });
    assert_valid(&ops, Model::Counter);
    for at in ok_positions(&ops, "read").into_iter().step_by(19) {
        // Pending and indeterminate adds widen the bounds.
        let begin = begin_of(&ops, at);
        let unsure = ops[..at]
            .iter()
            .filter(|op| op.kind == OpType::Info)
            .count()
            + at
            - begin
            + 4;
        let beyond = 6 * unsure as i64 + 1;
        for wrong in [-beyond, beyond] {
            let read = value(&ops[at]).as_i64().unwrap();
            let planted = with(&ops, at, json!(read + wrong));
            assert_finding(planted, Model::Counter, Anomaly::CounterOutOfBounds, at);
        }
    }
}

#[test]
fn finds_lost_duplicate_and_phantom_set_elements() {
    let mut stored: Vec<Json> = Vec::new();
    let ops = record(move |rng| match rng.below(4) {
        0 => action("read", Json::Null, Json::from(stored.clone())),
        _ => {
            let element = json!(stored.len());
            stored.push(element.clone());
            let response = (rng.below(30) > 0).then(|| element.clone());
            action("add", element, response)
        }
    });
    let model = Model::SetFull;
    let mut all = ops.clone();
    let (from, last) = (ops.len(), ops.len() + 1);
    let elements: Vec<Json> = ops
        .iter()
        .filter(|op| op.f == "add" && op.kind == OpType::Invoke)
        .map(value)
        .collect();
    push_op(&mut all, "read", Json::Null, Json::from(elements));
    assert_valid(&all, model);
    for at in ok_positions(&all, "read").into_iter().step_by(13) {
        let mut seen = value(&all[at]).as_array().unwrap().clone();
        let first = seen[seen.len() / 2].clone();
        let mut vanishes = all.clone();
        for later in (at + 1..all.len()).filter(|&end| all[end].kind == OpType::Ok) {
            if all[later].f == "read" && begin_of(&all, later) > at {
                let mut rest = value(&all[later]).as_array().unwrap().clone();
                rest.retain(|element| *element != first);
                vanishes[later].value = Value::Other(Json::from(rest));
            }
        }
        assert!(from > at);
        assert_finding(vanishes, model, Anomaly::LostWrite, last);
        seen.push(first);
        assert_finding(
            with(&all, at, Json::from(seen.clone())),
            model,
            Anomaly::Duplicate,
            at,
        );
        seen.pop();
        seen.push(json!("never added"));
        assert_finding(
            with(&all, at, Json::from(seen)),
            model,
            Anomaly::PhantomRead,
            at,
        );
    }
}

/// Simulates a versioned register with revision gaps. A cas follows an indeterminate write only
/// after a read has observed it.
fn versioned() -> Vec<Op> {
    let (mut revision, mut stored, mut unseen) = (0_u64, json!("first"), true);
    record(move |rng| {
        let selector = rng.below(10);
        if selector < 4 && revision > 0 {
            unseen = false;
            return action("read", Json::Null, json!([revision, stored]));
        }
        revision += 2;
        let new = json!(format!("v{revision}"));
        if selector < 7 && !unseen {
            let both = json!([stored, new]);
            stored = new;
            return action("cas", json!([null, both]), json!([revision, both]));
        }
        unseen = rng.below(30) == 0;
        stored = new.clone();
        let response = (!unseen).then(|| json!([revision, new]));
        action("write", json!([null, new]), response)
    })
}

#[test]
fn finds_invalid_versioned_reads() {
    let ops = versioned();
    let model = Model::VersionedRegister;
    assert_valid(&ops, model);
    let old = value(&ops[ok_positions(&ops, "write")[0]]);
    for at in ok_positions(&ops, "read").into_iter().skip(40).step_by(19) {
        let revision = value(&ops[at])[0].clone();
        let other = with(&ops, at, json!([revision, "never written"]));
        let verdict = check(other.clone(), model);
        let kind = if verdict.anomaly_counts.contains_key(&Anomaly::PhantomRead) {
            Anomaly::PhantomRead
        } else {
            Anomaly::InconsistentRevisions
        };
        assert_finding(other, model, kind, at);
        assert_finding(
            with(&ops, at, json!([3, "never written"])),
            model,
            Anomaly::PhantomRead,
            at,
        );
        assert_finding(with(&ops, at, old.clone()), model, Anomaly::StaleRead, at);
    }
}

#[test]
fn finds_invalid_versioned_writes() {
    let ops = versioned();
    let model = Model::VersionedRegister;
    let observed = |pair: &Json| {
        ops.iter()
            .any(|op| op.f == "read" && op.kind == OpType::Ok && value(op) == *pair)
    };
    let writes = ok_positions(&ops, "write");
    let mut tried = [0, 0];
    for &at in writes.iter().skip(10).step_by(3) {
        let pair = value(&ops[at]);
        let taken = value(&ops[writes[0]])[0].clone();
        assert_finding(
            with(&ops, at, json!([taken, pair[1]])),
            model,
            Anomaly::InconsistentRevisions,
            at,
        );
        if observed(&pair) {
            let mut failed = ops.clone();
            failed[at].kind = OpType::Fail;
            assert_finding(failed, model, Anomaly::G1a, at);
            tried[0] += 1;
        } else {
            let compared = |op: &Op| op.f == "cas" && value(op)[1][0] == pair[1];
            if !ops.iter().any(compared) {
                assert_finding(
                    with(&ops, at, json!([3, pair[1]])),
                    model,
                    Anomaly::RealtimeOrder,
                    at,
                );
                tried[1] += 1;
            }
        }
    }
    assert!(tried.iter().all(|count| *count > 1), "{tried:?}");
    for at in ok_positions(&ops, "cas").into_iter().step_by(17) {
        let pair = value(&ops[at]);
        let wrong = json!(["another", pair[1][1]]);
        let planted = with(&ops, begin_of(&ops, at), json!([null, wrong]));
        let planted = with(&planted, at, json!([pair[0], wrong]));
        assert_finding(planted, model, Anomaly::NotLinearizable, at);
    }
}
