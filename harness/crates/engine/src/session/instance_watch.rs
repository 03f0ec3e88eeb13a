//! Follows a consumer group for the two conditions that time a fault on one of its instances.
//!
//! `working` lets the fault start once the instances have been working for a while. `takeover` keeps it
//! active until the group has rebalanced, so it outlasts a session timeout that the harness does not
//! know. Both give up on a group that never gets there, and then hold. They do so after 60 s, and
//! `working` waits at most 10 s more for a commit.

use std::collections::BTreeSet;

use super::MS;
use super::group::GroupTracker;

/// A stable group that commits rarely or never counts as working after this long.
const STABLE_NS: u64 = 10_000 * MS;
/// The longest wait for a rebalance. The default `session.timeout.ms` is 45 s (KIP-735).
const REBALANCE_NS_MAX: u64 = 60_000 * MS;
/// How long the new owners work before the takeover is complete.
const TAKEOVER_NS: u64 = 1_000 * MS;

/// What one waiting step has seen of the group.
#[derive(Debug, Default)]
pub(super) struct InstanceWatch {
    /// When the step began.
    since_ns: u64,
    /// Since when the instances have been working without a break.
    working_since_ns: Option<u64>,
    /// Whether the last fault was active when the step began.
    has_fault: bool,
    /// Present if that fault causes a rebalance.
    membership: Option<Membership>,
}

/// The group members of an instance when a fault hit it.
#[derive(Debug)]
struct Membership {
    instance: String,
    members: BTreeSet<String>,
}

impl InstanceWatch {
    /// Starts watching. `fault_targets` are those of the last fault, if it is active.
    pub fn new(group: &GroupTracker, fault_targets: Option<&[String]>, now_ns: u64) -> Self {
        let instance = fault_targets.and_then(<[String]>::first);
        Self {
            since_ns: now_ns,
            working_since_ns: None,
            has_fault: fault_targets.is_some(),
            membership: instance.and_then(|instance| Membership::about_to_change(group, instance)),
        }
    }

    /// Notes whether the instances are working now.
    pub fn observe_work(&mut self, group: &GroupTracker, now_ns: u64) {
        // An application shows its work even if it does not commit.
        let is_stable = group.application.is_none()
            && !group.report.is_rebalancing
            && now_ns >= group.disturbed_ns + STABLE_NS;
        let is_active = is_stable || !group.working().is_empty();
        let is_working = is_active && group.lagging(group.disturbed_ns).is_none();
        if is_working || self.has_given_up(now_ns) {
            self.working_since_ns.get_or_insert(now_ns);
        } else {
            self.working_since_ns = None;
        }
    }

    /// Returns whether the instances have worked for `for_ms`, and then committed if that is awaited.
    pub fn has_worked(
        &self,
        group: &GroupTracker,
        for_ms: u64,
        awaits_commit: bool,
        now_ns: u64,
    ) -> bool {
        let Some(due_ns) = self.due_ns(for_ms).filter(|due_ns| *due_ns <= now_ns) else {
            return false;
        };
        let expects_commit =
            awaits_commit && group.committed_since(0).is_some() && now_ns < due_ns + STABLE_NS;
        !expects_commit || group.committed_since(due_ns).is_some()
    }

    /// Returns an instance that has committed after working for `for_ms`, if one is known.
    pub fn committer<'g>(&self, group: &'g GroupTracker, for_ms: u64) -> Option<&'g str> {
        group.owner(group.committed_since(self.due_ns(for_ms)?)?)
    }

    /// Returns whether the fault has lasted `at_least_ms`, and its rebalance is over.
    pub fn is_taken_over(&self, group: &GroupTracker, at_least_ms: u64, now_ns: u64) -> bool {
        if !self.has_fault {
            return true;
        }
        if (now_ns - self.since_ns) / MS < at_least_ms {
            return false;
        }
        let Some(Membership { instance, members }) = &self.membership else {
            return true;
        };
        let has_rebalanced = member_ids(group, instance) != *members
            && !group.report.is_rebalancing
            && now_ns >= group.disturbed_ns + TAKEOVER_NS
            && group.lagging(group.disturbed_ns).is_none();
        has_rebalanced || self.has_given_up(now_ns)
    }

    fn due_ns(&self, for_ms: u64) -> Option<u64> {
        Some(
            self.working_since_ns?
                .saturating_add(for_ms.saturating_mul(MS)),
        )
    }

    fn has_given_up(&self, now_ns: u64) -> bool {
        now_ns >= self.since_ns + REBALANCE_NS_MAX
    }
}

impl Membership {
    /// Returns `None` if no rebalance will come, because a silenced instance is not a member.
    fn about_to_change(group: &GroupTracker, instance: &str) -> Option<Self> {
        let members = member_ids(group, instance);
        let is_spare = group.instances().iter().all(|regular| regular != instance);
        let is_joining = is_spare && !group.report.members.is_empty();
        (is_joining || !members.is_empty()).then(|| Self {
            instance: instance.to_owned(),
            members,
        })
    }
}

