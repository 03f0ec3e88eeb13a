//! Indexed tables that the anomaly checks search.
//!
//! One pass groups the sends and reads by partition, and everything else is derived from them. A
//! *position* is an index into the history's operations. A *row* is an index into a partition's
//! sends or reads.

mod build;
mod cleanup;
mod cleanup_bounds;

pub(crate) mod copies;

mod final_log;
pub(crate) mod holes;
mod partition;
pub(crate) mod producers;
pub(crate) mod ranks;
pub(crate) mod records;

pub(crate) use final_log::FinalLog;
pub(crate) use partition::Partition;

use plimsoll_checkers_core::history::events::Settled;
use plimsoll_checkers_core::history::{History, Op};
use plimsoll_checkers_core::timeline::Timeline;

/// A history and the tables derived from it.
pub(crate) struct Facts<'h> {
    pub history: &'h History,
    /// The partitions, sorted by key.
    pub partitions: Vec<Partition<'h>>,
    /// The nemesis operations, in order.
    pub nemesis: Vec<&'h Op>,
    pub timeline: &'h Timeline,
    /// Positions of `assign` and `subscribe` completions.
    pub assigns: Vec<u32>,

    /// The last result of the settle phase, and its event.
    pub settled: Option<(&'h Op, Settled)>,
    /// Whether any read is marked as final.
    pub has_final_reads: bool,
    /// Whether the header maps clients to producer instances.
    pub has_producer_instances: bool,
    /// Whether any operation writes to several partitions, or both writes and reads. Dependency
    /// cycles are searched only then.
    pub may_cycle: bool,
    /// Whether any consumer subscribes, so that a rebalance can change its position.
    pub subscribes: bool,
}

impl<'h> Facts<'h> {
    pub(crate) fn new(history: &'h History, timeline: &'h Timeline) -> Self {
        Self::of_partitions(history, timeline, &|_| true, &|_| None)
    }

    /// Indexes only the partitions that `includes` accepts. For a partition without a barrier,
    /// `last_offset` can supply the last record of a final read that is known to be complete.
    pub(crate) fn of_partitions(
        history: &'h History,
        timeline: &'h Timeline,
        includes: &dyn Fn(&str) -> bool,
        last_offset: &dyn Fn(&str) -> Option<i64>,
    ) -> Self {
        build::facts(history, timeline, includes, last_offset)
    }

    /// Returns the operation at `position`.
    pub(crate) fn op(&self, position: u32) -> &'h Op {
        &self.history.ops()[position as usize]
    }

    /// Returns the `index` field of the operation at `position`.
    pub(crate) fn index(&self, position: u32) -> u64 {
        self.op(position).index
    }
}
