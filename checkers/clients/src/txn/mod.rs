//! Checks the `txn` workload: atomicity, isolation, fencing and exactly-once processing (KIP-98).
//!
//! Each member polls inputs, and then writes one output for each in a transaction that also commits their
//! offsets. A member's own report cannot settle what became of a transaction, because a commit can time out and
//! a library can be wrong. The final read can: it finds each record to be committed, aborted, still open or
//! absent. The checks compare the report with those states.
//!
//! # An example
//! A transaction writes record A to output-0 and record B to output-1.
//!
//! | The member was told | A is | B is | Result |
//! |---|---|---|---|
//! | `ok` | committed | committed | Correct |
//! | `info`, a timeout | committed | committed | Correct |
//! | `info`, a timeout | aborted | aborted | Correct, if a later transaction processes the inputs |
//! | `ok` | aborted | aborted | `lost-commit` |
//! | anything | committed | aborted | `torn-transaction` |
//! | anything | open | open | `hanging-transaction`, once its timeout has long passed |
//!
//! The torn transaction does further damage. If its offsets were committed, the input of B has no output, which
//! is a `lost-input`. If they were not, the input of A is processed again, which is a `duplicate-output`.
//! `causes.rs` marks such findings as consequences, so that one bug does not look like several.
//!
//! # The other checks
//! - `isolation.rs` runs the log checker on the output. It finds, for example, a `read_committed` consumer that
//!   received an aborted record.
//! - `exactly_once.rs` requires exactly one committed output for each input.
//! - `unfenced_zombie.rs` requires that a producer cannot commit after a newer one has taken its transactional id.
//! - `table.rs` compares the replicas of a compacted topic.
//!
//! If the brokers were permitted to lose committed records, they may also have lost markers and offsets. That
//! decision then applies to the findings of all these checks.
//!
//! Read `transactions.rs` first, which joins each transaction with the states of its records.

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
