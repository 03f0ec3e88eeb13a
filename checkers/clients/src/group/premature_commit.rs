//! Premature commit: auto-commit covers records that their member is still processing.
//!
//! Auto-commit gives at-least-once delivery to an application that finishes the records of a poll before
//! it polls again or closes (see the documentation of `KafkaConsumer`). A crash after an earlier commit
//! would skip them.

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::member::CommitMode;

use super::Context;
use super::partition::{Batch, Partition, Reading};
use crate::events::{at, member};

pub(super) const DEFINITION: &str =
    "an automatic commit covered records that were still being processed";

/// Returns the first premature commit of the partition.
pub(super) fn check(cx: &Context<'_>, partition: &Partition<'_>) -> Option<Finding> {
    if cx.settings.commit != CommitMode::Auto {
        return None;
    }
    let mut reached = 0;
    for (index, batch) in partition.batches.iter().enumerate() {
        if let Some(reading) = covering_reading(cx, partition, index, reached) {
            return Some(finding(partition, batch, reading));
        }
        reached = reached.max(batch.end_offset());
    }
    None
}

/// Returns a reading from before the member's next poll that only the batch at `index` can explain. The
/// earlier batches end at `reached`.
fn covering_reading<'p, 'a>(
    cx: &Context<'_>,
    partition: &'p Partition<'a>,
    index: usize,
    reached: i64,
) -> Option<&'p Reading<'a>> {
    let (batch, later) = partition.batches[index..].split_first()?;
    let next_poll = batch.next_poll?;
    let first = batch.first_offset();
    let end = batch.end_offset();
    // A member that closed during a poll may have committed records that the history does not show.
    let mut interrupted = partition.interrupted_polls.iter();
    if interrupted.any(|offset| (first..=end).contains(offset)) {
        return None;
    }
    let has_other_source = |reading: &Reading<'_>| {
        let others = later.iter();
        let mut others = others.take_while(|other| other.poll.index < reading.op.index);
        others.any(|other| other.end_offset() >= reading.offset)
    };
    let from = first.max(reached);
    let covers = |reading: &Reading<'_>| {
        reading.offset > from
            && (reading.offset <= end || is_own_overshoot(cx, partition, batch, from, reading))
    };
    let start = partition
        .readings
        .partition_point(|reading| reading.op.index < batch.poll.index);
    partition.readings[start..]
        .iter()
        .take_while(|reading| reading.op.index < next_poll.index)
        .find(|reading| covers(reading) && !has_other_source(reading))
}

/// Returns whether a `reading` beyond `batch` covers a record at or after `from`, and only the member of
/// that batch can have committed it.
fn is_own_overshoot(
    cx: &Context<'_>,
    partition: &Partition<'_>,
    batch: &Batch<'_>,
    from: i64,
    reading: &Reading<'_>,
) -> bool {
    // A correct position also moves past deleted records and transaction markers, so this compares the number
    // of records in the final log below each offset, and not the offsets themselves.
    let rank = partition.rank(reading.offset);
    let mut later_owners = partition.assignments.iter().skip(batch.assignment + 1);
    let may_cover = |offset: &i64| {
        partition.rank(*offset).abs_diff(rank) as u64 <= cx.settings.max_poll_records
    };
    rank > partition.rank(from)
        && later_owners.all(|owner| owner.start.index > reading.op.index)
        && !partition.interrupted_polls.iter().any(may_cover)
}

fn finding(partition: &Partition<'_>, batch: &Batch<'_>, reading: &Reading<'_>) -> Finding {
    let message = format!(
        "Offset {} of {} was committed by {}, although {} had not polled again since it received offsets {} to {} at {}.",
        reading.offset,
        partition.key,
        at(reading.op),
        member(batch.poll),
        batch.first_offset(),
        batch.end_offset() - 1,
        at(batch.poll)
    );
    let evidence = "Auto-commit may cover the records of a poll only once the application polls again or closes.";
    Finding::from_events(Anomaly::PrematureCommit, message, [batch.poll, reading.op])
        .caused_by(Component::Client, evidence)
        .through(CauseKind::CommittedBeforeWork)
}
