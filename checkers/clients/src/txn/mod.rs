//! Checks the `txn` workload: atomicity, isolation, fencing and exactly-once processing (KIP-98).

mod causes;
mod exactly_once;
mod hanging_transaction;
mod isolation;
mod lost_commit;
mod measures;
mod table;
#[cfg(test)]
mod tests;
mod torn_transaction;
mod transactions;
mod unfenced_zombie;

use plimsoll_checkers_core::history::HistoryError;

use self::transactions::Transactions;
use super::{Facts, PipelineVerdict};

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) -> Result<(), HistoryError> {
    let settings = facts.require(facts.header.txn)?;
    // Losing committed records also loses markers, offsets and the coordinator's state.
    verdict.permit_later_findings(facts.broker_loss.clone(), facts.strict_forbids_broker_loss);

    let transactions = Transactions::new(facts);
    lost_commit::check(&transactions, verdict);
    torn_transaction::check(&transactions, verdict);
    unfenced_zombie::check(facts, &transactions, verdict);
    hanging_transaction::check(facts, &transactions, settings, verdict);
    isolation::check(facts, verdict);
    exactly_once::check(facts, verdict);
    table::check(facts, verdict)?;
    causes::assign(facts.history, &transactions, &mut verdict.findings);
    measures::record(facts, &transactions, verdict);
    verdict.totals.loss_permitted = Some(facts.broker_loss.is_some());
    Ok(())
}
