//! Explains why a committed offset was read after a higher one had been confirmed.
//!
//! The committed offset is a register: within a generation, the last request to arrive wins.

use plimsoll_checkers_core::history::Op;
use plimsoll_checkers_core::history::member::CommitMode;

use super::Context;
use super::effects::Effect;
use super::partition::{Commit, Partition, Reading};
use crate::events::{at, member};
use crate::time::SECOND_NS;

/// A commit that takes this long may have timed out and been retried inside the library.
pub(super) const RETRY_NS: u64 = SECOND_NS;
/// A deposed coordinator cannot rejoin the ISR, be elected and load its groups within this time.
const HANDOVER_NS: u64 = 3 * SECOND_NS / 2;

/// The reason that [`RollbackReason::LateRequest`] is permitted.
pub(super) const LATE_REQUEST: &str = "an earlier commit may have been delayed, and Kafka does not order the commits of one generation";

/// The evidence for a successful commit of a former owner.
pub(super) const NOT_FENCED: &str = "Either the coordinator did not fence the former owner, or its library rejoined the group without reporting that it had lost the partition.";

/// A read of an offset below one that was known to be committed.
pub(super) struct Rollback<'a> {
    pub from: i64,
    pub to: i64,
    /// The acknowledgment or observation of `from`.
    pub confirmation: &'a Op,
    /// The event that shows `to`.
    pub read: &'a Op,
    pub reason: RollbackReason,
}

/// What can have lowered the committed offset.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RollbackReason {
    /// A member committed the lower offset concurrently or afterward.
    Overwritten,
    /// An abandoned request may have reached the coordinator late.
    LateRequest,
    /// No known commit explains the read.
    Unexplained,
}

impl Rollback<'_> {
    /// Describes a rollback that the coordinator reported.
    pub fn sentence(&self, key: &str) -> String {
        // A reading does not distinguish offset 0 from no commit.
        let alternative = if self.to == 0 { " or absent" } else { "" };
        format!(
            "Offset {} of {key} was committed by {}, but at {} the committed offset was {}{alternative}.",
            self.from,
            at(self.confirmation),
            at(self.read),
            self.to
        )
    }
}

/// Compares `offset`, which was current at some time between `since_ns` and `read`, with the last
/// offset that was confirmed before that period.
pub(super) fn rollback<'a>(
    cx: &Context<'_>,
    partition: &Partition<'a>,
    offset: i64,
    since_ns: u64,
    read: &'a Op,
) -> Option<Rollback<'a>> {
    if cx.settings.commit == CommitMode::Auto {
        let readings = &partition.readings;
        let before = readings.partition_point(|reading| reading.op.time < since_ns);
        let newer = readings[..before]
            .last()
            .filter(|reading| reading.offset > offset)?;
        Some(Rollback {
            from: newer.offset,
            to: offset,
            confirmation: newer.op,
            read,
            reason: automatic_reason(cx, partition, offset, newer, read),
        })
    } else {
        let acked = &partition.acked;
        let before = acked.partition_point(|commit| commit.completion.time < since_ns);
        let newer = acked[..before]
            .last()
            .filter(|commit| commit.offset > offset)?;
        Some(Rollback {
            from: newer.offset,
            to: offset,
            confirmation: newer.completion,
            read,
            reason: manual_reason(cx, partition, offset, newer, read),
        })
    }
}

/// Returns what can have lowered the offset under auto-commit. The history does not have those commits, so
/// any position that a member reached may have been committed.
fn automatic_reason(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    offset: i64,
    newer: &Reading<'_>,
    read: &Op,
) -> RollbackReason {
    if partition
        .reread_ns
        .get(&offset)
        .is_some_and(|time| *time <= read.time)
    {
        RollbackReason::Overwritten
    } else if cx.effects.delays_any(newer.start_ns..=read.time) {
        RollbackReason::LateRequest
    } else {
        RollbackReason::Unexplained
    }
}

fn manual_reason(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    offset: i64,
    newer: &Commit<'_>,
    read: &Op,
) -> RollbackReason {
    let first = partition
        .commits
        .partition_point(|commit| commit.offset < offset);
    let commits = partition.commits[first..].iter();
    let mut reason = RollbackReason::Unexplained;
    for commit in
        commits.take_while(|commit| commit.offset == offset && commit.invocation.index < read.index)
    {
        // One member's commits take effect in the order of their acknowledgments.
        let limit = if commit.assignment == newer.assignment {
            newer.completion
        } else {
            newer.invocation
        };
        if commit.is_acked() && commit.completion.index > limit.index {
            return RollbackReason::Overwritten;
        }
        if may_arrive_late(cx, commit) {
            reason = RollbackReason::LateRequest;
        }
    }
    reason
}

/// Returns whether a request of `commit` can reach the coordinator after its completion. A failure or an
/// acknowledgment describes only the library's last attempt.
fn may_arrive_late(cx: &Context<'_>, commit: &Commit<'_>) -> bool {
    let from_ns = commit.invocation.time;
    let to_ns = commit.completion.time;
    !commit.is_acked()
        || to_ns - from_ns >= RETRY_NS
        || cx.effects.affects(
            Effect::Reordering,
            member(commit.invocation),
            from_ns..=to_ns,
        )
}

/// Returns the rollbacks that the harness observed, except those that may be stale reads.
pub(super) fn observed_rollbacks<'a>(
    cx: &Context<'_>,
    partition: &Partition<'a>,
) -> Vec<Rollback<'a>> {
    let indices = 0..partition.readings.len();
    let mut rollbacks: Vec<_> = indices
        .filter_map(|index| observed_rollback(cx, partition, index))
        .collect();
    rollbacks.dedup_by_key(|rollback| rollback.to);
    rollbacks
}

/// Returns the rollback that the reading at `index` shows, unless a deposed coordinator may have answered.
fn observed_rollback<'a>(
    cx: &Context<'_>,
    partition: &Partition<'a>,
    index: usize,
) -> Option<Rollback<'a>> {
    let (reading, later) = partition.readings[index..].split_first()?;
    let rollback_since = |since_ns| rollback(cx, partition, reading.offset, since_ns, reading.op);
    let apparent = rollback_since(reading.start_ns)?;
    if later.first().is_some_and(|next| next.node != reading.node) {
        return None;
    }
    for next in later
        .iter()
        .take_while(|next| next.op.time - reading.op.time <= HANDOVER_NS)
    {
        if next.node != reading.node {
            return None;
        }
        // A deposed coordinator never learns of its successor's commits.
        if next.offset >= apparent.from {
            return Some(apparent);
        }
    }
    // Even a deposed coordinator has everything that was committed before the fault.
    let onset_ns = cx
        .effects
        .onset_ns(Effect::Delay, None, reading.start_ns..=reading.op.time);
    rollback_since(onset_ns.map_or(reading.start_ns, |onset_ns| onset_ns.min(reading.start_ns)))
}
