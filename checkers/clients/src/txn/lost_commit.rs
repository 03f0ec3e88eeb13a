//! `lost-commit`: a commit was acknowledged, but a record of the transaction is aborted or missing.
//!
//! A commit that timed out is indeterminate, so it cannot be lost. A record without a marker is not
//! lost either: markers are written after the commit is acknowledged.

use plimsoll_checkers_core::finding::Anomaly;

use super::transactions::Transactions;
use crate::PipelineVerdict;

pub(super) fn check(transactions: &Transactions<'_>, verdict: &mut PipelineVerdict) {
    verdict.checked(
        Anomaly::LostCommit,
        "a record of an acknowledged transaction is aborted or missing",
    );
    for txn in transactions
        .all
        .iter()
        .filter(|txn| txn.op.is_ok() && txn.discarded > 0)
    {
        let prefix = format!(
            "The {} was acknowledged, but lost {} of {} records:",
            txn.describe(),
            txn.discarded,
            txn.records().len()
        );
        if let Some(finding) = transactions.report_discarded(Anomaly::LostCommit, txn, &prefix) {
            verdict.add(finding);
        }
    }
}
