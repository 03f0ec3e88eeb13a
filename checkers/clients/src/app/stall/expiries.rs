//! Follows the members that drop out of a group while it commits nothing.
//!
//! The checker replays a history through it. A run feeds it the same observations as it makes them,
//! and so can end as soon as the checker has what it needs.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::pipeline::{GroupMember, GroupState, Offsets};
use plimsoll_checkers_core::history::request_log::Request;

use crate::time::ms_to_ns;

/// Without a request log, the timeouts are taken to lie between KafkaJS's session timeout and the usual
/// `max.poll.interval.ms`.
const SHORTEST_DEFAULT_MS: u32 = 30_000;
const LONGEST_DEFAULT_MS: u32 = 300_000;

/// The members of a group that have timed out since its last commit.
#[derive(Debug, Default)]
pub struct Expiries {
    /// The shortest and the longest timeout with which a consumer has joined.
    timeouts_ms: Option<(u32, u32)>,
    committed: Offsets,
    /// The members that have had partitions, by id.
    owners: BTreeMap<String, Owner>,
    expired: Vec<Expiry>,
}

#[derive(Debug)]
struct Owner {
    member: GroupMember,
    /// When it got its first partitions, or the group last committed.
    since_ns: u64,
    /// Whether an instance has exited meanwhile, which may have been its own.
    may_be_dead: bool,
}

/// A member that held partitions for about as long as one of its timeouts, and then was gone.
#[derive(Debug)]
pub(super) struct Expiry {
    pub member: GroupMember,
    pub since_ns: u64,
    pub time_ns: u64,
}

impl Expiries {
    /// Notes the timeouts in `request`, if it has any.
    pub fn observe_request(&mut self, request: &Request) {
        let fields = &request.fields;
        let timeouts = [fields.session_timeout_ms, fields.rebalance_timeout_ms];
        for ms in timeouts.into_iter().flatten() {
            let (shortest, longest) = self.timeouts_ms.unwrap_or((ms, ms));
            self.timeouts_ms = Some((shortest.min(ms), longest.max(ms)));
        }
    }

    /// Notes the committed `offsets` of the group. Any progress starts the count again.
    pub fn observe_commits(&mut self, offsets: &Offsets, now_ns: u64) {
        let mut has_moved = false;
        for (partition, &offset) in offsets {
            let previous = self.committed.insert(partition.clone(), offset);
            has_moved |= offset > previous.unwrap_or(0).max(0);
        }
        if has_moved {
            self.expired.clear();
            for owner in self.owners.values_mut() {
                owner.since_ns = now_ns;
            }
        }
    }

    /// Notes that an instance has exited.
    pub fn observe_exit(&mut self) {
        for owner in self.owners.values_mut() {
            owner.may_be_dead = true;
        }
    }

    /// Notes the members of the group.
    pub fn observe_group(&mut self, state: &GroupState, now_ns: u64) {
        let shortest_ms = self.timeouts_ms.map_or(SHORTEST_DEFAULT_MS, |(ms, _)| ms);
        for (id, owner) in std::mem::take(&mut self.owners) {
            let held_ns = now_ns.saturating_sub(owner.since_ns);
            if state.has_member(&id) {
                self.owners.insert(id, owner);
            } else if !owner.may_be_dead && is_about_timeout(held_ns, shortest_ms) {
                self.expired.push(Expiry {
                    member: owner.member,
                    since_ns: owner.since_ns,
                    time_ns: now_ns,
                });
            }
        }
        // A classic group reports no partitions while it rebalances.
        for member in &state.members {
            if !member.partitions.is_empty() {
                let owner = self.owners.entry(member.id.clone()).or_insert(Owner {
                    member: GroupMember::default(),
                    since_ns: now_ns,
                    may_be_dead: false,
                });
                owner.member.clone_from(member);
            }
        }
    }

    /// Returns whether a member has timed out since `calm_ns`, and then one that took its place.
    pub fn is_livelock(&self, calm_ns: u64) -> bool {
        self.livelock(calm_ns).is_some()
    }

