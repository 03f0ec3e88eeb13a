//! Per-partition Raft groups (`raft` mode).
//!
//! Each produced batch is a Raft entry. Once it commits, every replica appends it to the partition
//! log, so the read path is the same as in other modes. The group elects its own leader and
//! announces it to the controller for client discovery.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::raft_effects::RaftId;
use super::{CallContext, Node};
use crate::core::errors::ErrorCode;
use crate::core::ids::{NO_LEADER, NodeId, ReplicaId, TopicPartition};
use crate::core::io::Output;
use crate::core::messages::peer::{Entry, GroupLeader, PeerRequest};
use crate::core::metadata::{Elr, Partition};
use crate::core::raft::log::RaftLog;
use crate::core::raft::{HardState, Raft, RaftTimers};
use crate::core::replica::{ProduceOutcome, Ticket};

/// The interval between leader announcements until the metadata reflects them.
const ANNOUNCE_INTERVAL_MS: u64 = 100;

/// The state of a Raft group recovered from disk.
#[derive(Clone, Debug, Default)]
pub struct RecoveredGroup {
    /// Term and vote.
    pub hard_state: HardState,
    /// The Raft log.
    pub log: RaftLog,
}

/// The local member of a partition's Raft group.
#[derive(Debug)]
pub(super) struct Group {
    topic_id: u128,
    pub raft: Raft,
    /// The index of the last entry applied to the partition log.
    applied: u64,
    /// The last index on disk at startup. Entries up to it may have been committed.
    recovered: u64,
    /// The latest term whose no-op entry this node applied as the leader.
    ready_term: u64,
    /// The term and leader last passed to the replica.
    published_role: (u64, NodeId),
    role_changes: i32,
    /// Pending produce requests as `(term, ticket)`, by entry index.
    proposals: BTreeMap<u64, (u64, Ticket)>,
    next_announce_ms: u64,
}

impl Group {
    /// Returns the next index to apply and the current term, if that entry is committed but must be
    /// read from disk.
    pub(crate) fn first_unapplied(&self) -> Option<(u64, u64)> {
        let next = self.applied + 1;
        let is_on_disk = next <= self.raft.commit() && self.raft.entry(next).is_none();
        is_on_disk.then_some((next, self.raft.term()))
    }

    /// Evicts applied entries from memory.
    pub(crate) fn release_applied(&mut self) {
        self.raft.release(self.applied);
    }
}

impl Node {
    pub(super) fn group(&mut self, id: &ReplicaId) -> Option<&mut Group> {
        let group = self.groups.get_mut(&id.tp);
        group.filter(|group| group.topic_id == id.topic_id)
    }

    /// Starts the local voter from its recovered state. The partition log is rebuilt from the Raft
    /// log.
    pub(super) fn join_group(&mut self, id: &ReplicaId, members: &[NodeId]) {
        let timers = RaftTimers {
            election_timeout_ms: self.config.timers.election_timeout_ms,
            heartbeat_ms: self.config.timers.raft_heartbeat_ms,
        };
        let recovered = self.recovered_groups.remove(id).unwrap_or_default();
        let own = u64::try_from(self.config.node_id).unwrap_or(0) << 32;
        let partition_seed = u64::from(crc32c::crc32c(id.tp.to_string().as_bytes()));
        let members: BTreeSet<NodeId> = members.iter().copied().collect();
        let last = recovered.log.last_index();
        let raft = Raft::new(
            self.config.node_id,
            members,
            timers,
            recovered.hard_state,
            recovered.log,
            self.config.seed ^ own ^ partition_seed,
            self.now.mono_ms,
        );
        let group = Group {
            topic_id: id.topic_id,
            raft: raft
                .with_bugs(self.config.bugs.clone())
                .with_lease_guard(self.now.mono_ms),
            applied: 0,
            recovered: last,
            ready_term: 0,
            published_role: (0, NO_LEADER),
            role_changes: 0,
            proposals: BTreeMap::new(),
            next_announce_ms: 0,
        };
        self.groups.insert(id.tp.clone(), group);
    }

    /// Returns `true` once the replica and its Raft group, if any, have committed or truncated
    /// everything that they recovered from disk.
    pub(super) fn is_recovery_complete(&mut self, id: &ReplicaId) -> bool {
        let replica = self.replicas.get(&id.tp);
        replica.is_some_and(|replica| replica.is_recovery_complete())
            && self
                .group(id)
                .is_none_or(|group| group.applied >= group.recovered.min(group.raft.last_index()))
    }

    /// Returns `true` if entries must be synced before they are acknowledged.
    pub(super) fn syncs_entries(&self, raft_id: &RaftId) -> bool {
        match raft_id {
            RaftId::Controllers => true,
            RaftId::Group(group) => {
                let topic = self.image.topics.get(&group.tp.topic);
                topic.is_some_and(|topic| topic.config.flush_messages() == 1)
            }
        }
    }

