//! Times the random faults on client instances by the state of their consumer group.
//!
//! A fault starts once the instances have been working for a while. A long fault ends only after
//! the group has rebalanced, so it outlasts a session timeout that the harness does not know.

use std::collections::BTreeSet;

use plimsoll_nemesis::faults::{Fault, TargetRole};
use plimsoll_nemesis::schedule::{InstanceFault, PlannedFault};

use super::MS;
use super::group::GroupTracker;

/// A stable group that commits rarely or never counts as working after this long.
const STABLE_NS: u64 = 10_000 * MS;
/// The longest wait for a rebalance. The default `session.timeout.ms` is 45 s (KIP-735).
const REBALANCE_NS_MAX: u64 = 60_000 * MS;
/// How long the new owners work before a fault that awaited the rebalance is healed.
const TAKEOVER_NS: u64 = 1_000 * MS;

/// The next or active random fault on an instance.
#[derive(Debug)]
pub(super) struct InstanceLane {
    fault: InstanceFault,
    state: LaneState,
    /// When the state was entered.
    since_ns: u64,
}

#[derive(Debug)]
enum LaneState {
    Waiting {
        working_since_ns: Option<u64>,
    },
    Injected,
    AwaitingRebalance {
        instance: String,
        members: BTreeSet<String>,
    },
}

impl InstanceLane {
    pub fn new(fault: InstanceFault, now_ns: u64) -> Self {
        Self {
            fault,
            state: LaneState::Waiting {
                working_since_ns: None,
            },
            since_ns: now_ns,
        }
    }

    pub fn id(&self) -> u64 {
        self.fault.planned.id
    }

    pub fn awaits_rebalance(&self) -> bool {
        self.fault.awaits_rebalance
    }

    /// Returns the fault, once, when it is time to inject it.
    pub fn poll(&mut self, group: &GroupTracker, now_ns: u64) -> Option<PlannedFault> {
        let LaneState::Waiting { working_since_ns } = &mut self.state else {
            return None;
        };
        // An application shows its work even if it does not commit.
        let is_stable = group.application.is_none()
            && !group.report.is_rebalancing
            && now_ns >= group.disturbed_ns + STABLE_NS;
        let is_idle = group.working().is_empty() && !is_stable;
        if (is_idle || group.lagging(group.disturbed_ns).is_some())
            && now_ns < self.since_ns + REBALANCE_NS_MAX
        {
            *working_since_ns = None;
            return None;
        }
        let due_ns = *working_since_ns.get_or_insert(now_ns) + self.fault.gap_ms * MS;
        if now_ns < due_ns {
            return None;
        }
        let mut planned = self.fault.planned.clone();
        let has_committed = group.committed_since(0).is_some();
        if self.fault.follows_commit && has_committed && now_ns < due_ns + STABLE_NS {
            let partition = group.committed_since(due_ns)?;
            if let (Fault::Kill(kill), Some(owner)) = (&mut planned.fault, group.owner(partition)) {
                kill.selector.role = TargetRole::Node(owner.to_owned());
            }
        }
        self.state = LaneState::Injected;
        Some(planned)
    }

    pub fn installed(&mut self, targets: &[String], group: &GroupTracker, now_ns: u64) {
        let Some(instance) = targets.first().filter(|_| self.fault.awaits_rebalance) else {
            return;
        };
        let members = member_ids(group, instance);
        // Silencing an instance that is not a member causes no rebalance.
        let is_spare = !group.instances().contains(instance);
        if !members.is_empty() || is_spare && !group.report.members.is_empty() {
            self.since_ns = now_ns;
            self.state = LaneState::AwaitingRebalance {
                instance: instance.clone(),
                members,
            };
        }
    }

    /// Returns whether the fault must last longer than planned.
    pub fn is_extended(&self, group: &GroupTracker, now_ns: u64) -> bool {
        let LaneState::AwaitingRebalance { instance, members } = &self.state else {
            return false;
        };
        let has_rebalanced = member_ids(group, instance) != *members
            && !group.report.is_rebalancing
            && now_ns >= group.disturbed_ns + TAKEOVER_NS
            && group.lagging(group.disturbed_ns).is_none();
        !has_rebalanced && now_ns < self.since_ns + REBALANCE_NS_MAX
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
    use plimsoll_nemesis::faults::{Kill, KillMode, Pause, TargetSelector};

    use super::*;
    use plimsoll_checkers::history::pipeline::GroupMember;

    use crate::session::{GroupReport, InstanceEvent};

    const SECOND: u64 = 1_000 * MS;

    fn setup() -> (InstanceLane, GroupTracker) {
        let fault = Fault::Pause(Pause {
            selector: TargetSelector::default(),
        });
        let planned = PlannedFault {
            id: 1,
            at_ms: 0,
            lasts_ms: 7_000,
            fault,
        };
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
        (
            InstanceLane::new(
                InstanceFault {
                    planned,
                    gap_ms: 1_000,
                    awaits_rebalance: true,
                    follows_commit: false,
                },
                0,
            ),
            group,
        )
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
        let (mut lane, mut group) = setup();
        for (second, offset, is_rebalancing) in [
            (1, 5, true),
            (30, 5, true),
            (31, 5, false),
            (33, 5, false),
            (34, 9, false),
        ] {
            group.observe(report("app-2", offset, is_rebalancing), second * SECOND);
            assert_eq!(lane.poll(&group, second * SECOND), None, "at {second} s");
        }
        assert_eq!(group.working(), ["app-2"]);
        assert!(lane.poll(&group, 35 * SECOND).is_some());
        assert_eq!(lane.poll(&group, 36 * SECOND), None);
    }

    #[test]
    fn a_crash_can_follow_the_next_commit_of_its_target() {
        let (mut lane, mut group) = setup();
        let kill = |role| {
            Fault::Kill(Kill {
                selector: TargetSelector::new(role, 0),
                mode: KillMode::Kill,
            })
        };
        lane.fault.planned.fault = kill(TargetRole::App);
        (lane.fault.follows_commit, lane.fault.gap_ms) = (true, 1_500);
        // The first two commits suggest a short interval, so the third is overdue.
        for second in 1..16 {
            group.observe(
                report("app-2", if second == 1 { 4 } else { 5 }, false),
                second * SECOND,
            );
            assert_eq!(lane.poll(&group, second * SECOND), None, "at {second} s");
        }
        group.observe(report("app-2", 9, false), 16 * SECOND);
        let fault = lane.poll(&group, 16 * SECOND).map(|planned| planned.fault);
        assert_eq!(fault, Some(kill(TargetRole::Node("app-2".into()))));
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
        let (mut lane, group) = setup();
        assert_eq!(
            (0..99).find(|second| lane.poll(&group, second * SECOND).is_some()),
            Some(11)
        );
    }

    #[test]
    fn a_long_fault_lasts_until_the_member_is_evicted() {
        let (mut lane, mut group) = setup();
        group.observe(report("app-1", 5, false), 0);
        lane.installed(&["app-1".into()], &group, 0);
        assert!(lane.is_extended(&group, 44 * SECOND));
        assert!(!lane.is_extended(&group, 60 * SECOND));
        group.observe(report("app-2", 5, true), 45 * SECOND);
        assert!(lane.is_extended(&group, 47 * SECOND));
        group.observe(report("app-2", 5, false), 48 * SECOND);
        assert!(!lane.is_extended(&group, 49 * SECOND));
    }
}
