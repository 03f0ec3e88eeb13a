//! One group's progress in one partition, and the changes of its offset that reading does not explain.
//!
//! A commit shows only that the records below it were read or skipped, and says nothing about those
//! above it. Two observations fill that in. A group without consumers reads nothing. And a group whose
//! commits keep reaching the end of the log has read more than it has committed.
//!
//! Timing decides only when to report what these observations leave open. Such a change is reported as
//! one that may have cost records, so a group's habits cannot turn it into a loss.
//!
//! A group that was keeping up no longer counts as such once it has committed nothing for about 70 s, and for
//! twice as long as ever before.

use std::ops::Range;

use plimsoll_checkers::history::events::{
    ConsumerState, GroupBacklog, OffsetChange, Symptom, Watermark,
};

use super::groups::InitialState;
use super::lag::Lag;
use super::lost_offset::{FirstCommit, LostOffset};
use super::resets::Resets;
use super::rhythm::Rhythm;
use super::stall::Stall;
use super::stoppages::Stop;
use super::visibility::Visibility;
use super::{BASELINE_ROUNDS, Round};

/// The offsets that a group may leave uncommitted at the end of a log. A transaction marker takes one.
const MARKERS: i64 = 1;
/// For how many rounds a group that was keeping up may commit nothing: a little over a minute.
const SILENT_ROUNDS_MAX: usize = 20;
/// For how many rounds to wait for a second commit. Consumers commit every 5 s by default.
const SECOND_COMMIT_ROUNDS: usize = 3;
/// Members that have had nothing left to read in this many rounds wait for records, and are not a job.
const WAITING_ROUNDS_MIN: usize = 4;

/// A committed offset, which is compared with an earlier log start offset and a later high
/// watermark. In any other order, a busy group would seem to be outside the log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Commit {
    pub offset: i64,
    pub has_leader_epoch: bool,
    /// The round in which it was read.
    pub round: Round,
    /// The round since which the group has had no members.
    pub empty_since: Option<usize>,
    /// Whether it is a job whose members are likely to come back.
    pub is_between_runs: bool,
    /// Whether the group has ever had a member.
    pub was_joined: bool,
    /// What the group was when the watch began.
    pub initial_state: InitialState,
    /// The log start offset from before the commit was read.
    pub log_start: Option<i64>,
    /// The high watermark from before the commit was read.
    pub log_end: Option<i64>,
}

#[derive(Debug, Default)]
pub(super) struct Progress {
    /// A commit that awaits the next high watermark.
    unplaced: Option<Commit>,
    /// Whether the coordinator has no offset for this partition. That is also true if the topic is
    /// deleted or hidden, so it is reported only after the next high watermark has been read.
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
    /// Whether records have been removed just after the group had read them, as Kafka Streams does.
    is_purged: bool,
    /// Whether its consumers commit without joining the group, as those of Flink do.
    has_unjoined_consumers: bool,
    /// The only time that the offset moved ahead while the group had no members.
    jump: Option<Jump>,
    resets: Resets,
    /// The rounds in which the group has had members and nothing left to read.
    caught_up_rounds: usize,
    visibility: Visibility,
    stall: Stall,
    lag: Lag,
    /// The offset that was removed, until the group has one again.
    lost: Option<LostOffset>,
}

/// How a group's commits have advanced.
#[derive(Debug, Default)]
struct Pace {
    /// Only the rounds in which it had records to read count as silent.
    rhythm: Rhythm,
    /// Whether it has advanced without a leader epoch.
    has_omitted_epoch: bool,
    /// Whether the last commit left records out that were older than the poll before it.
    is_behind: bool,
    /// The most offsets that the group has advanced between two polls.
    step_max: i64,
}

#[derive(Debug)]
struct Jump {
    offsets: Range<i64>,
    round: Round,
    is_reported: bool,
}

impl Progress {
    /// Returns whether the group has an offset that is, or was, in the log.
    pub fn is_followed(&self) -> bool {
        self.last.is_some()
    }

    /// Returns whether the group is followed, and its newest offset is below this one.
    pub fn is_before(&self, offset: i64) -> bool {
        self.last
            .is_some_and(|last| self.unplaced.unwrap_or(last).offset < offset)
    }

