//! Redelivery: a new owner starts at a record that the group has already received.
//!
//! This is normal for records whose offsets were not committed. It is a violation if they were, or if
//! auto-commit had to commit them before an undisturbed eager rebalance (KAFKA-14196).

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::Op;
use plimsoll_checkers_core::history::member::{CommitMode, REVOKED, RebalanceProtocol};
use plimsoll_checkers_core::history::pipeline::GroupMember;

use super::Context;
use super::committed::{self, LATE_REQUEST, NOT_FENCED, Rollback, RollbackReason};
use super::effects::Effect;
use super::partition::{Batch, Partition};
use crate::events::{at, member};
use crate::pairs;

pub(super) const DEFINITION: &str = "a new owner received records that were already delivered";

const IGNORED_COMMIT: &str =
    "Either the library ignored the committed offset, or the coordinator did not have it.";
const UNCOMMITTED_REVOCATION: &str = "Auto-commit must commit the position before an eager rebalance, and no fault or stall affected either member.";

pub(super) fn check(cx: &Context<'_>, partition: &Partition<'_>) -> Vec<Finding> {
    let mut has_started = vec![false; partition.assignments.len()];
    let mut previous: Option<&Batch<'_>> = None;
    let mut findings = Vec::new();
    for batch in &partition.batches {
        let is_first = !std::mem::replace(&mut has_started[batch.assignment], true);
        if let Some(previous) = previous
            && is_first
            && batch.first_offset() < previous.end_offset()
        {
            findings.push(finding(cx, partition, previous, batch));
        }
        previous = Some(batch);
    }
    if cx.settings.commit == CommitMode::Before {
        findings.extend(by_unfenced_zombies(cx, partition));
    }
    findings
}

/// Finds records that a former owner processed again after a successful commit. A member that commits before
/// it processes gives at-most-once delivery only if the coordinator rejects the commits of a zombie, even
/// those of a higher offset.
fn by_unfenced_zombies(cx: &Context<'_>, partition: &Partition<'_>) -> Vec<Finding> {
    let processed = partition.count_per_record(|batch| batch.processed);
    let mut findings = Vec::new();
    for (owner, zombie) in pairs(&partition.acked) {
        // The last record that both commits cover.
        let offset = owner.offset.min(zombie.offset).saturating_sub(1);
        let is_repeated = || {
            processed
                .get(partition.rank(offset))
                .is_some_and(|count| *count > 1)
        };
        if !zombie.is_superseded_by(owner) || !is_repeated() {
            continue;
        }
        let message = format!(
            "{} and the former owner {} both committed and then processed offset {offset} of {}, by {}.",
            member(owner.completion),
            member(zombie.completion),
            partition.key,
            at(zombie.completion)
        );
        let finding = Finding::from_events(
            Anomaly::Redelivery,
            message,
            [owner.completion, zombie.completion],
        )
        .caused_by(Component::Unknown, NOT_FENCED)
        .through(CauseKind::UnfencedCommit);
        findings.push(cx.facts.permit_if_broker_loss(finding));
    }
    findings
}

/// Describes the `first` batch of a new owner, which repeats records of the `previous` batch.
fn finding(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    previous: &Batch<'_>,
    first: &Batch<'_>,
) -> Finding {
    let describe = |reason: String, proof: &Op| {
        let message = format!(
            "{} resumed {} from offset {} at {}, although {reason}.",
            member(first.poll),
            partition.key,
            first.first_offset(),
            at(first.poll)
        );
        Finding::from_events(Anomaly::Redelivery, message, [proof, first.poll])
    };
    let reached = format!(
        "{} had reached offset {}",
        member(previous.poll),
        previous.end_offset()
    );
    if let Some(rollback) = ignored_commit(cx, partition, first) {
        let reason = format!(
            "offset {} was committed by {}",
            rollback.from,
            at(rollback.confirmation)
        );
        let finding = describe(reason, rollback.confirmation)
            .caused_by(Component::Unknown, IGNORED_COMMIT)
            .through(CauseKind::IgnoredCommit);
        return match rollback.reason {
            RollbackReason::Overwritten => {
                finding.permitted_if(Some("a member committed the lower offset afterward"))
            }
            RollbackReason::LateRequest => finding.permitted_if(Some(LATE_REQUEST)),
            RollbackReason::Unexplained => cx.facts.permit_if_broker_loss(finding),
        };
    }
    if let Some(revoked) = committing_revocation(cx, partition, previous, first) {
        let reason = format!("{reached} when it revoked the partition at {}", at(revoked));
        return describe(reason, revoked)
            .caused_by(Component::Client, UNCOMMITTED_REVOCATION)
            .through(CauseKind::UncommittedRevocation);
    }
    let permitted = "records are delivered again unless their offsets were committed";
    describe(reached, previous.poll).permitted_if(Some(permitted))
}

/// Returns the commit that the member should have resumed from.
fn ignored_commit<'a>(
    cx: &Context<'_>,
    partition: &Partition<'a>,
    first: &Batch<'a>,
) -> Option<Rollback<'a>> {
    let assigned_ns = partition.assignments[first.assignment].start.time;
    // A delayed member can report an assignment long after it fetched the offsets.
    let onset_ns = cx.effects.onset_ns(
        Effect::Delay,
        Some(member(first.poll)),
        assigned_ns..=first.poll.time,
    );
    let since_ns = onset_ns.map_or(assigned_ns, |onset_ns| onset_ns.min(assigned_ns));
    committed::rollback(cx, partition, first.first_offset(), since_ns, first.poll)
}

/// Returns the revocation after `previous`, if it was certain to commit the position.
///
/// Incremental protocols keep fetching during a rebalance, when the coordinator can reject commits.
fn committing_revocation<'a>(
    cx: &Context<'_>,
    partition: &Partition<'a>,
    previous: &Batch<'_>,
    first: &Batch<'_>,
) -> Option<&'a Op> {
    let assignment = &partition.assignments[previous.assignment];
    let end = assignment.end?;
    let is_disturbed = |poll| {
        cx.effects.affects(
            Effect::Failure,
            member(poll),
            previous.poll.time..=first.poll.time,
        )
    };
    let must_commit = cx.settings.commit == CommitMode::Auto
        && cx.settings.rebalance == RebalanceProtocol::Eager
        && end.f == REVOKED
        && end.index < first.poll.index
        && !was_evicted(cx, assignment.start, end)
        && !is_disturbed(previous.poll)
        && !is_disturbed(first.poll);
    must_commit.then_some(end)
}

/// Returns whether the coordinator described the group without the member during its assignment, and
/// before it began to close.
///
/// Such a member cannot commit. Its library may not know that, and report an ordinary revocation.
fn was_evicted(cx: &Context<'_>, assigned: &Op, revoked: &Op) -> bool {
    let is_another = |other: &GroupMember| {
        let instance = other.instance.as_deref();
        instance.is_some_and(|name| name != member(revoked))
    };
    // A member that closes must commit before it leaves, and may report the revocation after both.
    let (start, revocation) = (assigned.moment(), revoked.moment());
    let timeline = cx.facts.timeline;
    let close = timeline
        .members
        .closed_at(member(revoked), start..revocation);
    let period = start..close.unwrap_or(revocation);
    let descriptions = timeline.group.states();
    descriptions
        .filter(|state| period.contains(&state.at))
        .any(|state| state.members.iter().all(is_another))
}
