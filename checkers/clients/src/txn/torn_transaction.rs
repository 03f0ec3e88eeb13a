//! `torn-transaction`: some records of a transaction are committed, and others are aborted or
//! missing.
//!
//! This holds regardless of what the client was told. Output that is committed without its input
//! offsets, or the reverse, appears as `duplicate-output` or `lost-input`.
//!
//! Source: Kingsbury, "Jepsen: Bufstream 0.1.0" (2024).

use plimsoll_checkers_core::finding::Anomaly;

use super::transactions::{RecordState, Transactions};
use crate::PipelineVerdict;

pub(super) fn check(transactions: &Transactions<'_>, verdict: &mut PipelineVerdict) {
    verdict.checked(
        Anomaly::TornTransaction,
        "only some records of a transaction were committed",
    );
    for txn in transactions.all.iter().filter(|txn| txn.is_torn()) {
        let Some(kept) = transactions.find(txn, RecordState::Committed) else {
            continue;
        };
        let prefix = format!(
            "The {} committed record {} to {}, but its",
            txn.describe(),
            kept.value,
            kept.key
        );
        if let Some(finding) = transactions.report_discarded(Anomaly::TornTransaction, txn, &prefix)
        {
            verdict.add(finding);
        }
    }
}
