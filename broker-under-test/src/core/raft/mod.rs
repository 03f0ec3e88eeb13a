//! A sans-IO implementation of Raft (Ongaro and Ousterhout, 2014), used by the controller quorum
//! and by partitions in `raft` mode.
//!
//! It provides these guarantees:
//! - Each term has at most one leader, and a committed entry is never replaced.
//! - Terms, votes and entries are stored before they are acknowledged.
//! - A leader steps down after an election timeout without contact with a majority (Ongaro's
//!   thesis, section 6.2).
//! - A voter in contact with a leader denies pre-votes (thesis, section 9.6).
//! - A voter that may have lost its disk denies votes to candidates with entries until it has
//!   caught up.
//!
//! Entries are opaque bytes. There are no snapshots, but stored entries can be evicted from memory
//! and read back for lagging voters.

mod catch_up;
mod election;
pub mod log;
mod reads;
mod replication;

use std::collections::{BTreeMap, BTreeSet};

use bytes::{Bytes, BytesMut};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use serde::{Deserialize, Serialize};

use self::log::{RaftLog, encode_frame};
pub(crate) use self::reads::Round;
use super::bugs::{Bug, Bugs};
use super::ids::NodeId;
use super::messages::peer::{AppendRequest, AppendResponse, Entry, VoteRequest, VoteResponse};

/// The maximum number of entries per append request.
const ENTRIES_PER_MESSAGE_MAX: usize = 512;

/// The largest accepted term increase. Exceeding it would take weeks of continuous elections, so
/// such a message is treated as invalid.
const TERMS_AHEAD_MAX: u64 = 1 << 24;

/// Raft's persistent state, apart from the log (Raft, figure 2).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HardState {
    /// Latest term seen.
    pub term: u64,
    /// The candidate that received this node's vote in that term.
    pub voted_for: Option<NodeId>,
    /// Whether the voter is catching up and may lack entries that it had acknowledged.
    pub lacks_entries: bool,
}

/// Raft timeouts in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RaftTimers {
    /// The minimum election timeout. Each timeout is random, between this value and twice it.
    pub election_timeout_ms: u64,
    /// The interval between heartbeats.
    pub heartbeat_ms: u64,
}

/// An opaque handle for a pending request. The node maps it to a connection.
pub(crate) type Token = u64;

/// A request to read evicted entries for a lagging voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EntryRead {
    /// The voter that needs the entries.
    pub voter: NodeId,
    /// The index of the first entry.
    pub from: u64,
    /// The leader's term.
    pub term: u64,
}

/// The details of a sent append request that are needed to process its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SentAppend {
    /// Whether the request carries entries, so that the response waits for a disk write.
    pub has_entries: bool,
    term: u64,
    round: u64,
    at_ms: u64,
}

/// An action that the node must perform for Raft.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum RaftEffect {
    /// Send a vote request.
    SendVote(NodeId, VoteRequest),
    /// Send entries or a heartbeat to a voter, then call [`Raft::on_append_response`] or
    /// [`Raft::on_append_lost`].
    SendAppend(NodeId, AppendRequest, SentAppend),
    /// Respond to a vote request.
    ReplyVote(Token, VoteResponse),
    /// Respond to an append request.
    ReplyAppend(Token, AppendResponse),
    /// Persist the term and vote, then call [`Raft::hard_state_saved`].
    SaveHardState(HardState),
    /// Persist entries, then call [`Raft::entries_saved`].
    AppendEntries {
        /// The index of the first entry.
        at: u64,
        /// The index of the last entry.
        last: u64,
        /// The encoded frames.
        bytes: Bytes,
        /// The value to pass to [`Raft::entries_saved`].
        generation: u64,
    },
    /// Truncate the log on disk, then call [`Raft::entries_saved`] with `from - 1`.
    Truncate {
        /// The first index to remove.
        from: u64,
        /// The value to pass to [`Raft::entries_saved`].
        generation: u64,
    },
    /// Read entries from disk, then call [`Raft::entries_read`].
    ReadEntries(EntryRead),
    /// Entries up to this index are committed.
    Committed(u64),
    /// This node became the leader.
    BecameLeader,
    /// This node is no longer the leader.
    SteppedDown,
}

/// The role of a voter.
#[derive(Clone, Debug)]
enum Role {
    Follower,
    PreCandidate { votes: BTreeSet<NodeId> },
    Candidate { votes: BTreeSet<NodeId> },
    Leader { peers: BTreeMap<NodeId, Progress> },
}

/// The leader's replication state for one peer.
#[derive(Clone, Debug)]
struct Progress {
    next: u64,
    matched: u64,
    /// Whether a request with entries is in flight.
    awaits_entries: bool,
    awaits_heartbeat: bool,
    /// Whether entries are being read from disk for this peer.
    is_reading: bool,
    /// Whether the peer responded to the latest request.
    is_responsive: bool,
    /// The commit index last sent to the peer, capped at the entries sent.
    sent_commit: u64,
    last_sent_ms: u64,
    last_contact_ms: u64,
    /// The latest round that the peer acknowledged.
    acked_round: u64,
    /// The send time of the latest acknowledged request.
    acked_send_ms: u64,
}

