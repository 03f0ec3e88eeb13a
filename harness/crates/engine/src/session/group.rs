//! Tracks the client instances and their consumer group, to aim faults at working instances.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use plimsoll_checkers::history::events::{InstanceExit, InstanceStart};
use plimsoll_checkers::history::pipeline::GroupMember;
use plimsoll_checkers::history::{Observation, Op};
use plimsoll_nemesis::schedule::script::Feed;

/// A partition counts as being processed for at least this long after a commit.
const RECENT_NS_MIN: u64 = 1_000_000_000;

/// The start or exit of a client instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InstanceEvent {
    /// The instance's name.
    pub instance: String,
    /// Whether it runs only during a `rescale` fault.
    pub is_spare: bool,
    /// How many times it has been started.
    pub incarnation: u64,
    /// `None` for a start.
    pub exit: Option<InstanceExit>,
}

impl InstanceEvent {
    pub(super) fn to_op(&self) -> Op {
        let start = InstanceStart {
            instance: self.instance.clone(),
            incarnation: self.incarnation,
        };
        self.exit
            .as_ref()
            .map_or(start.to_op(), InstanceExit::to_op)
    }
}

/// The result of polling the consumer group under test.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupReport {
    /// The node id of the group coordinator, if known.
    pub coordinator: Option<i32>,
    /// Whether a rebalance is in progress.
    pub is_rebalancing: bool,
    /// The current members.
    pub members: Vec<GroupMember>,
    /// Committed offsets by partition name.
    pub committed: BTreeMap<String, i64>,
}

/// The commits of one partition.
#[derive(Debug, Default)]
struct Commits {
    offset: i64,
    advanced_ns: Option<u64>,
    /// The shortest time between two commits.
    interval_ns: Option<u64>,
}

impl Commits {
    fn observe(&mut self, offset: i64, now_ns: u64) {
        let has_advanced = offset > self.offset;
        self.offset = offset;
        if !has_advanced {
            return;
        }
        if let Some(previous_ns) = self.advanced_ns.replace(now_ns) {
            let interval_ns = now_ns - previous_ns;
            self.interval_ns = Some(
                self.interval_ns
                    .map_or(interval_ns, |ns| ns.min(interval_ns)),
            );
        }
    }

    fn is_recent(&self, since_ns: u64, now_ns: u64) -> bool {
        let recent_ns = self
            .interval_ns
            .map_or(u64::MAX, |ns| (2 * ns).max(RECENT_NS_MIN));
        self.advanced_ns
            .is_some_and(|at| at > since_ns && now_ns.saturating_sub(at) <= recent_ns)
    }
}

/// What the workload sees of an application, besides its group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ApplicationReport {
    /// The end offsets of the input.
    pub ends: BTreeMap<String, i64>,
    /// A number that grows with the output.
    pub outputs: u64,
    /// The time between commits without faults, if it is known.
    pub commit_interval_ms: Option<u64>,
    /// The longest time between commits without faults, if it is known.
    pub slowest_commit_ms: Option<u64>,
    /// Whether a backlog is still being sent, or no instance has fetched any of it.
    pub awaits_backlog: bool,
    /// Whether a backlog is still being sent.
    pub is_sending_backlog: bool,
    /// Whether it is still undecided whether the application can finish a batch of the full
    /// backlog.
    pub awaits_batch: bool,
    /// Whether a part of a join could not be written. A correct application may commit nothing until it is.
    pub lacks_part: bool,
    /// The time that an instance took to start without faults, if it is known.
    pub start_ms: Option<u64>,
}

/// What the workload must do next.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ApplicationOrders {
    /// The instances to evict, because they stay silent for longer than any session timeout.
    pub silenced: BTreeSet<String>,
    /// The extra input that steps have asked for.
    pub feeds: Vec<Feed>,
}

#[derive(Debug, Default)]
pub(super) struct Application {
    pub report: ApplicationReport,
    /// The end offsets of the input that the group has yet to reach, each with its time, oldest first.
    pub uncommitted_ends: VecDeque<(u64, BTreeMap<String, i64>)>,
    /// The latest time by which only inputs had been written that are now committed.
    pub all_committed_ns: u64,
    /// When the output was last seen to grow.
    pub output_ns: u64,
    pub orders: ApplicationOrders,
}

#[derive(Debug, Default)]
pub(super) struct GroupTracker {
    pub report: GroupReport,
    /// The time of the last start, exit, healed fault or rebalance.
    pub disturbed_ns: u64,
    /// When the group was last seen to rebalance or to have other members.
    pub changed_ns: u64,
    /// Present if the instances are an unmodified application.
    pub application: Option<Application>,
    /// How often an instance has exited by itself.
    pub unexpected_exits: u64,
    /// The spare instance, while it is running.
    spare: Option<String>,
    /// Whether each regular instance is running.
    instances: BTreeMap<String, bool>,
    commits: BTreeMap<String, Commits>,
    /// The current time. It must advance even while the coordinator does not respond.
    pub now_ns: u64,
}

