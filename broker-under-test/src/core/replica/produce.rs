//! Validates and appends produced batches, and acknowledges them according to `acks`.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::producers::SequenceCheck;
use super::{Context, Replica, ReplicaEffect, Role, Ticket};
use crate::core::bugs::Bug;
use crate::core::errors::ErrorCode;
use crate::core::metadata::LogConfig;
use crate::record::batch::{self, BatchError, BatchHeader};
use crate::record::validation;

/// The result of a produce request for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ProduceOutcome {
    /// The error code.
    pub error: ErrorCode,
    /// Offset of the first record, or -1.
    pub base_offset: i64,
    /// The append time if the topic uses `LogAppendTime` (KIP-32), or -1.
    pub log_append_time_ms: i64,
    /// First offset of the log, or -1.
    pub log_start: i64,
    /// A human-readable error message.
    pub message: Option<String>,
}

impl ProduceOutcome {
    pub(crate) fn failed(error: ErrorCode) -> Self {
        Self {
            error,
            base_offset: -1,
            log_append_time_ms: -1,
            log_start: -1,
            message: None,
        }
    }

    /// Creates a successful outcome without an offset, for `acks=0`.
    pub(crate) fn accepted() -> Self {
        Self::failed(ErrorCode::NONE)
    }

    fn done(appended: AppendInfo, log_start: i64) -> Self {
        Self {
            error: ErrorCode::NONE,
            base_offset: appended.base,
            log_append_time_ms: appended.time_ms,
            log_start,
            message: None,
        }
    }
}

/// The base offset and timestamp to report for an appended batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AppendInfo {
    base: i64,
    /// The log append time, or -1.
    pub(super) time_ms: i64,
}

impl AppendInfo {
    /// Returns the result and exclusive end offset for a batch that is already in the log.
    pub(super) fn duplicate(base: i64, last: i64) -> (Self, i64) {
        (Self { base, time_ms: -1 }, last + 1)
    }
}

/// Pending acknowledgments, keyed by `(end offset, ticket)`.
pub(super) type PendingAcks = BTreeMap<(i64, Ticket), AppendInfo>;

/// Produce requests that are waiting for acknowledgment.
#[derive(Clone, Debug, Default)]
pub(super) struct Waiters {
    /// Requests waiting for the local write.
    pub written: PendingAcks,
    /// Requests waiting for the high watermark.
    pub committed: PendingAcks,
}

impl Replica {
    /// Appends a batch on the leader. Emits [`ReplicaEffect::Produced`] when `acks` is satisfied or
    /// the request fails.
    pub(crate) fn produce(
        &mut self,
        ctx: &Context<'_>,
        ticket: Ticket,
        acks: i16,
        bytes: &Bytes,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        match self.try_append(ctx, acks, bytes, fx) {
            Err(outcome) => fx.push(ReplicaEffect::Produced { ticket, outcome }),
            Ok((appended, end)) => self.wait_for_acks(ctx, ticket, acks, appended, end, fx),
        }
    }

    /// Appends a batch and returns its result and end offset. A duplicate returns the original's.
    fn try_append(
        &mut self,
        ctx: &Context<'_>,
        acks: i16,
        bytes: &Bytes,
        fx: &mut Vec<ReplicaEffect>,
    ) -> Result<(AppendInfo, i64), ProduceOutcome> {
        if !self.is_leader() || self.rebuilding {
            return Err(ProduceOutcome::failed(ErrorCode::NOT_LEADER_OR_FOLLOWER));
        }
        if self.is_lease_expired(ctx) {
            let message = "this primary's lease has expired, so it may have been replaced";
            return Err(ProduceOutcome {
                message: Some(message.to_owned()),
                ..ProduceOutcome::failed(ErrorCode::NOT_LEADER_OR_FOLLOWER)
            });
        }
        let min_isr = self.min_isr(ctx);
        if self.waits_for_replication(acks) && self.partition.isr.len() < min_isr {
            let in_sync = self.partition.isr.len();
            let message = format!("{in_sync} in-sync replicas, {min_isr} required");
            return Err(ProduceOutcome {
                message: Some(message),
                ..ProduceOutcome::failed(ErrorCode::NOT_ENOUGH_REPLICAS)
            });
        }
        let header = check_batch(bytes, &self.config.log)?;
        let uses_append_time = self.config.log.log_append_time;
        // The state of an unknown producer may have been lost with deleted records.
        let allow_unknown = self.start > 0
            || ctx.bugs.has(Bug::ProducerStateNotReplicated)
            || ctx.bugs.has(Bug::UnknownProducerAnySequence);
        match self.producers.check(&header, allow_unknown) {
            SequenceCheck::Duplicate(previous) => {
                let base = previous.base_offset;
                let time_ms = if uses_append_time {
                    previous.timestamp
                } else {
                    -1
                };
                Ok((AppendInfo { base, time_ms }, previous.last_offset + 1))
            }
            SequenceCheck::Rejected(error) => Err(ProduceOutcome::failed(error)),
            SequenceCheck::Next => {
                let time_ms = uses_append_time.then_some(ctx.now.wall_ms);
                Ok(self.append_batch(bytes, self.partition.leader_epoch, time_ms, fx))
            }
        }
    }

