//! What is known about one partition, and how a new poll compares with that.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::{
    GroupBacklog, Leadership, OffsetChange, ShortLog, TopicConfig, UncheckedReason, WatchedChange,
    Watermark,
};
use plimsoll_engine::session::key;

use super::Round;
use super::groups::{Group, Groups};
use super::new_partition::AwaitedGroup;
use super::outage::Availability;
use super::poll::Reading;
use super::progress::{Commit, Progress};
use super::record_age::RecordAges;
use crate::messages::bulk::CommittedOffset;

/// One partition of a topic with one id.
#[derive(Debug, Default)]
pub(super) struct Partition {
    /// The states since the epoch of `watermark`, by leader epoch.
    epochs: BTreeMap<i32, Leadership>,
    last_leader: Option<i32>,
    /// The assigned replicas that some round has found in sync.
    once_in_sync: Vec<i32>,
    /// The replicas that were assigned in the first round.
    first_replicas: Vec<i32>,
    pub was_reassigned: bool,
    /// The highest committed offset that is known to be in the log.
    pub watermark: Option<Watermark>,
    /// The value of `watermark` before this round. The brokers are polled concurrently, so only
    /// readings of different rounds have a known order.
    pub earlier_watermark: Option<Watermark>,
    /// The epoch in which a high watermark was last read.
    read_epoch: Option<i32>,
    /// The epoch at the start of the watch, if no offsets of that epoch have been read.
    unread_epoch: Option<i32>,
    /// The log start offset from before the topic's settings were changed to retain fewer records.
    /// It is cleared when the log start offset rises above it.
    pub kept_from: Option<i64>,
    pub groups: BTreeMap<String, Progress>,
    /// The groups that read the topic before it had this partition, and have no offset in it yet.
    pub awaited_groups: BTreeMap<String, AwaitedGroup>,
    availability: Availability,
    ages: RecordAges,
    /// The greatest age that the last record below the log start can have had when it was removed.
    removal_age_ns_max: Option<u64>,
    /// Whether the final check of the log is outstanding.
    pub is_due: bool,
    pub elections: u64,
    pub unconfirmed_elections: u64,
}

impl Partition {
    pub fn newest(&self) -> Option<&Leadership> {
        self.epochs.values().next_back()
    }

    /// Adds the metadata that `broker` has, which may be stale. Returns an unclean election.
    pub fn observe(&mut self, broker: i32, state: Leadership) -> Option<WatchedChange> {
        if let Some(known) = self.epochs.get_mut(&state.epoch) {
            // The ISR changes within an epoch, and only the leader's view cannot go back in time.
            if state.leader == Some(broker) || known.elr.is_none() && state.elr.is_some() {
                *known = state;
            }
            return None;
        }
        let is_newest = self
            .newest()
            .is_none_or(|newest| newest.epoch < state.epoch);
        let change = if is_newest { self.elect(&state) } else { None };
        self.epochs.insert(state.epoch, state);
        change
    }

    fn elect(&mut self, after: &Leadership) -> Option<WatchedChange> {
        let leader = after.leader?;
        // Reelecting the previous leader is not an unclean election: it has the longest log, unless
        // its disk lost data.
        if self.last_leader.replace(leader) == Some(leader) {
            return None;
        }
        let before = self.newest()?.clone();
        let was_eligible = before.was_eligible(after);
        self.elections += 1;
        self.unconfirmed_elections += u64::from(was_eligible.is_none());
        (was_eligible == Some(false)).then(|| WatchedChange::Election {
            before,
            after: after.clone(),
        })
    }

    /// Adds the offsets that `leader` has reported, and returns what they contradict.
    pub fn read(&mut self, leader: i32, reading: &Reading, round: Round) -> Vec<WatchedChange> {
        let mut changes = Vec::new();
        let Some(mut watermark) = self.verify(leader, reading, &mut changes) else {
            return changes;
        };
        let epoch = reading.target.epoch;
        if let Some(offset) = reading.high_watermark {
            // The first high watermark that is read in an epoch is at or above the epoch's start
            // offset. Any later rise in the same epoch therefore covers records of that epoch.
            let before = self.read_epoch.replace(epoch);
            if offset > watermark.high_watermark && before == Some(epoch) {
                watermark.record_epoch = Some(epoch);
            }
            watermark.high_watermark = watermark.high_watermark.max(offset);
        }
        if let Some(start) = reading.log_start
            && reading.log_start > watermark.log_start
        {
            self.removal_age_ns_max = self.ages.age_ns_max(start - 1, round.end_ns);
        }
        if let Some(offset) = reading.high_watermark {
            self.ages.observe(offset, round.start_ns);
        }
        (watermark.epoch, watermark.log_start) = (epoch, reading.log_start);
        self.watermark = Some(watermark);
        self.epochs.retain(|known, _| *known >= epoch);
        // A deposed leader keeps serving its old offsets.
        if self.newest().is_some_and(|newest| newest.epoch == epoch) {
            self.is_due = false;
            if reading.high_watermark.is_some() {
                for (group, progress) in &mut self.groups {
                    let placed = progress.place(watermark, reading.stable_offset, round);
                    let placed = placed.into_iter();
                    changes.extend(placed.map(|change| of_group(group, change)));
                }
            }
        }
        changes
    }

