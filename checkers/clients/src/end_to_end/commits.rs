//! Finds the commit, faults and crashes that are close in time to a range of inputs.

use std::collections::BTreeMap;

use plimsoll_checkers_core::history::Op;
use plimsoll_checkers_core::history::events::InstanceExit;
use plimsoll_checkers_core::timeline::{FaultWindow, Recorded};

use super::tally::InputRange;
use crate::Facts;
use crate::time::SECOND_NS;

/// A fault that stops an instance is recorded only after the exit, but within this time.
const VERIFICATION_NS: u64 = SECOND_NS;

/// An observation of a committed offset that is higher than all earlier ones.
pub(super) struct Commit<'f> {
    offset: i64,
    /// The last time at which the offset was known to be lower.
    pub after_ns: u64,
    pub op: &'f Op,
}

/// A fault, or an instance that exited for another reason.
pub(super) struct Disruption<'f> {
    /// A clause such as `instance app-1 was killed`.
    pub text: String,
    pub from_ns: u64,
    to_ns: u64,
    /// Whether it hit an instance of the subject, and not a broker.
    pub is_instance: bool,
    /// Whether an instance lost the records in its memory.
    pub ends_instance: bool,
    /// The partitions that other instances owned at the time.
    unaffected: Vec<&'f str>,
}

/// An observation of a committed offset that is lower than the previous one.
pub(super) struct Rollback<'f> {
    pub partition: &'f str,
    pub from: i64,
    /// -1 if the commit disappeared.
    pub to: i64,
    pub time_ns: u64,
}

pub(super) struct CommitHistory<'f> {
    pub rollbacks: Vec<Rollback<'f>>,
    commits: BTreeMap<&'f str, Vec<Commit<'f>>>,
    disruptions: Vec<Disruption<'f>>,
}

impl<'f> CommitHistory<'f> {
    pub fn new(facts: &'f Facts<'_>) -> Self {
        let faults = facts
            .faults()
            .map(|fault| Disruption::from_fault(facts, fault));
        let exits = facts.timeline.instances.exits();
        let exits = exits.filter_map(|exit| Disruption::from_exit(facts, exit));
        Self {
            rollbacks: rollbacks(facts),
            commits: commits(facts),
            disruptions: faults.chain(exits).collect(),
        }
    }

    /// Returns the first observed commit that covers all of `range`.
    pub fn commit(&self, range: &InputRange<'_>) -> Option<&Commit<'f>> {
        if range.last_offset < 0 {
            return None;
        }
        let commits = self.commits.get(range.first.partition)?;
        let index = commits.partition_point(|commit| commit.offset <= range.last_offset);
        commits.get(index)
    }

    /// Returns the disruptions that could have affected `range` and began by `until_ns`.
    pub fn disruptions(
        &self,
        range: &InputRange<'_>,
        until_ns: u64,
    ) -> impl Iterator<Item = &Disruption<'f>> {
        self.disruptions.iter().filter(move |disruption| {
            disruption.from_ns <= until_ns
                && disruption.to_ns >= range.first.sent_ns
                && !disruption.unaffected.contains(&range.first.partition)
        })
    }

    pub fn has_broker_fault(&self) -> bool {
        self.disruptions
            .iter()
            .any(|disruption| !disruption.is_instance)
    }
}

impl<'f> Disruption<'f> {
    fn from_fault(facts: &'f Facts<'_>, fault: &FaultWindow) -> Self {
        let is_instance = facts.hits_instance(fault);
        let ends_instance = is_instance && fault.description.stops_node();
        let role = if is_instance { "instance" } else { "broker" };
        let text = match fault.targets.as_slice() {
            [name] => format!("{role} {name} {}", fault.description.past_tense),
            [] => format!("the {} fault began", fault.description.label),
            names => format!(
                "the {} of {} began",
                fault.description.label,
                names.join(" and ")
            ),
        };
        Self {
            text,
            from_ns: fault.from_ns,
            to_ns: fault.to_ns.unwrap_or(u64::MAX),
            is_instance,
            ends_instance,
            unaffected: if ends_instance {
                owned_by_others(facts, &fault.targets, fault.from_ns)
            } else {
                Vec::new()
            },
        }
    }

    /// Returns `None` if a fault describes the exit already.
    fn from_exit(facts: &'f Facts<'_>, exit: &Recorded<InstanceExit>) -> Option<Self> {
        let exit_ns = exit.at.time_ns;
        let name = exit.instance.as_str();
        let verified_by_ns = exit_ns.saturating_add(VERIFICATION_NS);
        let describes_exit = |fault: &FaultWindow| {
            let follows = exit.expected && (exit_ns..=verified_by_ns).contains(&fault.from_ns);
            fault.description.stops_node()
                && (follows || fault.contains(exit_ns))
                && fault.has_target(name)
        };
        if facts.faults().any(describes_exit) {
            return None;
        }
        let text = if exit.expected {
            format!("instance {name} was stopped")
        } else {
            format!("instance {name} exited ({})", exit.status)
        };
        Some(Self {
            text,
            from_ns: exit_ns,
            to_ns: exit_ns,
            is_instance: true,
            ends_instance: true,
            unaffected: owned_by_others(facts, &[name.to_owned()], exit_ns),
        })
    }
}

/// Returns the partitions that instances other than `instances` owned at `time_ns`.
fn owned_by_others<'f>(facts: &'f Facts<'_>, instances: &[String], time_ns: u64) -> Vec<&'f str> {
    let state = facts.timeline.group.state_at(time_ns);
    let members = state.into_iter().flat_map(|state| &state.members);
    members
        .filter(|member| {
            member
                .instance
                .as_ref()
                .is_some_and(|name| !instances.contains(name))
        })
        .flat_map(|member| member.partitions.iter().map(String::as_str))
        .collect()
}

fn commits<'f>(facts: &'f Facts<'_>) -> BTreeMap<&'f str, Vec<Commit<'f>>> {
    let mut commits: BTreeMap<&str, Vec<Commit<'_>>> = BTreeMap::new();
    let mut observed_ns = BTreeMap::new();
    for observed in &facts.commits {
        for (partition, &offset) in &observed.offsets {
            let after_ns = observed_ns
                .insert(partition, observed.start_ns)
                .unwrap_or(0);
            let list = commits.entry(partition).or_default();
            if list.last().is_none_or(|last| last.offset < offset) {
                let op = observed.op;
                list.push(Commit {
                    offset,
                    after_ns,
                    op,
                });
            }
        }
    }
    commits
}

fn rollbacks<'f>(facts: &'f Facts<'_>) -> Vec<Rollback<'f>> {
    let mut latest = BTreeMap::new();
    let mut rollbacks = Vec::new();
    for observed in &facts.commits {
        for (partition, &to) in &observed.offsets {
            if let Some(from) = latest.insert(partition, to)
                && from > to
            {
                rollbacks.push(Rollback {
                    partition,
                    from,
                    to,
                    time_ns: observed.op.time,
                });
            }
        }
    }
    rollbacks
}