/// An outgoing message that is held until the state it depends on is durable.
#[derive(Clone, Debug)]
struct DeferredEffect {
    hard_state_version: u64,
    index: u64,
    effect: RaftEffect,
}

/// The state machine of a Raft voter.
#[derive(Debug)]
pub(crate) struct Raft {
    id: NodeId,
    voters: BTreeSet<NodeId>,
    timers: RaftTimers,
    rng: ChaCha8Rng,
    hard: HardState,
    hard_version: u64,
    hard_saved_version: u64,
    log: RaftLog,
    /// The index of the last entry stored on this node's disk.
    durable: u64,
    /// Incremented on each truncation so that completions of earlier appends are ignored.
    generation: u64,
    commit: u64,
    role: Role,
    leader: Option<NodeId>,
    leader_contact_ms: u64,
    election_at_ms: u64,
    deferred: Vec<DeferredEffect>,
    /// The number of the latest replication round.
    round: u64,
    requested_round: u64,
    /// During catch-up, the index that must be durable before the log is considered complete.
    catch_up_target: Option<u64>,
    guards_leases: bool,
    /// Votes are denied until this time, because the leader's lease may depend on this voter.
    lease_guard_until_ms: u64,
    bugs: Bugs,
}

impl Raft {
    /// Creates a voter from its recovered state. It starts as a follower without a leader.
    #[must_use]
    pub fn new(
        id: NodeId,
        voters: BTreeSet<NodeId>,
        timers: RaftTimers,
        hard: HardState,
        log: RaftLog,
        seed: u64,
        now_ms: u64,
    ) -> Self {
        let mut raft = Self {
            id,
            voters,
            timers,
            rng: ChaCha8Rng::seed_from_u64(seed),
            hard,
            hard_version: 0,
            hard_saved_version: 0,
            durable: log.last_index(),
            catch_up_target: (log.last_index() == 0 || hard.lacks_entries).then_some(u64::MAX),
            log,
            generation: 0,
            commit: 0,
            role: Role::Follower,
            leader: None,
            leader_contact_ms: 0,
            election_at_ms: 0,
            deferred: Vec::new(),
            round: 0,
            requested_round: 0,
            guards_leases: false,
            lease_guard_until_ms: 0,
            bugs: Bugs::default(),
        };
        raft.reset_election_timer(now_ms);
        raft
    }

    /// Enables `bugs`.
    #[must_use]
    pub(crate) fn with_bugs(mut self, bugs: Bugs) -> Self {
        self.bugs = bugs;
        self
    }

    /// Makes the voter honor leader leases (see [`Raft::holds_lease`]). A restarted voter assumes
    /// that it has just acknowledged a leader.
    #[must_use]
    pub(crate) fn with_lease_guard(mut self, now_ms: u64) -> Self {
        self.guards_leases = true;
        if self.hard.term > 0 {
            self.extend_lease_guard(now_ms);
        }
        self
    }

    /// Returns the leader known to this voter.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// Returns `true` if this voter is the leader.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// Returns the current term.
    #[must_use]
    pub(crate) fn term(&self) -> u64 {
        self.hard.term
    }

    /// Returns the index of the last entry.
    #[must_use]
    pub(crate) fn last_index(&self) -> u64 {
        self.log.last_index()
    }

    /// Returns the commit index.
    #[must_use]
    pub fn commit(&self) -> u64 {
        self.commit
    }

    /// Returns the entry at `index` if it is in memory.
    #[must_use]
    pub fn entry(&self, index: u64) -> Option<&Entry> {
        self.log.get(index)
    }

    /// Returns the memory used by entries, in bytes.
    #[must_use]
    pub(crate) fn entry_bytes(&self) -> usize {
        self.log.bytes()
    }

    /// Evicts the stored entries up to and including `index` from memory.
    pub fn release(&mut self, index: u64) {
        self.log.release(index.min(self.durable));
    }

    /// Returns one message's worth of committed entries after `index`, for a learner.
    #[must_use]
    pub(crate) fn committed_after(&self, index: u64) -> &[Entry] {
        let known = usize::try_from(self.commit.saturating_sub(index)).unwrap_or(usize::MAX);
        self.log.after(index, known.min(ENTRIES_PER_MESSAGE_MAX))
    }

    /// Runs the election and heartbeat timers.
    pub fn tick(&mut self, now_ms: u64, fx: &mut Vec<RaftEffect>) {
        if self.is_leader() {
            self.tick_leader(now_ms, fx);
        } else if now_ms >= self.election_at_ms {
            self.start_pre_vote(now_ms, fx);
        }
    }

    /// Appends an entry and returns its index, or `None` if this voter is not the leader.
    pub fn propose(&mut self, data: Bytes, now_ms: u64, fx: &mut Vec<RaftEffect>) -> Option<u64> {
        self.propose_all(vec![data], now_ms, fx)
    }

