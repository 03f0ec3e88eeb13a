//! Compares the lost-write rule with a brute-force oracle.
//!
//! If some order of the writes ends in a replica's final value, no write may be reported as lost.
//! Without cas operations, the converse also holds.

use std::collections::BTreeMap;

use plimsoll_checkers::Anomaly;
use plimsoll_checkers::history::OpType;
use plimsoll_checkers::key_value::StoreVerdict;
use serde_json::{Value as Json, json};

use super::oracle::{NEVER, Order, Step, explains};
use super::recorder::{Recorder, Request};
use crate::rng::Rng;
use crate::sample_size::cases;

struct Write {
    from: Option<i64>,
    to: i64,
    inv: usize,
    ret: usize,
}

fn request(write: &Write) -> (Request, Json) {
    let request = Request {
        client: format!("c{}", write.to),
        f: if write.from.is_some() { "cas" } else { "write" },
        key: "k".to_owned(),
        node: "n1",
        level: None,
    };
    let value = match write.from {
        Some(0) => json!([null, write.to]),
        Some(from) => json!([from, write.to]),
        None => json!(write.to),
    };
    (request, value)
}

/// Records up to five randomly overlapping writes.
fn writes(recorder: &mut Recorder, with_cas: bool, rng: &mut Rng) -> Vec<Write> {
    let count = 1 + rng.below(5);
    let mut writes: Vec<Write> = (1..=count as i64)
        .map(|to| Write {
            from: (with_cas && rng.one_in(2)).then(|| rng.below(count + 1) as i64),
            to,
            inv: NEVER,
            ret: NEVER,
        })
        .filter(|write| write.from != Some(write.to))
        .collect();
    let mut open: Vec<(usize, bool)> = (0..writes.len()).map(|at| (at, false)).collect();
    while !open.is_empty() {
        let at = rng.below(open.len());
        let (index, started) = open[at];
        let (request, value) = request(&writes[index]);
        let process = index as u64;
        if !started {
            writes[index].inv = recorder.lines.len();
            recorder.op(process, OpType::Invoke, &request, value);
            open[at].1 = true;
            continue;
        }
        open.swap_remove(at);
        if rng.one_in(4) {
            recorder.op(process, OpType::Info, &request, value);
        } else {
            writes[index].ret = recorder.lines.len();
            recorder.op(process, OpType::Ok, &request, value);
        }
    }
    writes
}

/// Returns whether some order of the writes ends with `stored`.
fn may_end_with(writes: &[Write], stored: i64) -> bool {
    let end = writes
        .iter()
        .map(|write| write.inv.max(write.ret.wrapping_add(1)))
        .max();
    let end = end.unwrap_or(0) + 100;
    let mut steps: Vec<Step<i64>> = Vec::new();
    for write in writes {
        let (from, to) = (write.from, write.to);
        steps.push(Step {
            inv: write.inv,
            ret: write.ret,
            client: to as usize,
            action: Box::new(move |state| from.is_none_or(|from| from == *state).then_some(to)),
        });
    }
    steps.push(Step {
        inv: end,
        ret: end + 1,
        client: 0,
        action: Box::new(move |state| (*state == stored).then_some(*state)),
    });
    explains(&steps, Order::RealTime, 0)
}

fn check(with_cas: bool, rng: &mut Rng) -> (StoreVerdict, bool) {
    let guarantees = json!({"level": "none", "keeps_acknowledged": true, "converges": false});
    let mut recorder = Recorder::new("cas-register", "small", guarantees);
    let writes = writes(&mut recorder, with_cas, rng);
    let stored: Vec<i64> = (0..3).map(|_| rng.below(writes.len() + 1) as i64).collect();
    let stored: Vec<i64> = if rng.one_in(2) {
        vec![stored[0]; 3]
    } else {
        stored
    };
    let values = stored.iter().map(|value| match value {
        0 => BTreeMap::new(),
        value => BTreeMap::from([("k".to_owned(), vec![value.to_string()])]),
    });
    recorder.round(0, &values.collect::<Vec<_>>());
    let is_kept = stored.iter().any(|stored| may_end_with(&writes, *stored));
    (recorder.check(), is_kept)
}

#[test]
fn lost_blind_writes_match_the_oracle() {
    let mut counts = [0_u64; 2];
    let mut rng = Rng::new(1);
    for case in 0..cases(4_000) {
        let (verdict, is_kept) = check(false, &mut rng);
        let lost = verdict.anomaly_counts.contains_key(&Anomaly::LostWrite);
        assert_eq!(lost, !is_kept, "{case}: {:?}", verdict.findings);
        counts[usize::from(lost)] += 1;
    }
    assert!(counts.iter().all(|count| *count > cases(200)), "{counts:?}");
}

#[test]
fn lost_write_rule_has_no_false_positives_with_cas() {
    let (mut found, mut missed) = (0_u64, 0_u64);
    let mut rng = Rng::new(2);
    for case in 0..cases(4_000) {
        let (verdict, is_kept) = check(true, &mut rng);
        let lost = verdict.anomaly_counts.contains_key(&Anomaly::LostWrite);
        assert!(!(lost && is_kept), "{case}: {:?}", verdict.findings);
        assert_eq!(verdict.counts.gone_count.unwrap() > 0, lost, "{case}");
        found += u64::from(lost);
        // Two cas operations from the same value have no valid order even if no write is lost.
        missed += u64::from(!lost && !is_kept);
    }
    assert!(found > cases(200) && missed < found * 2, "{found} {missed}");
}
