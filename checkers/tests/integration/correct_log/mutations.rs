//! Injects one anomaly into a valid history, and checks that it is reported with the right
//! operations.

#![expect(
    clippy::ptr_arg,
    reason = "all mutations share a signature, and one of them inserts an operation"
)]

use plimsoll_checkers::guarantees::Acks;
use plimsoll_checkers::history::{Header, History, Op, OpType, Process, Value};
use plimsoll_checkers::stream::LogStream;
use plimsoll_checkers::{Anomaly, Validity, check, evaluate};

use super::model::{KEY, Model};
use crate::rng::Rng;

/// The anomaly that a mutation introduced, and the operations that its finding must cite.
struct ExpectedFinding {
    anomaly: Anomaly,
    ops: Vec<usize>,
}

type Mutation = fn(&mut Vec<Op>, &mut Rng) -> Option<ExpectedFinding>;

const MUTATIONS: &[(&str, Mutation)] = &[
    (
        "an acknowledged record is missing from every final log",
        lose_acked,
    ),
    (
        "a consumed record is missing from every final log",
        lose_consumed,
    ),
    ("a record that was never sent", add_phantom),
    ("a failed send that is read", fail),
    ("one replica's final log differs", diverge),
    ("two reads disagree about an offset", disagree),
    ("a value at two offsets", duplicate),
    ("two acknowledged records are swapped", reorder),
    ("a response skips its first record", skip_first),
    ("a response skips an inner record", skip_middle),
    ("a response returns records out of order", swap_records),
    ("a high watermark falls", lower_hw),
    ("a broker leads an old epoch after the heal", two_leaders),
];

fn records(op: &Op) -> &[(i64, i64)] {
    let list = op.value.polled().and_then(|polled| polled.get(KEY));
    list.map_or(&[], Vec::as_slice)
}

fn records_mut(op: &mut Op) -> Option<&mut Vec<(i64, i64)>> {
    match &mut op.value {
        Value::Poll(Some(polled)) => polled.get_mut(KEY),
        _ => None,
    }
}

fn is_final(op: &Op) -> bool {
    op.reads.get(KEY).is_some_and(|info| info.is_final)
}

fn pick<T: Copy>(list: &[T], rng: &mut Rng) -> Option<T> {
    if list.is_empty() {
        None
    } else {
        Some(list[rng.below(list.len())])
    }
}

/// Returns the positions of successful consumer reads with at least `min_records` records.
fn consumed(ops: &[Op], min_records: usize) -> Vec<usize> {
    let fits = |op: &Op| op.kind == OpType::Ok && !is_final(op) && records(op).len() >= min_records;
    (0..ops.len()).filter(|&at| fits(&ops[at])).collect()
}

/// Returns the (completion position, value, offset) of each acknowledged record.
fn acked(ops: &[Op]) -> Vec<(usize, i64, i64)> {
    let all = ops.iter().enumerate();
    let sends = all.filter(|(_, op)| op.kind == OpType::Ok && op.f == "send");
    let named = sends.filter_map(|(at, op)| {
        let send = op.value.sends().first()?;
        Some((at, send.value, send.offset?))
    });
    named.collect()
}

/// Removes `value` from the final reads. Returns `None` if it is the last record of a response,
/// because removing it would leave its offset uncovered and prove nothing.
fn remove_from_finals(ops: &mut [Op], value: i64) -> Option<()> {
    let ends = |op: &Op| is_final(op) && records(op).last().is_some_and(|last| last.1 == value);
    if ops.iter().any(ends) {
        return None;
    }
    for op in ops.iter_mut().filter(|op| is_final(op)) {
        if let Some(list) = records_mut(op) {
            list.retain(|record| record.1 != value);
        }
    }
    Some(())
}

fn lose_acked(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let (at, value, _) = pick(&acked(ops), rng)?;
    remove_from_finals(ops, value)?;
    Some(ExpectedFinding {
        anomaly: Anomaly::LostWrite,
        ops: vec![at],
    })
}

