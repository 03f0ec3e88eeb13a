//! Tests the kv model against a brute-force oracle through the public API.

use plimsoll_checkers::Validity;
use plimsoll_checkers::history::{History, Op, OpType, Process, Value};
use plimsoll_checkers::models::{Model, ModelOptions, check_model};
use serde_json::Value as Json;

use super::cases;
use crate::rng::Rng;

#[derive(Debug, Clone)]
struct KvOp {
    f: &'static str,
    text: String,
    inv: u32,
    /// `None` if the op never completed.
    ret: Option<u32>,
}

/// Returns whether the history up to `moment` is linearizable. Pending ops are optional.
fn linearizable(ops: &[KvOp], moment: u32, state: &str, taken: u32) -> bool {
    let open = |at: usize| taken >> at & 1 == 0 && ops[at].inv <= moment;
    let ended = |at: usize| ops[at].ret.filter(|ret| *ret <= moment);
    if (0..ops.len()).all(|at| !open(at) || ended(at).is_none()) {
        return true;
    }
    (0..ops.len()).filter(|&at| open(at)).any(|at| {
        let op = &ops[at];
        let mut others = (0..ops.len()).filter(|&other| open(other));
        if others.any(|other| ended(other).is_some_and(|ret| ret < op.inv)) {
            return false;
        }
        let taken = taken | 1 << at;
        match op.f {
            "get" if ended(at).is_none() => false,
            "get" => op.text == state && linearizable(ops, moment, state, taken),
            "put" => linearizable(ops, moment, &op.text, taken),
            _ => linearizable(ops, moment, &format!("{state}{}", op.text), taken),
        }
    })
}

/// Generates overlapping ops on one key, some of which return stale values.
fn random(rng: &mut Rng) -> Vec<KvOp> {
    let count = 3 + rng.below(5);
    let texts = 2 + rng.below(4);
    let (wrong, spread) = (rng.below(3), 1 + rng.below(12));
    let nested = rng.below(4) == 0;
    let mut state = String::new();
    let mut observed = vec![String::new()];
    let mut ops = Vec::new();
    for at in 0..count {
        let mut piece = char::from(b'a' + rng.below(texts) as u8).to_string();
        // A string that is a prefix of another forces the general search.
        if nested && rng.below(4) == 0 {
            piece.push('a');
        }
        let (f, text) = match rng.below(7) {
            0..=2 => {
                let other = &observed[rng.below(observed.len() as u32) as usize];
                let seen = if rng.below(6) < wrong {
                    other.clone()
                } else {
                    state.clone()
                };
                ("get", seen)
            }
            3 => {
                state.clone_from(&piece);
                ("put", piece)
            }
            _ => {
                state.push_str(&piece);
                ("append", piece)
            }
        };
        observed.push(state.clone());
        let moment = 4 * at + 16;
        let ends = f == "get" || rng.below(8) > 0;
        ops.push(KvOp {
            f,
            text,
            inv: moment - rng.below(spread),
            ret: ends.then(|| moment + rng.below(spread)),
        });
    }
    ops
}

/// Builds a history, with invocations first on ties, and replaces each op's times with positions.
fn record(ops: &mut [KvOp]) -> History {
    let mut events: Vec<(u32, bool, usize)> = Vec::new();
    for (at, op) in ops.iter().enumerate() {
        events.push((op.inv, false, at));
        events.extend(op.ret.map(|ret| (ret, true, at)));
    }
    events.sort_unstable();
    let mut recorded = Vec::new();
    for (position, &(_, ends, at)) in (0..).zip(&events) {
        let op = &mut ops[at];
        let kind = if ends { OpType::Ok } else { OpType::Invoke };
        let value = match (op.f, ends) {
            ("get", false) => Value::None,
            _ => Value::Other(Json::from(op.text.as_str())),
        };
        let mut line = Op::new(Process::Client(at as u64), kind, op.f, value);
        line.index = u64::from(position);
        recorded.push(line);
        if ends {
            op.ret = Some(position);
        } else {
            op.inv = position;
        }
    }
    History::new(None, recorded).unwrap()
}

#[test]
fn random_kv_histories_match_the_oracle() {
    let mut rng = Rng::new(5);
    let mut counts = [0_u64; 2];
    for _ in 0..cases(5_000) {
        let mut ops = random(&mut rng);
        let history = record(&mut ops);
        let verdict = check_model(&history, Model::Kv, &ModelOptions::default()).unwrap();
        let mut ends: Vec<u32> = ops.iter().filter_map(|op| op.ret).collect();
        ends.sort_unstable();
        if ends.is_empty() {
            assert_eq!(verdict.valid(), Validity::Unknown, "{ops:?}");
            continue;
        }
        let first = ends
            .into_iter()
            .find(|end| !linearizable(&ops, *end, "", 0));
        match first {
            None => assert_eq!(verdict.valid(), Validity::Valid, "{ops:?} {verdict:?}"),
            Some(end) => {
                assert_eq!(verdict.valid(), Validity::Invalid, "{ops:?} {verdict:?}");
                let anomaly = &verdict.findings[0];
                assert_eq!(
                    anomaly.details["op"],
                    Json::from(end),
                    "{ops:?} {anomaly:?}"
                );
            }
        }
        counts[usize::from(first.is_none())] += 1;
    }
    assert!(
        counts
            .iter()
            .all(|count| count * 20 > counts[0] + counts[1]),
        "{counts:?}"
    );
}
