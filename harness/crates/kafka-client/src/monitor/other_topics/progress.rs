//! One group's progress in one partition, and the changes of its offset that reading does not explain.
//!
//! A commit shows only that the records below it were read or skipped, and says nothing about those
//! above it. Two observations fill that in. A group without consumers reads nothing. And a group whose
//! commits keep reaching the end of the log has read more than it has committed.

use std::ops::Range;

use plimsoll_checkers::history::events::{GroupBacklog, OffsetChange, Watermark};

/// The offsets that a group may leave uncommitted at the end of a log. A transaction marker takes one.
const MARKERS: i64 = 1;
/// For how many rounds a group that was keeping up may commit nothing: a little over a minute.
const SILENT_ROUNDS_MAX: usize = 20;
/// For how many rounds to wait for a second commit. Consumers commit every 5 s by default.
const SECOND_COMMIT_ROUNDS: usize = 3;
/// A group that moves this many times further than ever before has not read the records in between.
const LEAP_FACTOR: i64 = 10;

/// A committed offset, which is compared with an earlier log start offset and a later high
/// watermark. In any other order, a busy group would seem to be outside the log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Commit {
    pub offset: i64,
    pub has_leader_epoch: bool,
    /// The round in which it was read.
    pub round: usize,
    /// The round since which the group has had no members.
    pub empty_since: Option<usize>,
    /// Whether the group has ever had a member.
    pub was_joined: bool,
    /// The log start offset from before the commit was read.
    pub log_start: Option<i64>,
    /// The high watermark from before the commit was read.
    pub log_end: Option<i64>,
}

#[derive(Debug, Default)]
pub(super) struct Progress {
    /// A commit that awaits the next high watermark.
    unplaced: Option<Commit>,
    /// Whether the coordinator has no offset. It also has none for a topic that is deleted or hidden,
    /// so this too awaits the next high watermark.
    pub is_missing: bool,
    /// The last commit, from the first one on that was in the log.
    last: Option<Commit>,
    /// The high watermark at that first commit.
    first_end: i64,
    /// Whether every offset so far was outside the log, as those of an abandoned group are.
    is_stale: Option<bool>,
    /// The end of the offsets that have been reported as removed.
    reported_end: i64,
    pace: Pace,
    /// Whether its consumers commit without joining the group, as those of Flink do.
    has_unjoined_consumers: bool,
    /// The only time that the offset moved ahead while the group had no members.
    jump: Option<Jump>,
}

/// How a group's commits have advanced.
#[derive(Debug, Default)]
struct Pace {
    /// Whether the last commit left records out that were older than the poll before it.
    is_behind: bool,
    /// The most offsets that the group has advanced between two polls.
    step_max: i64,
    /// The rounds since the last commit in which it had records to read.
    silent_rounds: usize,
    /// The most such rounds before any commit.
    silent_rounds_max: usize,
}

#[derive(Debug)]
struct Jump {
    offsets: Range<i64>,
    round: usize,
    is_reported: bool,
}

impl Progress {
    /// Returns whether the group has an offset that is, or was, in the log.
    pub fn is_followed(&self) -> bool {
        self.last.is_some()
    }

    pub fn is_stale(&self) -> bool {
        self.is_stale == Some(true)
    }

    /// Returns whether the offset made a move that may have been a reset or a consumer's commit.
    pub fn has_unexplained_jump(&self) -> bool {
        self.jump.as_ref().is_some_and(|jump| !jump.is_reported)
    }

    /// Adds a commit. Returns the records after it that the log no longer has.
    pub fn add(&mut self, commit: Commit, is_final: bool) -> Option<OffsetChange> {
        (self.unplaced, self.is_missing) = (Some(commit), false);
        let last = self.last?;
        let offsets = commit.offset.max(self.reported_end)..commit.log_start?;
        if commit.offset < last.offset
            || !has_records(&offsets, commit.log_end?)
            || self.keeps_up(commit, is_final)
        {
            return None;
        }
        self.reported_end = offsets.end;
        let is_active = self.is_active(commit);
        Some(OffsetChange::Overtaken { offsets, is_active })
    }

    /// Compares the last commit with a `log` that was read after it.
    pub fn place(&mut self, log: Watermark, is_final: bool) -> Vec<OffsetChange> {
        if self.is_missing {
            let last = std::mem::take(self).last;
            let removed = last.map(|last| OffsetChange::Removed(last.offset..log.high_watermark));
            return Vec::from_iter(removed);
        }
        let Some(commit) = self.unplaced.take() else {
            return Vec::new();
        };
        let (offset, end) = (commit.offset, log.high_watermark);
        if offset > end {
            self.is_stale.get_or_insert(true);
            let was_in_log = self.last.take().is_some();
            return Vec::from_iter(was_in_log.then_some(OffsetChange::BeyondEnd { offset, end }));
        }
        let Some(last) = self.last else {
            self.begin(commit, log);
            return Vec::new();
        };
        self.last = Some(commit);
        let mut changes = Vec::new();
        if offset > last.offset {
            changes.extend(self.advance(last, commit, log));
        } else if offset < last.offset {
            changes.extend(self.rewind(last, commit, log));
        } else if offset + MARKERS < end && !is_final {
            self.pace.silent_rounds += 1;
        }
        changes.extend(self.confirm_jump(commit, is_final));
        if commit.empty_since.is_none() {
            // Whatever moves the offset after these members have left is judged anew.
            (self.jump, self.has_unjoined_consumers) = (None, false);
        }
        changes
    }