    /// Returns the earlier offsets that the leader still has, or `None` if the reading cannot be
    /// compared with them.
    fn verify(
        &mut self,
        leader: i32,
        reading: &Reading,
        changes: &mut Vec<WatchedChange>,
    ) -> Option<Watermark> {
        let epoch = reading.target.epoch;
        let Some(earlier) = self.watermark else {
            let high_watermark = reading.high_watermark?;
            self.unread_epoch.take_if(|unread| *unread == epoch);
            return Some(Watermark {
                epoch,
                log_start: None,
                high_watermark,
                record_epoch: None,
            });
        };
        if epoch == earlier.epoch && reading.high_watermark >= Some(earlier.high_watermark) {
            return Some(earlier);
        }
        let (_, asked_epoch) = reading.target.earlier?;
        if asked_epoch != earlier.epoch {
            return None;
        }
        let (last_epoch, epoch_end) = reading.epoch_end?;
        let mut kept = earlier;
        if earlier.is_missing_from(last_epoch, epoch_end) {
            let mut epochs = Vec::from_iter(self.epochs.values().cloned());
            epochs.retain(|state| (earlier.epoch..=epoch).contains(&state.epoch));
            changes.push(WatchedChange::ShortLog(ShortLog {
                earlier,
                leader,
                epoch_end,
                last_epoch,
                epochs,
                commits: self.truncate_commits(epoch_end),
            }));
            kept.high_watermark = epoch_end.min(earlier.high_watermark);
            kept.record_epoch = None;
        }
        if epoch > earlier.epoch && reading.high_watermark > Some(epoch_end) {
            kept.record_epoch = Some(earlier.epoch + 1);
        }
        Some(kept)
    }

    /// Notes that the first offsets should have been read by now.
    pub fn end_baseline(&mut self) {
        if self.watermark.is_none() {
            self.unread_epoch = self.newest().map(|newest| newest.epoch);
        }
    }

    fn truncate_commits(&mut self, end: i64) -> BTreeMap<String, i64> {
        let groups = self.groups.iter_mut();
        groups
            .filter_map(|(group, progress)| Some((group.clone(), progress.truncate(end)?)))
            .collect()
    }

    /// Adds an offset that was read in this round, after the round's readings.
    pub fn add_commit(
        &mut self,
        (name, group): (&str, &Group),
        committed: CommittedOffset,
        was_always_compacted: bool,
        round: Round,
    ) -> Option<WatchedChange> {
        let mut log_start = self.earlier_watermark.and_then(|log| log.log_start);
        let mut newest_start = self.watermark.and_then(|log| log.log_start);
        if was_always_compacted {
            // Compaction removes only records that later ones have replaced, so a group whose
            // offset is below the log start has missed nothing.
            log_start = log_start.map(|start| start.min(committed.offset));
            newest_start = None;
        }
        let commit = Commit {
            offset: committed.offset,
            has_leader_epoch: committed.has_leader_epoch,
            round,
            empty_since: group.empty_since,
            is_between_runs: group.is_between_runs(round.number),
            was_joined: group.was_joined,
            initial_state: group.initial_state,
            log_start,
            log_end: self.earlier_watermark.map(|log| log.high_watermark),
        };
        let progress = self.groups.entry(name.to_owned()).or_default();
        let (offsets, consumers) = progress.add(commit, newest_start)?;
        let change = OffsetChange::Overtaken {
            offsets,
            consumers,
            age_ns_max: self.removal_age_ns_max,
        };
        Some(of_group(name, change))
    }

    /// Returns where an awaited `group` has started, given its first offset. See [`AwaitedGroup::start`].
    pub fn start_group(
        &mut self,
        group: &str,
        first: CommittedOffset,
        commits_epochs: bool,
    ) -> Option<WatchedChange> {
        let awaited = self.awaited_groups.remove(group)?;
        let start = awaited.start(first, self.watermark, commits_epochs)?;
        Some(of_group(group, OffsetChange::NewPartition(start)))
    }

    /// Notes the groups whose coordinator has responded without an offset for this partition.
    pub fn note_missing_commits(&mut self, topic: &str, index: i32, groups: &Groups, round: Round) {
        let ends = self.last_two_ends();
        for (name, progress) in &mut self.groups {
            if groups.lacks_offset(name, topic, index) {
                progress.is_missing = true;
            }
            if groups.coordinator_if_active(name).is_none() {
                progress.note_absence(ends, round);
            }
        }
    }

    /// Returns the high watermarks of the round before and of this one.
    fn last_two_ends(&self) -> (i64, i64) {
        let end = |log: Option<Watermark>| log.map_or(0, |log| log.high_watermark);
        (end(self.earlier_watermark), end(self.watermark))
    }

