//! Computes the [`Totals`] of a key-value run.

use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::Model;
use plimsoll_checkers_core::measures::{
    Latency, LatencyHistogram, OutageTracker, Outages, PartitionOutages,
};
use plimsoll_checkers_core::verdict::{Totals, measured};

use super::Analysis;
use super::indexed::{Access, AccessOutcome, HistoryIndex, NEVER};

/// Returns all totals but those of downtime, which follow from the [`outages`].
pub(super) fn measure(
    indexed: &HistoryIndex<'_>,
    analysis: &Analysis,
    permits_loss: Option<bool>,
) -> Totals {
    let accesses = indexed.accesses.iter();
    let (reads, writes): (Vec<&Access>, Vec<&Access>) =
        accesses.partition(|access| access.read.is_some());
    let count = |outcome: AccessOutcome| {
        writes
            .iter()
            .filter(|write| write.outcome == outcome)
            .count() as u64
    };
    let has_final_read = indexed.replicas.last().is_some();
    let has_reads = reads.iter().any(|read| read.is_served());
    let shows_duplicates = indexed.model == Model::SetFull && has_reads;
    Totals {
        attempted: Some(writes.len() as u64),
        acked: Some(count(AccessOutcome::Ok)),
        failed: Some(count(AccessOutcome::Fail) + count(AccessOutcome::Mismatch)),
        indeterminate: Some(count(AccessOutcome::Unknown)),
        lost_acked: measured(analysis.lost_adds.unwrap_or(analysis.lost), has_final_read),
        lost_ms: None,
        unverified: None,
        loss_permitted: permits_loss,
        duplicates: measured(
            analysis
                .findings
                .count(|anomaly| anomaly == Anomaly::Duplicate),
            shows_duplicates,
        ),
        stale_reads: measured(analysis.stale.len() as u64, has_reads),
        faults: Some(indexed.faults.len() as u64),
        leader_changes: measured(
            indexed.timeline.leaders.changes,
            indexed.timeline.leaders.were_observed(),
        ),
        latency_ms: latency(indexed, &writes),
        ..Totals::default()
    }
}

pub(super) fn outages(indexed: &HistoryIndex<'_>) -> Outages {
    let accesses = indexed.accesses.iter();
    let (reads, writes): (Vec<&Access>, Vec<&Access>) =
        accesses.partition(|access| access.read.is_some());
    Outages {
        writes: outages_of(indexed, &writes),
        reads: outages_of(indexed, &reads),
    }
}

fn latency(indexed: &HistoryIndex<'_>, writes: &[&Access]) -> Latency {
    let mut latencies = LatencyHistogram::default();
    for write in writes
        .iter()
        .filter(|write| write.outcome == AccessOutcome::Ok)
    {
        let (invoked, completed) = (indexed.op(write.inv), indexed.op(write.end));
        latencies.record(completed.time.saturating_sub(invoked.time));
    }
    latencies.measure()
}

/// Returns the times in which none of `accesses` succeeded. They are not measured if there are none.
fn outages_of(indexed: &HistoryIndex<'_>, accesses: &[&Access]) -> PartitionOutages {
    let mut events: Vec<(u32, &Access)> = accesses
        .iter()
        .flat_map(|&access| [(access.inv, access), (access.end, access)])
        .filter(|(position, _)| *position != NEVER)
        .collect();
    events.sort_unstable_by_key(|(position, _)| *position);
    let mut outages = OutageTracker::default();
    for (position, access) in events {
        let time = indexed.op(position).time;
        match (position == access.inv, access.is_served()) {
            (true, _) => outages.request(time),
            (false, true) => outages.succeed(time),
            (false, false) => outages.fail(time),
        }
    }
    let faults: Vec<_> = indexed
        .faults
        .iter()
        .map(|fault| fault.window.clone())
        .collect();
    let store = (!accesses.is_empty()).then(|| (String::new(), outages.finish(&faults)));
    PartitionOutages(store.into_iter().collect())
}
