//! The part of a run's verdict that a comparison keeps in `runs.jsonl`.

use std::collections::BTreeMap;

use plimsoll_checkers::StoredVerdict;
use plimsoll_checkers::guarantees::Guarantees;
use plimsoll_checkers::models::Unit;
use serde::{Deserialize, Serialize};

pub type RunVerdict = StoredVerdict<WorkloadFigures>;

/// Measurements specific to a workload. All but `metrics` belong to the log workload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct WorkloadFigures {
    pub unacknowledged: Option<u64>,
    pub missing_unacknowledged: Option<u64>,
    pub unacked_but_present: Option<u64>,
    pub late: Option<u64>,
    pub isr_shrinks: Option<u64>,
    pub unavailable: Option<Outages>,
    pub loss_report: Option<LossFigures>,
    /// The default time limit depends on the cluster's timers.
    pub time_limit_ms: Option<u64>,
    pub guarantees: Option<Guarantees>,
    #[serde(default)]
    pub changed_timers: plimsoll_report::ChangedTimers,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<StoredMetric>,
}

/// One element of a verdict's `metrics`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoredMetric {
    pub label: String,
    pub value: Option<u64>,
    pub unit: Unit,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outages {
    /// Outages by client location. Empty if all clients share one.
    #[serde(default)]
    pub by_location: BTreeMap<String, LocationOutages>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LocationOutages {
    pub writes: Outage,
    pub reads: Option<Outage>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outage {
    pub worst_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LossFigures {
    pub stages: BTreeMap<String, u64>,
    pub smallest_isr: Option<u64>,
    pub recoveries: Vec<FaultFigures>,
}

/// The recovery times and losses attributed to one fault.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct FaultFigures {
    pub fault: String,
    pub to_new_leader_ms: Option<u64>,
    pub to_first_ack_ms: Option<u64>,
    pub heal_to_full_isr_ms: Option<u64>,
    pub unavailable_ms: Option<u64>,
    pub lost: u64,
    pub lost_just_before: u64,
    pub lost_just_after: u64,
}

/// Returns the time limit that the runs had, if they state it.
pub fn actual_time_limit_ms(runs: &[&RunVerdict]) -> Option<u64> {
    runs.iter()
        .filter_map(|run| run.detail.0.time_limit_ms)
        .max()
}

/// Returns the number of records sent with acks=0, if there were any.
pub fn sent_without_acks(run: &RunVerdict) -> Option<u64> {
    run.detail.0.unacknowledged.filter(|sent| *sent > 0)
}

/// Returns (lost, acknowledged), or (missing, sent) with acks=0. `None` if loss was not measured.
pub fn losses(run: &RunVerdict) -> Option<(u64, u64)> {
    let lost = run.totals.lost_acked?;
    match sent_without_acks(run) {
        Some(sent) => Some((run.detail.0.missing_unacknowledged?, sent)),
        None => Some((lost, run.totals.acked?)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn reads_a_verdict_with_the_old_field_names() {
        let old = json!({
            "valid": true, "permitted": [], "violations": [], "anomaly_counts": {},
            "anomalies_omitted": 0, "counts": {},
            "looked_for": [{"anomaly": "duplicate", "definition": "", "found": 0, "violations": 0}],
        });
        let verdict: RunVerdict = serde_json::from_value(old).expect("a verdict");
        assert_eq!(verdict.checked_anomalies.len(), 1);
    }
}
