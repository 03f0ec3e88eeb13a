//! Bounds the memory used by per-partition Raft logs.
//!
//! Stored entries are evicted from memory and read back for lagging voters, or to rebuild the local
//! partition log after a restart.

use std::collections::BTreeSet;

use super::groups::Group;
use super::raft_effects::RaftId;
use super::{IoContext, Node};
use crate::core::ids::{NodeId, ReplicaId, TopicPartition};
use crate::core::io::{IoResult, Op, Output};
use crate::core::messages::peer::Entry;
use crate::core::raft::EntryRead;
use crate::core::raft::log::MESSAGE_BYTES;

/// The maximum number of concurrent reads. Each holds up to [`MESSAGE_BYTES`], or one larger entry,
/// in memory until it is delivered.
const READS_MAX: usize = 4;

/// Memory accounting for the entries of all Raft groups.
#[derive(Debug, Default)]
pub(super) struct GroupEntries {
    /// The total size of the entries in memory.
    bytes: usize,
    /// The size in bytes that triggers the next eviction.
    release_at: usize,
    /// The active reads, by partition and recipient. The recipient may be this node.
    reads: BTreeSet<(TopicPartition, NodeId)>,
}

impl GroupEntries {
    /// Records that a group's memory use changed from `before` to `after` bytes.
    pub(crate) fn record(&mut self, before: usize, after: usize) {
        self.bytes = (self.bytes + after).saturating_sub(before);
    }

    /// Frees the read slot held for `voter`.
    fn free_read_slot(&mut self, group: &ReplicaId, voter: NodeId) {
        if !self.reads.is_empty() {
            self.reads.remove(&(group.tp.clone(), voter));
        }
    }

    /// Removes a deleted group from the accounting.
    pub(crate) fn forget(&mut self, tp: &TopicPartition, group: &Group) {
        self.record(group.raft.entry_bytes(), 0);
        self.reads.retain(|(partition, _)| partition != tp);
    }
}

impl Node {
    /// Returns the number of active Raft log reads. Used by tests and the simulator.
    #[must_use]
    pub fn entry_reads(&self) -> usize {
        self.group_entries.reads.len()
    }

    /// Evicts stored entries if the memory limit is exceeded, starting with applied entries.
    pub(super) fn release_entries(&mut self) {
        let max = self.config.group_log_bytes;
        if self.group_entries.bytes <= self.group_entries.release_at.max(max) {
            return;
        }
        let held = |node: &Self| -> usize {
            let groups = node.groups.values();
            groups.map(|group| group.raft.entry_bytes()).sum()
        };
        for group in self.groups.values_mut() {
            group.release_applied();
        }
        if held(self) > max / 2 {
            let groups = self.groups.values_mut();
            groups.for_each(|group| group.raft.release(u64::MAX));
        }
        self.group_entries.bytes = held(self);
        // The rest may not be evictable yet. Raise the threshold to avoid rescanning on every step.
        self.group_entries.release_at = self.group_entries.bytes + max / 2;
    }

    /// Frees the read slot after an append request to `voter` completes or fails.
    pub(super) fn on_entries_delivered(&mut self, raft_id: &RaftId, voter: NodeId) {
        if let RaftId::Group(group) = raft_id {
            self.group_entries.free_read_slot(group, voter);
        }
    }

    pub(super) fn read_for_voter(
        &mut self,
        raft_id: &RaftId,
        read: EntryRead,
        out: &mut Vec<Output>,
    ) {
        let is_read = match raft_id {
            RaftId::Group(group) => self.read_entries(group, read, out),
            RaftId::Controllers => false,
        };
        if !is_read {
            self.with_raft_instance(raft_id, out, |raft, now, fx| {
                raft.entries_read(&read, Vec::new(), now, fx);
            });
        }
    }

    /// Reads the next chunk of committed, evicted entries once the partition log has written the
    /// previous chunk.
    pub(super) fn read_unapplied(&mut self, id: &ReplicaId, out: &mut Vec<Output>) {
        let written = self
            .replicas
            .get(&id.tp)
            .is_some_and(|replica| replica.is_fully_written());
        let unapplied = self.group(id).and_then(|group| group.first_unapplied());
        if written && let Some((from, term)) = unapplied {
            let voter = self.config.node_id;
            self.read_entries(id, EntryRead { voter, from, term }, out);
        }
    }

    /// Starts a read. Returns `false` if no read slot is available.
    fn read_entries(
        &mut self,
        replica_id: &ReplicaId,
        read: EntryRead,
        out: &mut Vec<Output>,
    ) -> bool {
        let reads = &mut self.group_entries.reads;
        if reads.len() >= READS_MAX || !reads.insert((replica_id.tp.clone(), read.voter)) {
            return false;
        }
        let op = Op::ReadEntries {
            group: replica_id.clone(),
            from: read.from,
            max_bytes: MESSAGE_BYTES,
        };
        let replica_id = replica_id.clone();
        self.io(IoContext::GroupEntries { replica_id, read }, op, out);
        true
    }

    pub(super) fn on_entries_read(
        &mut self,
        replica_id: ReplicaId,
        read: EntryRead,
        done: IoResult,
        out: &mut Vec<Output>,
    ) {
        let entries = match done {
            IoResult::Entries(entries) => entries,
            _ => Vec::new(),
        };
        if read.voter == self.config.node_id {
            self.group_entries.free_read_slot(&replica_id, read.voter);
            return self.apply_read(&replica_id, read.from, entries, out);
        }
        let (raft_id, mut is_sent) = (RaftId::Group(replica_id.clone()), false);
        self.with_raft_instance(&raft_id, out, |raft, now, fx| {
            raft.entries_read(&read, entries, now, fx);
            is_sent = !fx.is_empty();
        });
        // If no request was sent, no response will free the slot.
        if !is_sent {
            self.group_entries.free_read_slot(&replica_id, read.voter);
        }
    }

    fn apply_read(
        &mut self,
        id: &ReplicaId,
        from: u64,
        entries: Vec<Entry>,
        out: &mut Vec<Output>,
    ) {
        for (index, entry) in (from..).zip(entries) {
            let is_next =
                |group: &mut Group| group.first_unapplied().map(|(next, _)| next) == Some(index);
            if !self.group(id).is_some_and(is_next) {
                break;
            }
            self.apply_entry(id, &entry, out);
        }
        let commit = self.group(id).map_or(0, |group| group.raft.commit());
        self.apply_to_log(id, commit, out);
        self.sync_role(id, out);
    }
}
