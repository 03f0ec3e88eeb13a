//! Derives the state of each node over time from the faults and the monitor's observations.

use std::collections::{BTreeMap, BTreeSet};

use crate::events::{Poll, ReplicaState, RunEvents, halts};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeState {
    /// The monitor has no observation of the node.
    Unobserved,
    Down,
    Paused,
    /// The node should be running, but does not respond to the monitor.
    Unresponsive,
    /// The node responds, and has no replica or no known role.
    Up,
    /// The node claims to lead this many partitions in epochs that have ended.
    StaleLeader(usize),
    /// The node leads this many partitions.
    Leader(usize),
    /// The node is a follower, and is in the ISR of all its partitions.
    InSync,
    OutOfSync,
}

#[derive(Default)]
pub(super) struct NodeHistory<'e> {
    /// Each state, with the time at which it began.
    pub changes: Vec<(u64, NodeState)>,
    /// The log directories that the node ever reported as failed.
    pub failed_dirs: BTreeSet<&'e str>,
    /// The latest state of each replica, by partition.
    pub replicas: BTreeMap<&'e str, &'e ReplicaState>,
    is_up: Option<bool>,

    /// Whether this is a client instance whose process has ended.
    has_exited: bool,
}

/// An event that may change a state.
enum NodeEvent<'e> {
    Fault,
    Poll(&'e Poll),
    /// A client instance's name, and whether it now runs.
    Instance(String, bool),
}

/// Returns the history of every node. Leadership and ISR membership require `with_roles`.
pub(super) fn track<'e>(
    events: &'e RunEvents<'e>,
    with_roles: bool,
) -> Vec<(String, NodeHistory<'e>)> {
    let mut nodes: BTreeMap<String, NodeHistory<'_>> = BTreeMap::new();
    let mut steps = Vec::new();
    for fault in &events.faults {
        for target in fault.targets.iter().filter(|target| halts(fault, target)) {
            nodes.entry(target.clone()).or_default();
            steps.push((fault.from_ns, NodeEvent::Fault));
            steps.extend(fault.to_ns.map(|to_ns| (to_ns, NodeEvent::Fault)));
        }
    }
    for observation in &events.observations {
        steps.push((observation.time_ns, NodeEvent::Poll(observation)));
    }
    let instances = &events.timeline.instances;
    for process in instances.processes() {
        let name = process.instance.clone();
        steps.push((process.start.time_ns, NodeEvent::Instance(name, true)));
    }
    for exit in instances.exits() {
        let name = exit.instance.clone();
        steps.push((exit.at.time_ns, NodeEvent::Instance(name, false)));
    }
    steps.sort_by_key(|(time_ns, _)| *time_ns);

    for (time_ns, step) in steps {
        match step {
            NodeEvent::Fault => {}
            NodeEvent::Poll(poll) => nodes.entry(poll.node.clone()).or_default().observe(poll),
            NodeEvent::Instance(name, is_running) => {
                let node = nodes.entry(name).or_default();
                node.is_up = Some(is_running);
                node.has_exited = !is_running;
            }
        }
        for (name, node) in &mut nodes {
            let halt = events.faults.iter().find(|fault| {
                fault.contains(time_ns) && fault.to_ns != Some(time_ns) && halts(fault, name)
            });
            let state = match (halt, node.is_up) {
                (Some(fault), _) if fault.description.stops_node() => NodeState::Down,
                (Some(_), _) => NodeState::Paused,
                (None, _) if node.has_exited => NodeState::Down,
                (None, None) => NodeState::Unobserved,
                (None, Some(false)) => NodeState::Unresponsive,
                (None, Some(true)) if with_roles && !node.replicas.is_empty() => {
                    node.role(name, events, time_ns)
                }
                (None, Some(true)) => NodeState::Up,
            };
            node.changes.pop_if(|(since_ns, _)| *since_ns == time_ns);
            if node.changes.last().is_none_or(|(_, last)| *last != state) {
                node.changes.push((time_ns, state));
            }
        }
    }
    let mut nodes = Vec::from_iter(nodes);
    // The stable sort puts n2 before n10.
    nodes.sort_by_key(|(name, _)| name.len());
    nodes
}

impl<'e> NodeHistory<'e> {
    fn observe(&mut self, observation: &'e Poll) {
        self.is_up = observation.is_up;
        self.failed_dirs
            .extend(observation.failed_dirs.iter().map(String::as_str));
        for state in &observation.replicas {
            self.replicas.insert(&state.key, state);
        }
    }

    fn role(&self, name: &str, events: &RunEvents<'_>, time_ns: u64) -> NodeState {
        let current = |key: &str| events.timeline.leaders.of(key)?.at(time_ns);
        let claims = || self.replicas.values().filter(|state| state.is_leader());
        let stale =
            claims().filter(|claim| current(&claim.key).is_some_and(|now| claim.epoch < now.epoch));
        let id = events.timeline.nodes.id(name);
        let is_in_isr = |key: &&str| {
            current(key)
                .zip(id)
                .is_some_and(|(now, id)| now.isr.contains(&id))
        };
        match (stale.count(), claims().count()) {
            (0, 0) if self.replicas.keys().all(is_in_isr) => NodeState::InSync,
            (0, 0) => NodeState::OutOfSync,
            (0, led) => NodeState::Leader(led),
            (stale, _) => NodeState::StaleLeader(stale),
        }
    }
}
