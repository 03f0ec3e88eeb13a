//! Measures availability on each side of a network partition, before, during and after it.
//!
//! A run is split into windows: the baseline, each fault, and the intervals after faults. Within a
//! window, clients are grouped by [`Side`]. A window without a partition uses the sides of the
//! previous partition, or else of the next one, so that the same clients can be compared.

mod recovery;
mod series;
mod service;
mod sides;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use series::{Lane, Series};
pub use service::ServiceStats;
pub use sides::Side;

use plimsoll_checkers_core::timeline::FaultWindow;

use super::indexed::{Fault, HistoryIndex};
use super::staleness::StaleRead;
use service::ServiceMeter;
use sides::Sides;

/// The phase of the run that a window covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WindowKind {
    /// Before the first fault.
    Baseline,
    /// While a fault was active.
    Fault,
    /// After a fault, while a restarted node does not serve yet.
    Recovering,
    /// After a fault and the recovery from it, until the next fault or the end.
    Healed,
}

/// What a fault can show about availability.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Evidence {
    /// Nothing. It was shorter than the deadline, so a blocked operation could still complete in time.
    TooShort,
    /// Only unavailability. It left some ports open, or it ended less than a deadline after the system
    /// could detect it. An isolated leader, for example, serves reads until its lease expires.
    Partial,
    /// Both availability and unavailability.
    Conclusive,
}

/// The durations that a fault is compared with, in milliseconds.
#[derive(Debug, Clone, Copy)]
pub(super) struct Thresholds {
    pub deadline_ms: u64,
    pub conclusive_ms: u64,
}

impl Thresholds {
    fn evidence(self, fault: &Fault, lasted_ns: u64) -> Evidence {
        match lasted_ns / 1_000_000 {
            ms if ms < self.deadline_ms => Evidence::TooShort,
            ms if ms < self.conclusive_ms || fault.is_partial => Evidence::Partial,
            _ => Evidence::Conclusive,
        }
    }
}

/// An interval of the run, with statistics for each side.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StoreWindow {
    /// The phase that the window covers.
    pub when: WindowKind,
    /// The active fault, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fault: Option<FaultWindow>,
    /// Whether the fault blocked links between nodes.
    pub is_partition: bool,
    /// What the fault can show about availability.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub evidence: Option<Evidence>,
    /// The start of the window, in nanoseconds since the start of the run.
    pub from_ns: u64,
    /// The end of the window, in nanoseconds since the start of the run.
    pub to_ns: u64,
    /// Statistics for each side that had operations.
    pub sides: Vec<SideStats>,
}

/// Statistics for the clients on one side of a network partition.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SideStats {
    /// The side.
    pub side: Side,
    /// The nodes that the clients are colocated with, or `everywhere`.
    pub locations: Vec<String>,
    /// Statistics for reads.
    pub reads: ServiceStats,
    /// Statistics for writes.
    pub writes: ServiceStats,
}

/// Returns the windows in order and the time series for charts.
pub(super) fn measure(
    indexed: &HistoryIndex<'_>,
    stale: &[StaleRead],
    thresholds: Thresholds,
) -> (Vec<StoreWindow>, Series) {
    let is_stale = service::flags(indexed, stale);
    let meter = ServiceMeter::new(indexed, &is_stale, thresholds.deadline_ms);
    let locations = sides::locations(indexed);
    let mut windows = Vec::new();
    for mut window in split_run(indexed, thresholds) {
        let network_partition = sides::nearest_partition(indexed, &window);
        let sides = Sides::new(indexed, network_partition);
        let mut clients: BTreeMap<Side, Vec<u32>> = BTreeMap::new();
        for (client, location) in (0..).zip(&locations) {
            clients
                .entry(sides.side_of(location))
                .or_default()
                .push(client);
        }
        for (side, clients) in clients {
            let mut group_locations: Vec<String> = clients
                .iter()
                .map(|&at| locations[at as usize].clone())
                .collect();
            group_locations.sort_unstable();
            group_locations.dedup();
            let [reads, writes] = meter.measure(&window, &clients);
            if reads.attempted + reads.undecided + writes.attempted + writes.undecided > 0 {
                window.sides.push(SideStats {
                    side,
                    locations: group_locations,
                    reads,
                    writes,
                });
            }
        }
        windows.push(window);
    }
    let series = series::build(indexed, &locations, &is_stale);
    (windows, series)
}

/// Splits the run into windows, without statistics.
fn split_run(indexed: &HistoryIndex<'_>, thresholds: Thresholds) -> Vec<StoreWindow> {
    let Some((begin, end)) = service::span(indexed) else {
        return Vec::new();
    };
    let window = |when, from_ns: u64, to_ns: u64| StoreWindow {
        when,
        fault: None,
        is_partition: false,
        evidence: None,
        from_ns,
        to_ns,
        sides: Vec::new(),
    };
    let restarts = recovery::restarts(indexed);
    let fault_free = |when, from_ns, to_ns| {
        let serving_ns = recovery::all_serving_ns(indexed, &restarts, (from_ns, to_ns));
        [
            window(WindowKind::Recovering, from_ns, serving_ns),
            window(when, serving_ns, to_ns),
        ]
    };
    let mut windows = Vec::new();
    let mut free_from = begin;
    let mut when = WindowKind::Baseline;
    for fault in &indexed.faults {
        let from_ns = fault.window.from_ns;
        let to_ns = fault.held_until_ns.unwrap_or(end).min(end);
        windows.extend(fault_free(when, free_from, from_ns.min(end)));
        windows.push(StoreWindow {
            fault: Some(fault.window.clone()),
            is_partition: fault.is_partition(),
            evidence: Some(thresholds.evidence(fault, to_ns.saturating_sub(from_ns))),
            ..window(WindowKind::Fault, from_ns, to_ns)
        });
        // While a heal is in progress, the fault is neither known to hold nor known to be over.
        free_from = free_from.max(fault.lifted_ns.unwrap_or(end));
        when = WindowKind::Healed;
    }
    windows.extend(fault_free(when, free_from, end));
    windows.retain(|window| window.from_ns < window.to_ns);
    windows
}
