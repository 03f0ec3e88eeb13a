//! Whether a group reads the records that a new partition gets before any member is assigned it.
//!
//! That depends on `auto.offset.reset`, which no broker knows, so only the group's first commit can
//! show it. A commit has the leader epoch of the last record that the consumer has read (KIP-320), and
//! none if the consumer has only moved to its start. Once it has read a later record, its commits are
//! the same wherever it started.
//!
//! So the group has read those records if its first commit is below their end, or at their end with a
//! leader epoch. It has skipped them if that commit is at or after their end and has no leader epoch,
//! although its other commits had one. Any other commit leaves the question open.

use plimsoll_checkers::history::events::{PartitionStart, Watermark, topic_of};

use super::groups::Group;
use crate::messages::bulk::CommittedOffset;

/// A group that is expected to start reading a new partition.
#[derive(Debug, Default)]
pub(super) struct AwaitedGroup {
    pub is_assigned: bool,
    /// Whether any member has had a partition of the topic. A group keeps the offsets of a topic that
    /// it no longer reads.
    reads_topic: bool,
    /// The high watermark of the last round in which no member had the partition.
    unassigned_end: i64,
    /// The high watermark of the round before that of `unassigned_end`. The brokers are polled
    /// concurrently, so only this earlier value is certain to precede the assignment.
    certain_end: i64,
    /// The number of records in the last event.
    reported_records: i64,
}

impl AwaitedGroup {
    /// Adds the state of the `group` in this round. The partition is called `key`, and had the high
    /// watermarks `ends` in the last round and in this one. Returns the first warning.
    pub fn observe(
        &mut self,
        group: &Group,
        key: &str,
        ends: (i64, i64),
    ) -> Option<PartitionStart> {
        let assigned = || group.assignment.iter().flatten();
        let reads_topic = assigned().any(|owned| topic_of(owned) == topic_of(key));
        self.reads_topic |= reads_topic;
        self.is_assigned |= assigned().any(|owned| owned == key);
        if !self.is_assigned && (reads_topic || group.empty_since.is_some()) {
            (self.certain_end, self.unassigned_end) = ends;
        }
        if self.reported_records > 0 {
            return None;
        }
        self.report()
    }

    /// Returns the records at risk, if the group reads the topic and they are more than last time.
    pub fn report(&mut self) -> Option<PartitionStart> {
        let records = self.unassigned_end;
        if !self.reads_topic || records <= self.reported_records {
            return None;
        }
        self.reported_records = records;
        Some(PartitionStart::Unknown { records })
    }

    /// Returns what the group's `first` commit in this `log` shows. `commits_epochs` is whether its
    /// consumers have been seen to commit a leader epoch whenever they had read a record.
    pub fn start(
        mut self,
        first: CommittedOffset,
        log: Option<Watermark>,
        commits_epochs: bool,
    ) -> Option<PartitionStart> {
        let log_start = log.and_then(|log| log.log_start);
        let is_early = first.offset == 0
            || first.offset < self.certain_end
            || first.offset == self.certain_end && first.has_leader_epoch;
        let has_whole_log = log_start.map_or(first.offset == 0, |start| start == 0);
        if is_early && has_whole_log {
            return (self.reported_records > 0).then_some(PartitionStart::Beginning);
        }
        if let Some(log_start) = log_start
            && (log_start + 1..=first.offset).contains(&self.unassigned_end)
            && commits_epochs
            && !first.has_leader_epoch
        {
            return Some(PartitionStart::After(log_start..first.offset));
        }
        // The commit shows that the group reads the topic, even if no poll has seen its members.
        self.reads_topic = true;
        self.report()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_skipped_only_if_the_start_of_the_log_was_read() {
        let unknown = PartitionStart::Unknown { records: 20 };
        for (log_start, expected) in [(Some(0), PartitionStart::After(0..20)), (None, unknown)] {
            let group = AwaitedGroup {
                unassigned_end: 20,
                ..AwaitedGroup::default()
            };
            let first = CommittedOffset {
                offset: 20,
                has_leader_epoch: false,
            };
            let log = Watermark {
                epoch: 0,
                log_start,
                high_watermark: 20,
                record_epoch: None,
            };
            assert_eq!(group.start(first, Some(log), true), Some(expected));
        }
    }
}
