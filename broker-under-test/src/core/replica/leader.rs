//! Tracks follower progress on the leader and advances the high watermark.

use super::leader_state::{FollowerProgress, LeaderState};
use super::{Context, Replica, ReplicaEffect, Role};
use crate::core::bugs::Bug;
use crate::core::errors::ErrorCode;
use crate::core::ids::NodeId;
use crate::core::messages::fetch::Follower;

/// The interval between periodic ISR expansion checks. Each fetch also triggers a check.
const JOIN_MS: u64 = 100;

impl Replica {
    /// Becomes the leader and records the epoch's start offset before any append (KIP-101).
    pub(super) fn become_leader(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        self.fail_waiting(ErrorCode::NOT_LEADER_OR_FOLLOWER, fx);
        let written = self.take_written_waiters();
        let epoch = self.partition.leader_epoch;
        if !ctx.bugs.has(Bug::EpochNotCached) {
            self.epochs.assign(epoch, self.end);
        }
        let mut leader_state = LeaderState {
            epoch_start: self.end,
            next_isr_check_ms: ctx.now.mono_ms + ctx.timers.replica_lag_time_max_ms / 2,
            ..LeaderState::default()
        };
        leader_state.waiting.written = written;
        for node in self
            .partition
            .replicas
            .iter()
            .copied()
            .filter(|node| *node != ctx.node)
        {
            let in_sync = self.partition.isr.contains(&node);
            let progress = FollowerProgress {
                leo: -1,
                broker_epoch: ctx
                    .image
                    .brokers
                    .get(&node)
                    .map_or(0, |broker| broker.epoch),
                caught_up_ms: if in_sync { ctx.now.mono_ms } else { 0 },
                leader_leo_at_fetch: 0,
                fetched_ms: 0,
            };
            leader_state.followers.insert(node, progress);
        }
        self.role = Role::Leader(leader_state);
        fx.push(ReplicaEffect::Log(format!(
            "{}: became leader in epoch {epoch} at offset {}, ISR {:?}, HW {}",
            self.tp, self.end, self.partition.isr, self.hw
        )));
        self.advance_high_watermark(ctx, fx);
        fx.push(ReplicaEffect::Progressed);
    }

    /// Records that a follower has all records before `fetch_offset`.
    pub(crate) fn on_follower_fetch(
        &mut self,
        ctx: &Context<'_>,
        follower: Follower,
        fetch_offset: i64,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        let (now, leo) = (ctx.now.mono_ms, self.written_end);
        let Role::Leader(leader_state) = &mut self.role else {
            return;
        };
        let Some(progress) = leader_state.followers.get_mut(&follower.node) else {
            return;
        };
        let is_stale = follower.broker_epoch < progress.broker_epoch;
        if is_stale && !ctx.bugs.has(Bug::NoBrokerEpochCheck) {
            return;
        }
        if fetch_offset >= leo {
            progress.caught_up_ms = progress.caught_up_ms.max(now);
        } else if fetch_offset >= progress.leader_leo_at_fetch {
            progress.caught_up_ms = progress.caught_up_ms.max(progress.fetched_ms);
        }
        progress.leo = fetch_offset;
        progress.broker_epoch = follower.broker_epoch;
        progress.leader_leo_at_fetch = leo;
        progress.fetched_ms = now;
        self.maybe_expand_isr(ctx, follower.node, fx);
        self.advance_high_watermark(ctx, fx);
    }

    /// Marks followers at the log end as caught up as of their last contact, before the log grows.
    /// Idle followers wait in long polls, so their last fetch time would overstate their lag.
    pub(super) fn refresh_caught_up_times(&mut self, ctx: &Context<'_>) {
        let written_end = self.written_end;
        let Role::Leader(leader_state) = &mut self.role else {
            return;
        };
        for (node, progress) in &mut leader_state.followers {
            if let Some((broker_epoch, contact_ms)) = ctx.contacts.get(node)
                && progress.leo == written_end
                && progress.broker_epoch == *broker_epoch
            {
                progress.caught_up_ms = progress.caught_up_ms.max(*contact_ms);
            }
        }
    }

    /// Rechecks followers that were not eligible for the ISR when they last fetched.
    ///
    /// A lagging follower must fetch again first. Below `min.insync.replicas` the high watermark
    /// stands still, so even a follower that is cut off has reached it.
    fn check_isr_expansion(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        let Role::Leader(leader_state) = &self.role else {
            return;
        };
        let outside = |node: &NodeId| !self.partition.isr.contains(node) && *node != ctx.node;
        let keeps_up = |node: &NodeId| {
            let progress = leader_state.followers.get(node);
            progress.is_some_and(|follower| !self.lags_in_time(ctx, follower))
        };
        let replicas = self.partition.replicas.iter().copied();
        for node in replicas
            .filter(outside)
            .filter(keeps_up)
            .collect::<Vec<_>>()
        {
            self.maybe_expand_isr(ctx, node, fx);
        }
    }

    /// Advances the high watermark to the smallest log end offset among the maximal ISR and the
    /// caught-up eligible replicas. It does not advance while the ISR is below its minimum.
    pub(super) fn advance_high_watermark(
        &mut self,
        ctx: &Context<'_>,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        let Role::Leader(leader_state) = &self.role else {
            return;
        };
        if self.is_frozen(ctx) {
            return;
        }
        let now = ctx.now.mono_ms;
        let lag_max = ctx.timers.replica_lag_time_max_ms;
        let counts = |node: NodeId, progress: &FollowerProgress| {
            if self.commits_alone() || self.is_backup_abandoned(ctx, progress) {
                return false;
            }
            self.is_in_maximal_isr(leader_state, node)
                || (progress.leo >= 0
                    && !self.lags_in_messages(ctx, progress)
                    && now <= progress.caught_up_ms.saturating_add(lag_max)
                    && ctx.image.is_eligible(node, progress.broker_epoch))
        };
        let hw = leader_state
            .followers
            .iter()
            .filter(|(node, progress)| counts(**node, progress))
            .map(|(_, progress)| progress.leo)
            .fold(self.written_end, i64::min);
        if hw > self.hw {
            self.commit(hw, fx);
            self.release_committed(ctx, fx);
        }
    }

    pub(super) fn tick_leader(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        let now = ctx.now.mono_ms;
        let Role::Leader(leader_state) = &mut self.role else {
            return;
        };
        let joins = now >= leader_state.next_join_ms;
        if joins {
            leader_state.next_join_ms = now + JOIN_MS;
        }
        let due = now >= leader_state.next_isr_check_ms;
        if due {
            leader_state.next_isr_check_ms = now + (ctx.timers.replica_lag_time_max_ms / 2).max(1);
            self.maybe_shrink_isr(ctx, fx);
        }
        if joins {
            self.check_isr_expansion(ctx, fx);
        }
        self.retry_alter(ctx, fx);
        self.advance_high_watermark(ctx, fx);
    }
}
