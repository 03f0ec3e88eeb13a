//! ISR expansion and shrinking on the leader (KIP-497).
//!
//! A change takes effect only when the controller confirms it. Until then, the leader uses the
//! *maximal* ISR, the union of the current and proposed sets. A proposal whose response was lost
//! may still be accepted, so the maximal ISR applies until a newer partition epoch is known.

use super::leader_state::{FollowerProgress, LeaderState, PendingIsr};
use super::{Context, Replica, ReplicaEffect, Role};
use crate::core::bugs::Bug;
use crate::core::errors::ErrorCode;
use crate::core::ids::NodeId;

/// The delay before retrying a failed proposal.
const RETRY_MS: u64 = 50;

impl Replica {
    pub(super) fn is_in_maximal_isr(&self, leader_state: &LeaderState, node: NodeId) -> bool {
        match &leader_state.pending_isr {
            Some(pending) if pending.applies_unconfirmed => pending.maximal.contains(&node),
            Some(pending) => self.partition.isr.contains(&node) || pending.maximal.contains(&node),
            None => self.partition.isr.contains(&node),
        }
    }

    /// Returns the size of the maximal ISR.
    pub(super) fn maximal_isr_len(&self) -> usize {
        let Role::Leader(leader_state) = &self.role else {
            return self.partition.isr.len();
        };
        self.partition
            .replicas
            .iter()
            .filter(|node| self.is_in_maximal_isr(leader_state, **node))
            .count()
    }

    /// Proposes adding a follower that has reached both the high watermark and the start of the
    /// leader's epoch (KAFKA-7128). Its broker must be live with a matching epoch (KIP-903).
    pub(super) fn maybe_expand_isr(
        &mut self,
        ctx: &Context<'_>,
        node: NodeId,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        let Role::Leader(leader_state) = &self.role else {
            return;
        };
        let Some(progress) = leader_state.followers.get(&node) else {
            return;
        };
        let broker_epoch = if ctx.bugs.has(Bug::NoBrokerEpochCheck) {
            known_epoch(ctx, node)
        } else {
            progress.broker_epoch
        };
        let joins = leader_state.pending_isr.is_none()
            && !self.partition.isr.contains(&node)
            && progress.leo >= self.hw
            && (progress.leo >= leader_state.epoch_start || ctx.bugs.has(Bug::JoinIsrOnHwOnly))
            && ctx.image.is_eligible(node, broker_epoch);
        if joins {
            let mut isr = self.partition.isr.clone();
            isr.push(node);
            self.propose_isr(ctx, &isr, fx);
        }
    }

    /// Proposes removing followers that exceed `replica.lag.time.max.ms` or, if it is set,
    /// `replica.lag.max.messages`.
    pub(super) fn maybe_shrink_isr(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        let Role::Leader(leader_state) = &self.role else {
            return;
        };
        if leader_state.pending_isr.is_some() {
            return;
        }
        let lags = |node: &NodeId| {
            leader_state.followers.get(node).is_some_and(|progress| {
                self.lags_in_time(ctx, progress) || self.lags_in_messages(ctx, progress)
            })
        };
        let isr: Vec<NodeId> = self
            .partition
            .isr
            .iter()
            .copied()
            .filter(|node| !lags(node))
            .collect();
        if isr.len() < self.partition.isr.len() {
            self.propose_isr(ctx, &isr, fx);
        }
    }

    /// Returns `true` if the follower has been behind for longer than `replica.lag.time.max.ms`.
    pub(super) fn lags_in_time(&self, ctx: &Context<'_>, progress: &FollowerProgress) -> bool {
        let since_ms = ctx.now.mono_ms.saturating_sub(progress.caught_up_ms);
        progress.leo != self.written_end && since_ms > ctx.timers.replica_lag_time_max_ms
    }

    /// Returns `true` if the follower has fetched in this epoch and exceeds the message lag limit.
    pub(super) fn lags_in_messages(&self, ctx: &Context<'_>, progress: &FollowerProgress) -> bool {
        let lag = self.written_end.saturating_sub(progress.leo);
        progress.leo >= 0 && ctx.lag_max_messages.is_some_and(|limit| lag > limit)
    }

    fn propose_isr(&mut self, ctx: &Context<'_>, isr: &[NodeId], fx: &mut Vec<ReplicaEffect>) {
        let with_epochs = self.with_broker_epochs(ctx, isr);
        let shrinks = isr.len() < self.partition.isr.len();
        let applies_unconfirmed = shrinks && ctx.bugs.has(Bug::ShrinkBeforeConfirm);
        let maximal = if !shrinks && ctx.bugs.has(Bug::IgnorePendingExpand) {
            self.partition.isr.clone()
        } else {
            isr.to_vec()
        };
        if let Role::Leader(leader_state) = &mut self.role {
            leader_state.pending_isr = Some(PendingIsr {
                isr: with_epochs,
                maximal,
                applies_unconfirmed,
                sent: 0,
                retry_at_ms: None,
            });
        }
        self.send_alter(fx);
    }

