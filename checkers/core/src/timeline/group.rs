//! The consumer group of a run, as its coordinator described it.
//!
//! The harness asks the coordinator periodically, and records a description whenever it has changed. A
//! description is therefore in force until the next one, and a short-lived state can be missing.

use std::ops::RangeInclusive;

use super::recorded::Recorded;
use crate::history::pipeline::{Coordinator, GroupMember, GroupState};
use crate::history::{Moment, Op};

/// Who was in the group when, with which partitions, and which broker was its coordinator.
#[derive(Debug, Clone, Default)]
pub struct Group {
    states: Vec<Recorded<GroupState>>,
    coordinators: Vec<Recorded<Coordinator>>,
}

/// A member that one description lists and the next one does not. It left, or was evicted.
#[derive(Debug, Clone, Copy)]
pub struct Departure<'t> {
    /// The member, as it was last described.
    pub member: &'t GroupMember,
    /// The last description that lists it.
    pub before: &'t Recorded<GroupState>,
    /// When the next description was recorded.
    pub at: Moment,
}

impl Group {
    /// Iterates over the descriptions, in order of time.
    pub fn states(&self) -> std::slice::Iter<'_, Recorded<GroupState>> {
        self.states.iter()
    }

    /// Returns the description that was in force at `time_ns`.
    pub fn state_at(&self, time_ns: u64) -> Option<&Recorded<GroupState>> {
        self.states[..self.count_until(time_ns)].last()
    }

    /// Returns the last description before the event at `moment`.
    pub fn state_before(&self, moment: Moment) -> Option<&Recorded<GroupState>> {
        let count = self.states.partition_point(|state| state.at < moment);
        self.states[..count].last()
    }

    /// Returns the member to which `partition` was assigned at `time_ns`.
    pub fn owner(&self, partition: &str, time_ns: u64) -> Option<&GroupMember> {
        self.state_at(time_ns)?.holder(partition)
    }

    /// Returns whether any description lists a member.
    pub fn has_had_members(&self) -> bool {
        self.states().any(|state| !state.members.is_empty())
    }

    /// Returns whether the description changed in `period_ns`.
    pub fn has_changed_in(&self, period_ns: &RangeInclusive<u64>) -> bool {
        self.states()
            .any(|state| period_ns.contains(&state.at.time_ns))
    }

    /// Returns whether the group can have had no member at some time from `from_ns` to `to_ns`.
    ///
    /// A member that two consecutive descriptions list was in the group for all the time between them.
    pub fn may_have_been_empty(&self, from_ns: u64, to_ns: u64) -> bool {
        // The descriptions in the period, with the last one before it and the first one after it.
        let first = self.count_until(from_ns).saturating_sub(1);
        let end = self.states.len().min(self.count_until(to_ns) + 1);
        let states = self.states.get(first..end).unwrap_or_default();
        let shares_member = |pair: &[Recorded<GroupState>]| {
            let mut members = pair[0].members.iter();
            members.any(|member| pair[1].has_member(&member.id))
        };
        states.first().is_none_or(|state| state.members.is_empty())
            || !states.windows(2).all(shares_member)
    }

    /// Returns when the member with this id was first listed.
    pub fn first_listing(&self, member_id: &str) -> Option<Moment> {
        let state = self.states().find(|state| state.has_member(member_id))?;
        Some(state.at)
    }

    /// Returns when a new member was first listed after `since_ns` that can belong to `instance`. The
    /// instance of a member is not always known.
    pub fn joined_ns(&self, instance: &str, since_ns: u64) -> Option<u64> {
        let before = self.state_at(since_ns);
        let is_new = |member: &GroupMember| {
            let own_instance = member.instance.as_deref();
            own_instance.is_none_or(|name| name == instance)
                && before.is_none_or(|before| !before.has_member(&member.id))
        };
        let mut later = self.states[self.count_until(since_ns)..].iter();
        let joined = later.find(|state| state.members.iter().any(is_new))?;
        Some(joined.at.time_ns)
    }

    /// Iterates over the departures of members, in order of time.
    pub fn departures(&self) -> impl Iterator<Item = Departure<'_>> {
        let pairs = self.states().zip(self.states().skip(1));
        pairs.flat_map(|(before, after)| {
            let members = before.members.iter();
            let gone = members.filter(|member| !after.has_member(&member.id));
            gone.map(move |member| Departure {
                member,
                before,
                at: after.at,
            })
        })
    }

    /// Iterates over the coordinators of the group and of its transactional ids, in order of time. Each is
    /// recorded when the harness first finds it, and again whenever it has moved.
    pub fn coordinators(&self) -> std::slice::Iter<'_, Recorded<Coordinator>> {
        self.coordinators.iter()
    }

    /// Returns the last known coordinator of the group itself before the event at `moment`.
    pub fn coordinator_before(&self, moment: Moment) -> Option<&Recorded<Coordinator>> {
        self.coordinators()
            .rfind(|coordinator| !coordinator.transactional && coordinator.at < moment)
    }

    /// Counts the descriptions that were recorded by `time_ns`.
    fn count_until(&self, time_ns: u64) -> usize {
        self.states
            .partition_point(|state| state.at.time_ns <= time_ns)
    }

    pub(super) fn observe(&mut self, op: &Op) {
        self.states.extend(Recorded::from_op(op));
        self.coordinators.extend(Recorded::from_op(op));
    }
}