    /// Returns the expiries of a member after `calm_ns` and of one that took its place. One expiry is no
    /// livelock, because a consumer that remembers its work is faster the second time.
    pub(super) fn livelock(&self, calm_ns: u64) -> Option<(&Expiry, &Expiry)> {
        let mut expired = self.expired.iter();
        let first = expired.find(|expiry| expiry.time_ns >= calm_ns)?;
        let second = expired.find(|expiry| expiry.since_ns >= first.time_ns)?;
        Some((first, second))
    }

    /// Returns the time after which a batch has outlasted every timeout of its consumer.
    pub fn batch_limit_ns(&self) -> u64 {
        let longest_ms = self.timeouts_ms.map_or(LONGEST_DEFAULT_MS, |(_, ms)| ms);
        // A static member that stops polling is removed only after a further session timeout.
        ms_to_ns(longest_ms.into()) * 5 / 4
    }

    /// Returns whether a member has kept its partitions for [`Self::batch_limit_ns`] without a commit.
    pub fn has_outlasted_timeouts(&self, now_ns: u64) -> bool {
        self.owners.values().any(|owner| {
            let held_ns = now_ns.saturating_sub(owner.since_ns);
            !owner.may_be_dead && held_ns >= self.batch_limit_ns()
        })
    }
}

/// Returns whether a timeout can have ended a period of `duration_ns`. Its timer starts a little before
/// the period is observed to begin.
pub(in crate::app) fn is_about_timeout(duration_ns: u64, timeout_ms: u32) -> bool {
    duration_ns >= ms_to_ns(timeout_ms.into()) / 4 * 3
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::SECOND_NS;

    /// Plays a `script` of events that are 10 s apart. A word other than `commit`, `exit` and `wait`
    /// lists the members of the group. The timeouts are 10 s and 20 s.
    fn play(script: &str) -> (Expiries, u64) {
        let mut expiries = Expiries::default();
        let mut join = Request::default();
        join.fields.session_timeout_ms = Some(10_000);
        join.fields.rebalance_timeout_ms = Some(20_000);
        expiries.observe_request(&join);
        let mut now_ns = 0;
        for (word, offset) in script.split(' ').zip(1..) {
            now_ns += 10 * SECOND_NS;
            let member = |id: char| GroupMember {
                id: id.to_string(),
                instance: None,
                partitions: vec!["input-0".to_owned()],
            };
            let state = GroupState {
                members: word.chars().filter(|id| *id != '-').map(member).collect(),
                ..GroupState::default()
            };
            let offsets = Offsets::from([("input-0".to_owned(), offset)]);
            match word {
                "commit" => expiries.observe_commits(&offsets, now_ns),
                "exit" => expiries.observe_exit(),
                "wait" => {}
                _ => expiries.observe_group(&state, now_ns),
            }
        }
        (expiries, now_ns)
    }

    #[test]
    fn a_livelock_takes_two_timeouts_in_a_row_without_a_commit() {
        for (script, expected) in [
            ("a - b -", true),
            ("a b -", true),
            ("a - a -", true),
            ("a - exit b -", true),
            ("a - b", false),
            ("ab -", false),
            ("a - b commit -", false),
            ("a exit - b exit -", false),
        ] {
            assert_eq!(play(script).0.is_livelock(0), expected, "{script}");
        }
        assert!(!play("a - b -").0.is_livelock(21 * SECOND_NS));
    }

    #[test]
    fn a_batch_is_safe_once_its_member_has_outlasted_the_longer_timeout() {
        for (script, expected) in [
            ("a wait wait wait", true),
            ("a wait wait", false),
            ("a wait b wait", false),
            ("a exit wait wait", false),
        ] {
            let (expiries, now_ns) = play(script);
            assert_eq!(
                expiries.has_outlasted_timeouts(now_ns),
                expected,
                "{script}"
            );
        }
    }
}
