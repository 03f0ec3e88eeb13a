//! The measurements that every workload reports under the same names.

use serde::{Deserialize, Serialize};

use crate::measures::Latency;

/// Counts, availability and latency of one run. `None` (JSON `null`) means not measured, never zero.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Totals {
    /// Writes that were invoked.
    pub attempted: Option<u64>,
    /// Writes that were acknowledged.
    pub acked: Option<u64>,
    /// Writes that were definitely not applied.
    pub failed: Option<u64>,
    /// Writes whose outcome is unknown.
    pub indeterminate: Option<u64>,
    /// Acknowledged writes that were proved lost. For registers and counters this is a lower bound.
    /// `None` if no loss was found and the final read did not finish.
    pub lost_acked: Option<u64>,
    /// The length of the time in which those writes were acknowledged, in milliseconds. It is 0 only if
    /// none was lost.
    pub lost_ms: Option<u64>,
    /// Acknowledged records that could not be checked, for example because retention removed them unread.
    pub unverified: Option<u64>,
    /// Whether every loss was permitted or, if there was none, whether the configuration can permit one.
    /// `None` if that is undecided.
    pub loss_permitted: Option<bool>,
    /// Values that were stored more than once. Registers and counters cannot show duplicates.
    pub duplicates: Option<u64>,
    /// Reads that missed a write acknowledged before they began.
    pub stale_reads: Option<u64>,
    /// Faults that were injected and verified.
    pub faults: Option<u64>,
    /// Observed leader changes. `None` if no leader was ever observed.
    pub leader_changes: Option<u64>,
    /// Milliseconds in which writes were attempted and none succeeded: on the worst partition of a log, or on
    /// a key-value store as a whole. `None` with acks=0.
    pub unavailable_ms: Option<u64>,
    /// The same for reads. For a consumer group, the time in which input waited for a commit.
    pub reads_unavailable_ms: Option<u64>,
    /// Latency of acknowledged writes.
    #[serde(default)]
    pub latency_ms: Latency,
}

/// Returns `found`, or `None` if it is zero only because the run could not have found anything.
pub fn measured(found: u64, could_find: bool) -> Option<u64> {
    (found > 0 || could_find).then_some(found)
}
