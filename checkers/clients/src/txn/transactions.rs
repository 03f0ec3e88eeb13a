//! Joins each transaction with the final state of its records.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::txn::TXN;
use plimsoll_checkers_core::history::{Op, Operation, SendMop};
use plimsoll_checkers_core::statistics::seconds;

use crate::Facts;

/// What the final read shows of one record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RecordState {
    Committed,
    /// No marker follows it.
    Open,
    Aborted,
    /// The whole partition was read, and the record is not in it.
    Absent,
    /// The partition was not fully read, or retention or compaction may have removed the record.
    Unknown,
}

pub(super) struct Transaction<'h> {
    pub op: Operation<'h>,
    /// The number of committed records.
    pub committed: usize,
    /// The number of aborted or absent records.
    pub discarded: usize,
}

impl<'h> Transaction<'h> {
    pub fn records(&self) -> &'h [SendMop] {
        self.op.invocation.value.sends()
    }

    pub fn has_record(&self, value: i64) -> bool {
        self.records().iter().any(|record| record.value == value)
    }

    pub fn is_torn(&self) -> bool {
        self.committed > 0 && self.discarded > 0
    }

    pub fn last_event(&self) -> &'h Op {
        self.op.completion.unwrap_or(self.op.invocation)
    }

    /// Returns a phrase such as `transaction that app-1 began at 4.2 s`.
    pub fn describe(&self) -> String {
        let Op { client, time, .. } = self.op.invocation;
        let client = client.as_deref().unwrap_or("a member");
        format!("transaction that {client} began at {}", seconds(*time))
    }
}

/// What the final read of one partition shows.
struct FinalStates<'h> {
    /// Sorted by value, then by state, so that a committed copy comes first.
    records: Vec<(i64, RecordState)>,
    /// The state of any other record.
    otherwise: RecordState,
    read: &'h Op,
}

pub(super) struct Transactions<'h> {
    /// In invocation order.
    pub all: Vec<Transaction<'h>>,
    partitions: BTreeMap<String, FinalStates<'h>>,
}

impl<'h> Transactions<'h> {
    pub fn new(facts: &Facts<'h>) -> Self {
        let mut transactions = Self {
            all: Vec::new(),
            partitions: final_states(facts),
        };
        for op in facts.history.operations().filter(|op| op.f() == TXN) {
            let mut txn = Transaction {
                op,
                committed: 0,
                discarded: 0,
            };
            for record in txn.records() {
                match transactions.state(&record.key, record.value) {
                    RecordState::Committed => txn.committed += 1,
                    RecordState::Aborted | RecordState::Absent => txn.discarded += 1,
                    RecordState::Open | RecordState::Unknown => {}
                }
            }
            transactions.all.push(txn);
        }
        transactions
    }

    pub fn state(&self, partition: &str, value: i64) -> RecordState {
        let Some(FinalStates {
            records, otherwise, ..
        }) = self.partitions.get(partition)
        else {
            return RecordState::Unknown;
        };
        match records.get(records.partition_point(|&(other, _)| other < value)) {
            Some(&(found, state)) if found == value => state,
            _ => *otherwise,
        }
    }

    /// Returns the transaction's first record with this state.
    pub fn find(&self, txn: &Transaction<'h>, state: RecordState) -> Option<&'h SendMop> {
        txn.records()
            .iter()
            .find(|record| self.state(&record.key, record.value) == state)
    }

    /// Returns a finding whose message continues `prefix` with a discarded record, if there is one.
    pub fn report_discarded(
        &self,
        anomaly: Anomaly,
        txn: &Transaction<'h>,
        prefix: &str,
    ) -> Option<Finding> {
        let (record, state, evidence) = match self.find(txn, RecordState::Aborted) {
            Some(record) => (
                record,
                "was aborted in",
                "An abort marker follows the record. The client aborted it, or the broker applied an EndTxn request to the wrong transaction (KAFKA-17754).",
            ),
            None => (
                self.find(txn, RecordState::Absent)?,
                "is missing from",
                "The record is not in the log. The client did not send it, or the broker rejected or lost it.",
            ),
        };
        let message = format!("{prefix} record {} {state} {}.", record.value, record.key);
        let events = [self.partitions.get(&record.key)?.read, txn.last_event()];
        let finding = Finding::from_events(anomaly, message, events).with_key(&record.key);
        Some(
            finding
                .with_value(record.value)
                .caused_by(Component::Unknown, evidence),
        )
    }
}

fn final_states<'h>(facts: &Facts<'h>) -> BTreeMap<String, FinalStates<'h>> {
    let output = &facts.output_log;
    let mut partitions = BTreeMap::new();
    for (key, read) in output
        .results
        .iter()
        .filter(|(_, read)| read.error.is_none())
    {
        let visible = output.records(key).iter();
        let mut records = Vec::from_iter(visible.map(|record| (record.id, RecordState::Committed)));
        for (hidden, state) in [
            (&read.blocked, RecordState::Committed),
            (&read.open, RecordState::Open),
            (&read.aborted, RecordState::Aborted),
        ] {
            records.extend(hidden.iter().map(|&(_, value)| (value, state)));
        }
        records.sort_unstable();
        let otherwise = if facts.may_have_removed_records(read) {
            RecordState::Unknown
        } else {
            RecordState::Absent
        };
        partitions.insert(
            key.clone(),
            FinalStates {
                records,
                otherwise,
                read: read.op,
            },
        );
    }
    partitions
}
