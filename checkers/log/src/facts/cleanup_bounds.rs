//! How far retention and compaction can have progressed in one partition.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::{Cleanup, Outcome, record_key};

use super::records::Send;

/// The furthest that cleanup can have progressed in one partition by the end of the run.
#[derive(Debug, Default)]
pub(crate) struct CleanupBounds {
    pub(super) policy: Cleanup,
    /// The highest log start offset in the final reads.
    pub log_start: i64,
    /// Sends invoked before this history position are old enough for `retention.ms`.
    pub(super) old_before: usize,
    /// The advances of the log start before the final reads, in order.
    pub(super) advances: Vec<LogStartAdvance>,
    /// The highest offset in any operation.
    pub(super) last_offset: i64,
    /// The highest surviving offset of each record key.
    pub(super) newest: BTreeMap<i64, i64>,
    /// The settings permit losing committed records, so a read does not prove that a record stayed.
    pub(super) reads_may_vanish: bool,
    /// The values that the final read itself found to be removed.
    pub(super) observed: BTreeSet<i64>,
    /// The values whose offsets the final read found to have gone to other records.
    pub overwritten: BTreeSet<i64>,
}

/// The first read that showed the log to start at some offset.
#[derive(Debug)]
pub(super) struct LogStartAdvance {
    pub log_start: i64,
    /// The history position of the read's completion.
    pub seen: u32,
    /// Sends invoked before this history position were then old enough for `retention.ms`.
    pub old_before: usize,
    /// The highest offset that any replica can have had by then. `None` if no later send bounds it.
    pub last_offset: Option<i64>,
}

/// Bounds the length of a partition's log at each point of the history.
pub(super) struct LogEnds {
    /// The position of each invocation in order, with the lowest offset acknowledged to it or a later one. A
    /// send that failed is in no log, and is left out.
    sends: Vec<(u32, Option<i64>)>,
}

impl LogEnds {
    pub fn new(sends: &[Send]) -> Self {
        let sends = sends.iter().filter(|send| send.outcome != Outcome::Fail);
        let mut sends = Vec::from_iter(sends.map(|send| (send.invoke, send.acked_offset())));
        sends.sort_unstable();
        let mut lowest = None;
        for (_, offset) in sends.iter_mut().rev() {
            lowest = lowest.into_iter().chain(*offset).min();
            *offset = lowest;
        }
        Self { sends }
    }

    /// Returns the highest offset that a replica can have had at a `position` of the history.
    pub fn last_offset_at(&self, position: u32) -> Option<i64> {
        let earlier = self.sends.partition_point(|(invoke, _)| *invoke < position);
        let (_, next_offset) = self.sends.get(earlier)?;
        // A deposed leader's log can have been longer than the one that went on, but by no more than was sent.
        Some((*next_offset)?.max(earlier as i64))
    }
}

impl CleanupBounds {
    pub(crate) fn is_compacted(&self) -> bool {
        self.policy.compacted_keys.is_some()
    }

    /// Returns whether compaction may have removed this record.
    pub(super) fn is_superseded(&self, offset: i64, value: i64) -> bool {
        let keys = self.policy.compacted_keys;
        let newest = keys.and_then(|keys| self.newest.get(&record_key(value, keys)));
        newest.is_some_and(|&newest| newest > offset)
    }

    /// Returns whether retention may have deleted this record.
    pub(super) fn is_expired(&self, offset: i64, send: &Send) -> bool {
        let deletion = self.deletion(offset, send);
        let old_before = deletion.map_or(self.old_before, |advance| advance.old_before);
        let last_offset = deletion.and_then(|advance| advance.last_offset);
        let following = last_offset.unwrap_or(self.last_offset).abs_diff(offset);
        let kept = self.policy.retention_records;
        let is_old = (send.invoke as usize) < old_before;
        offset < self.log_start && (is_old || kept.is_some_and(|kept| following >= kept))
    }

    /// Returns the history position of the first read before the final ones that showed this record to be gone.
    pub(crate) fn deletion_seen(&self, offset: i64, send: &Send) -> Option<u32> {
        Some(self.deletion(offset, send)?.seen)
    }

    /// Returns the first read before the final ones that showed this record to be gone.
    fn deletion(&self, offset: i64, send: &Send) -> Option<&LogStartAdvance> {
        let first = (self.advances).partition_point(|advance| advance.log_start <= offset);
        let advance = self.advances.get(first)?;
        // An advance that was seen before the send belongs to an earlier topic with the same name.
        (advance.seen > send.invoke).then_some(advance)
    }
}