    /// Starts to follow the group, if its offset is in the log.
    fn begin(&mut self, commit: Commit, log: Watermark) {
        let Some(start) = commit.log_start.or(log.log_start) else {
            return;
        };
        if commit.offset < start {
            self.is_stale.get_or_insert(true);
            return;
        }
        (self.last, self.is_stale) = (Some(commit), Some(false));
        self.first_end = commit.log_end.unwrap_or(log.high_watermark);
    }

    /// Returns the records that a slow group leaped over, because they were removed between two polls.
    fn advance(&mut self, last: Commit, commit: Commit, log: Watermark) -> Option<OffsetChange> {
        let passed = last.offset.max(self.reported_end)..commit.offset;
        let removed = passed.start..passed.end.min(log.log_start.unwrap_or(0));
        let is_leap = self.pace.is_behind
            && self.is_active(last)
            && removed.end - removed.start > self.pace.step_max.saturating_mul(LEAP_FACTOR);
        self.pace.advance(last, commit);
        if had_no_members(last, commit) && !self.has_unjoined_consumers {
            if commit.has_leader_epoch {
                // A member may have joined and left between two polls.
                self.has_unjoined_consumers = !commit.was_joined;
            } else if self.jump.take().is_some() {
                self.has_unjoined_consumers = true;
            } else if has_records(&passed, log.high_watermark) {
                self.jump = Some(Jump {
                    offsets: passed,
                    round: commit.round,
                    is_reported: false,
                });
            }
        }
        is_leap.then_some(OffsetChange::Overtaken {
            offsets: removed,
            is_active: true,
        })
    }

    fn rewind(&mut self, last: Commit, commit: Commit, log: Watermark) -> Option<OffsetChange> {
        // The group has already passed the records that are gone.
        self.reported_end = self.reported_end.max(log.log_start.unwrap_or(0));
        self.jump = None;
        // Members that take over a partition can commit an older offset.
        let is_reset = had_no_members(last, commit) && !self.has_unjoined_consumers;
        is_reset.then_some(OffsetChange::MovedBack(commit.offset..last.offset))
    }

    /// Returns the jump once it is known to be a reset. In a group that nobody has ever joined, a
    /// consumer would commit again, or would have reached records that were written during the watch.
    fn confirm_jump(&mut self, commit: Commit, is_final: bool) -> Option<OffsetChange> {
        let jump = self.jump.as_mut().filter(|jump| !jump.is_reported)?;
        let has_stayed = is_final || commit.round >= jump.round + SECOND_COMMIT_ROUNDS;
        jump.is_reported = commit.was_joined || has_stayed && jump.offsets.end <= self.first_end;
        jump.is_reported
            .then(|| OffsetChange::MovedAhead(jump.offsets.clone()))
    }

    /// Returns whether the group has consumers, or may have.
    fn is_active(&self, commit: Commit) -> bool {
        commit.empty_since.is_none() || self.has_unjoined_consumers || self.has_unexplained_jump()
    }

    /// Returns whether the group has probably read the records that it has not committed yet. If
    /// there will be no later poll, it must have shown that by its commits.
    fn keeps_up(&self, commit: Commit, is_final: bool) -> bool {
        let pace = &self.pace;
        if !self.is_active(commit) || pace.is_behind {
            return false;
        }
        let is_on_time = pace.silent_rounds <= 2 * pace.silent_rounds_max + 1;
        if is_final {
            return pace.step_max > 0 && is_on_time;
        }
        is_on_time || pace.silent_rounds <= SILENT_ROUNDS_MAX
    }

    /// Notes that the log was truncated at `end`. Returns the group's offset if it is beyond that.
    pub fn truncate(&mut self, end: i64) -> Option<i64> {
        self.reported_end = self.reported_end.min(end);
        let last = self.last.take_if(|last| last.offset > end)?;
        Some(last.offset)
    }

    /// Returns what the group had not read when `log` was polled for the last time.
    pub fn backlog(&self, log: Watermark) -> Option<GroupBacklog> {
        let last = self.last?;
        let commit = self.unplaced.unwrap_or(last);
        let offsets = commit.offset.max(self.reported_end)..log.high_watermark;
        if !has_records(&offsets, log.high_watermark) || self.keeps_up(commit, true) {
            return None;
        }
        Some(GroupBacklog {
            records: offsets.end.abs_diff(offsets.start),
            is_active: self.is_active(commit),
        })
    }
}

impl Pace {
    fn advance(&mut self, last: Commit, commit: Commit) {
        // That high watermark was read before the group made this commit.
        let known_end = last.log_end;
        self.is_behind = known_end.is_some_and(|end| commit.offset + MARKERS < end);
        self.step_max = self.step_max.max(commit.offset - last.offset);
        self.silent_rounds_max = self.silent_rounds_max.max(self.silent_rounds);
        self.silent_rounds = 0;
    }
}

/// Returns whether every poll from one commit to the other showed the group without members.
fn had_no_members(last: Commit, commit: Commit) -> bool {
    commit.empty_since.is_some_and(|round| round <= last.round)
}

/// Returns whether `offsets` are more than a transaction marker at the end of the log.
fn has_records(offsets: &Range<i64>, log_end: i64) -> bool {
    !offsets.is_empty() && offsets.start + MARKERS < log_end
}