fn member_ids(group: &GroupTracker, instance: &str) -> BTreeSet<String> {
    group
        .members_of(instance)
        .map(|member| member.id.clone())
        .collect()
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::history::pipeline::GroupMember;

    use super::*;
    use crate::session::{GroupReport, InstanceEvent};

    const SECOND: u64 = 1_000 * MS;

    fn setup() -> (InstanceWatch, GroupTracker) {
        let mut group = GroupTracker::default();
        for instance in ["app-1", "app-2"].map(String::from) {
            group.observe_instance(
                InstanceEvent {
                    instance,
                    is_spare: false,
                    incarnation: 1,
                    exit: None,
                },
                0,
            );
        }
        (InstanceWatch::new(&group, None, 0), group)
    }

    /// Returns whether the instances have worked for a second.
    fn has_worked(watch: &mut InstanceWatch, group: &GroupTracker, second: u64) -> bool {
        watch.observe_work(group, second * SECOND);
        watch.has_worked(group, 1_000, false, second * SECOND)
    }

    fn report(owner: &str, offset: i64, is_rebalancing: bool) -> GroupReport {
        GroupReport {
            coordinator: None,
            is_rebalancing,
            members: vec![GroupMember {
                id: owner.into(),
                instance: Some(owner.into()),
                partitions: vec!["input-0".into()],
            }],
            committed: [("input-0".into(), offset)].into(),
        }
    }

    #[test]
    fn a_fault_waits_for_commits_after_the_rebalance() {
        let (mut watch, mut group) = setup();
        for (second, offset, is_rebalancing) in [
            (1, 5, true),
            (30, 5, true),
            (31, 5, false),
            (33, 5, false),
            (34, 9, false),
        ] {
            group.observe(report("app-2", offset, is_rebalancing), second * SECOND);
            assert!(!has_worked(&mut watch, &group, second), "at {second} s");
        }
        assert_eq!(group.working(), ["app-2"]);
        assert!(has_worked(&mut watch, &group, 35));
    }

    #[test]
    fn a_crash_can_follow_the_next_commit_of_its_target() {
        let (mut watch, mut group) = setup();
        let mut has_committed = |group: &GroupTracker, second: u64| {
            watch.observe_work(group, second * SECOND);
            watch.has_worked(group, 1_500, true, second * SECOND)
        };
        // The first two commits suggest a short interval, so the third is overdue.
        for second in 1..16 {
            group.observe(
                report("app-2", if second == 1 { 4 } else { 5 }, false),
                second * SECOND,
            );
            assert!(!has_committed(&group, second), "at {second} s");
        }
        group.observe(report("app-2", 9, false), 16 * SECOND);
        assert!(has_committed(&group, 16));
        assert_eq!(watch.committer(&group, 1_500), Some("app-2"));
    }

    #[test]
    fn an_instance_is_not_working_once_its_commits_are_overdue() {
        let (_, mut group) = setup();
        group.observe(report("app-1", 5, false), SECOND);
        group.observe(report("app-1", 9, false), 2 * SECOND);
        assert_eq!(group.working(), ["app-1"]);
        group.now_ns = 5 * SECOND;
        assert!(group.working().is_empty());
    }

    #[test]
    fn without_known_owners_every_partition_must_advance() {
        let (_, mut group) = setup();
        for (second, offsets, working) in [(1, [1, 1], 2), (2, [2, 2], 2), (9, [9, 2], 0)] {
            let committed = ["input-0", "input-1"]
                .map(String::from)
                .into_iter()
                .zip(offsets)
                .collect();
            group.observe(
                GroupReport {
                    committed,
                    ..GroupReport::default()
                },
                second * SECOND,
            );
            assert_eq!(group.working().len(), working);
        }
    }

    #[test]
    fn a_group_that_never_commits_still_gets_faults() {
        let (mut watch, group) = setup();
        assert_eq!(
            (0..99).find(|second| has_worked(&mut watch, &group, *second)),
            Some(11)
        );
    }

    #[test]
    fn a_long_fault_lasts_until_the_member_is_evicted() {
        let (_, mut group) = setup();
        group.observe(report("app-1", 5, false), 0);
        let watch = InstanceWatch::new(&group, Some(&["app-1".into()]), 0);
        assert!(!watch.is_taken_over(&group, 7_000, 44 * SECOND));
        assert!(watch.is_taken_over(&group, 7_000, 60 * SECOND));
        group.observe(report("app-2", 5, true), 45 * SECOND);
        assert!(!watch.is_taken_over(&group, 7_000, 47 * SECOND));
        group.observe(report("app-2", 5, false), 48 * SECOND);
        assert!(watch.is_taken_over(&group, 7_000, 49 * SECOND));
    }

    #[test]
    fn a_fault_without_a_rebalance_lasts_its_minimum_unless_it_was_skipped() {
        let (skipped, mut group) = setup();
        assert!(skipped.is_taken_over(&group, 7_000, 0));
        group.observe(report("app-1", 5, false), 0);
        let watch = InstanceWatch::new(&group, Some(&["app-2".into()]), 0);
        assert!(!watch.is_taken_over(&group, 7_000, 6 * SECOND));
        assert!(watch.is_taken_over(&group, 7_000, 7 * SECOND));
    }
}
