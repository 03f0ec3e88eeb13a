//! A partition replica: its log state and its role as leader or follower.
//!
//! A replica maintains these invariants:
//! - The leader's high watermark never decreases within an epoch.
//! - A record is acknowledged, replicated or read only after storage has written it.
//! - A new leader records the start offset of its epoch before appending.
//! - Followers truncate by leader epoch, never to the high watermark (KIP-101).

mod cleaning;
mod committed_append;
mod committed_bytes;
mod damage;
pub mod epochs;
mod fetch;
mod follower;
mod isr;
mod leader;
mod leader_state;
mod primary;
mod produce;
pub mod producers;
mod tail;

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;

use self::cleaning::Cleaning;
use self::committed_bytes::CommittedBytes;
use self::epochs::EpochCache;
use self::follower::FollowerState;
use self::leader_state::LeaderState;
use self::producers::ProducerStates;
use self::tail::Tail;
use super::bugs::{Bug, Bugs};
use super::config::Timers;
use super::errors::ErrorCode;
use super::ids::{Addr, NO_LEADER, NodeId, Now, TopicId, TopicPartition};
use super::messages::admin::ReplicaState;
use super::messages::fetch::FetchPartition;
use super::metadata::{Elr, Image, Mode, Partition, Replication, SegmentLimits, TopicConfig};

pub use self::cleaning::CleaningPlan;
pub use self::damage::Damage;
pub use self::fetch::TimeSearch;
pub(crate) use self::fetch::{FetchStatus, OffsetStatus, ReadPlan};
pub(crate) use self::produce::ProduceOutcome;

/// An opaque handle for a pending append. The node maps it to a request.
pub(crate) type Ticket = u64;

/// The `(broker epoch, monotonic time in ms)` of the last message from each follower.
pub(crate) type FollowerContacts = BTreeMap<NodeId, (u64, u64)>;

/// The state of a partition log recovered from disk.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RecoveredLog {
    /// The topic ID, or 0 if it could not be recovered.
    pub topic_id: TopicId,
    /// First offset of the log.
    pub start: i64,
    /// Log end offset after recovery.
    pub end: i64,
    /// Whether compaction removed records in favor of newer ones that have since been lost.
    pub lacks_records: bool,
    /// The leader epoch cache as `(epoch, start offset)`.
    pub epochs: Vec<(i32, i64)>,
    /// The producer state rebuilt from the log.
    pub producers: ProducerStates,
    /// High watermark of the last checkpoint.
    pub high_watermark: i64,
    /// The damage found during recovery, if any.
    pub damage: Option<Damage>,
}

/// A summary of a replica's state that is cheap enough to take after every step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplicaSnapshot {
    /// The leader epoch if this replica is the leader.
    pub leading_epoch: Option<i32>,
    /// The latest known leader epoch.
    pub leader_epoch: i32,
    /// The latest known partition epoch.
    pub partition_epoch: i32,
    /// Whether an ISR change is pending.
    pub has_pending_isr: bool,
    /// The number of truncations since the replica started.
    pub truncations: u64,
    /// The log end offset, including pending writes.
    pub next_offset: i64,
    /// The high watermark.
    pub high_watermark: i64,
}

/// The read-only inputs of a replica step.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Context<'a> {
    /// The current time.
    pub now: Now,
    /// The ID of this node.
    pub node: NodeId,
    /// This node's broker epoch.
    pub broker_epoch: u64,
    /// Timeouts and intervals.
    pub timers: &'a Timers,
    /// The monotonic time until which the broker's session cannot expire.
    pub lease_until_ms: u64,
    /// `replica.lag.max.messages`, if enabled.
    pub lag_max_messages: Option<i64>,
    /// The enabled bugs.
    pub bugs: &'a Bugs,
    /// The metadata as applied on this node.
    pub image: &'a Image,
    /// The `(broker epoch, monotonic time in ms)` of the last message from each follower.
    pub contacts: &'a FollowerContacts,
}

