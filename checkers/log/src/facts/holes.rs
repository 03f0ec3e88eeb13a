//! Finds known records that a read skipped.
//!
//! A response covers the range from its fetch offset to its last record. A known record in that
//! range that the response omits is a *hole*. Other gaps in the offsets are normal: control
//! records, aborted transactions and compaction all cause them.

use super::partition::Partition;
use super::records::{Hole, Read};

/// Returns all holes of a partition, in the invocation order of the reads.
pub(super) fn find(partition: &Partition<'_>) -> Vec<Hole> {
    let prefix_counts = count_known(partition);
    let mut holes = Vec::new();
    for (row, read) in partition.reads.iter().enumerate() {
        if !read.ok || read.rebalanced || partition.compared_as_replica(read) {
            continue;
        }
        if let Some(span) = covered(partition, read)
            && (read.uncommitted
                || known_within(partition, &prefix_counts, span) != read.records.len())
        {
            walk(partition, row as u32, read, span, &mut holes);
        }
    }
    holes
}

/// Returns the number of known records below each offset rank.
fn count_known(partition: &Partition<'_>) -> Vec<u32> {
    let mut prefix_counts = Vec::with_capacity(partition.known.len() + 1);
    let mut before = 0;
    prefix_counts.push(before);
    for known in &partition.known {
        before += u32::from(known.is_some());
        prefix_counts.push(before);
    }
    prefix_counts
}

fn known_within(
    partition: &Partition<'_>,
    prefix_counts: &[u32],
    (first, last): (i64, i64),
) -> usize {
    let from = partition.offsets.at_or_after(first);
    let to = partition.offsets.at_or_after(last.saturating_add(1));
    (prefix_counts[to.max(from)] - prefix_counts[from]) as usize
}

/// Returns the inclusive offset range that a read covered. Trailing records that were later lost
/// are excluded, because they are no evidence about the surviving log.
fn covered(partition: &Partition<'_>, read: &Read<'_>) -> Option<(i64, i64)> {
    let increasing = read
        .records
        .is_sorted_by(|(earlier, _), (later, _)| earlier < later);
    let last = last_known_offset(partition, read)?;
    let first = read
        .start_offset()
        .or(read.records.first().map(|&(offset, _)| offset))?;
    (increasing && first <= last).then_some((first, last))
}

/// Returns the offset of the last record of `read` that is in the known log.
pub(crate) fn last_known_offset(partition: &Partition<'_>, read: &Read<'_>) -> Option<i64> {
    let survived = |&&(offset, value): &&(i64, i64)| {
        let rank = partition.offsets.rank(offset);
        rank.is_some_and(|rank| partition.known[rank] == Some(value))
    };
    read.records
        .iter()
        .rev()
        .find(survived)
        .map(|&(offset, _)| offset)
}

fn walk(
    partition: &Partition<'_>,
    row: u32,
    read: &Read<'_>,
    (first, last): (i64, i64),
    holes: &mut Vec<Hole>,
) {
    let mut records = read.records.iter().peekable();
    let first_read = read.records.first().map_or(first, |&(offset, _)| offset);
    for rank in partition.offsets.at_or_after(first)..partition.offsets.len() {
        let offset = partition.offsets.number(rank);
        if offset > last {
            return;
        }
        while records.next_if(|(read, _)| *read < offset).is_some() {}
        let returned = records.peek().is_some_and(|(read, _)| *read == offset);
        if !returned
            && let Some(value) = partition.known[rank]
            && !partition.may_be_skipped(offset, value)
        {
            let inner = offset > first_read;
            holes.push(Hole {
                read: row,
                offset,
                value,
                inner,
            });
        }
    }
}
