//! The net effect of a group's moves in one partition.
//!
//! An operator who is warned of a reset can reverse it. The group then neither skips those records, nor
//! reads them twice.

use std::ops::Range;

use plimsoll_checkers::history::events::{OffsetChange, Rewind};

#[derive(Debug, Default)]
pub(super) struct Resets {
    /// The offsets that the last move ahead has skipped, or may have.
    pub skipped: Option<Range<i64>>,
    /// The last move back, until the group has reached its old offset again.
    rewind: Option<Rewind>,
    is_rewind_reported: bool,
}

impl Resets {
    /// Returns an offset that the group had reached before it went back, or else 0.
    pub fn read_end(&self) -> i64 {
        self.rewind.as_ref().map_or(0, |rewind| rewind.offsets.end)
    }

    /// Adds a move back over `offsets`. A member that takes over a partition can commit an older offset,
    /// so if the group `had_consumers`, the move counts only once the group goes on from there.
    pub fn go_back(&mut self, offsets: Range<i64>, had_consumers: bool) -> Vec<OffsetChange> {
        let mut changes = Vec::new();
        let mut rewind = Rewind {
            records: offsets.end - offsets.start,
            offsets: offsets.clone(),
            had_consumers,
        };
        if let Some(earlier) = self.rewind.take()
            && earlier.offsets.start == offsets.end
        {
            rewind.offsets.end = earlier.offsets.end;
            rewind.records += earlier.records;
            if self.is_rewind_reported {
                changes.push(OffsetChange::Undone(earlier.offsets));
            }
        }
        if let Some(skipped) = self.skipped.take_if(|skipped| offsets.start < skipped.end) {
            rewind.records -= skipped.end - skipped.start.max(offsets.start);
            let rest = skipped.start..offsets.start;
            changes.push(OffsetChange::Undone(skipped));
            if !rest.is_empty() {
                self.skipped = Some(rest.clone());
                changes.push(if had_consumers {
                    OffsetChange::MayHaveMovedAhead(rest)
                } else {
                    OffsetChange::MovedAhead(rest)
                });
            }
        }
        if rewind.records > 0 {
            self.is_rewind_reported = !had_consumers;
            if self.is_rewind_reported {
                changes.push(OffsetChange::MovedBack(rewind.clone()));
            }
            self.rewind = Some(rewind);
        }
        changes
    }

    /// Adds a move ahead over `offsets`. Returns what it shows about the last move back.
    pub fn go_ahead(&mut self, offsets: Range<i64>, is_by_tool: bool) -> Option<OffsetChange> {
        if offsets.end < self.read_end() {
            let was_reported = std::mem::replace(&mut self.is_rewind_reported, true);
            if was_reported {
                return None;
            }
            return self.rewind.clone().map(OffsetChange::MovedBack);
        }
        let rewind = self.rewind.take()?;
        let is_undone =
            is_by_tool && self.is_rewind_reported && offsets.start == rewind.offsets.start;
        is_undone.then_some(OffsetChange::Undone(rewind.offsets))
    }
}
