//! What is known about one partition, and how a new poll compares with that.

use std::collections::BTreeMap;

use plimsoll_checkers::history::events::{
    Leadership, LogBound, PartitionChange, ShortLog, UncheckedReason, Watermark,
};

use super::poll::Reading;

/// One partition of a topic with one id.
#[derive(Debug, Default)]
pub(super) struct Partition {
    /// The states since the epoch of `watermark`, by leader epoch.
    epochs: BTreeMap<i32, Leadership>,
    last_leader: Option<i32>,
    /// The highest committed offset that is known to be in the log.
    pub watermark: Option<Watermark>,
    /// The epoch in which a high watermark was last read.
    read_epoch: Option<i32>,
    /// The epoch at the start of the watch, if no offsets of that epoch have been read.
    unread_epoch: Option<i32>,
    groups: BTreeMap<String, Progress>,
    /// Whether the final check of the log is outstanding.
    pub is_due: bool,
    pub elections: u64,
    pub unconfirmed_elections: u64,
}

/// A committed offset, which is compared with an earlier log start offset and a later high
/// watermark. In any other order, a busy group would seem to be outside the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Commit {
    pub offset: i64,
    /// The log start offset from before the commit was read.
    pub log_start: Option<i64>,
}

/// One group's progress in a partition.
#[derive(Debug, Default)]
struct Progress {
    /// A commit that awaits the next high watermark.
    unplaced: Option<Commit>,
    /// The last offset, if it was in the log.
    in_log: Option<i64>,
    /// Whether the first offset was outside the log.
    is_stale: Option<bool>,
    /// Whether the group has been reported. A slow one can fall out of the log in every round.
    is_reported: bool,
}

impl Partition {
    fn newest(&self) -> Option<&Leadership> {
        self.epochs.values().next_back()
    }

    /// Adds the metadata that `broker` has, which may be stale. Returns an unclean election.
    pub fn observe(&mut self, broker: i32, state: Leadership) -> Option<PartitionChange> {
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

    fn elect(&mut self, after: &Leadership) -> Option<PartitionChange> {
        let leader = after.leader?;
        // A leader that returns has the longest log, unless its disk lost data.
        if self.last_leader.replace(leader) == Some(leader) {
            return None;
        }
        let before = self.newest()?.clone();
        let was_eligible = before.was_eligible(after);
        self.elections += 1;
        self.unconfirmed_elections += u64::from(was_eligible.is_none());
        (was_eligible == Some(false)).then(|| PartitionChange::Election {
            before,
            after: after.clone(),
        })
    }

    /// Adds a commit, which must have been read before the offsets of any later [`Self::read`].
    pub fn add_commit(&mut self, group: &str, commit: Commit) {
        let progress = self.groups.entry(group.to_owned()).or_default();
        // A deposed coordinator may also respond, with an older offset.
        progress.unplaced = progress.unplaced.max(Some(commit));
    }

    /// Adds the offsets that `leader` has reported, and returns what they contradict.
    pub fn read(&mut self, leader: i32, reading: &Reading) -> Vec<PartitionChange> {
        let mut changes = Vec::new();
        let Some(mut watermark) = self.verify(leader, reading, &mut changes) else {
            return changes;
        };
        let epoch = reading.target.epoch;
        if let Some(offset) = reading.high_watermark {
            // The first high watermark of an epoch is at least its start, so a rise is its own records.
            let before = self.read_epoch.replace(epoch);
            if offset > watermark.high_watermark && before == Some(epoch) {
                watermark.record_epoch = Some(epoch);
            }
            watermark.high_watermark = watermark.high_watermark.max(offset);
        }
        (watermark.epoch, watermark.log_start) = (epoch, reading.log_start);
        self.watermark = Some(watermark);
        self.epochs.retain(|known, _| *known >= epoch);
        // A deposed leader keeps serving its old offsets.
        if self.newest().is_some_and(|newest| newest.epoch == epoch) {
            self.is_due = false;
            if reading.high_watermark.is_some() {
                changes.extend(self.place_commits(watermark));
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
        changes: &mut Vec<PartitionChange>,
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
            changes.push(PartitionChange::ShortLog(ShortLog {
                earlier,
                leader,
                epoch_end,
                last_epoch,
                epochs,
            }));
            changes.extend(self.truncate_commits(epoch_end));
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

    fn truncate_commits(&mut self, end: i64) -> Vec<PartitionChange> {
        let changes = self.groups.iter_mut().filter_map(|(group, progress)| {
            Some(PartitionChange::Commit {
                offset: progress.in_log.take_if(|offset| *offset > end)?,
                group: group.clone(),
                bound: LogBound::Truncation(end),
            })
        });
        changes.collect()
    }

    fn place_commits(&mut self, log: Watermark) -> Vec<PartitionChange> {
        let changes = self.groups.iter_mut().filter_map(|(group, progress)| {
            let (offset, bound) = progress.place(log)?;
            Some(PartitionChange::Commit {
                group: group.clone(),
                offset,
                bound,
            })
        });
        changes.collect()
    }

    /// Returns the groups whose first offset was outside the log.
    pub fn stale_groups(&self) -> impl Iterator<Item = &String> {
        let groups = self.groups.iter();
        groups
            .filter(|(_, progress)| progress.is_stale == Some(true))
            .map(|(group, _)| group)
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

impl Progress {
    /// Compares the last offset with `log`. Returns it if it has left the log.
    fn place(&mut self, log: Watermark) -> Option<(i64, LogBound)> {
        let Commit { offset, log_start } = self.unplaced.take()?;
        let start = log_start.into_iter().chain(log.log_start).min()?;
        let bound = if offset > log.high_watermark {
            LogBound::End(log.high_watermark)
        } else if offset < start {
            LogBound::Start(log_start?)
        } else {
            self.in_log = Some(offset);
            self.is_stale.get_or_insert(false);
            return None;
        };
        self.is_stale.get_or_insert(true);
        self.in_log.take()?;
        let was_reported = std::mem::replace(&mut self.is_reported, true);
        (!was_reported).then_some((offset, bound))
    }
}