    /// Proposes a produced batch as a Raft entry, or fails if this node is not the leader.
    pub(super) fn propose_batch(
        &mut self,
        tp: &TopicPartition,
        ticket: Ticket,
        acks: i16,
        bytes: Bytes,
        out: &mut Vec<Output>,
    ) {
        let Some(replica) = self.replicas.get(tp) else {
            return self.reject(ticket, self.missing_partition_error(tp), out);
        };
        let bytes = match replica.prepare_proposal(bytes, self.now.wall_ms) {
            Ok(bytes) => bytes,
            Err(outcome) => return self.on_produced(ticket, outcome, out),
        };
        let is_leader = self
            .replicas
            .get(tp)
            .is_some_and(|replica| replica.is_leader());
        let (id, mut index) = (self.replica_id(tp), None);
        if is_leader {
            let raft_id = RaftId::Group(id.clone());
            self.with_raft_instance(&raft_id, out, |raft, now, fx| {
                index = raft.propose(bytes, now, fx);
            });
        }
        let Some(index) = index else {
            return self.reject(ticket, ErrorCode::NOT_LEADER_OR_FOLLOWER, out);
        };
        if acks == 0 {
            return self.on_produced(ticket, ProduceOutcome::accepted(), out);
        }
        let Some(group) = self.group(&id) else { return };
        // With a single voter, the entry may already have been applied.
        if index <= group.applied {
            self.reject(ticket, ErrorCode::REQUEST_TIMED_OUT, out)
        } else {
            group.proposals.insert(index, (group.raft.term(), ticket));
        }
    }

    /// Applies committed entries up to `index` to the partition log.
    pub(super) fn apply_to_log(&mut self, id: &ReplicaId, index: u64, out: &mut Vec<Output>) {
        while let Some(group) = self.group(id).filter(|group| group.applied < index) {
            // Evicted entries are read on the next tick.
            let Some(entry) = group.raft.entry(group.applied + 1).cloned() else {
                return;
            };
            self.apply_entry(id, &entry, out);
        }
    }

    /// Applies the next entry to the partition log.
    pub(super) fn apply_entry(&mut self, id: &ReplicaId, entry: &Entry, out: &mut Vec<Output>) {
        let Some(group) = self.group(id) else { return };
        group.applied += 1;
        if entry.data.is_empty() {
            if group.raft.is_leader() && entry.term == group.raft.term() {
                group.ready_term = entry.term;
            }
            return;
        }
        let proposed = group.proposals.remove(&group.applied);
        let ticket = proposed.filter(|(term, _)| *term == entry.term);
        let epoch = i32::try_from(entry.term).unwrap_or(i32::MAX);
        self.with_replica(&id.tp, out, |replica, _, fx| {
            let ticket = ticket.map(|(_, ticket)| ticket);
            replica.append_committed(ticket, epoch, &entry.data, fx);
        });
    }

    /// Updates the replica's role to match the Raft role. A new leader serves requests only after
    /// applying its no-op entry, and therefore all previously committed entries.
    pub(super) fn sync_role(&mut self, id: &ReplicaId, out: &mut Vec<Output>) {
        let local_id = self.config.node_id;
        let Some(group) = self.group(id) else { return };
        let term = group.raft.term();
        let leader = match group.raft.is_leader() {
            true if group.ready_term == term => local_id,
            true => NO_LEADER,
            false => group.raft.leader().unwrap_or(NO_LEADER),
        };
        let lost: Vec<Ticket> = if group.raft.is_leader() {
            Vec::new()
        } else {
            std::mem::take(&mut group.proposals)
                .into_values()
                .map(|(_, ticket)| ticket)
                .collect()
        };
        let is_changed = group.published_role != (term, leader);
        if is_changed {
            group.published_role = (term, leader);
            group.role_changes += 1;
        }
        let state = Partition {
            replicas: vec![local_id],
            isr: vec![local_id],
            leader,
            leader_epoch: i32::try_from(term).unwrap_or(i32::MAX),
            partition_epoch: group.role_changes,
            elr: Elr::default(),
        };
        // The outcome is unknown, because the next leader may still commit these entries.
        for ticket in lost {
            self.reject(ticket, ErrorCode::REQUEST_TIMED_OUT, out);
        }
        if is_changed {
            self.with_replica(&id.tp, out, |replica, ctx, fx| {
                replica.on_state(ctx, &state, fx)
            });
        }
    }

    pub(super) fn tick_groups(&mut self, out: &mut Vec<Output>) {
        let ids: Vec<ReplicaId> = self.groups.keys().map(|tp| self.replica_id(tp)).collect();
        for id in ids {
            let raft_id = RaftId::Group(id.clone());
            self.with_raft_instance(&raft_id, out, |raft, now, fx| raft.tick(now, fx));
            self.read_unapplied(&id, out);
            self.announce_leader(&id, out);
        }
    }

    fn announce_leader(&mut self, id: &ReplicaId, out: &mut Vec<Output>) {
        let (local_id, now_ms) = (self.config.node_id, self.now.mono_ms);
        let Some(known) = self
            .image
            .partition(&id.tp)
            .map(|partition| (partition.leader, partition.leader_epoch))
        else {
            return;
        };
        let Some(group) = self.group(id) else { return };
        let (term, leader) = group.published_role;
        let term = i32::try_from(term).unwrap_or(i32::MAX);
        if leader != local_id || known == (local_id, term) || now_ms < group.next_announce_ms {
            return;
        }
        group.next_announce_ms = now_ms + ANNOUNCE_INTERVAL_MS;
        let Some((_, addr)) = self.controller_target() else {
            return;
        };
        let body = PeerRequest::GroupLeader(GroupLeader {
            replica_id: id.clone(),
            leader,
            term,
        });
        let timeout_ms = self.config.timers.request_timeout_ms;
        self.call(addr, CallContext::GroupLeader, body, timeout_ms, out);
    }
}
