//! Steps replicas and translates their effects into storage operations and peer calls.

use super::{CallContext, IoContext, Node, context};
use crate::core::bugs::Bug;
use crate::core::errors::ErrorCode;
use crate::core::ids::{NodeId, ReplicaId, TopicPartition};
use crate::core::io::{CallError, Event, LogId, Op, Output};
use crate::core::messages::fetch::{FetchRequest, Follower};
use crate::core::messages::peer::{AlterPartition, PeerRequest, PeerResponse};
use crate::core::metadata::{Elr, Mode, Partition};
use crate::core::replica::{Context, Replica, ReplicaEffect};

/// How long a follower's fetch waits for records.
const POLL_MS: u64 = 30_000;

impl Node {
    /// Runs `step` on a replica and executes the resulting effects.
    pub(super) fn with_replica(
        &mut self,
        tp: &TopicPartition,
        out: &mut Vec<Output>,
        step: impl FnOnce(&mut Replica, &Context<'_>, &mut Vec<ReplicaEffect>),
    ) {
        let context = context(
            self.now,
            &self.config,
            &self.lifecycle,
            &self.image,
            &self.keepalive.contacts,
        );
        let Some(replica) = self.replicas.get_mut(tp) else {
            return;
        };
        // Executing an effect can reenter this function, which then uses a new buffer.
        let mut fx = std::mem::take(&mut self.effects);
        step(replica, &context, &mut fx);
        for effect in fx.drain(..) {
            self.on_replica_effect(tp, effect, out);
        }
        self.effects = fx;
        self.update_tick_schedule(tp);
    }

    /// Starts a replica in `raft` or `quorum` mode, where the controller elects no leader.
    pub(super) fn start_self_managed(
        &mut self,
        tp: &TopicPartition,
        mode: Mode,
        replicas: &[NodeId],
        out: &mut Vec<Output>,
    ) {
        match mode {
            Mode::Raft => {
                let id = self.replica_id(tp);
                self.join_group(&id, replicas);
            }
            Mode::Quorum => {
                let local_id = self.config.node_id;
                let alone = Partition {
                    replicas: vec![local_id],
                    isr: vec![local_id],
                    leader: local_id,
                    leader_epoch: 0,
                    partition_epoch: 0,
                    elr: Elr::default(),
                };
                self.with_replica(tp, out, |replica, ctx, fx| {
                    replica.on_state(ctx, &alone, fx)
                });
                self.open_store(tp, out);
            }
            Mode::Isr | Mode::PrimarySync | Mode::PrimaryAsync => {}
        }
    }

    /// Removes the replica and log of a deleted topic, and fails its pending requests.
    pub(super) fn remove_deleted_replica(&mut self, tp: &TopicPartition, out: &mut Vec<Output>) {
        let group = self.replica_id(tp);
        self.replicas.remove(tp);
        self.update_tick_schedule(tp);
        if let Some(removed) = self.groups.remove(tp) {
            self.group_entries.forget(tp, &removed);
            self.io(IoContext::Replica, Op::DeleteGroup { group }, out);
        }
        self.close_store(tp);
        self.drop_table(tp, out);
        let log = tp.clone();
        self.io(IoContext::Replica, Op::Delete { log }, out);
        self.fail_pending_produces(tp, out);
        self.on_progress(tp, out);
    }

    /// Like [`Node::with_replica`], but does nothing if the topic ID has changed.
    pub(super) fn with_same_replica(
        &mut self,
        replica_id: &ReplicaId,
        out: &mut Vec<Output>,
        step: impl FnOnce(&mut Replica, &Context<'_>, &mut Vec<ReplicaEffect>),
    ) {
        let known = self.replicas.get(&replica_id.tp);
        if known.is_some_and(|replica| replica.topic_id() == replica_id.topic_id) {
            self.with_replica(&replica_id.tp, out, step);
        }
    }

    pub(super) fn replica_id(&self, tp: &TopicPartition) -> ReplicaId {
        ReplicaId {
            tp: tp.clone(),
            topic_id: self.replicas.get(tp).map_or(0, Replica::topic_id),
        }
    }

    fn on_replica_effect(
        &mut self,
        tp: &TopicPartition,
        effect: ReplicaEffect,
        out: &mut Vec<Output>,
    ) {
        match effect {
            ReplicaEffect::Append {
                at,
                end,
                bytes,
                sync,
                segments,
            } => {
                self.account_tail(tp, end, bytes.len());
                let op = Op::Append {
                    log: LogId::Partition(tp.clone()),
                    at,
                    bytes,
                    sync: sync && !self.config.bugs.has(Bug::AckBeforeFsync),
                    segments,
                };
                let replica_id = self.replica_id(tp);
                self.io(IoContext::Append { replica_id }, op, out);
            }
            ReplicaEffect::Truncate {
                to,
                rebuild_producers,
            } => {
                self.truncate_table(tp, to, out);
                let op = Op::Truncate {
                    log: LogId::Partition(tp.clone()),
                    to,
                    rebuild_producers,
                };
                let replica_id = self.replica_id(tp);
                self.io(IoContext::Truncate { replica_id }, op, out);
            }
            ReplicaEffect::HighWatermarkLowered => self.is_checkpoint_too_high = true,
            ReplicaEffect::Restart(at) => {
                self.truncate_table(tp, 0, out);
                let log = tp.clone();
                let replica_id = self.replica_id(tp);
                self.io(
                    IoContext::Truncate { replica_id },
                    Op::Restart { log, at },
                    out,
                );
            }
            ReplicaEffect::Clean(plan) => {
                let log = tp.clone();
                let replica_id = self.replica_id(tp);
                self.io(
                    IoContext::Clean { replica_id },
                    Op::Clean { log, plan },
                    out,
                );
            }
            ReplicaEffect::Fetch { to, query, attempt } => {
                let max_wait_ms = POLL_MS;
                let body = PeerRequest::Fetch(FetchRequest {
                    follower: Some(Follower {
                        node: self.config.node_id,
                        broker_epoch: self.lifecycle.broker_epoch(),
                    }),
                    any_replica: false,
                    min_bytes: 1,
                    max_wait_ms,
                    max_bytes: query.max_bytes,
                    partitions: vec![query],
                });
                let timeout_ms = self.config.timers.request_timeout_ms + max_wait_ms;
                let replica_id = self.replica_id(tp);
                let leader = to.clone();
                self.on_poll_started(&leader);
                let context = CallContext::Fetch {
                    replica_id,
                    attempt,
                    leader,
                };
                self.call(to, context, body, timeout_ms, out);
            }
            ReplicaEffect::AlterPartition {
                leader_epoch,
                partition_epoch,
                isr,
            } => self.send_alter(tp, (leader_epoch, partition_epoch), isr, out),
            ReplicaEffect::Produced { ticket, outcome } => self.on_produced(ticket, outcome, out),
            ReplicaEffect::Progressed => {
                self.on_progress(tp, out);
                self.drive_table(tp, out);
            }
            ReplicaEffect::Repaired => self.save_damage(tp, None, out),
            ReplicaEffect::Log(note) => out.push(Output::Event(Event::Info(note))),
        }
    }

    fn send_alter(
        &mut self,
        tp: &TopicPartition,
        base_epochs: (i32, i32),
        isr: Vec<(i32, u64)>,
        out: &mut Vec<Output>,
    ) {
        let Some((_, addr)) = self.controller_target() else {
            self.with_replica(tp, out, |replica, ctx, fx| {
                let unknown = ErrorCode::NOT_CONTROLLER;
                replica.on_alter_result(ctx, base_epochs, unknown, -1, Vec::new(), fx);
            });
            return;
        };
        let replica_id = self.replica_id(tp);
        let body = PeerRequest::AlterPartition(AlterPartition {
            node: self.config.node_id,
            broker_epoch: self.lifecycle.broker_epoch(),
            tp: tp.clone(),
            topic_id: replica_id.topic_id,
            leader_epoch: base_epochs.0,
            partition_epoch: base_epochs.1,
            isr,
        });
        let context = CallContext::Alter {
            replica_id,
            base_epochs,
        };
        self.call(
            addr,
            context,
            body,
            self.config.timers.request_timeout_ms,
            out,
        );
    }

    pub(super) fn on_alter_reply(
        &mut self,
        replica_id: &ReplicaId,
        base_epochs: (i32, i32),
        result: Result<PeerResponse, CallError>,
        out: &mut Vec<Output>,
    ) {
        let (error, partition_epoch, isr) = match result {
            Ok(PeerResponse::AlterPartition {
                error,
                partition_epoch,
                isr,
            }) => (error, partition_epoch, isr),
            _ => (ErrorCode::NOT_CONTROLLER, -1, Vec::new()),
        };
        self.with_same_replica(replica_id, out, |replica, ctx, fx| {
            replica.on_alter_result(ctx, base_epochs, error, partition_epoch, isr, fx);
        });
    }

    pub(super) fn on_fetch_reply(
        &mut self,
        replica_id: &ReplicaId,
        attempt: u64,
        result: Result<PeerResponse, CallError>,
        out: &mut Vec<Output>,
    ) {
        let response = match result {
            Ok(PeerResponse::Fetch(mut response)) => response.partitions.pop(),
            _ => None,
        };
        self.with_same_replica(replica_id, out, |replica, ctx, fx| {
            replica.on_fetched(ctx, attempt, response, fx);
        });
    }
}
