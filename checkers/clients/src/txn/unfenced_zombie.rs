//! `unfenced-zombie`: a transaction committed although a newer producer had initialized its
//! transactional id first.
//!
//! Initialization must abort the open transaction and fence its producer (KIP-98). If the zombie is
//! only told that it committed, the anomaly is `lost-commit`.

use std::collections::BTreeMap;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::txn::FENCE;

use super::transactions::Transactions;
use crate::events::at;
use crate::{Facts, PipelineVerdict};

const EVIDENCE: &str = "The broker accepted an old producer epoch, or the client changed its transactional id or epoch.";

pub(super) fn check(
    facts: &Facts<'_>,
    transactions: &Transactions<'_>,
    verdict: &mut PipelineVerdict,
) {
    // The value of a fence is that of the first record of the transaction that it hit.
    let fences = facts.history.ok_operations(FENCE);
    let fences =
        BTreeMap::from_iter(fences.filter_map(|op| Some((op.input().as_i64()?, op.completion?))));
    if fences.is_empty() {
        return;
    }
    verdict.checked(
        Anomaly::UnfencedZombie,
        "a transaction committed after a newer producer took over its transactional id",
    );
    for txn in transactions.all.iter().filter(|txn| txn.committed > 0) {
        let Some(&fence) = txn
            .records()
            .first()
            .and_then(|first| fences.get(&first.value))
        else {
            continue;
        };
        let message = format!(
            "The {} committed, although a newer producer had taken over its transactional id at {}.",
            txn.describe(),
            at(fence)
        );
        let finding =
            Finding::from_events(Anomaly::UnfencedZombie, message, [fence, txn.last_event()]);
        verdict.add(finding.caused_by(Component::Unknown, EVIDENCE));
    }
}
