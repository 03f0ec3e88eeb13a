//! Counts what the run exercised. A run without a commit, or with a stuck reader, is unknown.

use std::collections::BTreeMap;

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
            .count()
    };
    let committed = count(Outcome::Ok);
    if committed == 0 {
        verdict.add_not_tested("no commit was acknowledged, so nothing was tested");
    }
    for (name, label, number) in [
        ("txn_committed", "transactions committed", committed),
        ("txn_aborted", "transactions aborted", count(Outcome::Fail)),
        (
            "txn_indeterminate",
            "commits indeterminate",
            count(Outcome::Info),
        ),
        (
            "txn_timeouts",
            "timeouts provoked",
            facts.history.ok_operations(EXPIRE).count(),
        ),
        (
            "txn_zombies",
            "zombies provoked",
            facts.history.ok_operations(FENCE).count(),
        ),
    ] {
        verdict.counts.insert(name, number as u64);
        verdict.metric(label, Some(number as u64), Unit::Count);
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
        verdict.add_not_tested(format!(
            "the {reader} consumer did not reach the end of {key}"
        ));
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