/// An action that the node must perform for a replica.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ReplicaEffect {
    /// Append to the log; complete with [`Replica::on_appended`].
    Append {
        /// Offset of the first record.
        at: i64,
        /// The exclusive end offset.
        end: i64,
        /// Whole batches.
        bytes: Bytes,
        /// Whether to fsync before completing.
        sync: bool,
        /// The limits at which a new segment is rolled.
        segments: SegmentLimits,
    },
    /// Empty the log and restart it at this offset; complete with [`Replica::on_truncated`].
    Restart(i64),
    /// Remove old records; complete with [`Replica::on_cleaned`].
    Clean(CleaningPlan),
    /// Truncate the log; complete with [`Replica::on_truncated`].
    Truncate {
        /// The new end.
        to: i64,
        /// Whether the producer state must be rebuilt.
        rebuild_producers: bool,
    },
    /// Committed records were discarded, so the high watermark's checkpoint must be replaced.
    HighWatermarkLowered,
    /// Fetch from the leader; complete with [`Replica::on_fetched`].
    Fetch {
        /// The leader's replication listener.
        to: Addr,
        /// The fetch parameters.
        query: FetchPartition,
        /// The value to pass back with the response.
        attempt: u64,
    },
    /// Propose an ISR change; complete with [`Replica::on_alter_result`].
    AlterPartition {
        /// The leader's epoch.
        leader_epoch: i32,
        /// The partition epoch that the change is based on.
        partition_epoch: i32,
        /// The ISR with the members' broker epochs.
        isr: Vec<(NodeId, u64)>,
    },
    /// Complete a produce request.
    Produced {
        /// The request.
        ticket: Ticket,
        /// The result.
        outcome: ProduceOutcome,
    },
    /// Reevaluate waiting fetches, because the readable range or the role changed.
    Progressed,
    /// Clear the log's damage marker.
    Repaired,
    /// Log a message.
    Log(String),
}

/// The current role of a replica.
#[derive(Clone, Debug)]
enum Role {
    Leader(LeaderState),
    Follower(FollowerState),
}

/// A write that storage has not completed yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Pending {
    kind: Write,
    /// The log end offset after this write.
    end: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Write {
    Append { synced: bool },
    Truncate,
}

/// The state machine of a partition replica.
#[derive(Clone, Debug)]
pub struct Replica {
    tp: TopicPartition,
    topic_id: TopicId,
    config: TopicConfig,
    /// The last applied partition state.
    partition: Partition,
    role: Role,
    /// The log start offset.
    start: i64,
    /// Next offset to be assigned.
    end: i64,
    /// The log end offset at startup.
    recovered_end: i64,
    /// Records before this offset are written, and synced if the flush policy requires it.
    written_end: i64,
    /// Records before this offset are known to be synced to disk.
    synced: i64,
    /// The number of records appended since the last sync was requested.
    unsynced: i64,
    pending: VecDeque<Pending>,
    /// Incremented on each truncation.
    generation: u64,
    /// Whether the producer state is being rebuilt after a truncation.
    rebuilding: bool,
    epochs: EpochCache,
    producers: ProducerStates,
    tail: Tail,
    hw: i64,
    committed_bytes: CommittedBytes,
    cleaning: Cleaning,
    /// See [`RecoveredLog::lacks_records`]. A follower refetches such a log; a leader serves it.
    lacks_records: bool,
    damage: Option<Damage>,
    takeover_retry_ms: u64,
    hold: Option<i64>,
    /// The ID of the latest fetch, used to ignore stale responses.
    fetch_attempt: u64,
}

