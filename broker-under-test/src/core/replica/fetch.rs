//! Validates fetches and offset queries, and determines the readable offset range.

use bytes::Bytes;

use super::{Context, Replica};
use crate::core::bugs::Bug;
use crate::core::errors::ErrorCode;
use crate::core::ids::TopicId;
use crate::core::messages::fetch::{FetchPartition, Follower};

/// The parameters of an offset lookup by timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeSearch {
    /// Selects the first record at or after this timestamp. `None` selects the first record with
    /// the largest timestamp (KIP-734).
    pub from_ms: Option<i64>,
    /// The exclusive upper bound on offsets.
    pub end: i64,
    /// The log's truncation count when the operation was issued.
    pub generation: u64,
}

/// An offset range to read, with the log state sampled before the read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReadPlan {
    /// First offset.
    pub from: i64,
    /// The exclusive upper bound on offsets.
    pub end: i64,
    /// The log's truncation count.
    pub generation: u64,
    /// The topic ID.
    pub topic_id: TopicId,
    /// The high watermark.
    pub high_watermark: i64,
    /// First offset of the log.
    pub log_start: i64,
    /// The committed byte counter at `high_watermark`.
    pub committed_bytes: u64,
}

/// The status of a fetch for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FetchStatus {
    /// The fetch fails with this error.
    Rejected(ErrorCode),
    /// Records are available.
    Ready(ReadPlan),
    /// No records are available, but the follower's high watermark or log start offset is stale.
    OffsetsChanged(ReadPlan),
    /// The follower's log has diverged. Contains the leader's epoch and its end offset.
    Diverging(i32, i64),
    /// There is nothing to read yet.
    Empty(ReadPlan),
}

/// The status of a ListOffsets query for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OffsetStatus {
    /// The query fails with this error.
    Rejected(ErrorCode),
    /// The offset and the leader's epoch.
    Known(i64, i32),
    /// The offset must be looked up in storage.
    Search(TimeSearch),
}

impl Replica {
    /// Evaluates a fetch. Consumers read up to the high watermark, and followers up to the log end
    /// offset.
    #[must_use]
    pub(crate) fn fetch_status(
        &self,
        ctx: &Context<'_>,
        query: &FetchPartition,
        follower: Option<Follower>,
        any_replica: bool,
    ) -> FetchStatus {
        let error = self.validate_fetch(ctx, query, follower, any_replica);
        if !error.is_none() {
            return FetchStatus::Rejected(error);
        }
        let compares = follower.is_some() && !ctx.bugs.has(Bug::NoEpochCheckOnFetch);
        if compares && self.is_last_epoch_deleted(query) {
            return FetchStatus::Rejected(ErrorCode::OFFSET_OUT_OF_RANGE);
        }
        if compares && let Some((epoch, end)) = self.divergence(query) {
            return FetchStatus::Diverging(epoch, end);
        }
        let end = if follower.is_some() || ctx.bugs.has(Bug::ReadAboveHw) {
            self.written_end
        } else {
            self.hw
        };
        let plan = ReadPlan {
            from: query.fetch_offset,
            end,
            generation: self.generation,
            topic_id: self.topic_id,
            high_watermark: self.hw,
            log_start: self.start,
            committed_bytes: self.committed_bytes(),
        };
        let has_update = follower.is_some()
            && (query.high_watermark < self.hw.min(query.fetch_offset)
                || query.log_start < self.start);
        match query.fetch_offset < end {
            true => FetchStatus::Ready(plan),
            false if has_update => FetchStatus::OffsetsChanged(plan),
            false => FetchStatus::Empty(plan),
        }
    }

    /// Reads batches from the tail cache. Returns `None` on a cache miss.
    #[must_use]
    pub(crate) fn read_tail(
        &self,
        plan: &ReadPlan,
        max_bytes: u32,
        min_one_batch: bool,
    ) -> Option<Bytes> {
        self.tail
            .read(plan.from, plan.end, max_bytes, min_one_batch)
    }

    /// Returns `true` if the topic uses log compaction.
    #[must_use]
    pub fn is_compacted(&self) -> bool {
        self.config.log.compaction_lag_ms.is_some()
    }

    /// Evicts the records before `end` from the tail cache.
    pub(crate) fn evict_tail(&mut self, end: i64) {
        self.tail.evict_through(end);
    }

