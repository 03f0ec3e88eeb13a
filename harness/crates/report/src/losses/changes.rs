//! Lists what changed in a cluster that the harness did not start: its brokers, topics, ACLs, leaders and ISRs.
//!
//! The monitor polls, so a change happened shortly before its time, and a brief one can be missed.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers::history::events::{
    AclChange, MemberChange, Membership, Phase, PhaseStart, SettingChange, TopicChange, WatchEvent,
    WatchedChange,
};
use plimsoll_checkers::timeline::{Leaders, Leadership};
use serde::Serialize;

use crate::events::{RunEvents, fault_label};
use plimsoll_console::numbers::counted;
use plimsoll_console::text::and_list;

/// The same change to several partitions is listed once if it happens within this time.
const MERGE_NS: u64 = 2_000_000_000;
/// The cluster may still be reacting to a fault this long after it was healed.
const REACTION_NS: u64 = 2_000_000_000;
const LISTED_PARTITIONS_MAX: usize = 6;

/// What happened to a broker or a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ChangeKind {
    Unresponsive,
    Responsive,
    Left,
    Joined,
    Moved,
    BecameLeader,
    /// It became leader, and was not in the last ISR that was observed.
    BecameLeaderFromOutsideIsr,
    /// It was the leader, and nobody took over.
    LeftLeaderless,
    LeftIsr,
    JoinedIsr,
    TopicDeleted,
    TopicCreated,
    /// A setting or the number of partitions has another value.
    TopicAltered,
    /// An ACL was added or removed.
    AclChanged,
}

/// One observed change.
#[derive(Debug, Serialize)]
pub(crate) struct Change {
    pub time_ns: u64,
    pub kind: ChangeKind,
    /// Empty if a topic or an ACL changed.
    pub node: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub topic: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub setting: Option<SettingChange>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub partitions: BTreeSet<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acl: Option<AclChange>,
    /// The label of the injected fault that was active at the time, if any.
    pub during_fault: Option<String>,
}

impl Change {
    fn new(time_ns: u64, kind: ChangeKind, node: String) -> Self {
        Self {
            time_ns,
            kind,
            node,
            topic: String::new(),
            setting: None,
            partitions: BTreeSet::new(),
            address: None,
            acl: None,
            during_fault: None,
        }
    }

    /// Returns whether the change is worth reporting by itself. The other kinds happen whenever a
    /// broker stops or returns.
    pub fn is_major(&self) -> bool {
        !matches!(
            self.kind,
            ChangeKind::Left
                | ChangeKind::Responsive
                | ChangeKind::BecameLeader
                | ChangeKind::LeftIsr
                | ChangeKind::JoinedIsr
        )
    }

    pub fn describe(&self) -> String {
        let node = &self.node;
        let partitions = self.describe_partitions();
        match self.kind {
            ChangeKind::Unresponsive => format!("{node} stopped responding"),
            ChangeKind::Responsive => format!("{node} responded again"),
            ChangeKind::Left => format!("{node} left the cluster"),
            ChangeKind::Joined => format!("{node} joined the cluster"),
            ChangeKind::Moved => {
                format!("{node} moved to {}", self.address.as_deref().unwrap_or("?"))
            }
            ChangeKind::BecameLeader => format!("{node} became leader of {partitions}"),
            ChangeKind::BecameLeaderFromOutsideIsr => {
                format!("{node}, last seen outside the ISR, became leader of {partitions}")
            }
            ChangeKind::LeftLeaderless => format!("{partitions} had no leader after {node}"),
            ChangeKind::LeftIsr => format!("{node} left the ISR of {partitions}"),
            ChangeKind::JoinedIsr => format!("{node} joined the ISR of {partitions}"),
            ChangeKind::AclChanged => self.acl.iter().map(AclChange::to_string).collect(),
            ChangeKind::TopicDeleted => format!("topic {} was deleted", self.topic),
            ChangeKind::TopicCreated => format!("topic {} was created", self.topic),
            ChangeKind::TopicAltered => String::from_iter(self.setting.iter().map(|setting| {
                format!(
                    "{} of {} changed from {} to {}",
                    setting.name, self.topic, setting.from, setting.to
                )
            })),
        }
    }

    fn describe_partitions(&self) -> String {
        let numbers = Vec::from_iter(self.partitions.iter().map(u32::to_string));
        match numbers.len() {
            1 => format!("partition {}", and_list(&numbers)),
            ..=LISTED_PARTITIONS_MAX => format!("partitions {}", and_list(&numbers)),
            count => counted(count as u64, "partition"),
        }
    }
}