impl Replica {
    /// Creates a replica from its recovered log. It starts as a follower without a leader.
    #[must_use]
    pub fn new(tp: TopicPartition, config: TopicConfig, recovered: RecoveredLog) -> Self {
        Self {
            tp,
            topic_id: recovered.topic_id,
            config,
            partition: Partition {
                replicas: Vec::new(),
                isr: Vec::new(),
                leader: NO_LEADER,
                leader_epoch: -1,
                partition_epoch: -1,
                elr: Elr::default(),
            },
            role: Role::Follower(FollowerState::default()),
            start: recovered.start,
            end: recovered.end,
            recovered_end: recovered.end,
            written_end: recovered.end,
            synced: recovered.start,
            unsynced: 0,
            pending: VecDeque::new(),
            generation: 0,
            rebuilding: false,
            epochs: EpochCache::new(recovered.epochs),
            producers: recovered.producers,
            tail: Tail::default(),
            // Retention deletes only committed records, so the log start is a lower bound.
            hw: recovered
                .high_watermark
                .max(recovered.start)
                .min(recovered.end),
            committed_bytes: CommittedBytes::default(),
            cleaning: Cleaning::default(),
            lacks_records: recovered.lacks_records,
            damage: recovered.damage,
            takeover_retry_ms: 0,
            hold: None,
            fetch_attempt: 0,
        }
    }

    /// Returns the topic ID.
    #[must_use]
    pub fn topic_id(&self) -> TopicId {
        self.topic_id
    }

    /// Returns the log start offset.
    #[must_use]
    pub fn log_start(&self) -> i64 {
        self.start
    }

    /// Returns the high watermark.
    #[must_use]
    pub fn high_watermark(&self) -> i64 {
        self.hw
    }

    /// Returns the log end offset, excluding pending writes.
    #[must_use]
    pub fn log_end(&self) -> i64 {
        self.written_end
    }

    /// Returns `true` if storage has completed all appends.
    #[must_use]
    pub(crate) fn is_fully_written(&self) -> bool {
        self.written_end >= self.end
    }

    /// Returns the number of bytes committed since the replica started.
    #[must_use]
    pub(crate) fn committed_bytes(&self) -> u64 {
        self.committed_bytes.total()
    }

    /// Returns the number of truncations since the replica started.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// Returns `true` if this replica is acting as the leader.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the leader and leader epoch known to this replica.
    #[must_use]
    pub fn leader_and_epoch(&self) -> (NodeId, i32) {
        (self.partition.leader, self.partition.leader_epoch)
    }

    /// Returns `true` if this replica is the leader and its high watermark covers all records from
    /// earlier epochs.
    #[must_use]
    pub(crate) fn has_caught_up(&self) -> bool {
        self.is_leader() && self.hw >= self.epoch_start()
    }

    /// Returns `true` once the high watermark covers the recovered log. Until then, a stale
    /// checkpoint could make reads return older data than before the restart.
    #[must_use]
    pub(crate) fn is_recovery_complete(&self) -> bool {
        self.hw >= self.recovered_end.min(self.end)
    }

    /// Returns the topic's replication settings.
    #[must_use]
    pub fn replication(&self) -> &Replication {
        &self.config.replication
    }

    /// Returns a summary of the current state.
    #[must_use]
    pub fn snapshot(&self) -> ReplicaSnapshot {
        let has_pending_isr = match &self.role {
            Role::Leader(leader_state) => leader_state.pending_isr.is_some(),
            Role::Follower(_) => false,
        };
        ReplicaSnapshot {
            leading_epoch: self.is_leader().then_some(self.partition.leader_epoch),
            leader_epoch: self.partition.leader_epoch,
            partition_epoch: self.partition.partition_epoch,
            has_pending_isr,
            truncations: self.generation,
            next_offset: self.end,
            high_watermark: self.hw,
        }
    }

    /// Returns the full state for the admin API.
    #[must_use]
    pub fn state(&self) -> ReplicaState {
        ReplicaState {
            topic: self.tp.topic.to_string(),
            partition: self.tp.partition,
            role: if self.is_leader() {
                "leader"
            } else {
                "follower"
            },
            leader: self.partition.leader,
            leader_epoch: self.partition.leader_epoch,
            partition_epoch: self.partition.partition_epoch,
            leo: self.written_end,
            hw: self.hw,
            isr: self.partition.isr.clone(),
            elr: self.partition.elr.members.clone(),
            replicas: self.partition.replicas.clone(),
            log_start: self.start,
            synced: self.synced,
            epochs: self.epochs.entries().to_vec(),
            hold: self.hold,
            damage: self.damage.as_ref().map(ToString::to_string),
        }
    }