    pub fn is_stale(&self) -> bool {
        self.is_stale == Some(true)
    }

    /// Returns whether the offset made a move that may have been a reset or a consumer's commit.
    pub fn has_unexplained_jump(&self) -> bool {
        self.jump.as_ref().is_some_and(|jump| !jump.is_reported)
    }

    /// Returns whether the group had a leader epoch whenever it advanced, or `None` if it never has.
    pub fn commits_epochs(&self) -> Option<bool> {
        let has_epoch = self.unplaced.is_none_or(|commit| commit.has_leader_epoch);
        (self.pace.rhythm.advances > 0).then_some(has_epoch && !self.pace.has_omitted_epoch)
    }

    /// Returns whether the group has been active, and leaves records waiting without a known stall.
    pub fn is_silent(&self) -> bool {
        let rhythm = &self.pace.rhythm;
        let has_members = self.last.is_some_and(|last| last.empty_since.is_none());
        (has_members || rhythm.advances > 0) && rhythm.is_long_silent() && self.stop().is_none()
    }

    /// Returns how the group has stopped keeping up, if it has.
    pub fn stop(&self) -> Option<Stop> {
        let stop = self.stall.stop().or_else(|| self.lag.stop());
        if stop.is_none() && self.last.is_some_and(|last| self.was_working(last)) {
            return self.visibility.stop();
        }
        stop
    }

    /// Returns whether the next round may find the group's members held back by an open transaction.
    pub fn may_stall(&self, is_final: bool) -> bool {
        self.stall.is_due(is_final) && self.last.is_some_and(|last| last.empty_since.is_none())
    }

    /// Adds a round in which the group had no members. See [`LostOffset::note_absence`].
    pub fn note_absence(&mut self, ends: (i64, i64), round: Round) {
        let Some(lost) = &mut self.lost else {
            return;
        };
        if self.unplaced.is_some() {
            return;
        }
        lost.note_absence(ends);
        // Deleting a group that was working stops it too.
        let (_, end) = ends;
        if lost.was_working {
            self.stall.extend(end, round);
            self.stall
                .explain(Symptom::NoMembers(lost.offset..end), round);
        }
    }

    /// Adds a commit, and the log start offset of the same round. Returns the records that the log no
    /// longer has, and that the group may not have read.
    pub fn add(
        &mut self,
        commit: Commit,
        newest_start: Option<i64>,
    ) -> Option<(Range<i64>, ConsumerState)> {
        (self.unplaced, self.is_missing) = (Some(commit), false);
        let last = self.last?;
        if commit.offset < last.offset {
            return None;
        }
        let (offsets, consumers) = match self.removed_ahead_of(commit) {
            Some(offsets) => (offsets, self.consumers(commit)),
            None => (
                self.leaped(last, commit, newest_start?)?,
                ConsumerState::Unknown,
            ),
        };
        self.reported_end = offsets.end;
        Some((offsets, consumers))
    }

    /// Returns the offsets after `commit` that had been removed before it was read.
    fn removed_ahead_of(&self, commit: Commit) -> Option<Range<i64>> {
        let offsets = commit.offset.max(self.reported_end)..commit.log_start?;
        let is_missed =
            has_records(&offsets, commit.log_end?) && !self.keeps_up(commit, commit.round.is_final);
        is_missed.then_some(offsets)
    }

    /// Returns the removed offsets that a late group has passed since the last poll, if they are more
    /// than it has ever read in that time. Either it caught up just before they were removed, or their
    /// removal made it skip them.
    fn leaped(&mut self, last: Commit, commit: Commit, log_start: i64) -> Option<Range<i64>> {
        let removed = last.offset.max(self.reported_end)..log_start;
        if removed.is_empty() || commit.offset < log_start || !self.is_active(last) {
            return None;
        }
        let is_unusual = self.pace.is_late() && removed.end - removed.start > self.pace.step_max;
        // The records count as purged after reading if the group was keeping up, or if a small
        // removal ended exactly at its commit. Retention can also overtake a late group by a
        // little, but it does not stop exactly at a commit.
        self.is_purged |= !self.pace.is_late() || !is_unusual && commit.offset == log_start;
        (is_unusual && !self.is_purged).then_some(removed)
    }

