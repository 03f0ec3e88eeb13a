//! `precommitted-read`: a transaction read a record that it sent itself, or another consumer read it
//! before the first call to commit.
//!
//! With `read_committed`, a transaction's records become visible only after it commits (KIP-98).
//! The name comes from `jepsen.tests.kafka`.

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::txn::TXN;
use plimsoll_checkers_core::history::{Op, OpType, Process, words};

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::Send;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::PrecommittedRead,
    definition: "a record was read before its transaction began to commit",
    find: Detector::Run(find),
};

fn find(facts: &Facts<'_>, sink: &mut FindingSink) {
    find_own_reads(facts, sink);
    for partition in &facts.partitions {
        for send in &partition.sends {
            if let Some((proved, finding)) = early_read(facts, partition, send) {
                sink.add(proved, finding);
            }
        }
    }
}

/// Finds a read of the record of `send` that completed before its transaction first tried to
/// commit. This applies only to transactions that record their calls to commit as attempts.
fn early_read(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    send: &Send,
) -> Option<(bool, Finding)> {
    let read = partition
        .reads
        .get(send.first_read as usize)
        .filter(|read| read.completion < send.completion)?;
    let (poll, txn) = (
        facts.op(read.completion),
        facts.history.ops().get(send.completion as usize)?,
    );
    if txn.f != TXN || poll.time >= txn.attempts.as_ref()?.first()?.time {
        return None;
    }
    let (key, value) = (partition.key, send.value);
    let finding = Finding {
        key: key.to_owned(),
        offset: send.offset,
        values: vec![value],
        ops: vec![poll.index, txn.index],
        time_ns: poll.time,
        message: format!(
            "A consumer read record {} from {key} before its transaction began to commit.",
            words::display(value)
        ),
        ..Finding::of(CHECK.anomaly)
    };
    Some((
        witness::sends_value(txn, key, value) && witness::reads_value(poll, key, value),
        finding,
    ))
}

fn find_own_reads(facts: &Facts<'_>, sink: &mut FindingSink) {
    for op in facts.history.ops() {
        let succeeded = op.kind == OpType::Ok && op.process != Process::Nemesis;
        if !succeeded || op.value.sends().is_empty() {
            continue;
        }
        for (key, list) in op.value.polled().into_iter().flatten() {
            let mut sends = op.value.sends().iter().filter(|send| send.key == *key);
            let own = |value: i64| list.iter().find(|(_, read)| *read == value);
            if let Some(&record) = sends.find_map(|send| own(send.value)) {
                report(op, key, record, sink);
            }
        }
    }
}

fn report(op: &Op, key: &str, (offset, value): (i64, i64), sink: &mut FindingSink) {
    let proved = witness::sends_value(op, key, value) && witness::reads_at(op, key, offset, value);
    sink.add(
        proved,
        Finding {
            key: key.to_owned(),
            offset: Some(offset),
            values: vec![value],
            ops: vec![op.index],
            time_ns: op.time,
            message: format!(
                "A transaction sent record {} to {key} and read it before committing.",
                words::display(value),
            ),
            ..Finding::of(CHECK.anomaly)
        },
    );
}
