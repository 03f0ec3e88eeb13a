//! The row types of a partition's tables.

use plimsoll_checkers_core::history::{Outcome, ReadInfo, SendMop};

/// The sentinel for a missing position or row.
pub(crate) const NEVER: u32 = u32::MAX;

/// The reason that a record is in no final log of a topic with retention or compaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Absence {
    /// Retention may have deleted it.
    Expired,
    /// A later record has the same key.
    Compacted,
    /// Cleanup does not explain the absence.
    Unexplained,
}

/// One append of one value.
#[derive(Debug, Clone)]
pub(crate) struct Send {
    pub value: i64,
    /// Position of the invocation.
    pub invoke: u32,
    /// Position of the completion, or [`NEVER`].
    pub completion: u32,
    pub outcome: Outcome,
    /// The acknowledged offset.
    pub offset: Option<i64>,
    pub acks: Option<i16>,
    /// The number of requests, or 0 if the send never completed or a client library handled
    /// retries.
    pub attempts: u32,
    pub barrier: bool,
    /// The producer instance that the record was handed to.
    pub producer: Option<u16>,
    /// Whether the send is part of an indeterminate transaction that a read proves committed.
    pub known_committed: bool,
    /// Rows of the first and last successful read that returned the record, in completion order.
    pub first_read: u32,
    pub last_read: u32,
    /// Row of the first such read that is not a final read.
    pub first_consumed: u32,
    /// Lowest and highest offset at which final logs hold the value, or held it before cleanup.
    pub final_offsets: Option<(i64, i64)>,
    /// Lowest and highest offset at which a successful read returned the value.
    pub read_offsets: Option<(i64, i64)>,
    /// Set only in partitions that were cleaned.
    pub absence: Option<Absence>,
}

impl Send {
    pub(crate) fn new(mop: &SendMop, invoke: u32, barrier: bool) -> Self {
        Self {
            value: mop.value,
            invoke,
            completion: NEVER,
            outcome: Outcome::Info,
            offset: None,
            acks: None,
            attempts: 0,
            barrier,
            producer: None,
            known_committed: false,
            first_read: NEVER,
            last_read: NEVER,
            first_consumed: NEVER,
            final_offsets: None,
            read_offsets: None,
            absence: None,
        }
    }

    /// Returns whether the record was acknowledged or is known to have committed.
    pub(crate) fn acked(&self) -> bool {
        (self.outcome == Outcome::Ok || self.known_committed) && self.acks != Some(0)
    }

    /// Returns the offset at which the record was acknowledged, if it was.
    pub(crate) fn acked_offset(&self) -> Option<i64> {
        if self.acked() { self.offset } else { None }
    }

    /// Returns the lowest offset at which a read returned the record.
    pub(crate) fn lowest_read_offset(&self) -> Option<i64> {
        self.read_offsets.map(|(lowest, _)| lowest)
    }

    /// Returns whether retention or compaction explains why the record is in no final log.
    pub(crate) fn is_removed(&self) -> bool {
        matches!(self.absence, Some(Absence::Expired | Absence::Compacted))
    }

    /// Returns whether this is an acknowledged workload record, as opposed to a barrier.
    pub(crate) fn acked_record(&self) -> bool {
        self.acked() && !self.barrier
    }

    /// Returns whether the send could succeed without replication (`acks=0` or `acks=1`).
    pub(crate) fn is_unreplicated(&self) -> bool {
        matches!(self.acks, Some(0 | 1))
    }
}

/// One partition's part of one poll.
#[derive(Debug, Clone)]
pub(crate) struct Read<'h> {
    pub invoke: u32,
    pub completion: u32,
    pub ok: bool,
    pub process: u64,
    /// The records at or above the fetch offset, in response order.
    pub records: &'h [(i64, i64)],
    pub info: Option<&'h ReadInfo>,
    pub node: &'h str,
    pub is_final: bool,
    /// Whether a rebalance happened during the poll, which exempts it from order checks.
    pub rebalanced: bool,
    /// Whether the poll used `read_uncommitted`, so that it does not prove a commit.
    pub uncommitted: bool,
}

impl Read<'_> {
    /// Returns the first offset that the read covers, if its fetch offset is recorded.
    pub(crate) fn start_offset(&self) -> Option<i64> {
        // A read is no evidence about offsets below the log start offset.
        self.info.map(|info| info.from.max(info.log_start))
    }
}

/// The invocation or completion of the send or read in the given row.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Event {
    SendInvoked(u32),
    SendReturned(u32),
    ReadInvoked(u32),
    ReadReturned(u32),
}

/// The acknowledged barrier of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Barrier {
    pub offset: i64,
    /// The barrier's value. `None` if it comes from the header or a `log-end` operation.
    pub value: Option<i64>,
    /// Position of its invocation. `None` if only the header records the barrier.
    pub invoke: Option<u32>,
}

impl Barrier {
    /// Returns whether this is the observed end of the log, and not a record.
    pub(crate) fn is_log_end(self) -> bool {
        self.value.is_none() && self.invoke.is_some()
    }
}

/// Extends an inclusive offset range to contain `offset`.
pub(crate) fn widen(span: &mut Option<(i64, i64)>, offset: i64) {
    *span = Some(match *span {
        None => (offset, offset),
        Some((low, high)) => (low.min(offset), high.max(offset)),
    });
}

/// A known record that one read skipped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Hole {
    /// Row of the read.
    pub read: u32,
    pub offset: i64,
    pub value: i64,
    /// Whether the hole is between two returned records, as opposed to before the first.
    pub inner: bool,
}
