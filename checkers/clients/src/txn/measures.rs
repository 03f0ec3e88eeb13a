//! Counts what the run exercised. A run without a commit, or with a stuck reader, is unknown.

use std::collections::BTreeMap;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::txn::{EXPIRE, FENCE, READ_COMMITTED, READ_UNCOMMITTED};
use plimsoll_checkers_core::verdict::Unit;

use super::transactions::{RecordState, Transactions};
use crate::events::member;
use crate::{Facts, PipelineVerdict};

pub(super) fn record(
    facts: &Facts<'_>,
    transactions: &Transactions<'_>,
    verdict: &mut PipelineVerdict,
) {
    let count = |outcome| {
        transactions
            .all
            .iter()
            .filter(|txn| txn.op.outcome() == outcome)
            .count() as u64
    };
    let committed = count(Outcome::Ok);
    if committed == 0 {
        verdict.add_not_tested(Reason::NoCommit);
    }
    let provoked = |step| facts.history.ok_operations(step).count() as u64;
    let counts = &mut verdict.counts;
    counts.txn_committed = Some(committed);
    counts.txn_aborted = Some(count(Outcome::Fail));
    counts.txn_indeterminate = Some(count(Outcome::Info));
    counts.txn_timeouts = Some(provoked(EXPIRE));
    counts.txn_zombies = Some(provoked(FENCE));
    for (label, number) in [
        ("transactions committed", counts.txn_committed),
        ("transactions aborted", counts.txn_aborted),
        ("commits indeterminate", counts.txn_indeterminate),
        ("timeouts provoked", counts.txn_timeouts),
        ("zombies provoked", counts.txn_zombies),
    ] {
        verdict.metric(label, number, Unit::Count);
    }
    for reader in [READ_COMMITTED, READ_UNCOMMITTED] {
        require_caught_up(facts, reader, verdict);
    }
    let aborted = received(facts, READ_UNCOMMITTED)
        .filter(|record| transactions.state(record.partition, record.value) == RecordState::Aborted)
        .count() as u64;
    verdict.metric(
        "aborted records in read_uncommitted",
        facts.output_log.complete.then_some(aborted),
        Unit::Count,
    );
}

fn require_caught_up(facts: &Facts<'_>, reader: &'static str, verdict: &mut PipelineVerdict) {
    let mut highest = BTreeMap::new();
    for Received {
        partition, offset, ..
    } in received(facts, reader)
    {
        let seen = highest.entry(partition).or_insert(offset);
        *seen = offset.max(*seen);
    }
    let mut partitions = facts.output_log.partitions.iter();
    let behind = partitions
        .find(|(key, records)| highest.get(*key) < records.last().map(|last| &last.offset));
    if let Some((key, _)) = behind {
        verdict.add_not_tested(Reason::ReaderBehind {
            reader: reader.to_owned(),
            key: key.to_string(),
        });
    }
}

/// A record that a reader polled.
struct Received<'h> {
    partition: &'h str,
    offset: i64,
    value: i64,
}

fn received<'h>(facts: &Facts<'h>, reader: &'static str) -> impl Iterator<Item = Received<'h>> {
    let ops = facts
        .history
        .ops()
        .iter()
        .filter(move |op| member(op) == reader);
    let batches = ops.filter_map(|op| op.value.polled()).flatten();
    batches.flat_map(|(partition, records)| {
        records.iter().map(move |&(offset, value)| Received {
            partition,
            offset,
            value,
        })
    })
}
