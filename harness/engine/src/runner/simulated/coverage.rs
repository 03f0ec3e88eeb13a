//! Abstract cluster states for coverage-guided search.
//!
//! A state consists of each replica's role, ISR size, pending ISR change, and lag in epoch, log end
//! offset and high watermark. Absolute offsets, epochs and node ids are omitted, so that equivalent
//! states compare equal.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use plimsoll_broker::core::ids::NodeId;
use plimsoll_broker::core::replica::ReplicaSnapshot;
use plimsoll_broker::simulation::Cluster;

/// The cap on epoch lag and truncation counts.
const MAX_COUNT: i32 = 3;

/// The set of abstract cluster states that a simulation has reached.
#[derive(Debug, Default)]
pub struct Coverage {
    last: BTreeMap<NodeId, Vec<ReplicaSnapshot>>,
    states: BTreeSet<u64>,
}

impl Coverage {
    /// Returns the state hashes, which are comparable across runs.
    pub fn into_states(self) -> BTreeSet<u64> {
        self.states
    }

    fn state(&self, cluster: &Cluster, partition: usize) -> u64 {
        let replicas = self.last.iter();
        let replicas = replicas.filter_map(|(id, all)| Some((*id, all.get(partition)?)));
        let newest = replicas
            .clone()
            .max_by_key(|(_, it)| (it.leader_epoch, it.leading_epoch));
        let Some((_, newest)) = newest else {
            return 0;
        };
        let mut each: Vec<u64> = replicas
            .map(|(id, it)| {
                let is_up = cluster.node(id).is_some() && !cluster.is_paused(id);
                let parts = [
                    u64::from(is_up),
                    u64::from(it.leading_epoch.is_some()),
                    u64::from(it.has_pending_isr),
                    it.isr_len as u64,
                    capped(newest.leader_epoch - it.leader_epoch),
                    capped(i32::try_from(it.truncations).unwrap_or(MAX_COUNT)),
                    order(it.next_offset.cmp(&newest.next_offset)),
                    order(it.high_watermark.cmp(&newest.high_watermark)),
                ];
                parts.into_iter().fold(0, |sum, part| sum * 8 + part)
            })
            .collect();
        // Sorting makes the hash independent of node ids.
        each.sort_unstable();
        each.into_iter().fold(FNV_START, fnv_step)
    }
}

/// Returns whether a replica changed in more than its offsets.
fn is_transition(before: &ReplicaSnapshot, now: &ReplicaSnapshot) -> bool {
    let state = |it: &ReplicaSnapshot| {
        (
            it.leading_epoch,
            it.leader_epoch,
            it.partition_epoch,
            it.has_pending_isr,
            it.truncations,
        )
    };
    state(before) != state(now)
}

fn capped(number: i32) -> u64 {
    u64::try_from(number.clamp(0, MAX_COUNT)).unwrap_or(0)
}

fn order(order: Ordering) -> u64 {
    match order {
        Ordering::Less => 0,
        Ordering::Equal => 1,
        Ordering::Greater => 2,
    }
}

const FNV_START: u64 = 0xcbf2_9ce4_8422_2325;

/// Applies one FNV-1a round to a 64-bit word.
fn fnv_step(hash: u64, word: u64) -> u64 {
    (hash ^ word).wrapping_mul(0x0000_0100_0000_01b3)
}

impl super::Inspector for Coverage {
    /// Records any new states after node `id` has taken a step.
    fn after_step(&mut self, cluster: &Cluster, id: NodeId) {
        let Some(node) = cluster.node(id) else {
            return;
        };
        let now: Vec<ReplicaSnapshot> = node.replicas().values().map(|it| it.snapshot()).collect();
        let before = self.last.get(&id).map_or(&[][..], Vec::as_slice);
        let has_changed = |(index, now): &(usize, &ReplicaSnapshot)| {
            let before = before.get(*index);
            before.is_none_or(|before| is_transition(before, now))
        };
        let changed = now.iter().enumerate().filter(has_changed);
        let changed: Vec<usize> = changed.map(|(index, _)| index).collect();
        self.last.insert(id, now);
        for partition in changed {
            let state = self.state(cluster, partition);
            self.states.insert(state);
        }
    }
}