    /// Compares the last commit with a `log` that was read after it, and with its last `stable` offset.
    pub fn place(
        &mut self,
        log: Watermark,
        stable: Option<i64>,
        round: Round,
    ) -> Vec<OffsetChange> {
        let is_final = round.is_final;
        if self.is_missing {
            return Vec::from_iter(self.remove(log));
        }
        let Some(commit) = self.unplaced.take() else {
            self.visibility.add_miss(round);
            return Vec::new();
        };
        self.visibility.add_read();
        let (offset, end) = (commit.offset, log.high_watermark);
        if offset > end {
            self.is_stale.get_or_insert(true);
            let was_in_log = self.last.take().is_some();
            return Vec::from_iter(was_in_log.then_some(OffsetChange::BeyondEnd { offset, end }));
        }
        let Some(last) = self.last else {
            self.begin(commit, log);
            return Vec::from_iter(self.restart(commit, log));
        };
        self.last = Some(commit);
        let is_joined = commit.was_joined && commit.empty_since.is_none();
        if is_joined && commit.initial_state == InitialState::Empty {
            self.pace.rhythm.note_late_start();
        }
        if is_final {
            self.pace.rhythm.note_end();
        }
        let mut changes = Vec::new();
        if offset > last.offset {
            changes.extend(self.advance(last, commit, log));
            let is_by_tool = had_no_members(last, commit) && !commit.has_leader_epoch;
            changes.extend(self.resets.go_ahead(last.offset..offset, is_by_tool));
        } else if offset < last.offset {
            changes.extend(self.rewind(last, commit, log));
        } else if offset + MARKERS < end && !is_final && commit.round.number > BASELINE_ROUNDS {
            // The rounds of the baseline and of the final check have no pause between them.
            self.pace.rhythm.miss();
        }
        self.review_stall(last, commit, end, stable);
        changes.extend(self.confirm_jump(commit, is_final));
        if commit.empty_since.is_none() {
            // The group has members now. Forget what earlier moves suggested, so that a move after
            // these members have left is assessed on its own.
            (self.jump, self.has_unjoined_consumers) = (None, false);
        }
        changes
    }

    /// Forgets the group's offset, because its coordinator has none. A group that had stopped still has.
    fn remove(&mut self, log: Watermark) -> Option<OffsetChange> {
        let commits_epochs = self.commits_epochs();
        let was_working = self.last.is_some_and(|last| self.was_working(last));
        let earlier = std::mem::take(self);
        (self.stall, self.lost) = (earlier.stall, earlier.lost);
        let last = earlier.last?;
        let commits_epochs = commits_epochs.unwrap_or(last.has_leader_epoch);
        self.lost = Some(LostOffset::new(last.offset, commits_epochs, was_working));
        Some(OffsetChange::Removed(last.offset..log.high_watermark))
    }

    /// Returns where the group has gone on, if this is its first `commit` since it lost its offset.
    fn restart(&mut self, commit: Commit, log: Watermark) -> Option<OffsetChange> {
        let has_members = commit.empty_since.is_none();
        let first = FirstCommit {
            offset: commit.offset,
            has_leader_epoch: commit.has_leader_epoch,
            is_by_member: commit.was_joined && (has_members || commit.has_leader_epoch),
        };
        let restart = self.lost.take()?.restart(&first, log.log_start)?;
        Some(OffsetChange::Restarted(restart))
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
        // After a truncation, the earlier moves were about other records.
        self.resets = Resets::default();
        self.first_end = commit.log_end.unwrap_or(log.high_watermark);
    }