    /// Appends entries and returns the first index, or `None` if this voter is not the leader.
    pub(crate) fn propose_all(
        &mut self,
        data: Vec<Bytes>,
        now_ms: u64,
        fx: &mut Vec<RaftEffect>,
    ) -> Option<u64> {
        if !self.is_leader() {
            return None;
        }
        let (term, first) = (self.hard.term, self.log.last_index() + 1);
        let entries = data.into_iter().map(|data| Entry { term, data });
        self.append_to_disk(entries.collect(), fx);
        self.replicate(now_ms, fx);
        Some(first)
    }

    /// Completes the [`RaftEffect::SaveHardState`] with the given version.
    pub(crate) fn hard_state_saved(&mut self, version: u64, now_ms: u64, fx: &mut Vec<RaftEffect>) {
        self.hard_saved_version = self.hard_saved_version.max(version);
        self.release_deferred(fx);
        self.count_own_vote(now_ms, fx);
    }

    /// Returns the version of the most recently emitted hard state.
    #[must_use]
    pub(crate) fn hard_state_version(&self) -> u64 {
        self.hard_version
    }

    /// Marks the entries up to `last` as stored, unless the log was truncated in the meantime.
    pub(crate) fn entries_saved(&mut self, last: u64, generation: u64, fx: &mut Vec<RaftEffect>) {
        if generation == self.generation {
            self.durable = self.durable.max(last.min(self.log.last_index()));
            self.maybe_finish_catch_up(fx);
            self.release_deferred(fx);
            self.advance_commit(fx);
        }
    }

    /// Returns `true` if `node` is another voter.
    fn is_peer(&self, node: NodeId) -> bool {
        node != self.id && self.voters.contains(&node)
    }

    /// Returns `true` if a correct peer could have reached `term`.
    fn is_plausible_term(&self, term: u64) -> bool {
        term <= self.hard.term.saturating_add(TERMS_AHEAD_MAX)
    }

    fn set_hard_state(&mut self, hard: HardState, fx: &mut Vec<RaftEffect>) {
        if hard != self.hard {
            self.hard = hard;
            let is_for_another = hard.voted_for.is_some_and(|candidate| candidate != self.id);
            if is_for_another && self.bugs.has(Bug::RaftVoteNotDurable) {
                return;
            }
            self.hard_version += 1;
            fx.push(RaftEffect::SaveHardState(hard));
        }
    }

    fn append_to_disk(&mut self, entries: Vec<Entry>, fx: &mut Vec<RaftEffect>) -> u64 {
        let at = self.log.last_index() + 1;
        let mut bytes = BytesMut::new();
        let ends: Vec<usize> = (at..)
            .zip(&entries)
            .map(|(index, entry)| {
                encode_frame(index, entry, &mut bytes);
                bytes.len()
            })
            .collect();
        let bytes = bytes.freeze();
        for (entry, end) in entries.into_iter().zip(ends) {
            // Point into the frame so that the request buffer and its memory reservation are freed.
            let data = bytes.slice(end - entry.data.len()..end);
            self.log.push(Entry { data, ..entry });
        }
        let last = self.log.last_index();
        fx.push(RaftEffect::AppendEntries {
            at,
            last,
            bytes,
            generation: self.generation,
        });
        last
    }

    /// Delays `effect` until the current hard state and the log up to `index` are stored.
    fn defer_until_stored(&mut self, index: u64, effect: RaftEffect, fx: &mut Vec<RaftEffect>) {
        self.deferred.push(DeferredEffect {
            hard_state_version: self.hard_version,
            index,
            effect,
        });
        self.release_deferred(fx);
    }

    fn release_deferred(&mut self, fx: &mut Vec<RaftEffect>) {
        let (saved, durable) = (self.hard_saved_version, self.durable);
        self.deferred.retain(|deferred| {
            let open = deferred.hard_state_version <= saved && deferred.index <= durable;
            if open {
                fx.push(deferred.effect.clone());
            }
            !open
        });
    }

    fn majority(&self) -> usize {
        self.voters.len() / 2 + 1
    }

    fn reset_election_timer(&mut self, now_ms: u64) {
        let min = self.min_election_timeout();
        self.election_at_ms = now_ms
            + self
                .rng
                .random_range(min..min.saturating_mul(2).max(min + 1));
    }

    /// Returns the minimum election timeout. It is shorter in term 0, when no leader can exist.
    fn min_election_timeout(&self) -> u64 {
        let timeout = self.timers.election_timeout_ms.max(1);
        if self.hard.term == 0 {
            (timeout / 10).max(1)
        } else {
            timeout
        }
    }

    fn become_follower(&mut self, term: u64, leader: Option<NodeId>, fx: &mut Vec<RaftEffect>) {
        if self.is_leader() {
            fx.push(RaftEffect::SteppedDown);
        }
        self.role = Role::Follower;
        self.leader = leader;
        if term > self.hard.term {
            self.set_hard_state(
                HardState {
                    term,
                    voted_for: None,
                    ..self.hard
                },
                fx,
            );
        }
    }
}

#[cfg(test)]
mod tests;
