//! `hanging-transaction`: a transaction is still open long after its timeout.
//!
//! It holds back the last stable offset, so `read_committed` consumers stall (KIP-664). Only the
//! time since the cluster recovered counts, because a coordinator that is down aborts nothing.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::Op;
use plimsoll_checkers_core::history::events::Settled;
use plimsoll_checkers_core::history::txn::TxnSettings;

use super::transactions::{Transaction, Transactions};
use crate::events::at;
use crate::time::MILLISECOND_NS;
use crate::{Facts, PipelineVerdict};

const EVIDENCE: &str = "No marker follows the record. The broker accepted a write after its transaction ended (KIP-890), or the client did not apply transaction.timeout.ms.";

pub(super) fn check(
    facts: &Facts<'_>,
    transactions: &Transactions<'_>,
    settings: TxnSettings,
    verdict: &mut PipelineVerdict,
) {
    verdict.checked(
        Anomaly::HangingTransaction,
        "a transaction blocks read_committed consumers long after its timeout",
    );
    let reads = facts.output_log.results.values();
    for read in reads.filter(|read| read.error.is_none() && read.lso < read.hw) {
        let value = read.open.iter().min().map(|&(_, value)| value);
        let oldest =
            value.and_then(|value| transactions.all.iter().find(|txn| txn.has_record(value)));
        let Some(txn) = oldest.filter(|txn| is_overdue(facts, settings, txn, read.op)) else {
            verdict.add_not_tested(Reason::OpenTransaction {
                key: read.key.clone(),
            });
            continue;
        };
        let message = format!(
            "The {} was still open at {}, despite its timeout of {} ms. The last stable offset of {} is stuck at {}, which hides {} committed records.",
            txn.describe(),
            at(read.op),
            settings.timeout_ms,
            read.key,
            read.lso,
            read.blocked.len()
        );
        let mut finding = Finding::from_events(
            Anomaly::HangingTransaction,
            message,
            [read.op, txn.last_event()],
        );
        finding.values.extend(value);
        verdict.add(
            finding
                .with_key(&read.key)
                .caused_by(Component::Unknown, EVIDENCE),
        );
    }
}

/// Returns whether the coordinator had had ample time to abort `txn` when the final `read` ended.
fn is_overdue(facts: &Facts<'_>, settings: TxnSettings, txn: &Transaction<'_>, read: &Op) -> bool {
    let Some((recovery, last)) = facts.history.observations::<Settled>().next_back() else {
        return false;
    };
    let since_ns = txn.last_event().time.max(recovery.time);
    last.settled
        && read.time.saturating_sub(since_ns) / MILLISECOND_NS >= settings.hanging_limit_ms()
}