    pub(super) fn append_batch(
        &mut self,
        bytes: &Bytes,
        epoch: i32,
        time_ms: Option<i64>,
        fx: &mut Vec<ReplicaEffect>,
    ) -> (AppendInfo, i64) {
        let base = self.end;
        let stamped = match time_ms {
            None => batch::stamp(bytes, base, epoch),
            Some(time_ms) => batch::stamp_with_time(bytes, base, epoch, time_ms),
        };
        let end = match BatchHeader::parse(&stamped) {
            Ok(header) => {
                self.producers.record(&header);
                let end = header.last_offset() + 1;
                self.committed_bytes.append(end, header.size as u64);
                end
            }
            Err(_) => base,
        };
        self.append(stamped, end, fx);
        let time_ms = time_ms.unwrap_or(-1);
        (AppendInfo { base, time_ms }, end)
    }

    fn wait_for_acks(
        &mut self,
        ctx: &Context<'_>,
        ticket: Ticket,
        acks: i16,
        appended: AppendInfo,
        end: i64,
        fx: &mut Vec<ReplicaEffect>,
    ) {
        let waits_for_isr =
            self.waits_for_replication(acks) && !ctx.bugs.has(Bug::AckAllOnLocalAppend);
        let Role::Leader(leader_state) = &mut self.role else {
            return;
        };
        if acks == 0 {
            let outcome = ProduceOutcome::done(appended, self.start);
            fx.push(ReplicaEffect::Produced { ticket, outcome });
        } else if waits_for_isr {
            leader_state
                .waiting
                .committed
                .insert((end, ticket), appended);
            self.release_committed(ctx, fx);
        } else {
            leader_state.waiting.written.insert((end, ticket), appended);
            self.release_written(fx);
        }
        self.advance_high_watermark(ctx, fx);
    }

    /// Drops the pending acknowledgment of a request that timed out.
    pub fn forget(&mut self, ticket: Ticket) {
        if let Some(waiting) = self.waiters() {
            waiting.written.retain(|(_, waiting), _| *waiting != ticket);
            waiting
                .committed
                .retain(|(_, waiting), _| *waiting != ticket);
        }
    }

    pub(super) fn waiters(&mut self) -> Option<&mut Waiters> {
        match &mut self.role {
            Role::Leader(leader_state) => Some(&mut leader_state.waiting),
            Role::Follower(follower_state) => Some(&mut follower_state.waiting),
        }
    }

    /// Acknowledges `acks=1` requests whose batch is written, even if leadership has changed.
    pub(super) fn release_written(&mut self, fx: &mut Vec<ReplicaEffect>) {
        let (written_end, start) = (self.written_end, self.start);
        if let Some(waiting) = self.waiters() {
            let later = waiting.written.split_off(&(written_end + 1, 0));
            for ((_, ticket), appended) in std::mem::replace(&mut waiting.written, later) {
                let outcome = ProduceOutcome::done(appended, start);
                fx.push(ReplicaEffect::Produced { ticket, outcome });
            }
        }
    }