    fn validate_fetch(
        &self,
        ctx: &Context<'_>,
        query: &FetchPartition,
        follower: Option<Follower>,
        any_replica: bool,
    ) -> ErrorCode {
        // Check the topic ID first, since epochs are not comparable across recreated topics.
        if query.topic_id != 0 && query.topic_id != self.topic_id {
            return ErrorCode::INCONSISTENT_TOPIC_ID;
        }
        let epoch_error = if follower.is_some() && ctx.bugs.has(Bug::NoEpochCheckOnFetch) {
            ErrorCode::NONE
        } else {
            self.check_epoch(query.current_leader_epoch)
        };
        if !epoch_error.is_none() {
            return epoch_error;
        }
        let must_lead = follower.is_some() || !any_replica;
        if must_lead && !self.is_leader() {
            return ErrorCode::NOT_LEADER_OR_FOLLOWER;
        }
        if let Some(follower) = follower {
            if !self.partition.replicas.contains(&follower.node) || follower.node == ctx.node {
                return ErrorCode::NOT_LEADER_OR_FOLLOWER;
            }
            // The broker epoch is invalid, or its registration has not been applied here yet.
            if !ctx
                .image
                .has_registered(follower.node, follower.broker_epoch)
            {
                return ErrorCode::STALE_BROKER_EPOCH;
            }
        } else if query.fetch_offset > self.written_end {
            return ErrorCode::OFFSET_OUT_OF_RANGE;
        }
        if query.fetch_offset < self.start {
            return ErrorCode::OFFSET_OUT_OF_RANGE;
        }
        ErrorCode::NONE
    }

    /// Returns `true` if retention has deleted the follower's last epoch from this log, which makes
    /// divergence undetectable.
    fn is_last_epoch_deleted(&self, query: &FetchPartition) -> bool {
        let oldest = self.epochs.entries().first().map(|(epoch, _)| *epoch);
        self.start > 0
            && query.last_fetched_epoch >= 0
            && oldest.is_some_and(|oldest| query.last_fetched_epoch < oldest)
    }

    /// Returns the diverging epoch and its end offset if the follower's log differs (KIP-595).
    fn divergence(&self, query: &FetchPartition) -> Option<(i32, i64)> {
        if query.last_fetched_epoch < 0 {
            return (query.fetch_offset > self.end).then_some((-1, 0));
        }
        let (epoch, end) = self
            .epochs
            .end_for(query.last_fetched_epoch, self.end)
            .unwrap_or((query.last_fetched_epoch, self.end));
        let left = epoch < query.last_fetched_epoch || end < query.fetch_offset;
        left.then_some((epoch, end))
    }

    /// Evaluates an OffsetForLeaderEpoch query and returns `(error, epoch, end offset)`.
    #[must_use]
    pub fn epoch_end(&self, current_epoch: i32, epoch: i32) -> (ErrorCode, i32, i64) {
        let error = self.check_epoch(current_epoch);
        if !error.is_none() {
            return (error, -1, -1);
        }
        if !self.is_leader() {
            return (ErrorCode::NOT_LEADER_OR_FOLLOWER, -1, -1);
        }
        let (epoch, end) = self
            .epochs
            .end_for(epoch, self.written_end)
            .unwrap_or((-1, -1));
        (ErrorCode::NONE, epoch, end)
    }

    /// Evaluates a ListOffsets query. A new leader returns `OFFSET_NOT_AVAILABLE` for all but the
    /// earliest offset until its high watermark reaches the start of its epoch (KIP-207).
    #[must_use]
    pub(crate) fn list_offset(&self, current_epoch: i32, timestamp: i64) -> OffsetStatus {
        const LATEST: i64 = -1;
        const EARLIEST: i64 = -2;
        const LARGEST_TIME: i64 = -3;
        // Without tiered storage (KIP-405), this is the same as `EARLIEST`.
        const EARLIEST_LOCAL: i64 = -4;
        let error = self.check_epoch(current_epoch);
        if !error.is_none() {
            return OffsetStatus::Rejected(error);
        }
        if !self.is_leader() {
            return OffsetStatus::Rejected(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let epoch = self.partition.leader_epoch;
        match timestamp {
            EARLIEST | EARLIEST_LOCAL => OffsetStatus::Known(self.start, epoch),
            _ if self.hw < self.epoch_start() => {
                OffsetStatus::Rejected(ErrorCode::OFFSET_NOT_AVAILABLE)
            }
            LATEST => OffsetStatus::Known(self.hw, epoch),
            LARGEST_TIME | 0.. => OffsetStatus::Search(TimeSearch {
                from_ms: (timestamp >= 0).then_some(timestamp),
                end: self.hw,
                generation: self.generation,
            }),
            _ => OffsetStatus::Rejected(ErrorCode::UNSUPPORTED_VERSION),
        }
    }
}
