//! Counts, availability and latency of a log run. Measurements are never violations by themselves.

mod at_risk;
mod availability;
mod counts;
mod fault_coverage;
mod locations;
mod lost;

mod realtime_lag;
mod requests;
mod sites;

mod windows;

use plimsoll_checkers_core::finding::serialize_first;
use std::collections::BTreeSet;

use plimsoll_checkers_core::measures::{Latency, LatencyHistogram};
use serde::Serialize;

pub use at_risk::RecordsAtRisk;
pub(crate) use availability::{Access, AvailabilityTracker, Request};
pub use availability::{Availability, Downtime, LocationAvailability};
pub use counts::RemovedRecords;
pub use counts::missing_send_times;
pub(crate) use fault_coverage::fault_coverage;
pub use lost::LostRecord;
pub(crate) use lost::{covered_ms, list as list_lost, lost_ms};
pub use realtime_lag::{Lag, realtime_lag};
pub use sites::{LostSite, SideAvailability, SiteMeasures, SiteWrites};
pub use windows::FaultWindowMeasures;
pub(crate) use windows::{CumulativeCount, by_window};

use plimsoll_checkers_core::cause::LossCause;

use crate::facts::Facts;
use crate::facts::records::Send;

/// Raw counts of a log run. Fields that are skipped in JSON are reported through [`plimsoll_checkers_core::verdict::Totals`], which
/// distinguishes zero from not measured.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Measures {
    /// Sends that were invoked: the sum of `acked`, `failed`, `indeterminate` and `unacknowledged`.
    #[serde(skip)]
    pub attempted: u64,
    /// Sends that were acknowledged.
    #[serde(skip)]
    pub acked: u64,
    /// Sends that definitely failed.
    #[serde(skip)]
    pub failed: u64,
    /// Sends whose outcome is unknown.
    #[serde(skip)]
    pub indeterminate: u64,
    /// Sends with `acks=0`, which get no response.
    pub unacknowledged: u64,
    /// Acknowledged records that were lost.
    #[serde(skip)]
    pub lost_acked: u64,
    /// Values at more than one offset.
    #[serde(skip)]
    pub duplicates: u64,
    /// Records stored after one that the same producer received later. `None` if the history
    /// records no producer instances, as with the raw client.
    pub reordered: Option<u64>,
    /// Records sent with acks=0 that are not in the final logs.
    pub missing_unacknowledged: u64,
    /// Indeterminate records that are in the final logs.
    pub unacked_but_present: u64,
    /// The partition, offset and value of each copy of those records.
    #[serde(skip)]
    pub recovered: BTreeSet<(String, i64, i64)>,
    /// Records that appeared after the barrier.
    pub late: u64,
    /// Acknowledged records that were neither read nor proved lost.
    #[serde(skip)]
    pub unverified: u64,
    /// Records that retention or compaction removed. They are not lost.
    pub removed: RemovedRecords,
    /// Reads that missed a record that was acknowledged before they began.
    #[serde(skip)]
    pub stale_reads: u64,
    /// The largest real-time lag of any poll.
    pub worst_realtime_lag: Option<Lag>,
    /// Successful reads, including final reads.
    pub reads: u64,
    /// Faults that were injected and verified.
    #[serde(skip)]
    pub faults: u64,
    /// Observed leader changes.
    #[serde(skip)]
    pub leader_changes: u64,
    /// Whether the monitor saw any leader.
    #[serde(skip)]
    pub leaders_observed: bool,
    /// Whether some partition was not read to its end, so that a loss could have gone unnoticed.
    #[serde(skip)]
    pub final_read_incomplete: bool,
    /// Observed ISR shrinks.
    pub isr_shrinks: u64,
    /// Leader changes, ISR shrinks and departures of brokers with a replica, before the clients stopped.
    #[serde(skip)]
    pub changes_under_load: u64,
    /// Acknowledgments that arrived while a fault was active.
    pub acks_in_fault_windows: u64,
    /// Whether a proxy recorded the sends. It records no reads, and cannot tell an outage from a pause.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_from_proxy: bool,
    /// Write and read outages by partition.
    pub unavailable: Availability,
    /// The latency of acknowledged sends.
    #[serde(skip)]
    pub latency_ms: Latency,
    /// Whether the cluster recovered within the settle limit. `None` if the run had no settle
    /// phase.
    pub settled: Option<bool>,
    /// The measurements for each fault.
    pub fault_windows: Vec<FaultWindowMeasures>,
    /// The lost records, ordered by acknowledgment time.
    #[serde(serialize_with = "serialize_first")]
    pub lost: Vec<LostRecord>,
    /// The distinct causes of those losses.
    pub causes: Vec<LossCause>,
}

pub(crate) fn measure(facts: &Facts<'_>) -> Measures {
    let mut measures = counts::count(facts);
    let leaders = &facts.timeline.leaders;
    let (availability, outages) = requests::availability(facts);
    measures.leader_changes = leaders.changes;
    measures.leaders_observed = leaders.were_observed();
    measures.is_from_proxy = facts.timeline.is_from_proxy;
    measures.final_read_incomplete = final_read_incomplete(facts, &measures);
    measures.isr_shrinks = leaders.isr_shrinks;
    measures.changes_under_load = leaders.changes_under_load;
    measures.faults = facts.timeline.faults.len() as u64;
    measures.settled = facts.settled.as_ref().map(|(_, outcome)| outcome.settled);
    measures.worst_realtime_lag = realtime_lag::worst(facts.history);
    // A proxy sees neither the wait in a client's buffer, nor the times of an earlier run's records.
    if !measures.is_from_proxy {
        measures.latency_ms = latency(facts);
    }
    measures.lost = lost::list(facts, facts.timeline);
    measures.lost_acked = measures.lost.len() as u64;
    measures.unavailable = availability;
    let acks = ack_times(facts);
    measures.fault_windows = by_window(&facts.timeline.faults, &acks[..], &outages);
    measures.acks_in_fault_windows = acks.within_any(&facts.timeline.faults);
    measures
}

fn final_read_incomplete(facts: &Facts<'_>, measures: &Measures) -> bool {
    // Third-party histories have no final read; their ordinary polls verify the records.
    if !facts.has_final_reads && facts.history.header().is_none() {
        return measures.unverified > 0;
    }
    let mut partitions = facts.partitions.iter();
    partitions.any(|partition| {
        !partition.has_final_log() && partition.needs_final_log(measures.is_from_proxy)
    })
}

fn acked<'f>(facts: &'f Facts<'_>) -> impl Iterator<Item = &'f Send> {
    let partitions = facts.partitions.iter();
    let sends = partitions.flat_map(|partition| &partition.sends);
    sends.filter(|send| send.acked_record())
}

fn latency(facts: &Facts<'_>) -> Latency {
    let mut latencies = LatencyHistogram::default();
    for send in acked(facts) {
        latencies.record(facts.op(send.completion).time - facts.op(send.invoke).time);
    }
    latencies.measure()
}

/// Returns the sorted times of all acknowledgments.
fn ack_times(facts: &Facts<'_>) -> Vec<u64> {
    let mut times: Vec<u64> = acked(facts)
        .map(|send| facts.op(send.completion).time)
        .collect();
    times.sort_unstable();
    times
}
