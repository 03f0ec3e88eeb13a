//! Gives each finding the mechanism that the final state of its transactions shows.
//!
//! A torn transaction also loses or repeats inputs, and exposes aborted records. Those findings are
//! marked as consequences, so that one bug does not look like five.

use std::collections::{BTreeMap, BTreeSet};

use super::transactions::{RecordState, Transaction, Transactions};
use crate::attribution::Mechanism;
use crate::history::txn::{EMPTY_TXN, input_id};
use crate::history::{History, Outcome};
use crate::models::Anomaly;
use crate::pipeline::end_to_end::{DUPLICATE, LOST};

/// The transactions that have an output of each input.
type ByInput<'t, 'h> = BTreeMap<i64, Vec<&'t Transaction<'h>>>;

pub(super) fn assign(history: &History, transactions: &Transactions<'_>, findings: &mut [Anomaly]) {
    if findings.is_empty() {
        return;
    }
    let mut by_input = ByInput::new();
    for txn in &transactions.all {
        for record in txn.records() {
            by_input
                .entry(input_id(record.value))
                .or_default()
                .push(txn);
        }
    }
    let mut dropped = BTreeSet::new();
    for txn in history.operations().filter(|it| it.f() == EMPTY_TXN) {
        let value = txn.input();
        let ids = value["dropped"].as_array().into_iter().flatten();
        dropped.extend(ids.filter_map(serde_json::Value::as_i64));
    }
    // The log does not show what became of a transaction without records.
    let is_dropped = |it: &Anomaly| {
        [LOST, DUPLICATE].contains(&it.kind) && it.values.iter().any(|id| dropped.contains(id))
    };
    for finding in findings.iter_mut().filter(|it| !is_dropped(it)) {
        let mechanism = mechanism(transactions, &by_input, finding);
        if let Some(attribution) = &mut finding.attribution {
            attribution.mechanism = attribution.mechanism.or(mechanism);
        }
    }
}

fn mechanism(
    transactions: &Transactions<'_>,
    by_input: &ByInput<'_, '_>,
    finding: &Anomaly,
) -> Option<Mechanism> {
    let value = *finding.values.first()?;
    let attempts = by_input.get(&input_id(value));
    let attempts = attempts.map_or(&[][..], Vec::as_slice);
    match finding.kind {
        LOST | DUPLICATE if attempts.iter().any(|it| is_broken(it)) => Some(Mechanism::Consequence),
        LOST if attempts.is_empty() => Some(Mechanism::NeverDelivered),
        LOST => Some(Mechanism::SkippedAfterAbort),
        DUPLICATE => match attempts.iter().filter(|it| it.committed > 0).count() {
            0 | 1 => Some(Mechanism::StoredTwice),
            _ => Some(Mechanism::CommittedTwice),
        },
        "lost-commit" | "G1a" | "precommitted-read" | "torn-transaction" => {
            let has_record =
                |txn: &&&Transaction<'_>| txn.records().iter().any(|it| it.value == value);
            if is_torn(attempts.iter().find(has_record)?) && finding.kind != "torn-transaction" {
                return Some(Mechanism::Consequence);
            }
            match transactions.state(finding.key.as_deref()?, value) {
                RecordState::Committed => Some(Mechanism::CommittedInLog),
                RecordState::Aborted => Some(Mechanism::AbortedInLog),
                RecordState::Absent => Some(Mechanism::MissingFromLog),
                RecordState::Open | RecordState::Unknown => None,
            }
        }
        // It is a G1a whose producer did not learn of the abort.
        "vanished-read" => {
            let state = transactions.state(finding.key.as_deref()?, value);
            matches!(state, RecordState::Aborted).then_some(Mechanism::AbortedInLog)
        }
        _ => None,
    }
}

fn is_torn(txn: &Transaction<'_>) -> bool {
    txn.committed > 0 && txn.discarded > 0
}

/// Returns whether the transaction has a finding of its own.
fn is_broken(txn: &Transaction<'_>) -> bool {
    match txn.op.outcome() {
        Outcome::Ok => txn.discarded > 0,
        Outcome::Fail => txn.committed > 0,
        Outcome::Info => is_torn(txn),
    }
}
