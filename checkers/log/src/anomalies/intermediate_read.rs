//! `G1b` (intermediate read): a read returned some of a transaction's writes to a partition, but
//! not the last.
//!
//! A fetch response can end inside a transaction because its size is limited, so this is normally
//! expected. It is a violation only if the final log also contains just part of the transaction.
//!
//! Source: Adya, Liskov and O'Neil, "Generalized Isolation Level Definitions" (ICDE 2000).

use std::collections::BTreeMap;

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::guarantees::Scope;
use plimsoll_checkers_core::history::words;

use super::{AnomalyCheck, Detector, witness};
use crate::anomalies::FindingSink;
use crate::facts::records::Read;
use crate::facts::{Facts, Partition};

pub(super) const CHECK: AnomalyCheck = AnomalyCheck {
    anomaly: Anomaly::G1b,
    definition: "a read returned only part of a transaction's writes to a partition",
    find: Detector::Partition(find),
};

/// The position of a transaction's invocation, and the values that it wrote to this partition.
struct TxnWrites {
    invoke: u32,
    values: Vec<i64>,
}

fn find(facts: &Facts<'_>, partition: &Partition<'_>, sink: &mut FindingSink) {
    let transactions = transactions(facts, partition);
    if transactions.is_empty() {
        return;
    }
    let mut writer: BTreeMap<i64, usize> = BTreeMap::new();
    for (index, txn) in transactions.iter().enumerate() {
        writer.extend(txn.values.iter().map(|&value| (value, index)));
    }
    for read in partition.reads.iter().filter(|read| read.ok) {
        let Some(&(offset, value)) = read.records.last() else {
            continue;
        };
        let Some(txn) = writer.get(&value).map(|&index| &transactions[index]) else {
            continue;
        };
        let last = txn.values.last().copied();
        if last != Some(value) && txn.invoke != read.invoke {
            report(facts, partition, read, txn, (offset, value), sink);
        }
    }
}

/// Returns the transactions that wrote more than one record to the partition.
fn transactions(facts: &Facts<'_>, partition: &Partition<'_>) -> Vec<TxnWrites> {
    let mut transactions: Vec<TxnWrites> = Vec::new();
    for send in &partition.sends {
        if facts.op(send.invoke).f != "txn" {
            continue;
        }
        match transactions
            .last_mut()
            .filter(|txn| txn.invoke == send.invoke)
        {
            Some(txn) => txn.values.push(send.value),
            None => transactions.push(TxnWrites {
                invoke: send.invoke,
                values: vec![send.value],
            }),
        }
    }
    transactions.retain(|txn| txn.values.len() > 1);
    transactions
}

fn report(
    facts: &Facts<'_>,
    partition: &Partition<'_>,
    read: &Read<'_>,
    txn: &TxnWrites,
    (offset, value): (i64, i64),
    sink: &mut FindingSink,
) {
    let (write, poll) = (facts.op(txn.invoke), facts.op(read.completion));
    let Some(&last) = txn.values.last() else {
        return;
    };
    let end = facts.history.partner(txn.invoke as usize);
    let write = end.map_or(write, |end| &facts.history.ops()[end]);
    let proved = witness::sends_value(write, partition.key, last)
        && witness::reads_at(poll, partition.key, offset, value)
        && !witness::reads_value(poll, partition.key, last);
    let survived = |value: i64| {
        let send = partition.send_of(value).map(|row| &partition.sends[row]);
        send.is_some_and(|send| send.final_offsets.is_some())
    };
    let torn = partition.has_final_log() && survived(value) && !survived(last);
    sink.add(
        proved,
        Finding {
            key: partition.key.to_owned(),
            offset: Some(offset),
            values: vec![value, last],
            ops: vec![write.index, poll.index],
            time_ns: poll.time,
            message: format!(
                "A read of {} ended at record {}, inside a transaction that later wrote record {}.",
                partition.key,
                words::display(value),
                words::display(last),
            ),
            scope: if torn { Scope::Any } else { Scope::Expected },
            ..Finding::of(CHECK.anomaly)
        },
    );
}
