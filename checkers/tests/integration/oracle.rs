//! Compares the log checker with an exhaustive search on small random histories of one partition.
//!
//! The oracle replays every order that real time allows on a log with gaps. An append must land at
//! or above the log end, and a read must return a prefix of the records from its fetch offset. The
//! checker must report a finding exactly when no order is legal.

use plimsoll_checkers::check;
use plimsoll_checkers::history::{History, Op, OpType, Process, ReadInfo, SendMop, Value};
use proptest::prelude::*;

const KEY: &str = "log-0";

#[derive(Debug, Clone)]
enum Kind {
    /// An append at `offset`, either acknowledged or indeterminate.
    Append { offset: i64, acked: bool },
    /// A read with its fetch offset and returned records.
    Read { from: i64, records: Vec<(i64, i64)> },
}

#[derive(Debug, Clone)]
struct SmallOp {
    begin: u32,
    end: u32,
    kind: Kind,
}

/// Generates two to six operations with distinct times. Reads return random subsets of the appends.
fn small_history() -> impl Strategy<Value = Vec<SmallOp>> {
    let op = (
        0..40_u32,
        1..12_u32,
        0..4_u8,
        0..6_i64,
        any::<u8>(),
        0..3_i64,
    );
    prop::collection::vec(op, 2..7).prop_map(|raw| {
        let appends: Vec<(i64, i64)> = raw
            .iter()
            .enumerate()
            .filter(|(_, op)| op.2 < 2)
            .map(|(value, op)| (op.3, value as i64))
            .collect();
        let build = |(value, op): (usize, &(u32, u32, u8, i64, u8, i64))| {
            let &(begin, length, kind, offset, mask, from) = op;
            let kind = match kind {
                0 | 1 => Kind::Append {
                    offset,
                    acked: kind == 0 || mask % 2 == 0,
                },
                _ => Kind::Read {
                    from,
                    records: select_records(&appends, from, mask),
                },
            };
            SmallOp {
                begin: begin * 8 + value as u32,
                end: (begin + length) * 8 + value as u32,
                kind,
            }
        };
        raw.iter().enumerate().map(build).collect()
    })
}

fn select_records(appends: &[(i64, i64)], from: i64, mask: u8) -> Vec<(i64, i64)> {
    let mut records: Vec<(i64, i64)> = appends
        .iter()
        .enumerate()
        .filter(|(id, append)| append.0 >= from && mask & (1 << id) != 0)
        .map(|(_, append)| *append)
        .collect();
    records.sort_unstable();
    records
}

fn is_observed(ops: &[SmallOp], value: i64) -> bool {
    ops.iter().any(|op| match &op.kind {
        Kind::Read { records, .. } => records.iter().any(|record| record.1 == value),
        Kind::Append { .. } => false,
    })
}

/// Returns whether some order that real time allows explains every operation.
fn has_legal_order(ops: &[SmallOp]) -> bool {
    let required: Vec<usize> = (0..ops.len())
        .filter(|&id| match ops[id].kind {
            Kind::Append { acked, .. } => acked || is_observed(ops, id as i64),
            Kind::Read { .. } => true,
        })
        .collect();
    search(ops, &required, 0, &mut Vec::new())
}

fn search(ops: &[SmallOp], required: &[usize], used: u32, log: &mut Vec<(i64, i64)>) -> bool {
    if used.count_ones() as usize == required.len() {
        return true;
    }
    for (bit, &id) in required.iter().enumerate() {
        let free = used & (1 << bit) == 0;
        let blocked = required.iter().enumerate().any(|(other, &before)| {
            used & (1 << other) == 0
                && completion_time(&ops[before]) < ops[id].begin
                && other != bit
        });
        if !free || blocked {
            continue;
        }
        match &ops[id].kind {
            Kind::Append { offset, .. } => {
                if log.last().is_none_or(|last| last.0 < *offset) {
                    log.push((*offset, id as i64));
                    if search(ops, required, used | 1 << bit, log) {
                        return true;
                    }
                    log.pop();
                }
            }
            Kind::Read { from, records } => {
                let above: Vec<(i64, i64)> = log
                    .iter()
                    .copied()
                    .filter(|record| record.0 >= *from)
                    .collect();
                if above.starts_with(records) && search(ops, required, used | 1 << bit, log) {
                    return true;
                }
            }
        }
    }
    false
}

/// Returns the completion time. An indeterminate operation can take effect at any later time.
fn completion_time(op: &SmallOp) -> u32 {
    match op.kind {
        Kind::Append { acked: false, .. } => u32::MAX,
        _ => op.end,
    }
}

fn to_history(ops: &[SmallOp]) -> History {
    let mut events: Vec<(u32, Op)> = Vec::new();
    for (id, op) in ops.iter().enumerate() {
        let process = Process::Client(id as u64);
        let (f, input, kind, output, info) = event_fields(id, op);
        events.push((op.begin, Op::new(process, OpType::Invoke, f, input)));
        let mut end = Op::new(process, kind, f, output);
        end.acks = Some(-1);
        end.reads.extend(info.map(|info| (KEY.to_owned(), info)));
        events.push((op.end, end));
    }
    events.sort_by_key(|event| event.0);
    let numbered = events
        .into_iter()
        .enumerate()
        .map(|(index, (time, mut op))| {
            op.index = index as u64;
            op.time = u64::from(time);
            op
        });
    History::new(None, numbered.collect()).expect("a well-formed history")
}

fn event_fields(id: usize, op: &SmallOp) -> (&'static str, Value, OpType, Value, Option<ReadInfo>) {
    let send = |offset| {
        let key = KEY.to_owned();
        let value = id as i64;
        Value::Send(vec![SendMop { key, offset, value }])
    };
    match &op.kind {
        Kind::Append {
            offset,
            acked: true,
        } => ("send", send(None), OpType::Ok, send(Some(*offset)), None),
        Kind::Append { .. } => ("send", send(None), OpType::Info, send(None), None),
        Kind::Read { from, records } => {
            let info = ReadInfo {
                from: *from,
                hw: -1,
                ..ReadInfo::default()
            };
            let output = Value::Poll(Some(
                [(KEY.to_owned(), records.clone())].into_iter().collect(),
            ));
            ("poll", Value::Poll(None), OpType::Ok, output, Some(info))
        }
    }
}

proptest! {
    #![proptest_config(crate::sample_size::proptest_cases(2_000))]

    #[test]
    fn reports_findings_exactly_when_no_legal_order_exists(ops in small_history()) {
        let found = check(&to_history(&ops));
        let sentences: Vec<_> = found.findings.iter().map(|f| (f.anomaly, &f.message)).collect();
        prop_assert_eq!(
            sentences.is_empty(),
            has_legal_order(&ops),
            "{:?}\n{:?}",
            sentences,
            ops
        );
        prop_assert!(!found.not_tested.iter().any(|untested| untested.missing.contains("bug")), "{:?}", found.not_tested);
    }
}
