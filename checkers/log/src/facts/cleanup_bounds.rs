//! How far retention and compaction can have progressed in one partition.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::{Cleanup, record_key};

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
        let following = self.last_offset.abs_diff(offset);
        let kept = self.policy.retention_records;
        let is_due =
            self.was_old_when_deleted(offset, send) || kept.is_some_and(|kept| following >= kept);
        offset < self.log_start && is_due
    }

    fn was_old_when_deleted(&self, offset: i64, send: &Send) -> bool {
        let first = (self.advances).partition_point(|advance| advance.log_start <= offset);
        let old_before = match self.advances.get(first) {
            // An advance that was seen before the send belongs to an earlier topic with the same
            // name, and is ignored.
            Some(advance) if advance.seen > send.invoke => advance.old_before,
            _ => self.old_before,
        };
        (send.invoke as usize) < old_before
    }
}