    /// Acknowledges `acks=all` requests below the high watermark, after rechecking the ISR size.
    ///
    /// In `isr` mode, the high watermark is frozen while the ISR is too small, so the recheck
    /// matters only with [`Bug::HwBelowMinIsr`].
    pub(super) fn release_committed(&mut self, ctx: &Context<'_>, fx: &mut Vec<ReplicaEffect>) {
        let enough =
            self.maximal_isr_len() >= self.min_isr(ctx) || ctx.bugs.has(Bug::NoPostAppendCheck);
        let hw = self.hw;
        if let Role::Leader(leader_state) = &mut self.role {
            let later = leader_state.waiting.committed.split_off(&(hw + 1, 0));
            let waiting = std::mem::replace(&mut leader_state.waiting.committed, later);
            for ((_, ticket), appended) in waiting {
                let mut outcome = ProduceOutcome::done(appended, self.start);
                if !enough {
                    outcome = ProduceOutcome::failed(ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND);
                }
                fx.push(ReplicaEffect::Produced { ticket, outcome });
            }
        }
    }

    /// Fails all requests that are waiting for the high watermark.
    pub(super) fn fail_waiting(&mut self, error: ErrorCode, fx: &mut Vec<ReplicaEffect>) {
        if let Role::Leader(leader_state) = &mut self.role {
            for (_, ticket) in std::mem::take(&mut leader_state.waiting.committed).into_keys() {
                let outcome = ProduceOutcome::failed(error);
                fx.push(ReplicaEffect::Produced { ticket, outcome });
            }
        }
    }

    /// Takes the pending `acks=1` requests so that they survive a role change. Their batches are
    /// being written, so reporting a definite failure would be wrong.
    pub(super) fn take_written_waiters(&mut self) -> PendingAcks {
        self.waiters()
            .map(|waiting| std::mem::take(&mut waiting.written))
            .unwrap_or_default()
    }
}

pub(super) fn check_batch(
    bytes: &Bytes,
    config: &LogConfig,
) -> Result<BatchHeader, ProduceOutcome> {
    let reject = |error: ErrorCode, message: String| ProduceOutcome {
        message: Some(message),
        ..ProduceOutcome::failed(error)
    };
    let (size, max) = (bytes.len(), config.max_message_bytes);
    if size > max {
        let message = format!("batch size {size} exceeds max.message.bytes ({max})");
        return Err(reject(ErrorCode::MESSAGE_TOO_LARGE, message));
    }
    let max = config.segments.bytes;
    if size > max as usize {
        let message = format!("batch size {size} exceeds segment.bytes ({max})");
        return Err(reject(ErrorCode::RECORD_LIST_TOO_LARGE, message));
    }
    let header = validation::validate_produced(bytes).map_err(|error| {
        let code = match error {
            BatchError::ProducerEpoch(_) => ErrorCode::INVALID_PRODUCER_EPOCH,
            BatchError::Magic(_) => ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT,
            BatchError::Count { .. }
            | BatchError::Attributes { .. }
            | BatchError::BaseOffset(_)
            | BatchError::Records { .. } => ErrorCode::INVALID_RECORD,
            _ => ErrorCode::CORRUPT_MESSAGE,
        };
        reject(code, error.to_string())
    })?;
    if config
        .codec
        .is_some_and(|codec| header.codec() != Some(codec))
    {
        // The error is retriable, since the topic's codec may have changed in the meantime.
        let message = "cannot convert the batch to the topic's compression.type";
        return Err(reject(ErrorCode::CORRUPT_MESSAGE, message.to_owned()));
    }
    if header.has_append_time() {
        let message = "producers must not set the LogAppendTime attribute".to_owned();
        return Err(reject(ErrorCode::INVALID_TIMESTAMP, message));
    }
    // The runtime has already validated batches that are expensive to decode.
    let with_keys = config.compaction_lag_ms.is_some() && !header.is_expensive_to_scan();
    if with_keys && !validation::all_have_keys(&header, bytes) {
        let message =
            "a compacted topic cannot accept a malformed record or a record without a key";
        return Err(reject(ErrorCode::INVALID_RECORD, message.to_owned()));
    }
    if header.is_transactional() {
        let message = "transactions are not supported".to_owned();
        return Err(reject(ErrorCode::INVALID_RECORD, message));
    }
    Ok(header)
}