/// The last known leader of a partition, and the ISR that a leader last reported.
struct PartitionState {
    leader: Option<i64>,
    isr: BTreeSet<i64>,
}

#[derive(Default)]
struct Changes(Vec<Change>);

impl Changes {
    fn add(&mut self, time_ns: u64, kind: ChangeKind, node: String, partition: Option<u32>) {
        let recent = self.0.iter_mut().rev();
        let mut recent =
            recent.take_while(|change| time_ns <= change.time_ns.saturating_add(MERGE_NS));
        let is_same = |change: &&mut Change| {
            (change.kind, &change.node) == (kind, &node)
                && partition.is_some_and(|number| !change.partitions.contains(&number))
        };
        match recent.find(is_same) {
            Some(same) => same.partitions.extend(partition),
            None => self.0.push(Change {
                partitions: partition.into_iter().collect(),
                ..Change::new(time_ns, kind, node)
            }),
        }
    }

    fn add_partition(&mut self, key: &str, state: &mut PartitionState, next: &Leadership) {
        let number = partition_number(key);
        let mut add = |kind, id: i64| self.add(next.since_ns, kind, format!("n{id}"), number);
        match (state.leader, next.leader_id) {
            (before, now) if before == now => {}
            (_, Some(now)) if state.isr.contains(&now) => add(ChangeKind::BecameLeader, now),
            (_, Some(now)) => add(ChangeKind::BecameLeaderFromOutsideIsr, now),
            (Some(before), None) => add(ChangeKind::LeftLeaderless, before),
            _ => {}
        }
        // Followers learn of ISR changes at different times, so only the leader's report counts.
        if next.claimed_by.is_some() {
            let isr = BTreeSet::from_iter(next.isr.iter().copied());
            state
                .isr
                .difference(&isr)
                .for_each(|id| add(ChangeKind::LeftIsr, *id));
            isr.difference(&state.isr)
                .for_each(|id| add(ChangeKind::JoinedIsr, *id));
            state.isr = isr;
        }
        state.leader = next.leader_id;
    }
}

fn partition_number(key: &str) -> Option<u32> {
    let (_, number) = key.rsplit_once('-')?;
    number.parse().ok()
}

/// Returns the times at which a node stopped or resumed responding.
fn node_changes(events: &RunEvents<'_>) -> Vec<Change> {
    let mut changes = Vec::new();
    let mut was_up = BTreeMap::new();
    for poll in &events.observations {
        let kind = match (was_up.insert(&poll.node, poll.is_up).flatten(), poll.is_up) {
            (Some(true), Some(false)) => ChangeKind::Unresponsive,
            (Some(false), Some(true)) => ChangeKind::Responsive,
            _ => continue,
        };
        changes.push(Change::new(poll.time_ns, kind, poll.node.clone()));
    }
    changes
}

/// Returns the changes of leaders and ISRs. Those of several partitions at about one time are merged.
fn partition_changes(leaders: &Leaders) -> Vec<Change> {
    let mut states = Vec::new();
    for (key, partition) in &leaders.partitions {
        states.extend(partition.states().iter().map(|state| (key, state)));
    }
    states.sort_by_key(|(_, state)| state.since_ns);
    let mut changes = Changes::default();
    let mut partitions = BTreeMap::new();
    for (key, next) in states {
        if next.is_first_of_topic {
            let isr = next.isr.iter().copied().collect();
            partitions.insert(
                key,
                PartitionState {
                    leader: next.leader_id,
                    isr,
                },
            );
        } else if let Some(state) = partitions.get_mut(key) {
            changes.add_partition(key, state, next);
        }
    }
    changes.0
}

/// Returns the changes after setup, in order of time.
pub(super) fn observed(events: &RunEvents<'_>) -> Vec<Change> {
    let mut changes = node_changes(events);
    changes.extend(partition_changes(&events.timeline.leaders));
    changes.extend(events.all().filter_map(membership_change));
    changes.extend(topic_changes(events));
    changes.extend(events.all().filter_map(acl_change));
    let mut phases = events.all::<PhaseStart>();
    let warm_up = phases.find(|(_, phase)| phase.name == Phase::WarmUp);
    changes.retain(|change| warm_up.is_some_and(|(start_ns, _)| change.time_ns >= start_ns));
    changes.sort_by_key(|change| change.time_ns);
    for change in &mut changes {
        change.during_fault = active_fault(events, change.time_ns);
    }
    changes
}

