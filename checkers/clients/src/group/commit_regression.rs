//! Commit regression: a stale commit moves the committed offset backward.
//!
//! The coordinator must fence a former owner, and a library must send one member's commits in order.
//! Neither can stop a request that the network delayed, so that case is permitted.

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::member::CommitMode;

use super::Context;
use super::committed::{LATE_REQUEST, NOT_FENCED, Rollback, RollbackReason};
use super::partition::{Commit, Partition};
use crate::events::{at, member};
use crate::pairs;

pub(super) const DEFINITION: &str = "a stale commit moved the committed offset backward";

pub(super) fn check(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    rollbacks: &[Rollback<'_>],
) -> Vec<Finding> {
    let acked = pairs(&partition.acked)
        .filter(|(newer, stale)| stale.offset < newer.offset)
        .filter_map(|(newer, stale)| {
            by_former_owner(cx, partition, newer, stale)
                .or_else(|| reordered(partition, newer, stale))
        });
    let observed = rollbacks
        .iter()
        .filter_map(|rollback| observed(cx, partition, rollback));
    acked.chain(observed).collect()
}

fn by_former_owner(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    newer: &Commit<'_>,
    stale: &Commit<'_>,
) -> Option<Finding> {
    if !stale.is_superseded_by(newer) {
        return None;
    }
    let message = format!(
        "{} took over {} and committed offset {} at {}; its former owner {} then committed offset {} at {}.",
        member(newer.completion),
        partition.key,
        newer.offset,
        at(newer.completion),
        member(stale.completion),
        stale.offset,
        at(stale.completion)
    );
    let finding = Finding::from_events(
        Anomaly::CommitRegression,
        message,
        [newer.completion, stale.completion],
    )
    .caused_by(Component::Unknown, NOT_FENCED)
    .through(CauseKind::UnfencedCommit);
    Some(cx.facts.permit_if_broker_loss(finding))
}

/// Looks for the proof that the `stale` commit overwrote the `newer` one. The order of their callbacks does
/// not show that, so a reading from the coordinator must.
fn reordered(partition: &Partition<'_>, newer: &Commit<'_>, stale: &Commit<'_>) -> Option<Finding> {
    if stale.invocation.index > newer.invocation.index {
        return None;
    }
    let first = partition
        .readings
        .partition_point(|reading| reading.op.index < newer.invocation.index);
    // Two responses of one node rule out a deposed coordinator.
    let (_, reading) = pairs(&partition.readings[first..])
        .take_while(|(before, _)| before.offset <= newer.offset)
        .find(|(before, after)| {
            before.node == after.node
                && before.offset > stale.offset
                && after.offset == stale.offset
        })?;
    let message = format!(
        "{} began to commit offset {} of {} at {}, then offset {} was committed, and by {} the older commit had replaced it.",
        member(stale.completion),
        stale.offset,
        partition.key,
        at(stale.invocation),
        newer.offset,
        at(reading.op)
    );
    let finding = Finding::from_events(
        Anomaly::CommitRegression,
        message,
        [newer.completion, stale.completion, reading.op],
    );
    let finding = finding.caused_by(Component::Client, "The library completed the commits in reverse order, and the coordinator then reported the older offset.");
    Some(finding.through(CauseKind::ReorderedCommits))
}

fn observed(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    rollback: &Rollback<'_>,
) -> Option<Finding> {
    let finding = Finding::from_events(
        Anomaly::CommitRegression,
        rollback.sentence(partition.key),
        [rollback.confirmation, rollback.read],
    )
    .caused_by(
        Component::Unknown,
        "Either a library committed a stale offset, or the coordinator lost the newer one.",
    );
    match rollback.reason {
        RollbackReason::LateRequest => Some(finding.permitted_if(Some(LATE_REQUEST))),
        RollbackReason::Unexplained if cx.settings.commit == CommitMode::Auto => {
            Some(cx.facts.permit_if_broker_loss(finding))
        }
        RollbackReason::Unexplained | RollbackReason::Overwritten => None,
    }
}
