//! Compares the sequential consistency check with an exhaustive search.
//!
//! Histories have two partitions and three clients. The oracle replays every interleaving of the
//! clients on logs with gaps. An append at offset `o` requires a log end of at most `o`. A read
//! with high watermark `w` requires a log end of at most `w`, and advances it to `w`. The level
//! must be at least sequential exactly when some interleaving is legal.

use plimsoll_checkers::check;
use plimsoll_checkers::history::{History, Op, OpType, Process, ReadInfo, SendMop, Value};
use plimsoll_checkers::models::Level;
use proptest::prelude::*;

#[derive(Debug, Clone)]
enum Kind {
    Append { offset: i64 },
    Read { hw: i64 },
}

#[derive(Debug, Clone)]
struct SmallOp {
    client: u64,
    partition: usize,
    kind: Kind,
}

fn key(partition: usize) -> String {
    format!("log-{partition}")
}

/// Generates a history whose append offsets are distinct within each partition.
fn small_history() -> impl Strategy<Value = Vec<SmallOp>> {
    let op = (0..3_u64, 0..2_usize, any::<bool>(), 0..4_i64);
    prop::collection::vec(op, 2..7).prop_map(|raw| {
        let mut used = [0_i64; 2];
        let mut appends: Vec<(usize, usize)> = Vec::new();
        let mut ops: Vec<SmallOp> = Vec::new();
        for (client, partition, is_append, number) in raw {
            let kind = if is_append && used[partition] < 4 {
                appends.push((partition, ops.len()));
                used[partition] += 1;
                Kind::Append { offset: number }
            } else {
                Kind::Read { hw: number }
            };
            ops.push(SmallOp {
                client,
                partition,
                kind,
            });
        }
        // Replace the random numbers with their ranks, so that the offsets are a permutation.
        for partition in 0..2 {
            let mut offsets: Vec<(i64, usize)> = Vec::new();
            for (index, op) in ops.iter().enumerate() {
                if let (true, Kind::Append { offset }) = (op.partition == partition, &op.kind) {
                    offsets.push((*offset, index));
                }
            }
            offsets.sort_unstable();
            for (rank, (_, index)) in offsets.into_iter().enumerate() {
                ops[index].kind = Kind::Append {
                    offset: rank as i64,
                };
            }
        }
        ops
    })
}

fn has_legal_order(ops: &[SmallOp], used: u32, ends: [i64; 2]) -> bool {
    if used.count_ones() as usize == ops.len() {
        return true;
    }
    (0..ops.len()).any(|index| {
        let op = &ops[index];
        let free = used & (1 << index) == 0;
        let first =
            (0..index).all(|other| ops[other].client != op.client || used & (1 << other) != 0);
        if !free || !first {
            return false;
        }
        let mut ends = ends;
        match op.kind {
            Kind::Append { offset } => {
                if offset < ends[op.partition] {
                    return false;
                }
                ends[op.partition] = offset + 1;
            }
            Kind::Read { hw } => {
                if hw < ends[op.partition] {
                    return false;
                }
                ends[op.partition] = hw;
            }
        }
        has_legal_order(ops, used | 1 << index, ends)
    })
}

/// Records the operations without concurrency. Reads start above every offset, so only their high
/// watermarks matter.
fn to_history(ops: &[SmallOp]) -> History {
    let mut lines: Vec<Op> = Vec::new();
    let mut push = |process: u64, kind, f: &str, value, reads: Option<(String, ReadInfo)>| {
        let mut op = Op::new(Process::Client(process), kind, f, value);
        op.index = lines.len() as u64;
        op.time = op.index;
        op.acks = (f == "send").then_some(-1);
        op.reads.extend(reads);
        lines.push(op);
    };
    for (index, op) in ops.iter().enumerate() {
        let key = key(op.partition);
        match op.kind {
            Kind::Append { offset } => {
                let send = |offset| {
                    let (key, value) = (key.clone(), index as i64);
                    Value::Send(vec![SendMop { key, offset, value }])
                };
                push(op.client, OpType::Invoke, "send", send(None), None);
                push(op.client, OpType::Ok, "send", send(Some(offset)), None);
            }
            Kind::Read { hw } => {
                let info = ReadInfo {
                    from: 100,
                    hw,
                    ..ReadInfo::default()
                };
                push(op.client, OpType::Invoke, "poll", Value::Poll(None), None);
                let result = Value::Poll(Some([(key.clone(), Vec::new())].into_iter().collect()));
                push(op.client, OpType::Ok, "poll", result, Some((key, info)));
            }
        }
    }
    History::new(None, lines).expect("a well-formed history")
}

proptest! {
    #![proptest_config(crate::sample_size::proptest_cases(3_000))]

    #[test]
    fn level_is_sequential_exactly_when_a_legal_interleaving_exists(ops in small_history()) {
        let consistency = check(&to_history(&ops)).consistency;
        let any_read = ops.iter().any(|op| matches!(op.kind, Kind::Read { .. }));
        if !any_read {
            prop_assert_eq!(consistency.level, Level::Unknown);
        } else {
            let holds = matches!(consistency.level, Level::Linearizable | Level::Sequential);
            prop_assert_eq!(holds, has_legal_order(&ops, 0, [0, 0]), "{:?} {:?}", consistency, ops);
        }
    }
}