fn acl_change((_, event): (u64, WatchEvent)) -> Option<Change> {
    let WatchedChange::Acl(acl) = event.change else {
        return None;
    };
    Some(Change {
        acl: Some(acl),
        ..Change::new(event.seen_ns, ChangeKind::AclChanged, String::new())
    })
}

fn membership_change((time_ns, member): (u64, Membership)) -> Option<Change> {
    let kind = match member.change {
        MemberChange::Joined => ChangeKind::Joined,
        MemberChange::Left => ChangeKind::Left,
        MemberChange::Moved => ChangeKind::Moved,
        MemberChange::Offline => return None,
    };
    Some(Change {
        address: member.address,
        ..Change::new(time_ns, kind, member.node)
    })
}

/// Lists what happened to each topic after it was first seen.
fn topic_changes(events: &RunEvents<'_>) -> Vec<Change> {
    let mut changes = Vec::new();
    let mut known = BTreeSet::new();
    for (time_ns, change) in events.all::<TopicChange>() {
        let mut add = |kind, setting| {
            changes.push(Change {
                topic: change.topic.clone(),
                setting,
                ..Change::new(time_ns, kind, String::new())
            });
        };
        let is_known = !known.insert(change.topic.clone());
        if change.ends_topic() {
            add(ChangeKind::TopicDeleted, None);
        }
        match (&change.before, &change.after) {
            (Some(before), Some(after)) if !change.ends_topic() => {
                for setting in before.changes(after) {
                    add(ChangeKind::TopicAltered, Some(setting));
                }
            }
            (_, Some(_)) if is_known => add(ChangeKind::TopicCreated, None),
            _ => {}
        }
    }
    changes
}

fn active_fault(events: &RunEvents<'_>, time_ns: u64) -> Option<String> {
    let mut faults = events.faults.iter().rev();
    let active = faults.find(|fault| {
        let to_ns = fault.to_ns.unwrap_or(u64::MAX).saturating_add(REACTION_NS);
        (fault.from_ns..=to_ns).contains(&time_ns)
    });
    active.map(fault_label)
}

/// Summarizes a run without injected faults or losses. The counts are those of the verdict.
pub(super) fn summary(changes: &[Change], leader_changes: u64, isr_shrinks: u64) -> String {
    let outages = count_outages(changes);
    match (outages, leader_changes, isr_shrinks) {
        (0, 0, 0) => "No fault was injected, no broker left and no leader or ISR changed, so fault tolerance was not tested.".to_owned(),
        _ => format!(
            "No fault was injected. Observed {}, {} and {}.",
            counted(outages, "broker outage"),
            counted(leader_changes, "leader change"),
            counted(isr_shrinks, "ISR shrink")
        ),
    }
}

/// Counts the outages of brokers. An outage can show as a broker that left the metadata, as one
/// that stopped responding, or as both, so each broker contributes the larger of the two counts. A
/// brief outage ends before the broker is unlisted, and if every broker stops, none is left to
/// report that the others have gone.
fn count_outages(changes: &[Change]) -> u64 {
    let mut by_node: BTreeMap<&str, (u64, u64)> = BTreeMap::new();
    for change in changes {
        let (left, unresponsive) = by_node.entry(&change.node).or_default();
        *left += u64::from(change.kind == ChangeKind::Left);
        *unresponsive += u64::from(change.kind == ChangeKind::Unresponsive);
    }
    by_node.into_values().map(|(a, b)| a.max(b)).sum()
}

#[cfg(test)]
mod tests {
    use super::ChangeKind::{Joined, Left, Responsive, Unresponsive};
    use super::*;

    #[test]
    fn each_outage_counts_once_whether_or_not_the_broker_was_unlisted() {
        let of = |node: &str, kinds: &[ChangeKind]| {
            Vec::from_iter(
                kinds
                    .iter()
                    .map(|kind| Change::new(0, *kind, node.to_owned())),
            )
        };
        let mut changes = of("n1", &[Unresponsive, Left, Joined, Responsive]);
        changes.extend(of("n2", &[Joined]));
        assert_eq!(count_outages(&changes), 1);
        changes.extend(of("n3", &[Unresponsive, Responsive]));
        assert_eq!(count_outages(&changes), 2);
    }
}
