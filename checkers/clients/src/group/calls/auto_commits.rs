//! The offsets that auto-commit can have written.
//!
//! The history has no such commits. But each one is a position that a member had, and they follow the
//! order of those positions. An offset that the harness read therefore rules out the positions before it.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use plimsoll_checkers_core::history::Op;

/// Stands for a position that the history does not show.
pub(super) const UNKNOWN: RangeInclusive<i64> = 0..=i64::MAX;

/// The positions of all members so far, by partition and in order of time.
#[derive(Default)]
pub(super) struct AutoCommits {
    by_partition: BTreeMap<String, Vec<Reached>>,
}

/// A committed offset that the harness read.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    pub time_ns: u64,
    pub offset: i64,
}

/// The positions that one call gave a member.
struct Reached {
    offsets: RangeInclusive<i64>,
    /// When the call began. The library can commit before the harness has its result.
    time_ns: u64,
    /// A member with a manual assignment can commit whenever the group is empty, and so in any order.
    is_manual: bool,
}

impl AutoCommits {
    /// Notes that a member may have had any of `offsets` as its position since the invocation `op`.
    pub fn reach(&mut self, key: &str, offsets: RangeInclusive<i64>, op: &Op, is_manual: bool) {
        self.by_partition
            .entry(key.to_owned())
            .or_default()
            .push(Reached {
                offsets,
                time_ns: op.time,
                is_manual,
            });
    }

    /// Returns whether `offset` can have been committed before `read` and after the `reading`.
    pub fn may_follow(&self, key: &str, offset: i64, reading: Option<Reading>, read: &Op) -> bool {
        let all = self.by_partition.get(key).map_or(&[][..], Vec::as_slice);
        // The first position that can have produced the reading.
        let source = reading.and_then(|reading| {
            all.iter().position(|commit| {
                let is_ordered = !commit.is_manual && commit.offsets != UNKNOWN;
                is_ordered
                    && commit.time_ns < reading.time_ns
                    && commit.offsets.contains(&reading.offset)
            })
        });
        let (earlier, later) = all.split_at(source.unwrap_or(0));
        let mut possible = earlier
            .iter()
            .filter(|commit| commit.is_manual)
            .chain(later);
        possible.any(|commit| commit.time_ns <= read.time && commit.offsets.contains(&offset))
    }
}
