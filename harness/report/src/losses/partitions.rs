//! Indexes the monitor's observations by partition.

use std::collections::{BTreeMap, BTreeSet};

use crate::events::{ReplicaState, RunEvents};

/// The observed partitions by key.
pub(super) struct Partitions<'e>(pub BTreeMap<&'e str, Partition<'e>>);

#[derive(Default)]
pub(super) struct Partition<'e> {
    /// The states of all replicas, in order of time.
    pub states: Vec<&'e ReplicaState<'e>>,
    pub nodes: BTreeSet<&'e str>,
}

/// Stands in for a partition that the monitor never observed.
static UNOBSERVED: Partition<'static> = Partition {
    states: Vec::new(),
    nodes: BTreeSet::new(),
};

impl<'e> Partitions<'e> {
    pub fn new(events: &'e RunEvents<'e>) -> Self {
        let mut partitions: BTreeMap<_, Partition<'_>> = BTreeMap::new();
        for state in events.observations.iter().flat_map(|node| &node.replicas) {
            partitions.entry(state.key).or_default().add(state);
        }
        Self(partitions)
    }

    pub fn get(&self, key: &str) -> &Partition<'e> {
        self.0.get(key).unwrap_or(&UNOBSERVED)
    }

    /// Returns the size of the smallest ISR that a current leader reported.
    pub fn smallest_isr(&self) -> Option<usize> {
        let states = self.0.values().flat_map(Partition::current_states);
        let leaders = states.filter(|state| state.is_leader && !state.isr.is_empty());
        leaders.map(|state| state.isr.len()).min()
    }
}

impl<'e> Partition<'e> {
    fn add(&mut self, state: &'e ReplicaState<'e>) {
        self.nodes.insert(state.node);
        self.states.push(state);
    }

    /// Returns the states that start a new epoch or come from the leader of the newest epoch.
    pub fn current_states(&self) -> impl Iterator<Item = &'e ReplicaState<'e>> {
        let mut newest = i64::MIN;
        self.states.iter().copied().filter(move |state| {
            let is_current = state.epoch > newest || (state.epoch == newest && state.is_leader);
            newest = newest.max(state.epoch);
            is_current
        })
    }

    /// Returns the states in which a node claims leadership, even in an old epoch.
    pub fn leader_states(&self) -> impl Iterator<Item = &'e ReplicaState<'e>> {
        self.states.iter().copied().filter(|state| state.is_leader)
    }

    fn until(&self, time_ns: u64) -> &[&'e ReplicaState<'e>] {
        let states = &self.states;
        &states[..states.partition_point(|state| state.time_ns <= time_ns)]
    }

    /// Returns the newest epoch that was known at `time_ns`, and the id of its leader.
    pub fn leader_at(&self, time_ns: u64) -> Option<(i64, i64)> {
        self.until(time_ns)
            .iter()
            .filter_map(|state| Some((state.epoch, state.leader_id?)))
            .max_by_key(|(epoch, _)| *epoch)
    }
}
