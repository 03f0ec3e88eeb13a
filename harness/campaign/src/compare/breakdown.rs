//! A cell's losses and outages by loss stage, client location and kind of fault. Log workload only.

use std::collections::BTreeMap;

use plimsoll_report::numbers::median;
use serde::Serialize;

use super::intervals::mean;
use super::run_verdict::{FaultFigures, LocationOutages, RunVerdict};

#[derive(Clone, Debug, Serialize)]
pub struct Breakdown {
    stages: BTreeMap<String, u64>,
    pub smallest_isr: Option<u64>,
    by_location: BTreeMap<String, MeanOutages>,
    pub by_kind: BTreeMap<String, FaultCost>,
}

#[derive(Clone, Debug, Serialize)]
struct MeanOutages {
    writes_ms_mean: Option<f64>,
    reads_ms_mean: Option<f64>,
}

/// All faults of one kind, over all runs.
#[derive(Clone, Debug, Serialize)]
pub struct FaultCost {
    pub faults: u64,
    pub to_new_leader_ms_median: Option<u64>,
    pub to_first_ack_ms_median: Option<u64>,
    pub heal_to_full_isr_ms_median: Option<u64>,
    pub unavailable_ms_median: Option<u64>,
    pub lost: u64,
}

impl Breakdown {
    /// Write outages are measured only if the producers waited for acknowledgements (`has_acks`).
    pub fn new(runs: &[&RunVerdict], has_acks: bool) -> Self {
        let reports = || {
            runs.iter()
                .filter_map(|run| run.detail.0.loss_report.as_ref())
        };
        let outages = runs
            .iter()
            .filter_map(|run| run.detail.0.unavailable.as_ref());
        let faults = reports().flat_map(|report| &report.recoveries);
        Self {
            stages: grouped(reports().flat_map(|report| &report.stages), |counts| {
                counts.iter().copied().sum()
            }),
            smallest_isr: reports().filter_map(|report| report.smallest_isr).min(),
            by_location: grouped(outages.flat_map(|all| &all.by_location), |locations| {
                MeanOutages::new(locations, has_acks)
            }),
            by_kind: grouped(faults.map(|fault| (&fault.fault, fault)), |faults| {
                FaultCost::new(faults, has_acks)
            }),
        }
    }
}

fn grouped<'a, T, U>(
    items: impl Iterator<Item = (&'a String, T)>,
    summarize: impl Fn(&[T]) -> U,
) -> BTreeMap<String, U> {
    let mut groups: BTreeMap<&String, Vec<T>> = BTreeMap::new();
    for (name, item) in items {
        groups.entry(name).or_default().push(item);
    }
    let groups = groups.into_iter();
    groups
        .map(|(name, group)| (name.clone(), summarize(&group)))
        .collect()
}

impl MeanOutages {
    fn new(runs: &[&LocationOutages], has_acks: bool) -> Self {
        let writes = runs.iter().map(|run| run.writes.worst_ms as f64);
        Self {
            writes_ms_mean: mean(writes).filter(|_| has_acks),
            reads_ms_mean: mean(
                runs.iter()
                    .filter_map(|run| Some(run.reads.as_ref()?.worst_ms as f64)),
            ),
        }
    }
}

impl FaultCost {
    fn new(faults: &[&FaultFigures], has_acks: bool) -> Self {
        let median_of = |time: fn(&FaultFigures) -> Option<u64>| {
            let mut times: Vec<u64> = faults.iter().copied().filter_map(time).collect();
            times.sort_unstable();
            median(&times)
        };
        let lost =
            |fault: &&FaultFigures| fault.lost + fault.lost_just_before + fault.lost_just_after;
        Self {
            faults: faults.len() as u64,
            to_new_leader_ms_median: median_of(|fault| fault.to_new_leader_ms),
            to_first_ack_ms_median: median_of(|fault| fault.to_first_ack_ms),
            heal_to_full_isr_ms_median: median_of(|fault| fault.heal_to_full_isr_ms),
            unavailable_ms_median: median_of(|fault| fault.unavailable_ms).filter(|_| has_acks),
            lost: faults.iter().map(lost).sum(),
        }
    }
}