impl GroupTracker {
    pub fn observe_instance(&mut self, event: InstanceEvent, now_ns: u64) {
        self.disturbed_ns = now_ns;
        if event.exit.as_ref().is_some_and(|exit| !exit.expected) {
            self.unexpected_exits += 1;
        }
        if event.is_spare {
            self.spare = event.exit.is_none().then_some(event.instance);
        } else {
            self.instances.insert(event.instance, event.exit.is_none());
        }
    }

    pub fn observe(&mut self, report: GroupReport, seen_ns: u64) {
        for (partition, &offset) in &report.committed {
            self.commits
                .entry(partition.clone())
                .or_default()
                .observe(offset, seen_ns);
        }
        if report.is_rebalancing || self.report.is_rebalancing {
            self.disturbed_ns = seen_ns;
        }
        if report.is_rebalancing || report.members != self.report.members {
            self.changed_ns = seen_ns;
        }
        self.report = report;
        // The report has waited in the session's queue, so a step may have begun since it was seen.
        self.now_ns = self.now_ns.max(seen_ns);
    }

    /// Returns whether the workload has found a group.
    pub fn is_observed(&self) -> bool {
        self.report.coordinator.is_some()
    }

    /// Returns when the committed offset of `partition` was last seen to advance.
    pub fn last_commit_ns(&self, partition: &str) -> Option<u64> {
        self.commits.get(partition)?.advanced_ns
    }

    /// Returns how many offsets below `ends` the group has yet to commit.
    pub fn uncommitted_below(&self, ends: &BTreeMap<String, i64>) -> i64 {
        let left = ends
            .iter()
            .map(|(partition, end)| end.saturating_sub(self.committed_offset(partition)).max(0));
        left.fold(0, i64::saturating_add)
    }

    /// Returns the group's offset in `partition`, or 0 if it has none.
    pub(super) fn committed_offset(&self, partition: &str) -> i64 {
        let commit = self.commits.get(partition);
        commit.map_or(0, |commit| commit.offset.max(0))
    }

    pub fn instances(&self) -> Vec<String> {
        self.instances.keys().cloned().collect()
    }

    /// Iterates over the running instances, including the spare.
    pub fn running(&self) -> impl Iterator<Item = &str> {
        let regular = self.instances.iter().filter(|(_, is_running)| **is_running);
        regular
            .map(|(name, _)| name)
            .chain(&self.spare)
            .map(String::as_str)
    }

    /// Returns the members that may belong to `instance`.
    pub fn members_of(&self, instance: &str) -> impl Iterator<Item = &GroupMember> {
        let members = self.report.members.iter();
        members.filter(move |member| member.instance.as_ref().is_none_or(|name| name == instance))
    }

    /// Returns a partition whose committed offset has advanced since `since_ns`.
    pub fn committed_since(&self, since_ns: u64) -> Option<&str> {
        let mut partitions = self.commits.iter();
        let (partition, _) = partitions.find(|(_, commit)| commit.advanced_ns >= Some(since_ns))?;
        Some(partition)
    }

    /// Returns the running regular instance that owns `partition`, if it is known.
    pub fn owner(&self, partition: &str) -> Option<&str> {
        let mut members = self.report.members.iter();
        let owner =
            members.find(|member| member.partitions.iter().any(|name| name == partition))?;
        let instance = owner.instance.as_deref();
        instance.filter(|name| self.instances.get(*name) == Some(&true))
    }

    /// Returns the running instances that have processed records recently, and since the last
    /// disturbance.
    pub fn working(&self) -> Vec<String> {
        // An output does not show which instance wrote it.
        let is_author = self.has_new_output()
            && (self.running().count() == 1 || self.committed_since(0).is_none());
        let working = self.instances.iter().filter(|(name, is_running)| {
            **is_running && (is_author || self.has_committed_recently(name))
        });
        working.map(|(name, _)| name.clone()).collect()
    }

    fn has_committed_recently(&self, instance: &str) -> bool {
        let is_recent = |commits: &Commits| commits.is_recent(self.disturbed_ns, self.now_ns);
        let knows_owners = self
            .report
            .members
            .iter()
            .any(|member| member.instance.is_some());
        if knows_owners {
            let owned = self
                .members_of(instance)
                .flat_map(|member| &member.partitions);
            return owned.filter_map(|key| self.commits.get(key)).any(is_recent);
        }
        // The instance's partitions are unknown, so any stalled partition could be one of them.
        // Require a recent commit in every partition that has ever advanced.
        let mut used = self
            .commits
            .values()
            .filter(|commits| commits.advanced_ns.is_some())
            .peekable();
        used.peek().is_some() && used.all(is_recent)
    }
}