    fn with_broker_epochs(&self, ctx: &Context<'_>, isr: &[NodeId]) -> Vec<(NodeId, u64)> {
        isr.iter()
            .map(|node| {
                let fetched = match &self.role {
                    Role::Leader(_) if ctx.bugs.has(Bug::NoBrokerEpochCheck) => None,
                    Role::Leader(leader_state) => leader_state
                        .followers
                        .get(node)
                        .filter(|progress| progress.leo >= 0)
                        .map(|progress| progress.broker_epoch),
                    Role::Follower(_) => None,
                };
                let own = (*node == ctx.node).then_some(ctx.broker_epoch);
                (
                    *node,
                    own.or(fetched).unwrap_or_else(|| known_epoch(ctx, *node)),
                )
            })
            .collect()
    }

    fn send_alter(&mut self, fx: &mut Vec<ReplicaEffect>) {
        let (leader_epoch, partition_epoch) =
            (self.partition.leader_epoch, self.partition.partition_epoch);
        let Role::Leader(leader_state) = &mut self.role else {
            return;
        };
        if let Some(pending) = &mut leader_state.pending_isr {
            pending.sent += 1;
            pending.retry_at_ms = None;
            fx.push(ReplicaEffect::AlterPartition {
                leader_epoch,
                partition_epoch,
                isr: pending.isr.clone(),
            });
        }
    }

    pub(super) fn retry_alter(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        let Role::Leader(leader_state) = &self.role else {
            return;
        };
        let due = leader_state
            .pending_isr
            .as_ref()
            .and_then(|pending| pending.retry_at_ms)
            .is_some_and(|at| ctx.now.mono_ms >= at);
        if due {
            self.send_alter(fx);
        }
    }

    /// Handles the result of a proposal based on `(leader epoch, partition epoch)`. A failed call
    /// is reported as `NOT_CONTROLLER`.
    pub(crate) fn on_alter_result(
        &mut self,
        ctx: &Context<'_>,
        base_epochs: (i32, i32),
        error: ErrorCode,
        partition_epoch: i32,
        isr: Vec<NodeId>,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        let current_epochs = (self.partition.leader_epoch, self.partition.partition_epoch);
        if base_epochs != current_epochs {
            return;
        }
        match error {
            ErrorCode::NONE => {
                self.partition.isr = isr;
                self.partition.partition_epoch = partition_epoch;
                self.isr_confirmed(ctx, fx);
            }
            ErrorCode::INELIGIBLE_REPLICA => self.on_alter_rejected(ctx, fx),
            // Retry even if the controller has a newer state. It may fail over before committing
            // that state, and then no metadata update would ever arrive.
            _ => self.schedule_alter_retry(ctx),
        }
    }

    /// Handles `INELIGIBLE_REPLICA`.
    ///
    /// A proposal that was sent only once is dropped. Otherwise, an earlier copy may still be
    /// accepted, so the current ISR is proposed instead. Committing it bumps the partition epoch,
    /// which fences all earlier copies.
    fn on_alter_rejected(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        let isr = self.partition.isr.clone();
        let unchanged = self.with_broker_epochs(ctx, &isr);
        let Role::Leader(leader_state) = &mut self.role else {
            return;
        };
        let Some(pending) = &mut leader_state.pending_isr else {
            return;
        };
        if pending.sent <= 1 {
            leader_state.pending_isr = None;
            self.advance_high_watermark(ctx, fx);
        } else {
            pending.isr = unchanged;
            self.schedule_alter_retry(ctx);
        }
    }

    fn schedule_alter_retry(&mut self, ctx: &Context<'_>) {
        if let Role::Leader(leader_state) = &mut self.role
            && let Some(pending) = &mut leader_state.pending_isr
        {
            pending.retry_at_ms = Some(ctx.now.mono_ms + RETRY_MS);
        }
    }

    /// Drops the pending proposal, which a newer partition epoch has confirmed or fenced.
    pub(super) fn isr_confirmed(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        if let Role::Leader(leader_state) = &mut self.role {
            leader_state.pending_isr = None;
        }
        self.advance_high_watermark(ctx, fx);
    }
}

/// Returns the broker's currently registered epoch, or 0.
fn known_epoch(ctx: &Context<'_>, node: NodeId) -> u64 {
    let broker = ctx.image.brokers.get(&node);
    broker.map_or(0, |broker| broker.epoch)
}
