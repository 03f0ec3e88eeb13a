//! Evaluates the conditions that scenario steps wait for.
//!
//! A condition holds only on evidence: a partition that no running broker reports satisfies none.

use plimsoll_nemesis::faults::ClusterView;
use plimsoll_nemesis::schedule::script::{ApplicationState, Condition, Wait};

use super::cluster::{ObservedCluster, PartitionState};
use super::instance_watch::InstanceWatch;
use super::workload_steps::WorkloadSteps;

/// The state that a condition is evaluated against.
pub(super) struct ConditionContext<'a> {
    pub cluster: &'a ObservedCluster,
    /// Evaluates the conditions that only the workload knows.
    pub workload: Option<&'a dyn WorkloadSteps>,
    /// The nodes that the condition's target referred to when the step began.
    pub nodes: &'a [String],
    /// The partition for a condition that names none. `None` means the first partition.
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
    /// Whether an earlier step's fault has yet to reach the end of its duration.
    pub awaits_expiry: bool,
    /// Writes acknowledged since a fault was last healed.
    pub acked_since_heal: u64,
    /// What the step has seen of the client instances.
    pub instances: &'a InstanceWatch,
    /// The current time.
    pub now_ns: u64,
}

impl ConditionContext<'_> {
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
            Condition::Serving(_) => self.unmet_serving(),
            Condition::Acknowledged(count) => {
                (self.acked < *count).then(|| format!("{} were acknowledged", self.acked))
            }
            Condition::AcknowledgedBy(_) => self.unmet_acknowledgment(),
            Condition::Writes => self.unmet_writes(),
            Condition::SideWrites(_) => self.unmet_side_writes(),
            Condition::Flushed => {
                let count = self.cluster.open_sends;
                (count > 0).then(|| format!("{count} had none"))
            }
            Condition::Consumed => self.unmet_consumption(),
            Condition::OperationsDone => self
                .operation
                .map(|name| format!("{name} is still running")),
            Condition::Recovered { writes } => self.unrecovered(*writes),
            Condition::Offloaded => first(&|partition| partition.is_offloaded),
            Condition::Replicated => {
                let is_unmet = self.cluster.is_under_replicated();
                is_unmet.then(|| "a partition is under-replicated".to_owned())
            }
            Condition::Working {
                for_ms,
                awaits_commit,
            } => {
                let group = &self.cluster.group;
                let holds = self
                    .instances
                    .has_worked(group, *for_ms, *awaits_commit, self.now_ns);
                (!holds).then(|| "they have not worked for long enough".to_owned())
            }
            Condition::Takeover { at_least_ms } => {
                let group = &self.cluster.group;
                let holds = self
                    .instances
                    .is_taken_over(group, *at_least_ms, self.now_ns);
                (!holds).then(|| "the new owners are not working yet".to_owned())
            }
            // A node that returned before the first commit would look like the end of an outage.
            Condition::Application(ApplicationState::Progress)
                if self.cluster.has_disabled_node() && self.cluster.group.owes_first_commit() =>
            {
                Some("there is no commit".to_owned())
            }
            Condition::Application(state) => {
                self.cluster
                    .group
                    .unmet(*state, self.since_ns, self.fault_ns)
            }
            Condition::Mirror(_) => match self.workload {
                Some(workload) => {
                    workload.unmet_condition(&wait.condition, self.cluster, self.since_ns)
                }
                None => Some("the workload does not observe that".to_owned()),
            },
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
                    .all(|node| copied_ns(node) > Some(self.since_ns))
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

    fn unmet_serving(&self) -> Option<String> {
        let down = self
            .nodes
            .iter()
            .find(|node| !self.cluster.is_serving(node))?;
        Some(format!("{down} is not serving"))
    }

    fn unmet_acknowledgment(&self) -> Option<String> {
        let cluster = self.cluster;
        let is_led_by_target = |partition: i32| {
            let leader = cluster
                .partition_state(partition)
                .and_then(|state| state.leader);
            leader.is_some_and(|leader| self.nodes.contains(&leader))
        };
        let holds = cluster.partitions().any(|(partition, _)| {
            cluster.clients.last_acked_start_ns(partition) > Some(self.since_ns)
                && is_led_by_target(partition)
        });
        (!holds).then(|| "none was acknowledged".to_owned())
    }

    fn unmet_writes(&self) -> Option<String> {
        let clients = &self.cluster.clients;
        // A key-value store has no partitions, so any write counts.
        if !clients.has_acks() {
            return (self.acked == 0).then(|| "no write was acknowledged".to_owned());
        }
        let key = self
            .idle(|partition, _| clients.last_ack_ns(partition))
            .next()?;
        Some(format!("{key} acknowledged no write"))
    }

    fn unmet_side_writes(&self) -> Option<String> {
        let is_inside = |node: &str| self.nodes.iter().any(|target| target == node);
        let has_writes = self.has_writes(is_inside) || self.has_writes(|node| !is_inside(node));
        (!has_writes).then(|| "neither side wrote to every partition".to_owned())
    }

    fn unmet_consumption(&self) -> Option<String> {
        let problem = if self.cluster.group.is_observed() {
            "has no new commit"
        } else if self.cluster.clients.has_deliveries() {
            "delivered no new record"
        } else {
            return None;
        };
        let key = self.unconsumed().next()?;
        Some(format!("{key} {problem}"))
    }

    fn unrecovered(&self, writes: u64) -> Option<String> {
        let state = if self.awaits_expiry {
            "a fault is still active"
        } else if self.cluster.is_any_restarting() {
            "a restarted node has not responded"
        } else if self.cluster.group.is_frozen() {
            "a commit is overdue"
        } else if self.acked_since_heal < writes {
            "too few writes were acknowledged"
        } else {
            return None;
        };
        Some(state.to_owned())
    }

    /// Returns whether every partition has acknowledged a client on one side since the step began.
    fn has_writes(&self, is_on_side: impl Fn(&str) -> bool) -> bool {
        self.cluster.partitions().all(|(partition, _)| {
            let mut writers = self
                .cluster
                .clients
                .pinned_writers(partition, self.since_ns);
            writers.any(|node| is_on_side(self.cluster.name(node)))
        })
    }

    /// Returns the partitions on which no consumer has advanced since the step began.
    pub fn unconsumed(&self) -> impl Iterator<Item = String> {
        let cluster = self.cluster;
        self.idle(move |partition, key| {
            if cluster.group.is_observed() {
                cluster.group.last_commit_ns(key)
            } else {
                cluster.clients.last_delivery_ns(partition)
            }
        })
    }

    /// Returns a replaced leader that still responds to consumers, if stale leaders are the only
    /// reason that they do not advance. Every partition on which they are stuck must have a stale
    /// leader, and must have responded to a poll after `since_ns`.
    pub fn misleading_leader(&self, since_ns: u64) -> Option<String> {
        let stale = self.cluster.older_leaders();
        let stuck = Vec::from_iter(self.unconsumed());
        let mut leader = None;
        for (partition, key) in self.cluster.partitions() {
            if !stuck.contains(&key) {
                continue;
            }
            if self.cluster.clients.last_answer_ns(partition) <= Some(since_ns) {
                return None;
            }
            leader = Some(stale.iter().find(|leader| leader.key == key)?);
        }
        leader.map(|leader| leader.node.clone())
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
        if let Some(key) = named
            && partitions.peek().is_none()
        {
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
