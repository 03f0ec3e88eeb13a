//! Position reset: a member's position jumps although it did not seek and kept the partition.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::Op;

use super::Context;
use super::expiry::was_retained;
use super::partition::Partition;
use crate::events::{at, member};

pub(super) const DEFINITION: &str = "a member's position jumped without a seek or a rebalance";

pub(super) fn check(cx: &Context<'_>, partition: &Partition<'_>) -> Vec<Finding> {
    // For each assignment, the last offset that its member received, and the poll that returned it.
    let mut latest: Vec<Option<(i64, &Op)>> = vec![None; partition.assignments.len()];
    let mut findings = Vec::new();
    for batch in &partition.batches {
        for &(offset, _) in batch.records {
            let Some((previous, previous_poll)) =
                latest[batch.assignment].replace((offset, batch.poll))
            else {
                continue;
            };
            // Retention and compaction leave gaps that contain no records.
            if offset > previous
                && partition.rank(previous + 1) == partition.rank(offset)
                && !was_retained(cx, partition.key, previous + 1..offset, batch.poll.time)
            {
                continue;
            }
            let message = format!(
                "{} received offset {offset} of {} right after offset {previous}, at {}, without a rebalance.",
                member(batch.poll),
                partition.key,
                at(batch.poll)
            );
            let finding = Finding::from_events(Anomaly::PositionReset, message, [previous_poll, batch.poll])
                .caused_by(Component::Unknown, "The library tracks the position, but it also resets it if a broker responds with OFFSET_OUT_OF_RANGE.");
            // Without a final read, a truncated log cannot be ruled out.
            findings.push(if cx.facts.input_log.complete {
                finding
            } else {
                cx.facts.permit_if_broker_loss(finding)
            });
        }
    }
    findings
}
