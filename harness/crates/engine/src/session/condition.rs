//! Evaluates the conditions that scenario steps wait for.
//!
//! A condition holds only on evidence: a partition that no running broker reports satisfies none.

use plimsoll_nemesis::faults::ClusterView;
use plimsoll_nemesis::schedule::script::{Condition, Wait};

use super::cluster::{Cluster, PartitionState};

/// The state that a condition is evaluated against.
pub(super) struct Observation<'a> {
    pub cluster: &'a Cluster,
    /// The nodes that the condition's target referred to when the step began.
    pub nodes: &'a [String],
    /// The partition that takes the place of the first.
    pub default_partition: Option<&'a String>,
    /// The cluster when the last fault was injected.
    pub before_fault: &'a ClusterView,
    /// The time at which the step began.
    pub since_ns: u64,
    /// The time at which the last fault was injected.
    pub fault_ns: u64,
    /// Writes acknowledged since the step began.
    pub acked: u64,
    /// The name of an operation that has not finished.
    pub operation: Option<&'static str>,
}

impl Observation<'_> {
    /// Describes the observed state if it does not satisfy the condition.
    pub fn unmet(&self, wait: &Wait) -> Option<String> {
        let is_target = |node: &String| self.nodes.contains(node);
        let named = wait.partition.as_ref();
        let first = |holds: &dyn Fn(&PartitionState) -> bool| {
            self.first_failing(named.or(self.default_partition), 1, holds)
        };
        let every =
            |holds: &dyn Fn(&PartitionState) -> bool| self.first_failing(named, usize::MAX, holds);
        match &wait.condition {
            Condition::Serving(_) => {
                let down = self
                    .nodes
                    .iter()
                    .find(|node| !self.cluster.is_serving(node));
                down.map(|node| format!("{node} is not serving"))
            }
            Condition::Acknowledged(count) => {
                (self.acked < *count).then(|| format!("{} were acknowledged", self.acked))
            }
            // A key-value store has no partitions, so any write counts.
            Condition::Writes if self.cluster.last_ack_ns.is_empty() => {
                (self.acked == 0).then(|| "no write was acknowledged".to_owned())
            }
            Condition::Writes => self
                .idle(|partition, _| self.cluster.last_ack_ns.get(&partition).copied())
                .next()
                .map(|key| format!("{key} acknowledged no write")),
            Condition::SideWrites(_) => (!self.has_writes(true) && !self.has_writes(false))
                .then(|| "neither side wrote to every partition".to_owned()),
            Condition::Flushed => {
                let count = self.cluster.open_sends;
                (count > 0).then(|| format!("{count} had none"))
            }
            Condition::Consumed => {
                let problem = match self.cluster.group.is_observed() {
                    true => "has no new commit",
                    false if self.cluster.deliveries.is_empty() => return None,
                    false => "delivered no new record",
                };
                let key = self.unconsumed().next()?;
                Some(format!("{key} {problem}"))
            }
            Condition::OperationsDone => self
                .operation
                .map(|name| format!("{name} is still running")),
            Condition::Application(state) => {
                self.cluster
                    .group
                    .unmet(*state, self.since_ns, self.fault_ns)
            }
            Condition::Mirror(state) => {
                let partitions = self.cluster.partitions();
                self.cluster.mirror.unmet(*state, partitions, self.since_ns)
            }
            Condition::IsrFull => every(&|state| state.is_settled),
            Condition::IsrShrinks(size) => first(&|state| {
                state.isr.len() < state.replicas && size.is_none_or(|size| state.isr.len() <= size)
            }),
            Condition::IsrSplits(_) => {
                every(&|state| state.isr.iter().all(is_target) || !state.isr.iter().any(is_target))
            }
            Condition::InIsr(_) => {
                first(&|state| self.nodes.iter().all(|node| state.isr.contains(node)))
            }
            Condition::OutOfIsr(_) => first(&|state| !state.isr.iter().any(is_target)),
            Condition::CatchingUp(_) => first(&|state| {
                let copied_ns = |node: &String| self.cluster.copied_ns(node, state.number);
                self.nodes
                    .iter()
                    .all(|it| copied_ns(it) > Some(self.since_ns))
            }),
            Condition::LeaderChanges => first(&|state| {
                let before = self.before_fault.partitions.get(&state.key);
                state.leader_confirms && before.is_some_and(|before| before.leader != state.leader)
            }),
            Condition::Leader(_) => {
                first(&|state| state.leader_confirms && state.leader.iter().any(is_target))
            }
            Condition::NotLeader(_) => every(&|state| !state.leader.iter().any(is_target)),
        }
    }

    /// Returns whether every partition has acknowledged the clients inside, or outside, the target since
    /// the step began.
    fn has_writes(&self, is_inside: bool) -> bool {
        let is_on_side = |node: &str| self.nodes.iter().any(|it| it == node) == is_inside;
        self.cluster.partitions().all(|(partition, _)| {
            let mut acks = self.cluster.pinned_acks(partition);
            acks.any(|(node, time_ns)| time_ns > self.since_ns && is_on_side(node))
        })
    }

    /// Returns the partitions on which no consumer has advanced since the step began.
    pub fn unconsumed(&self) -> impl Iterator<Item = String> {
        let cluster = self.cluster;
        self.idle(move |partition, key| match cluster.group.is_observed() {
            true => cluster.group.last_commit_ns(key),
            false => cluster.deliveries.get(&partition).map(|(_, at_ns)| *at_ns),
        })
    }

    /// Returns the partitions whose last event precedes the step.
    fn idle(
        &self,
        last_event_ns: impl Fn(i32, &str) -> Option<u64>,
    ) -> impl Iterator<Item = String> {
        self.cluster
            .partitions()
            .filter(move |(number, key)| last_event_ns(*number, key) <= Some(self.since_ns))
            .map(|(_, key)| key)
    }

    /// Checks the `named` partition, or else the first `count` partitions.
    fn first_failing(
        &self,
        named: Option<&String>,
        count: usize,
        holds: &dyn Fn(&PartitionState) -> bool,
    ) -> Option<String> {
        let is_wanted = |key: &String| named.is_none_or(|wanted| wanted == key);
        let mut partitions = self
            .cluster
            .partitions()
            .filter(|(_, key)| is_wanted(key))
            .peekable();
        if let (None, Some(key)) = (partitions.peek(), named) {
            return Some(format!("no partition is named {key}"));
        }
        partitions.take(count).find_map(|(partition, key)| {
            match self.cluster.partition_state(partition) {
                None => Some(format!("no running broker reports {key}")),
                Some(state) if holds(&state) => None,
                Some(state) => Some(format!(
                    "{key} has leader {} and ISR [{}]",
                    state.leader.as_deref().unwrap_or("none"),
                    state.isr.join(", ")
                )),
            }
        })
    }
}