    /// Notes a move ahead. Returns one that may be a reset although the group can have had consumers.
    fn advance(&mut self, last: Commit, commit: Commit, log: Watermark) -> Option<OffsetChange> {
        let first = last
            .offset
            .max(self.reported_end)
            .max(self.resets.read_end());
        let passed = first..commit.offset;
        let passes_records = has_records(&passed, log.high_watermark);
        // A tool that resets offsets has read no record, so it commits no leader epoch.
        let is_unlike_consumers =
            last.has_leader_epoch && !commit.has_leader_epoch && !self.pace.has_omitted_epoch;
        self.pace.advance(last, commit);
        if commit.initial_state != InitialState::Absent {
            self.review_lag(commit, log.high_watermark);
        }
        if !had_no_members(last, commit) || self.has_unjoined_consumers {
            // A reset can follow the last member, or precede the first, within one poll.
            let was_empty = last.empty_since.is_some() || commit.empty_since.is_some();
            let may_be_reset = passes_records && was_empty && is_unlike_consumers;
            if may_be_reset {
                self.resets.skipped = Some(passed.clone());
            }
            return may_be_reset.then_some(OffsetChange::MayHaveMovedAhead(passed));
        }
        if commit.has_leader_epoch {
            // A member may have joined and left between two polls.
            self.has_unjoined_consumers = !commit.was_joined;
        } else if self.jump.take().is_some() {
            (self.has_unjoined_consumers, self.resets.skipped) = (true, None);
        } else if passes_records {
            self.resets.skipped = Some(passed.clone());
            self.jump = Some(Jump {
                offsets: passed,
                round: commit.round,
                is_reported: false,
            });
        }
        None
    }

    fn review_lag(&mut self, commit: Commit, end: i64) {
        if self.pace.is_behind {
            self.lag.add_late_commit(commit.offset..end, commit.round);
        } else {
            self.lag.add_timely_commit();
        }
    }

    fn rewind(&mut self, last: Commit, commit: Commit, log: Watermark) -> Vec<OffsetChange> {
        // The group passed the records below the log start before it moved back, so they must not
        // be reported as removed before it read them.
        self.reported_end = self.reported_end.max(log.log_start.unwrap_or(0));
        self.jump = None;
        let had_consumers = !had_no_members(last, commit) || self.has_unjoined_consumers;
        self.resets
            .go_back(commit.offset..last.offset, had_consumers)
    }

    /// Extends or ends the group's standstill, given the log's `end` and its last `stable` offset.
    fn review_stall(&mut self, last: Commit, commit: Commit, end: i64, stable: Option<i64>) {
        let waiting = commit.offset..end;
        let has_members = commit.empty_since.is_none();
        let is_caught_up = !has_records(&waiting, end);
        self.caught_up_rounds += usize::from(is_caught_up && has_members);
        let has_left =
            commit.was_joined && !has_members && self.caught_up_rounds >= WAITING_ROUNDS_MIN;
        if is_caught_up && !has_left || commit.offset != last.offset {
            self.stall = Stall::default();
            return;
        }
        let waiting = if is_caught_up { end..end } else { waiting };
        self.stall.extend(end, commit.round);
        let symptom = if has_members {
            self.symptom_with_members(waiting, stable, commit)
        } else {
            self.symptom_without_members(waiting, commit)
        };
        if let Some(symptom) = symptom {
            self.stall.explain(symptom, commit.round);
        }
    }

    fn symptom_with_members(
        &self,
        waiting: Range<i64>,
        stable: Option<i64>,
        commit: Commit,
    ) -> Option<Symptom> {
        let rhythm = &self.pace.rhythm;
        let reached = waiting.start..waiting.end.min(waiting.start + MARKERS + 1);
        // Some producers keep every transaction open for a minute, as those of Flink and Kafka Connect do.
        if let Some(offset) = stable
            && reached.contains(&offset)
            && !rhythm.is_on_time()
        {
            return (self.stall.is_long() || rhythm.has_stopped())
                .then_some(Symptom::OpenTransaction { waiting, offset });
        }
        // A few offsets at the end of a quiet log can all be markers or aborted records.
        let has_work =
            self.stall.has_grown(waiting.end) || waiting.end - waiting.start > self.pace.step_max;
        let is_unusual = rhythm.has_stopped()
            || rhythm.is_broken() && self.stall.is_long()
            || self.has_hung_early(&waiting, commit);
        // Members that have returned to a stopped group have yet to show that they work.
        (is_unusual && has_work || self.stall.stop().is_some())
            .then_some(Symptom::NoCommits(waiting))
    }

    /// Returns whether a group whose commits have shown no interval has been silent for longer than consumers
    /// usually are. Most of what is `waiting` must be new, because the group was otherwise behind long before.
    fn has_hung_early(&self, waiting: &Range<i64>, commit: Commit) -> bool {
        let rhythm = &self.pace.rhythm;
        commit.initial_state == InitialState::Running
            && rhythm.silent_rounds > SILENT_ROUNDS_MAX
            && !rhythm.is_on_time()
            && waiting.end - self.first_end > self.first_end - waiting.start
    }