    /// Returns the high watermark, unless it is unknown or an outage keeps it from rising.
    pub fn writable_end(&self) -> Option<i64> {
        if self.availability.is_blocked() {
            return None;
        }
        Some(self.watermark?.high_watermark)
    }

    /// Returns the awaited groups that have just been found to be late for this partition.
    pub fn review_assignments(
        &mut self,
        topic: &str,
        index: i32,
        groups: &Groups,
    ) -> Vec<WatchedChange> {
        let ends = self.last_two_ends();
        let mut changes = Vec::new();
        for (name, awaited) in &mut self.awaited_groups {
            if let Some(group) = groups.by_name.get(name)
                && let Some(start) = awaited.observe(group, &key(topic, index), ends)
            {
                changes.push(of_group(name, OffsetChange::NewPartition(start)));
            }
        }
        changes
    }

    /// Returns the start or the end of an outage. `responding` are the brokers of this round.
    pub fn review_availability(
        &mut self,
        config: &TopicConfig,
        responding: &BTreeSet<i32>,
        round: Round,
    ) -> Option<WatchedChange> {
        let state = self.epochs.values().next_back()?;
        self.availability.observe(state, config, responding, round)
    }

    /// Notes which replicas are assigned and in sync after this round.
    pub fn review_replicas(&mut self) {
        let Some(state) = self.epochs.values().next_back() else {
            return;
        };
        if self.first_replicas.is_empty() {
            self.first_replicas.clone_from(&state.replicas);
        }
        self.was_reassigned |= self.first_replicas != state.replicas;
        let is_behind = |id: &i32| state.replicas.contains(id) && !state.isr.contains(id);
        self.once_in_sync.retain(is_behind);
        self.once_in_sync.extend(&state.isr);
    }

    /// Iterates over the replicas that have been in sync, and no longer are.
    pub fn out_of_sync(&self) -> impl Iterator<Item = i32> {
        let isr = self.newest().map_or(&[][..], |state| &state.isr);
        self.once_in_sync
            .iter()
            .copied()
            .filter(move |id| !isr.contains(id))
    }

    /// Returns what was still open at the end of the watch.
    pub fn finish(&mut self) -> Vec<WatchedChange> {
        let mut changes = Vec::from_iter(self.availability.interrupt());
        for (group, mut awaited) in std::mem::take(&mut self.awaited_groups) {
            if let Some(start) = awaited.report() {
                changes.push(of_group(&group, OffsetChange::NewPartition(start)));
            }
        }
        changes
    }

    /// Returns the first rise of the log start offset since the topic had the `earlier` settings.
    pub fn take_expired(&mut self, earlier: &TopicConfig) -> Option<WatchedChange> {
        let start = self.watermark?.log_start?;
        let kept_from = self.kept_from.take_if(|kept_from| *kept_from < start)?;
        Some(WatchedChange::Expired {
            offsets: kept_from..start,
            earlier: earlier.clone(),
            has_groups: self.has_groups(),
        })
    }

    /// Returns whether the log start offset rose in the last round, and is above the offset of a group.
    pub fn has_passed_a_group(&self) -> bool {
        let start = |log: Option<Watermark>| log?.log_start;
        let (Some(earlier), Some(start)) = (start(self.earlier_watermark), start(self.watermark))
        else {
            return false;
        };
        start > earlier
            && self
                .groups
                .values()
                .any(|progress| progress.is_before(start))
    }

    /// Returns whether any group has an offset that is, or was, in the log.
    pub fn has_groups(&self) -> bool {
        self.groups.values().any(Progress::is_followed)
    }

    /// Returns whether the next round may find a group stalled. If it `is_final`, that takes less time.
    pub fn has_stall(&self, is_final: bool) -> bool {
        self.groups
            .values()
            .any(|progress| progress.may_stall(is_final))
    }

    /// Returns the number of offsets in the log, or 0 if that is not known.
    pub fn records(&self) -> u64 {
        let count = self
            .watermark
            .and_then(|log| u64::try_from(log.high_watermark - log.log_start?).ok());
        count.unwrap_or(0)
    }

    /// Iterates over the groups that are behind.
    pub fn backlogs(&self) -> impl Iterator<Item = (&String, GroupBacklog)> {
        let watermark = self.watermark;
        let groups = self.groups.iter();
        groups.filter_map(move |(group, progress)| Some((group, progress.backlog(watermark?)?)))
    }

    /// Says why the log has not been checked, if it has not.
    pub fn unchecked_reason(&self) -> Option<UncheckedReason> {
        if !self.is_due {
            return self.unread_epoch.map(|_| UncheckedReason::NoBaseline);
        }
        let state = self.newest()?;
        Some(if state.epoch < 0 {
            UncheckedReason::NoEpochs
        } else if state.leader.is_none() {
            UncheckedReason::NoLeader
        } else {
            UncheckedReason::NoOffsets
        })
    }
}

fn of_group(group: &str, change: OffsetChange) -> WatchedChange {
    WatchedChange::Group {
        group: group.to_owned(),
        change,
    }
}
