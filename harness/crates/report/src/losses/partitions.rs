//! Indexes the monitor's observations by partition.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use crate::events::{ReplicaState, RunEvents};

/// The observed partitions by key.
pub(super) struct Partitions<'e>(pub BTreeMap<&'e str, Partition<'e>>);

#[derive(Default)]
pub(super) struct Partition<'e> {
    /// The states of all replicas, in order of time.
    pub states: Vec<&'e ReplicaState>,
    pub nodes: BTreeSet<&'e str>,
    /// The states that start a new epoch or come from the leader of the newest epoch.
    pub current: Vec<&'e ReplicaState>,
    /// The newest known epoch and the id of its leader, as of each of `states`.
    newest: Vec<Option<(i64, i64)>>,
    /// The node that claimed to lead, by epoch and leader id.
    pub claimants: BTreeMap<(i64, i64), &'e str>,
}

/// Stands in for a partition that the monitor never observed.
static UNOBSERVED: Partition<'static> = Partition {
    states: Vec::new(),
    nodes: BTreeSet::new(),
    current: Vec::new(),
    newest: Vec::new(),
    claimants: BTreeMap::new(),
};

impl<'e> Partitions<'e> {
    pub fn new(events: &'e RunEvents<'e>) -> Self {
        let mut partitions: BTreeMap<&str, Partition<'_>> = BTreeMap::new();
        for state in events.observations.iter().flat_map(|node| &node.replicas) {
            partitions.entry(&state.key).or_default().add(state);
        }
        Self(partitions)
    }

    pub fn get(&self, key: &str) -> &Partition<'e> {
        self.0.get(key).unwrap_or(&UNOBSERVED)
    }

    /// Returns the size of the smallest ISR that a current leader reported.
    pub fn smallest_isr(&self) -> Option<usize> {
        let states = self.0.values().flat_map(|partition| &partition.current);
        let leaders = states.filter(|state| state.is_leader() && !state.isr.is_empty());
        leaders.map(|state| state.isr.len()).min()
    }
}

impl<'e> Partition<'e> {
    fn add(&mut self, state: &'e ReplicaState) {
        self.nodes.insert(&state.node);
        self.states.push(state);
        let is_current = |last: &&ReplicaState| {
            state.epoch > last.epoch || (state.epoch == last.epoch && state.is_leader())
        };
        if self.current.last().is_none_or(is_current) {
            self.current.push(state);
        }
        let leader = state.leader_id.map(|id| (state.epoch, id));
        let known = self.newest.last().copied().flatten().into_iter();
        (self.newest).push(known.chain(leader).max_by_key(|(epoch, _)| *epoch));
        if let Some(leader) = leader.filter(|_| state.is_leader()) {
            self.claimants.entry(leader).or_insert(&state.node);
        }
    }

    /// Returns the states in an interval in which a node claims leadership, even in an old epoch.
    pub fn leader_states(&self, during_ns: Range<u64>) -> impl Iterator<Item = &'e ReplicaState> {
        let first = (self.states).partition_point(|state| state.time_ns < during_ns.start);
        let later = self.states[first..].iter().copied();
        let states = later.take_while(move |state| state.time_ns < during_ns.end);
        states.filter(|state| state.is_leader())
    }

    /// Returns the newest epoch that was known at `time_ns`, and the id of its leader.
    pub fn leader_at(&self, time_ns: u64) -> Option<(i64, i64)> {
        let known = (self.states).partition_point(|state| state.time_ns <= time_ns);
        self.newest[known.checked_sub(1)?]
    }
}
