//! Everything that the members and the coordinator reported about one partition.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::{Op, OpType};

use crate::StoredRecord;

/// The activity on one partition. Lists are in history order unless noted.
#[derive(Default)]
pub(super) struct Partition<'a> {
    pub key: &'a str,
    /// The final read, by offset. Empty if it is incomplete.
    pub log: &'a [StoredRecord<'a>],
    pub assignments: Vec<Assignment<'a>>,
    pub batches: Vec<Batch<'a>>,
    /// All commits, by offset.
    pub commits: Vec<Commit<'a>>,
    /// The successful commits, in order of acknowledgment.
    pub acked: Vec<Commit<'a>>,
    /// The committed offsets that the harness observed.
    pub readings: Vec<Reading<'a>>,
    /// The offset after the highest one that was delivered.
    pub delivered_end: i64,
    /// The value of `delivered_end` whenever an owner exited during a poll.
    pub interrupted_polls: Vec<i64>,
    /// For each position that a member reached by reading records again, the first such time.
    pub reread_ns: BTreeMap<i64, u64>,
}

/// The period in which one member considers itself the owner of a partition.
pub(super) struct Assignment<'a> {
    pub start: &'a Op,
    /// The `revoked`, `lost` or `disconnect` event.
    pub end: Option<&'a Op>,

    pub claims: Vec<Claim<'a>>,
}

/// A member's report that it owned a partition in one generation of its group.
#[derive(Clone, Copy)]
pub(super) struct Claim<'a> {
    pub generation: i32,
    pub op: &'a Op,
}

/// The records that one poll returned for one partition.
pub(super) struct Batch<'a> {
    /// An index into [`Partition::assignments`].
    pub assignment: usize,
    pub poll: &'a Op,
    /// `(offset, id)` pairs. Never empty.
    pub records: &'a [(i64, i64)],
    pub processed: bool,
    /// The invocation of the member's next poll, if that succeeded. The member had not closed by then.
    pub next_poll: Option<&'a Op>,
}

impl Batch<'_> {
    pub fn first_offset(&self) -> i64 {
        let (offset, _) = self.records[0];
        offset
    }

    /// Returns the member's position after this batch.
    pub fn end_offset(&self) -> i64 {
        let (last_offset, _) = self.records[self.records.len() - 1];
        last_offset.saturating_add(1)
    }
}

/// An attempt to commit an offset.
#[derive(Clone, Copy)]
pub(super) struct Commit<'a> {
    /// An index into [`Partition::assignments`].
    pub assignment: usize,
    pub offset: i64,
    pub invocation: &'a Op,
    /// The invocation again if the commit never completed.
    pub completion: &'a Op,
}

impl Commit<'_> {
    /// Returns whether a later owner completed `other` before this commit began.
    pub fn is_superseded_by(&self, other: &Commit<'_>) -> bool {
        self.assignment < other.assignment && other.completion.index < self.invocation.index
    }

    pub fn is_acked(&self) -> bool {
        self.completion.kind == OpType::Ok
    }
}

/// The committed offset, as the harness fetched it between `start_ns` and the time of `op`.
pub(super) struct Reading<'a> {
    /// 0 if nothing is committed, because members then start at the beginning.
    pub offset: i64,
    pub node: &'a str,
    pub start_ns: u64,
    pub op: &'a Op,
}

impl Partition<'_> {
    /// Returns the index in `log` of the first record at or after `offset`.
    pub fn rank(&self, offset: i64) -> usize {
        // Most logs have no gaps.
        let guess = usize::try_from(offset).unwrap_or(0);
        match self.log.get(guess) {
            Some(record) if record.offset == offset => guess,
            _ => self.log.partition_point(|record| record.offset < offset),
        }
    }

    /// Returns the index in `log` of a delivered record, if it is still there.
    pub fn find(&self, (offset, id): (i64, i64)) -> Option<usize> {
        let rank = self.rank(offset);
        let record = self.log.get(rank)?;
        (record.offset == offset && record.id == id).then_some(rank)
    }

    /// Returns how many of the selected batches contain each record of `log`.
    pub fn count_per_record(&self, select: impl Fn(&Batch<'_>) -> bool) -> Vec<u32> {
        let mut counts = vec![0; self.log.len()];
        let batches = self.batches.iter().filter(|batch| select(batch));
        let records = batches.flat_map(|batch| batch.records);
        for rank in records.filter_map(|record| self.find(*record)) {
            counts[rank] += 1;
        }
        counts
    }

    /// Returns the number of records in `log` below the last observed committed offset.
    pub fn committed_len(&self) -> usize {
        self.readings
            .last()
            .map_or(0, |last| self.rank(last.offset))
    }
}