    /// Applies a committed topic configuration and partition state.
    pub(crate) fn on_metadata(
        &mut self,
        ctx: &Context<'_>,
        config: TopicConfig,
        partition: &Partition,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        self.configure(config);
        self.on_state(ctx, partition, fx);
    }

    /// Replaces the topic configuration.
    pub fn configure(&mut self, config: TopicConfig) {
        self.config = config;
    }

    /// Applies a partition state, unless it is stale, and changes role if necessary.
    pub(crate) fn on_state(
        &mut self,
        ctx: &Context<'_>,
        partition: &Partition,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        if partition.partition_epoch == self.partition.partition_epoch {
            // An AlterPartition response updates the ISR but does not include the ELR.
            self.partition.elr.clone_from(&partition.elr);
        }
        if partition.partition_epoch <= self.partition.partition_epoch {
            return;
        }
        let deposed = self.is_leader() && partition.leader != ctx.node;
        if deposed && ctx.bugs.has(Bug::IgnoresDeposition) {
            return;
        }
        let new_epoch = partition.leader_epoch > self.partition.leader_epoch;
        let earlier = std::mem::replace(&mut self.partition, partition.clone());
        self.maybe_clear_damage(ctx, fx);
        if partition.leader == ctx.node {
            if new_epoch || !self.is_leader() {
                self.become_leader(ctx, fx);
            } else {
                self.isr_confirmed(ctx, fx);
            }
        } else if new_epoch || self.is_leader() {
            self.become_follower(ctx, earlier.leader, fx);
        }
    }

    /// Runs the replication, takeover and cleaning timers.
    pub(crate) fn tick(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        match self.role {
            Role::Leader(_) => self.tick_leader(ctx, fx),
            Role::Follower(_) => self.drive_fetch(ctx, fx),
        }
        self.maybe_replace_lost(ctx, fx);
        self.maybe_clean(ctx, fx);
    }

    /// Returns `true` if the replica has a pending timer and should be ticked soon.
    #[must_use]
    pub(crate) fn has_pending_timer(&self) -> bool {
        // This replica may need to take over from the damaged one.
        if self.partition.elr.lost.is_some() {
            return true;
        }
        match &self.role {
            Role::Leader(leader_state) => leader_state.has_pending_timer(self.written_end),
            Role::Follower(follower_state) => follower_state.has_pending_timer(),
        }
    }

    /// Pauses replication before the offset `hold`, or resumes it with `None`.
    pub(crate) fn set_hold(
        &mut self,
        ctx: &Context<'_>,
        hold: Option<i64>,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        self.hold = hold;
        self.drive_fetch(ctx, fx);
    }

    /// Completes the oldest pending append.
    pub(crate) fn on_appended(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        if let Some(Pending {
            kind: Write::Append { synced },
            end,
        }) = self.pending.pop_front()
        {
            self.refresh_caught_up_times(ctx);
            self.written_end = self.written_end.max(end);
            if synced {
                self.synced = self.synced.max(end);
            }
            self.release_written(fx);
            match self.role {
                Role::Leader(_) => {
                    if ctx.lag_max_messages.is_some() {
                        self.maybe_shrink_isr(ctx, fx);
                    }
                    self.advance_high_watermark(ctx, fx);
                    fx.push(ReplicaEffect::Progressed);
                }
                Role::Follower(_) if self.is_replicated_externally() => self.commit_written(fx),
                Role::Follower(_) => self.on_fetched_written(ctx, fx),
            }
        }
    }