    /// Returns whether the group counts as reading this partition since the start of the watch.
    fn was_working(&self, commit: Commit) -> bool {
        let rhythm = &self.pace.rhythm;
        match commit.initial_state {
            // A group keeps the offsets of a topic that it no longer reads.
            InitialState::Running => rhythm.advances > 0 || self.caught_up_rounds > 0,
            InitialState::Empty => rhythm.is_steady(),
            InitialState::Absent => false,
        }
    }

    fn symptom_without_members(&self, waiting: Range<i64>, commit: Commit) -> Option<Symptom> {
        // Only its commits show that a group without members is reading.
        let may_be_pause =
            commit.initial_state == InitialState::Empty && !self.pace.rhythm.has_stopped();
        if !self.was_working(commit) || may_be_pause || commit.is_between_runs {
            return None;
        }
        if commit.was_joined {
            Some(Symptom::NoMembers(waiting))
        } else {
            Some(Symptom::NoCommits(waiting))
        }
    }

    /// Returns the jump once it looks like a reset. In a group that nobody has ever joined, a
    /// consumer would commit again, or would have reached records that were written during the watch.
    fn confirm_jump(&mut self, commit: Commit, is_final: bool) -> Option<OffsetChange> {
        let jump = self.jump.as_mut().filter(|jump| !jump.is_reported)?;
        let has_stayed =
            is_final || commit.round.number >= jump.round.number + SECOND_COMMIT_ROUNDS;
        jump.is_reported = commit.was_joined || has_stayed && jump.offsets.end <= self.first_end;
        if !jump.is_reported {
            return None;
        }
        let offsets = jump.offsets.clone();
        if commit.was_joined && !jump.round.is_late {
            Some(OffsetChange::MovedAhead(offsets))
        } else {
            Some(OffsetChange::MayHaveMovedAhead(offsets))
        }
    }

    fn consumers(&self, commit: Commit) -> ConsumerState {
        if !self.is_active(commit) {
            ConsumerState::Stopped
        } else if self.pace.is_behind {
            ConsumerState::Behind
        } else {
            ConsumerState::Unknown
        }
    }

    /// Returns whether the group has consumers, or may have.
    fn is_active(&self, commit: Commit) -> bool {
        commit.empty_since.is_none() || self.has_unjoined_consumers || self.has_unexplained_jump()
    }

    /// Returns whether the group has probably read the records that it has not committed yet. If
    /// there will be no later poll, it must have shown that by its commits.
    fn keeps_up(&self, commit: Commit, is_final: bool) -> bool {
        let rhythm = &self.pace.rhythm;
        if !self.is_active(commit) || self.pace.is_behind {
            return false;
        }
        if is_final {
            return rhythm.advances > 0 && rhythm.is_on_time();
        }
        rhythm.is_on_time() || rhythm.silent_rounds <= SILENT_ROUNDS_MAX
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
            consumers: self.consumers(commit),
        })
    }
}

impl Pace {
    fn advance(&mut self, last: Commit, commit: Commit) {
        // The high watermark of the previous commit was read before the group made the new commit,
        // so the group could have read every record below it.
        let known_end = last.log_end;
        self.is_behind = known_end.is_some_and(|end| commit.offset + MARKERS < end);
        self.step_max = self.step_max.max(commit.offset - last.offset);
        self.rhythm.advance();
        self.has_omitted_epoch |= !commit.has_leader_epoch;
    }

    /// Returns whether the group lags, or has paused.
    fn is_late(&self) -> bool {
        self.is_behind || self.rhythm.is_broken()
    }
}

/// Returns whether every poll from one commit to the other showed the group without members.
fn had_no_members(last: Commit, commit: Commit) -> bool {
    commit
        .empty_since
        .is_some_and(|round| round <= last.round.number)
}

/// Returns whether `offsets` are more than a transaction marker at the end of the log.
fn has_records(offsets: &Range<i64>, log_end: i64) -> bool {
    !offsets.is_empty() && offsets.start + MARKERS < log_end
}
