//! Gives each finding the cause that the final state of its transactions shows.
//!
//! A torn transaction also loses or repeats inputs, and exposes aborted records. Those findings are
//! marked as consequences, so that one bug does not look like five.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::txn::{EMPTY_TXN, input_id};
use plimsoll_checkers_core::history::{History, Outcome};

use super::transactions::{RecordState, Transaction, Transactions};
use crate::events::dropped_ids;

/// The transactions that have an output of each input.
type ByInput<'t, 'h> = BTreeMap<i64, Vec<&'t Transaction<'h>>>;

pub(super) fn assign(history: &History, transactions: &Transactions<'_>, findings: &mut [Finding]) {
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
    let dropped: BTreeSet<i64> = history
        .operations()
        .filter(|operation| operation.f() == EMPTY_TXN)
        .flat_map(|txn| dropped_ids(&txn))
        .collect();
    // The log does not show what became of a transaction without records.
    let is_dropped = |finding: &Finding| {
        [Anomaly::LostInput, Anomaly::DuplicateOutput].contains(&finding.anomaly)
            && finding.values.iter().any(|id| dropped.contains(id))
    };
    for finding in findings.iter_mut().filter(|finding| !is_dropped(finding)) {
        let kind = cause_kind(transactions, &by_input, finding);
        finding.cause.fill_in(kind);
    }
}

fn cause_kind(
    transactions: &Transactions<'_>,
    by_input: &ByInput<'_, '_>,
    finding: &Finding,
) -> Option<CauseKind> {
    let value = *finding.values.first()?;
    let attempts = by_input.get(&input_id(value));
    let attempts = attempts.map_or(&[][..], Vec::as_slice);
    match finding.anomaly {
        Anomaly::LostInput | Anomaly::DuplicateOutput
            if attempts.iter().any(|attempt| is_broken(attempt)) =>
        {
            Some(CauseKind::Consequence)
        }
        Anomaly::LostInput if attempts.is_empty() => Some(CauseKind::NeverDelivered),
        Anomaly::LostInput => Some(CauseKind::SkippedAfterAbort),
        Anomaly::DuplicateOutput => {
            let commits = attempts
                .iter()
                .filter(|attempt| attempt.committed > 0)
                .count();
            Some(if commits > 1 {
                CauseKind::CommittedTwice
            } else {
                CauseKind::StoredTwice
            })
        }
        Anomaly::LostCommit
        | Anomaly::G1a
        | Anomaly::PrecommittedRead
        | Anomaly::TornTransaction => {
            let txn = attempts.iter().find(|txn| txn.has_record(value))?;
            if txn.is_torn() && finding.anomaly != Anomaly::TornTransaction {
                return Some(CauseKind::Consequence);
            }
            match transactions.state(finding.affected_key()?, value) {
                RecordState::Committed => Some(CauseKind::CommittedInLog),
                RecordState::Aborted => Some(CauseKind::AbortedInLog),
                RecordState::Absent => Some(CauseKind::MissingFromLog),
                RecordState::Open | RecordState::Unknown => None,
            }
        }
        // A consumer read an aborted record. That is reported as a G1a only if the producer learned of the
        // abort.
        Anomaly::VanishedRead => {
            let state = transactions.state(finding.affected_key()?, value);
            matches!(state, RecordState::Aborted).then_some(CauseKind::AbortedInLog)
        }
        _ => None,
    }
}

/// Returns whether the transaction has a finding of its own.
fn is_broken(txn: &Transaction<'_>) -> bool {
    match txn.op.outcome() {
        Outcome::Ok => txn.discarded > 0,
        Outcome::Fail => txn.committed > 0,
        Outcome::Info => txn.is_torn(),
    }
}
