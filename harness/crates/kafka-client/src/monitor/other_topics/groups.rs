//! The consumer groups, from the polls of all their coordinators.
//!
//! A group that no broker lists may only be waiting for a coordinator. Its offsets count as removed
//! once a coordinator responds without them.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::NameList;

use super::BASELINE_ROUNDS;
use super::poll::Poll;
use super::rhythm::tolerance;
use crate::messages::bulk::{GroupOffsets, ListedGroup};

/// For how many rounds to ask about a group that nobody lists. An ACL may have hidden it for good.
const UNLISTED_ROUNDS_MAX: usize = 20;

/// What a group was when the watch began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum InitialState {
    #[default]
    Absent,
    Empty,
    Running,
}

#[derive(Debug, Default)]
pub(super) struct Group {
    pub initial_state: InitialState,
    /// The broker that last listed it.
    pub coordinator: i32,
    /// The round since which every round has shown it without members.
    pub empty_since: Option<usize>,
    pub was_joined: bool,
    /// Whether it was running at the start, and has been listed without members since.
    has_stopped: bool,
    /// Whether it has had members again after that.
    was_restarted: bool,
    absences: Absences,
    /// Its offsets, if they were read in this round.
    pub offsets: Option<GroupOffsets>,
    /// Its members' partitions, if they were read in this round.
    pub assignment: Option<BTreeSet<String>>,
    /// Whether it had any offsets when they were last read. `None` if they never were.
    has_offsets: Option<bool>,
    unlisted_rounds: usize,
}

/// The past periods in which a group had no members. Their lengths are in rounds.
#[derive(Debug, Default)]
struct Absences {
    count: usize,
    total: usize,
    longest: usize,
}

/// Every group that has been listed.
#[derive(Debug, Default)]
pub(super) struct Groups {
    pub by_name: BTreeMap<String, Group>,
    /// Whether any broker has ever listed its groups.
    were_listed: bool,
}

impl Groups {
    /// Adds the polls of the round with this number, by broker id.
    pub fn add_round(&mut self, round: usize, polls: &BTreeMap<i32, Poll>) {
        for group in self.by_name.values_mut() {
            (group.offsets, group.assignment) = (None, None);
            group.unlisted_rounds += 1;
        }
        for (broker, poll) in polls {
            self.were_listed |= poll.groups.is_some();
            for (name, listed) in poll.groups.iter().flatten() {
                let group = self.by_name.entry(name.clone()).or_default();
                group.add_listing(*broker, *listed, round);
            }
        }
        for poll in polls.values() {
            for (name, offsets) in &poll.commits {
                if let Some(group) = self.by_name.get_mut(name) {
                    group.add_offsets(offsets);
                }
            }
            for (name, assignment) in &poll.assignments {
                if let Some(group) = self.by_name.get_mut(name) {
                    group.assignment = Some(assignment.clone());
                }
            }
        }
        for group in self.by_name.values_mut() {
            if group.unlisted_rounds > 0 {
                group.empty_since = None;
            }
        }
    }

    /// Returns the groups with offsets that `broker` coordinates, or may have taken over.
    pub fn known_to(&self, broker: i32) -> Vec<String> {
        let groups = self.by_name.iter().filter(|(_, group)| {
            let may_be_there = match group.unlisted_rounds {
                0 => group.coordinator == broker,
                rounds => rounds <= UNLISTED_ROUNDS_MAX,
            };
            may_be_there && group.has_offsets == Some(true)
        });
        groups.map(|(name, _)| name.clone()).collect()
    }

    /// Returns the broker that listed the group in the last round, if it had members.
    pub fn coordinator_if_active(&self, name: &str) -> Option<i32> {
        let group = self.by_name.get(name)?;
        let has_members = group.unlisted_rounds == 0 && group.empty_since.is_none();
        (has_members && group.was_joined).then_some(group.coordinator)
    }

    /// Returns whether this round has shown that the group has no offset in a partition.
    pub fn lacks_offset(&self, name: &str, topic: &str, index: i32) -> bool {
        let group = self.by_name.get(name);
        let Some(offsets) = group.and_then(|group| group.offsets.as_ref()) else {
            return false;
        };
        match offsets.get(topic).and_then(|offsets| offsets.get(&index)) {
            Some(committed) => committed.is_some_and(|committed| committed.offset < 0),
            None => true,
        }
    }

    /// Returns the number of groups whose offsets have been read, unless no broker listed any.
    pub fn read_count(&self) -> Option<u64> {
        let groups = self.by_name.values();
        let read = groups.filter(|group| group.has_offsets.is_some());
        self.were_listed.then(|| read.count() as u64)
    }

    /// Returns the groups that have lost all of their members, and got new ones.
    pub fn restarted(&self) -> NameList {
        let restarted = self.by_name.iter().filter(|(_, group)| group.was_restarted);
        restarted.map(|(name, _)| name).collect()
    }

    /// Returns the groups whose offsets have never been read, or that no coordinator reports any more.
    pub fn unread(&self) -> NameList {
        let groups = self.by_name.iter();
        let unread = groups.filter(|(_, group)| match group.has_offsets {
            None => true,
            Some(had_offsets) => had_offsets && group.unlisted_rounds > 0,
        });
        unread.map(|(name, _)| name).collect()
    }
}

impl Group {
    /// Returns whether, in the round with this number, it is a job that is between two runs. Its members have
    /// then come back several times, have mostly been away, and are not overdue.
    pub fn is_between_runs(&self, round: usize) -> bool {
        let Some(since) = self.empty_since else {
            return false;
        };
        let Absences {
            count,
            total,
            longest,
        } = self.absences;
        count >= 2 && 2 * total + BASELINE_ROUNDS > since && round - since <= tolerance(longest)
    }

    fn add_listing(&mut self, broker: i32, listed: ListedGroup, round: usize) {
        if let Some(since) = self.empty_since
            && !listed.is_empty
            && round > since
        {
            let absences = &mut self.absences;
            absences.count += 1;
            absences.total += round - since;
            absences.longest = absences.longest.max(round - since);
        }
        // A deposed coordinator may list the group too. As long as either listing has members,
        // `empty_since` is reset in every round.
        self.empty_since = listed.is_empty.then(|| self.empty_since.unwrap_or(round));
        (self.coordinator, self.unlisted_rounds) = (broker, 0);
        self.was_joined = listed.was_joined;
        if round <= BASELINE_ROUNDS {
            let state = if listed.is_empty {
                InitialState::Empty
            } else {
                InitialState::Running
            };
            self.initial_state = self.initial_state.max(state);
        }
        self.was_restarted |= self.has_stopped && !listed.is_empty;
        self.has_stopped |= listed.is_empty && self.initial_state == InitialState::Running;
    }

    fn add_offsets(&mut self, offsets: &GroupOffsets) {
        let known = self.offsets.get_or_insert_default();
        for (topic, partitions) in offsets {
            let known = known.entry(topic.clone()).or_default();
            for (index, committed) in partitions {
                // A deposed coordinator may also respond, with an older offset.
                let highest = known.entry(*index).or_default();
                *highest = (*highest).max(*committed);
            }
        }
        self.has_offsets = Some(!known.is_empty());
    }
}