fn lose_consumed(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let at = pick(&consumed(ops, 1), rng)?;
    let (_, value) = records(&ops[at])[0];
    // The finding cites the first read that returned the record.
    let returns_value =
        |op: &Op| !is_final(op) && records(op).iter().any(|record| record.1 == value);
    let first = ops.iter().position(returns_value)?;
    remove_from_finals(ops, value)?;
    Some(ExpectedFinding {
        anomaly: Anomaly::VanishedRead,
        ops: vec![first],
    })
}

fn add_phantom(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let at = pick(&consumed(ops, 1), rng)?;
    records_mut(&mut ops[at])?[0].1 = 999_999;
    Some(ExpectedFinding {
        anomaly: Anomaly::PhantomRead,
        ops: vec![at],
    })
}

fn fail(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let (at, ..) = pick(&acked(ops), rng)?;
    ops[at].kind = OpType::Fail;
    Some(ExpectedFinding {
        anomaly: Anomaly::G1a,
        ops: vec![at],
    })
}

fn diverge(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let finals: Vec<usize> = (0..ops.len())
        .filter(|&at| is_final(&ops[at]) && records(&ops[at]).len() > 2)
        .collect();
    let at = pick(&finals, rng)?;
    let list = records_mut(&mut ops[at])?;
    let (a, b) = (list[0].1, list[1].1);
    (list[0].1, list[1].1) = (b, a);
    // The other cited operation depends on which replica is the reference.
    Some(ExpectedFinding {
        anomaly: Anomaly::DivergentReplicas,
        ops: vec![at],
    })
}

fn disagree(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let at = pick(&consumed(ops, 2), rng)?;
    let list = records_mut(&mut ops[at])?;
    let (a, b) = (list[0].1, list[1].1);
    (list[0].1, list[1].1) = (b, a);
    Some(ExpectedFinding {
        anomaly: Anomaly::InconsistentOffsets,
        ops: vec![at],
    })
}

fn duplicate(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let at = pick(&consumed(ops, 2), rng)?;
    let list = records_mut(&mut ops[at])?;
    list[1].1 = list[0].1;
    Some(ExpectedFinding {
        anomaly: Anomaly::Duplicate,
        ops: vec![at],
    })
}

fn reorder(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let acked = acked(ops);
    let (earlier, first, low) = pick(&acked, rng)?;
    let began = |at: usize| {
        let process = ops[at].process;
        (0..at).rev().find(|&other| ops[other].process == process)
    };
    let later = acked
        .iter()
        .find(|(at, ..)| began(*at).is_some_and(|began| began > earlier))?;
    let &(other, second, high) = later;
    for op in ops.iter_mut() {
        if let Some(list) = records_mut(op) {
            for record in list.iter_mut() {
                record.1 = match record.1 {
                    value if value == first => second,
                    value if value == second => first,
                    value => value,
                };
            }
        }
        if let Value::Send(sends) = &mut op.value
            && op.kind == OpType::Ok
        {
            match sends[0].value {
                value if value == first => sends[0].offset = Some(high),
                value if value == second => sends[0].offset = Some(low),
                _ => {}
            }
        }
    }
    // The earlier operation in the finding can vary, but the later send is always cited.
    Some(ExpectedFinding {
        anomaly: Anomaly::RealtimeOrder,
        ops: vec![other],
    })
}

fn skip_first(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let at = pick(&consumed(ops, 2), rng)?;
    records_mut(&mut ops[at])?.remove(0);
    Some(ExpectedFinding {
        anomaly: Anomaly::PollSkip,
        ops: vec![at],
    })
}

fn skip_middle(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let at = pick(&consumed(ops, 3), rng)?;
    records_mut(&mut ops[at])?.remove(1);
    Some(ExpectedFinding {
        anomaly: Anomaly::IntPollSkip,
        ops: vec![at],
    })
}

fn swap_records(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let at = pick(&consumed(ops, 2), rng)?;
    records_mut(&mut ops[at])?.swap(0, 1);
    Some(ExpectedFinding {
        anomaly: Anomaly::IntNonmonotonicPoll,
        ops: vec![at],
    })
}

