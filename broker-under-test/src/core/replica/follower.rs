//! The follower's replication loop: fetch, truncate on divergence, and append.

use bytes::{Bytes, BytesMut};

use super::produce::Waiters;
use super::{Context, Replica, ReplicaEffect, Role};
use crate::core::bugs::Bug;
use crate::core::errors::ErrorCode;
use crate::core::ids::NodeId;
use crate::core::messages::fetch::{FetchPartition, FetchedPartition};
use crate::record::batch::{self, BatchHeader};

/// The delay before retrying a failed fetch.
const BACKOFF_MS: u64 = 50;
/// The size limit of a fetch (`replica.fetch.max.bytes`).
const FETCH_BYTES_MAX: u32 = 1 << 20;

/// The state of a follower, reset for each leader epoch.
#[derive(Clone, Debug, Default)]
pub(super) struct FollowerState {
    state: FetchState,
    pub waiting: Waiters,
    /// Whether to skip the divergence check. Set only by injected bugs.
    skips_divergence_check: bool,
    /// Whether [`Bug::HwBeforeTruncate`] has already deferred a truncation.
    truncation_deferred: bool,
}

impl FollowerState {
    /// Returns `true` if the follower is waiting to send its next fetch.
    pub(crate) fn has_pending_timer(&self) -> bool {
        matches!(self.state, FetchState::Idle | FetchState::Backoff { .. })
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum FetchState {
    #[default]
    Idle,
    Fetching,
    /// Fetched records are being written. `leader_hw` is applied afterward.
    Appending {
        leader_hw: i64,
    },
    Backoff {
        until_ms: u64,
    },
}

impl Replica {
    pub(super) fn become_follower(
        &mut self,
        ctx: &Context<'_>,
        earlier_leader: NodeId,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        self.fail_waiting(ErrorCode::NOT_LEADER_OR_FOLLOWER, fx);
        let written = self.take_written_waiters();
        let mut follower_state = FollowerState::default();
        follower_state.waiting.written = written;
        follower_state.skips_divergence_check = ctx.bugs.has(Bug::TruncateToHwUnsynced)
            || (earlier_leader == self.partition.leader
                && ctx.bugs.has(Bug::SkipTruncationSameLeader));
        // Drop any epoch that this replica led without appending a record.
        self.epochs.truncate(self.end);
        if ctx.bugs.has(Bug::TruncateToHw) || ctx.bugs.has(Bug::TruncateToHwUnsynced) {
            self.truncate(self.hw, fx);
        }
        self.fetch_attempt += 1;
        self.role = Role::Follower(follower_state);
        fx.push(ReplicaEffect::Progressed);
        self.drive_fetch(ctx, fx);
    }

    /// Returns the start offset of the current leader epoch, or 0 on a follower.
    pub(super) fn epoch_start(&self) -> i64 {
        match &self.role {
            Role::Leader(leader_state) => leader_state.epoch_start,
            Role::Follower(_) => 0,
        }
    }

    /// Sends the next fetch if the follower is ready.
    pub(super) fn drive_fetch(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        if self.is_replicated_externally() {
            return;
        }
        let is_paused = self.hold.is_some_and(|until| self.end >= until);
        let leader = ctx.image.brokers.get(&self.partition.leader);
        let Some(to) = leader.map(|broker| broker.replication_addr.clone()) else {
            return;
        };
        let Role::Follower(follower_state) = &mut self.role else {
            return;
        };
        let ready = match follower_state.state {
            FetchState::Idle => true,
            FetchState::Backoff { until_ms } => ctx.now.mono_ms >= until_ms,
            FetchState::Fetching | FetchState::Appending { .. } => false,
        };
        if !ready || !self.pending.is_empty() {
            return;
        }
        if self.lacks_records {
            // Fetching resumes when the log reset completes.
            if !self.cleaning.in_progress {
                self.lacks_records = false;
                self.restart(self.cleaning.leader_start, fx);
            }
            return;
        }
        follower_state.state = FetchState::Fetching;
        self.fetch_attempt += 1;
        let query = FetchPartition {
            tp: self.tp.clone(),
            topic_id: self.topic_id,
            current_leader_epoch: self.partition.leader_epoch,
            fetch_offset: self.end,
            last_fetched_epoch: if follower_state.skips_divergence_check {
                -1
            } else {
                self.epochs.epoch_before(self.end).unwrap_or(-1)
            },
            // A paused follower still reports its offset, but requests no data.
            max_bytes: if is_paused { 0 } else { FETCH_BYTES_MAX },
            high_watermark: self.hw,
            log_start: self.cleaning.leader_start,
        };
        let attempt = self.fetch_attempt;
        fx.push(ReplicaEffect::Fetch { to, query, attempt });
    }

    /// Handles a fetch response. `response` is `None` if the call failed.
    pub(crate) fn on_fetched(
        &mut self,
        ctx: &Context<'_>,
        attempt: u64,
        response: Option<FetchedPartition>,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        let fetching = matches!(
            &self.role,
            Role::Follower(follower_state) if follower_state.state == FetchState::Fetching
        );
        if !fetching || attempt != self.fetch_attempt {
            return;
        }
        let is_valid = |response: &FetchedPartition| {
            // Do not truncate while a cleaning operation is in progress.
            let truncates = response.diverging.is_some() || !response.error.is_none();
            (response.error.is_none() || Self::requires_reset(response))
                && !(truncates && self.cleaning.in_progress)
        };
        let Some(response) = response.filter(is_valid) else {
            let until_ms = ctx.now.mono_ms + BACKOFF_MS;
            self.set_state(FetchState::Backoff { until_ms });
            return;
        };
        self.set_state(FetchState::Idle);
        self.cleaning.leader_start = response.log_start;
        if Self::requires_reset(&response) {
            self.restart(response.log_start, fx);
        } else if let Some((epoch, end)) = response.diverging {
            if ctx.bugs.has(Bug::HwBeforeTruncate) && self.defer_truncation_once() {
                self.adopt_high_watermark(response.high_watermark, fx);
                let until_ms = ctx.now.mono_ms + BACKOFF_MS;
                self.set_state(FetchState::Backoff { until_ms });
                return;
            }
            if ctx.bugs.has(Bug::EpochEndWithoutEpoch) {
                return self.truncate_once(ctx, end, fx);
            }
            self.truncate_to_common(epoch, end, response.log_start, fx);
        } else if response.records.is_empty() {
            self.adopt_high_watermark(response.high_watermark, fx);
            self.back_off_if_paused(ctx);
        } else {
            self.append_fetched(ctx, &response, fx);
        }
        self.drive_fetch(ctx, fx);
    }

    /// Truncates to `end` and skips further divergence checks, for [`Bug::EpochEndWithoutEpoch`].
    fn truncate_once(&mut self, ctx: &Context<'_>, end: i64, fx: &mut Vec<ReplicaEffect>) {
        self.truncate(end.clamp(self.start, self.end), fx);
        if let Role::Follower(follower_state) = &mut self.role {
            follower_state.skips_divergence_check = true;
        }
        self.drive_fetch(ctx, fx);
    }

    /// Returns `true` on the first call in each epoch.
    fn defer_truncation_once(&mut self) -> bool {
        match &mut self.role {
            Role::Follower(follower_state) => {
                !std::mem::replace(&mut follower_state.truncation_deferred, true)
            }
            Role::Leader(_) => false,
        }
    }

    /// Returns `true` if the leader has deleted the records needed to continue or compare the log.
    fn requires_reset(response: &FetchedPartition) -> bool {
        response.error == ErrorCode::OFFSET_OUT_OF_RANGE && response.log_start >= 0
    }

    /// Backs off while paused. A zero-byte fetch returns immediately and would cause a busy loop.
    fn back_off_if_paused(&mut self, ctx: &Context<'_>) {
        if self.hold.is_some_and(|until| self.end >= until) {
            let until_ms = ctx.now.mono_ms + BACKOFF_MS;
            self.set_state(FetchState::Backoff { until_ms });
        }
    }

    fn set_state(&mut self, state: FetchState) {
        if let Role::Follower(follower_state) = &mut self.role {
            follower_state.state = state;
        }
    }

    /// Truncates toward the last offset shared with the leader (KIP-101, KIP-279).
    ///
    /// If this log lacks `epoch`, it is truncated to the end of its next lower epoch, which the
    /// next fetch verifies. If no common prefix remains, the log is reset to `leader_start`.
    fn truncate_to_common(
        &mut self,
        epoch: i32,
        leader_end: i64,
        leader_start: i64,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        let to = match self.epochs.end_for(epoch, self.end) {
            Some((own, own_end)) if own == epoch => own_end.min(leader_end),
            Some((_, own_end)) => own_end,
            None => leader_end,
        };
        if to < self.start {
            self.restart(leader_start, fx);
        } else {
            self.truncate(to.min(self.end), fx);
        }
    }

    fn append_fetched(
        &mut self,
        ctx: &Context<'_>,
        response: &FetchedPartition,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        let (bytes, end, note) = self.accept_valid_prefix(ctx, &response.records);
        if let Some(note) = note {
            fx.push(ReplicaEffect::Log(note));
        }
        if bytes.is_empty() {
            self.adopt_high_watermark(response.high_watermark, fx);
            let until_ms = ctx.now.mono_ms + BACKOFF_MS;
            self.set_state(FetchState::Backoff { until_ms });
            return;
        }
        let leader_hw = response.high_watermark;
        self.set_state(FetchState::Appending { leader_hw });
        self.append(bytes, end, fx);
    }

    /// Accepts the contiguous, valid batches below the hold offset. Returns them with their end
    /// offset and a log message if a batch was rejected.
    fn accept_valid_prefix(
        &mut self,
        ctx: &Context<'_>,
        records: &Bytes,
    ) -> (Bytes, i64, Option<String>) {
        let mut accepted = BytesMut::new();
        let mut end = self.end;
        for next in batch::batches(records) {
            let problem = match next.and_then(|(header, bytes)| {
                batch::check_crc(&bytes)?;
                header.check_count()?;
                Ok(trim_empty_batch(header, bytes, end))
            }) {
                Ok((header, bytes)) if self.is_contiguous(&header, end) => {
                    if self.hold.is_some_and(|until| header.last_offset() >= until) {
                        break;
                    }
                    self.epochs.assign(header.leader_epoch, header.base_offset);
                    if !ctx.bugs.has(Bug::ProducerStateNotReplicated) {
                        self.producers.record(&header);
                    }
                    let next = header.last_offset() + 1;
                    self.committed_bytes.append(next, header.size as u64);
                    accepted.extend_from_slice(&bytes);
                    end = next;
                    continue;
                }
                Ok((header, _)) => format!(
                    "it starts at offset {} in epoch {}, but the log ends at {end} in epoch {}",
                    header.base_offset,
                    header.leader_epoch,
                    self.epochs.latest().unwrap_or(-1)
                ),
                Err(error) => error.to_string(),
            };
            let note = format!("{}: rejected a fetched batch: {problem}", self.tp);
            return (accepted.freeze(), end, Some(note));
        }
        (accepted.freeze(), end, None)
    }

    fn is_contiguous(&self, header: &BatchHeader, end: i64) -> bool {
        header.base_offset == end
            && header.leader_epoch <= self.partition.leader_epoch
            && self
                .epochs
                .latest()
                .is_none_or(|latest| latest <= header.leader_epoch)
    }

    /// Updates the high watermark and resumes fetching after an append completes.
    pub(super) fn on_fetched_written(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        let Role::Follower(follower_state) = &self.role else {
            return;
        };
        if let FetchState::Appending { leader_hw } = follower_state.state {
            self.set_state(FetchState::Idle);
            self.adopt_high_watermark(leader_hw, fx);
        }
        self.drive_fetch(ctx, fx);
    }

    /// Advances the high watermark to the leader's, capped at the local log end offset.
    fn adopt_high_watermark(&mut self, leader_hw: i64, fx: &mut Vec<ReplicaEffect>) {
        let hw = leader_hw.min(self.written_end);
        if hw > self.hw {
            self.commit(hw, fx);
        }
    }
}

/// Trims an empty batch to start at `end`. Compaction merges adjacent empty batches, so a fetched
/// one may overlap the local log.
fn trim_empty_batch(header: BatchHeader, batch: Bytes, end: i64) -> (BatchHeader, Bytes) {
    let (first, last) = (header.base_offset, header.last_offset());
    if header.count > 0 || !(first < end && end <= last) {
        return (header, batch);
    }
    let rest = batch::empty(end, last, header.leader_epoch, header.max_timestamp);
    BatchHeader::parse(&rest).map_or((header, batch), |header| (header, rest))
}