    /// Completes the oldest pending truncation.
    pub(crate) fn on_truncated(
        &mut self,
        ctx: &Context<'_>,
        producers: Option<ProducerStates>,
        is_complete: bool,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        self.pending.pop_front();
        self.lacks_records = !is_complete;
        if let Some(producers) = producers
            && !ctx.bugs.has(Bug::DedupSurvivesTruncation)
        {
            self.producers = producers;
        }
        let truncates = |pending: &Pending| pending.kind == Write::Truncate;
        self.rebuilding = self.pending.iter().any(truncates);
        self.drive_fetch(ctx, fx);
    }

    fn append(&mut self, bytes: Bytes, end: i64, fx: &mut Vec<ReplicaEffect>) {
        self.unsynced += end - self.end;
        // In `raft` mode, this log is rebuilt from the Raft log at startup and needs no fsync.
        let is_copy = self.config.replication.mode == Mode::Raft;
        let synced = !is_copy && self.unsynced >= self.config.flush_messages();
        if synced {
            self.unsynced = 0;
        }
        self.tail.append(self.end, end, bytes.clone());
        fx.push(ReplicaEffect::Append {
            at: self.end,
            end,
            bytes,
            sync: synced,
            segments: self.config.log.segments,
        });
        self.end = end;
        let kind = Write::Append { synced };
        self.pending.push_back(Pending { kind, end });
    }

    /// Truncates the log to the exclusive end offset `to`.
    fn truncate(&mut self, to: i64, fx: &mut Vec<ReplicaEffect>) {
        if to >= self.end {
            return;
        }
        let rebuild_producers = self.producers.has_batch_at_or_after(to);
        let below = if to < self.hw {
            ", discarding committed records"
        } else {
            ""
        };
        fx.push(ReplicaEffect::Log(format!(
            "{}: truncating from {} to {to} (HW {}){below}",
            self.tp, self.end, self.hw
        )));
        fx.push(ReplicaEffect::Truncate {
            to,
            rebuild_producers,
        });
        fx.extend((to < self.hw).then_some(ReplicaEffect::HighWatermarkLowered));
        self.epochs.truncate(to);
        self.written_end = self.written_end.min(to);
        self.apply_truncation(to);
    }

    /// Discards all records and restarts the log at offset `at`.
    fn restart(&mut self, at: i64, fx: &mut Vec<ReplicaEffect>) {
        fx.push(ReplicaEffect::Log(format!(
            "{}: resetting the log to the leader's start offset {at}, discarding offsets {} to {}",
            self.tp, self.start, self.end
        )));
        fx.push(ReplicaEffect::Restart(at));
        fx.extend((at < self.hw).then_some(ReplicaEffect::HighWatermarkLowered));
        self.epochs = EpochCache::default();
        self.producers = ProducerStates::default();
        self.tail = Tail::default();
        (self.start, self.written_end, self.hw) = (at, at, at);
        self.apply_truncation(at);
    }

    /// Advances the high watermark.
    fn commit(&mut self, hw: i64, fx: &mut Vec<ReplicaEffect>) {
        self.hw = hw;
        self.committed_bytes.commit(hw);
        fx.push(ReplicaEffect::Progressed);
    }

    /// Updates the in-memory state for a truncation, and caps pending appends at `end`.
    fn apply_truncation(&mut self, end: i64) {
        for pending in &mut self.pending {
            pending.end = pending.end.min(end);
        }
        let kind = Write::Truncate;
        self.pending.push_back(Pending { kind, end });
        self.end = end;
        self.tail.truncate(end);
        self.committed_bytes.truncate(end);
        self.hw = self.hw.min(end);
        self.synced = self.synced.min(end);
        self.generation += 1;
        self.rebuilding = true;
    }

    fn check_epoch(&self, current_epoch: i32) -> ErrorCode {
        match current_epoch {
            e if e < 0 || e == self.partition.leader_epoch => ErrorCode::NONE,
            e if e < self.partition.leader_epoch => ErrorCode::FENCED_LEADER_EPOCH,
            _ => ErrorCode::UNKNOWN_LEADER_EPOCH,
        }
    }
}

#[cfg(test)]
mod tests;
