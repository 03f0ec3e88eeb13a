//! Counts summed over the runs of a cell.

use plimsoll_report::ORDER_ANOMALIES;
use plimsoll_report::numbers::sum_measured;
use plimsoll_spec::options::Options;
use serde::Serialize;

use super::run_verdict::RunVerdict;

/// Each sum covers the runs that measured the value, and is `None` if no run did.
#[derive(Clone, Debug, Serialize)]
pub struct Sums {
    pub attempted: Option<u64>,
    pub acked: Option<u64>,
    pub failed: Option<u64>,
    pub indeterminate: Option<u64>,
    pub lost_acked: Option<u64>,
    pub duplicates: Option<u64>,
    pub stale_reads: Option<u64>,
    pub faults: Option<u64>,
    pub leader_changes: Option<u64>,
    pub unacknowledged: Option<u64>,
    pub missing_unacknowledged: Option<u64>,
    pub unacked_but_present: Option<u64>,
    pub unverified: Option<u64>,
    pub late: Option<u64>,
    pub isr_shrinks: Option<u64>,
    pub reordered: Option<u64>,
    pub vanished_reads: Option<u64>,
    pub divergent: Option<u64>,
}

impl Sums {
    pub fn new(runs: &[&RunVerdict], options: &Options) -> Self {
        let is_log = options.workload.is_log();
        let sum =
            |count: fn(&RunVerdict) -> Option<u64>| sum_measured(runs.iter().copied().map(count));
        let found = |names: &[&str]| {
            let counts = runs.iter().flat_map(|run| &run.anomaly_counts);
            let counts = counts.filter(|(name, _)| names.contains(&name.as_str()));
            (!runs.is_empty()).then(|| counts.map(|(_, count)| count).sum::<u64>())
        };
        Self {
            attempted: sum(|run| run.totals.attempted),
            acked: sum(|run| run.totals.acked),
            failed: sum(|run| run.totals.failed),
            indeterminate: sum(|run| run.totals.indeterminate),
            lost_acked: sum(|run| run.totals.lost_acked),
            duplicates: sum(|run| run.totals.duplicates),
            stale_reads: sum(|run| run.totals.stale_reads),
            faults: sum(|run| run.totals.faults),
            leader_changes: sum(|run| run.totals.leader_changes),
            unacknowledged: sum(|run| run.detail.0.unacknowledged),
            missing_unacknowledged: sum(|run| run.detail.0.missing_unacknowledged),
            unacked_but_present: sum(|run| run.detail.0.unacked_but_present),
            unverified: sum(|run| run.totals.unverified),
            late: sum(|run| run.detail.0.late),
            isr_shrinks: sum(|run| run.detail.0.isr_shrinks),
            reordered: match options.ordered {
                true => found(&["reordered-output"]),
                false => found(&ORDER_ANOMALIES).filter(|_| is_log),
            },
            vanished_reads: found(&["vanished-read"]).filter(|_| is_log),
            divergent: found(&["divergent-replicas", "diverged"]),
        }
    }
}
