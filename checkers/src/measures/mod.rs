//! What is counted and never accused.

mod acknowledger;
mod availability;
mod counts;
mod latency;
mod lost;
mod outages;
mod realtime_lag;
mod unseen;
mod windows;

use serde::Serialize;

pub use availability::{AtPlace, Availability, Unavailable};
pub(crate) use availability::{Both, clients_by_place};
pub use counts::Removed;
pub(crate) use latency::Latencies;
pub use latency::Latency;
pub use lost::{LostRecord, PROOF_MARGIN_NS};
pub(crate) use outages::Outages;
pub use realtime_lag::{Lag, realtime_lag};
pub use unseen::{Unseen, unseen_series};
pub use windows::FaultWindowMeasures;
pub(crate) use windows::{Counted, by_window};

use crate::facts::Facts;
use crate::facts::cluster::Cluster;
use crate::facts::records::Send;

/// Raw counts of a log run. Fields that are skipped in JSON are reported through [`crate::Totals`], which
/// distinguishes zero from not measured.
#[derive(Debug, Clone, Default, PartialEq, Serialize)]
pub struct Measures {
    /// Sends that were begun; the next five add up to it.
    #[serde(skip)]
    pub attempted: u64,
    /// Acknowledged.
    #[serde(skip)]
    pub acked: u64,
    /// Certainly not done.
    #[serde(skip)]
    pub failed: u64,
    /// Unknown.
    #[serde(skip)]
    pub indeterminate: u64,
    /// Sent with acks=0: no answer was asked for.
    pub unacknowledged: u64,
    /// Acknowledged records that are gone.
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
    /// Records that appeared after the barrier.
    pub late: u64,
    /// Acknowledged records of which nothing can be told.
    #[serde(skip)]
    pub unverified: u64,
    /// Records that retention or compaction removed. They are not lost.
    pub removed: Removed,
    /// Reads that missed what had been acknowledged before they began.
    #[serde(skip)]
    pub stale_reads: u64,
    /// The furthest that a consumer was behind real time when it polled.
    pub worst_realtime_lag: Option<Lag>,
    /// Ok reads, final ones included.
    pub reads: u64,
    /// Faults that took hold.
    #[serde(skip)]
    pub faults: u64,
    /// Changes of leader that the monitor saw.
    #[serde(skip)]
    pub leader_changes: u64,
    /// Whether the monitor saw any leader.
    #[serde(skip)]
    pub leaders_observed: bool,
    /// Whether some partition was not read to its end, so that a loss could have gone unnoticed.
    #[serde(skip)]
    pub final_read_incomplete: bool,
    /// Shrinks of in-sync sets that the monitor saw.
    pub isr_shrinks: u64,
    /// Acknowledgements that arrived while a fault was on.
    pub acks_in_fault_windows: u64,
    /// How long the worst partition acknowledged nothing though asked to.
    #[serde(skip)]
    pub unavailable_ms: u64,
    /// The same by partition, for writes and reads.
    pub unavailable: Availability,
    /// Of acknowledged sends.
    #[serde(skip)]
    pub latency_ms: Latency,
    /// Whether the cluster recovered before the settle limit, where that was
    /// tried.
    pub settled: Option<bool>,
    /// The faults, with what happened under each.
    pub fault_windows: Vec<FaultWindowMeasures>,
    /// Acknowledged records that are gone, by time of their acknowledgement.
    pub lost: Vec<LostRecord>,
}

pub(crate) fn measure(facts: &Facts<'_>) -> Measures {
    let mut measures = counts::count(facts);
    let cluster = Cluster::new(facts);
    let (availability, outages) = availability::measure(facts);
    measures.leader_changes = cluster.leader_changes;
    measures.leaders_observed = cluster.has_leaders();
    measures.final_read_incomplete = final_read_incomplete(facts, &measures);
    measures.isr_shrinks = cluster.isr_shrinks;
    measures.faults = facts.windows.len() as u64;
    measures.settled = facts.settled.as_ref().map(|settled| settled.settled);
    measures.worst_realtime_lag = realtime_lag::worst(facts.history);
    measures.latency_ms = latency(facts);
    measures.lost = lost::list(facts);
    measures.lost_acked = measures.lost.len() as u64;
    measures.unavailable_ms = availability.writes.worst_ms;
    measures.unavailable = availability;
    let acks = ack_times(facts);
    measures.fault_windows = by_window(&facts.windows, &acks[..], &measures.lost, &outages);
    measures.acks_in_fault_windows = acks.within_any(&facts.windows);
    measures
}

fn final_read_incomplete(facts: &Facts<'_>, measures: &Measures) -> bool {
    // Third-party histories have no final read; their ordinary polls verify the records.
    if !facts.has_final_reads && facts.history.header().is_none() {
        return measures.unverified > 0;
    }
    let mut partitions = facts.partitions.iter();
    partitions
        .any(|partition| !partition.verified() && partition.sends.iter().any(|send| !send.barrier))
}

fn acked<'f>(facts: &'f Facts<'_>) -> impl Iterator<Item = &'f Send> {
    let partitions = facts.partitions.iter();
    let sends = partitions.flat_map(|partition| &partition.sends);
    sends.filter(|send| send.acked_record())
}

fn latency(facts: &Facts<'_>) -> Latency {
    let mut latencies = Latencies::default();
    for send in acked(facts) {
        latencies.note(facts.op(send.ret).time - facts.op(send.invoke).time);
    }
    latencies.measure()
}

/// When sends were acknowledged, in order.
fn ack_times(facts: &Facts<'_>) -> Vec<u64> {
    let mut times: Vec<u64> = acked(facts).map(|send| facts.op(send.ret).time).collect();
    times.sort_unstable();
    times
}