fn lower_hw(ops: &mut Vec<Op>, rng: &mut Rng) -> Option<ExpectedFinding> {
    let epoch = |op: &Op| {
        let info = op
            .reads
            .get(KEY)
            .filter(|info| info.leader_epoch >= 0 && info.hw > 0)?;
        Some((info.replica, info.incarnation, info.leader_epoch))
    };
    let reads = consumed(ops, 0);
    let second = |at: usize| {
        let before = |&&other: &&usize| other < at && epoch(&ops[other]) == epoch(&ops[at]);
        epoch(&ops[at]).is_some() && reads.iter().any(|other| before(&other))
    };
    let seconds: Vec<usize> = reads.iter().copied().filter(|&at| second(at)).collect();
    let at = pick(&seconds, rng)?;
    ops[at].reads.get_mut(KEY)?.hw = 0;
    Some(ExpectedFinding {
        anomaly: Anomaly::HwRegression,
        ops: vec![at],
    })
}

fn two_leaders(ops: &mut Vec<Op>, _: &mut Rng) -> Option<ExpectedFinding> {
    let at = ops.iter().position(is_final)? - 1;
    let claim = serde_json::json!({"settled": true, "unsettled": [], "two_leaders": [
        {"key": KEY, "node": "n1", "leader_epoch": 1, "newest_epoch": 9}
    ]});
    let line = Op::new(
        Process::Nemesis,
        OpType::Info,
        "settled",
        Value::Other(claim),
    );
    ops.insert(at, line);
    Some(ExpectedFinding {
        anomaly: Anomaly::TwoLeaders,
        ops: vec![at],
    })
}

fn renumbered(header: &Header, mut ops: Vec<Op>) -> History {
    for (index, op) in ops.iter_mut().enumerate() {
        op.index = index as u64;
        op.time = index as u64 * 1_000_000;
    }
    History::new(Some(header.clone()), ops).expect("still well-formed")
}

#[test]
fn every_mutation_is_reported_with_its_operations() {
    let mut applied = [0; MUTATIONS.len()];
    for seed in 0..4 {
        let history = Model::new(seed, Acks::All, false).run(2000);
        let header = history.header().expect("a header");
        let guarantees = header.guarantees.clone();
        assert!(check(&history).findings.is_empty(), "seed {seed}");
        for (kind, (name, mutate)) in MUTATIONS.iter().enumerate() {
            for attempt in 0..4 {
                let mut rng = Rng::new(seed * 1000 + attempt);
                let mut ops = history.ops().to_vec();
                let Some(expected) = mutate(&mut ops, &mut rng) else {
                    continue;
                };
                let changed = renumbered(header, ops);
                let verdict = evaluate(check(&changed), &guarantees);
                let case = format!("seed {seed} try {attempt}: {name}");
                assert_eq!(verdict.valid(), Validity::Invalid, "{case}");
                let is_expected = |anomaly: Anomaly| anomaly == expected.anomaly;
                let found = verdict.findings.iter().any(|entry| {
                    let has = |op: &usize| entry.ops.contains(&(*op as u64));
                    is_expected(entry.anomaly) && expected.ops.iter().all(has)
                });
                let all: Vec<_> = verdict
                    .findings
                    .iter()
                    .map(|entry| (&entry.message, &entry.ops))
                    .collect();
                assert!(
                    found,
                    "{case}: {} {:?} in {all:?}",
                    expected.anomaly, expected.ops
                );
                assert!(
                    is_suspected(&changed),
                    "{case}: the streaming checker missed it"
                );
                applied[kind] += 1;
            }
        }
    }
    assert!(applied.iter().all(|&count| count >= 3), "{applied:?}");
}

#[test]
fn a_loss_does_not_hide_a_mutation_from_the_streaming_checker() {
    for seed in 0..8 {
        let history = Model::new(seed, Acks::Leader, false).run(600);
        let header = history.header().expect("a header");
        for (name, mutate) in MUTATIONS {
            let mut ops = history.ops().to_vec();
            if mutate(&mut ops, &mut Rng::new(seed)).is_some() {
                let case = format!("seed {seed}: {name}");
                super::streams::compare_losses(&case, &renumbered(header, ops));
            }
        }
    }
}

fn is_suspected(history: &History) -> bool {
    let mut stream = LogStream::new(history.header().cloned());
    for op in history.ops() {
        stream.push(op).expect("well-formed");
    }
    !stream.finish().suspicions.is_empty()
}
