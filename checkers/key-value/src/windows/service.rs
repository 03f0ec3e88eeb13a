//! Measures yield, availability and latency within a window.
//!
//! Yield is the fraction of operations served within the deadline (Fox and Brewer, "Harvest, Yield,
//! and Scalable Tolerant Systems", 1999). Stale reads and cas mismatches count as served; errors do
//! not. Availability is the fraction of active 100 ms slices in which an operation was served. A
//! slice is active if an operation completed in it or was pending throughout.
//!
//! A response after the heal is not service during the fault. The operation counts as unserved if
//! its deadline passed during the fault. Otherwise it is undecided, and is left out of the yield.

use plimsoll_checkers_core::history::events::Phase;
use plimsoll_checkers_core::statistics::quantile;
use serde::{Deserialize, Serialize};

use super::{Evidence, StoreWindow};
use crate::indexed::{Access, AccessOutcome, HistoryIndex, NEVER};
use crate::share;
use crate::staleness::StaleRead;

/// The width of a slice. Very long windows use wider slices to stay within `MAX_SLICES`.
const SLICE_NS: u64 = 100_000_000;
const MAX_SLICES: u64 = 1_000_000;

/// Statistics for the reads or the writes of a group of clients.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ServiceStats {
    /// Invoked in this window, excluding `undecided`.
    pub attempted: u64,
    /// Still in flight, and within the deadline, when the fault was healed.
    #[serde(default)]
    pub undecided: u64,
    /// Served within the deadline.
    pub answered: u64,
    /// `answered / attempted`. `None` without attempts, for a fault shorter than the deadline, or
    /// if it would be 100% while more than a tenth of the operations are undecided.
    #[serde(rename = "yield")]
    pub yielded: Option<f64>,
    /// Definitely not applied.
    pub failed: u64,
    /// Operations with an unknown outcome.
    pub indeterminate: u64,
    /// Time slices in which an operation completed or was pending throughout.
    pub slices: u64,
    /// The fraction of `slices` in which an operation was served. `None` without slices, or for a
    /// fault shorter than the deadline.
    pub availability: Option<f64>,
    /// The median latency in milliseconds, including responses after the deadline.
    pub p50_ms: Option<f64>,
    /// The 99th percentile latency, in milliseconds.
    pub p99_ms: Option<f64>,
    /// Stale reads.
    pub stale: u64,
}

/// Returns whether each access was a stale read.
pub(super) fn flags(indexed: &HistoryIndex<'_>, stale: &[StaleRead]) -> Vec<bool> {
    let mut flags = vec![false; indexed.accesses.len()];
    for entry in stale {
        flags[entry.access as usize] = true;
    }
    flags
}

/// Returns the interval of client activity. It excludes the warmup if that leaves a baseline before
/// the first fault.
pub(super) fn span(indexed: &HistoryIndex<'_>) -> Option<(u64, u64)> {
    let begin = |access: &Access| indexed.op(access.inv).time;
    let first = begin(indexed.accesses.first()?);
    let last = begin(indexed.accesses.last()?);
    let ends = indexed.accesses.iter().filter(|access| access.end != NEVER);
    let end = ends.map(|access| access.end).max();
    let end = end.map_or(last, |end| indexed.op(end).time);
    let warm = indexed.history.phase_start(Phase::Faults).map(|op| op.time);
    let fault = indexed
        .faults
        .first()
        .map_or(end, |fault| fault.window.from_ns);
    let has_baseline = |from: &u64| {
        let mut begins = indexed.accesses.iter().map(begin);
        begins.any(|time| time >= *from && time < fault)
    };
    Some((warm.filter(has_baseline).unwrap_or(first), end.max(last)))
}

/// Computes statistics for any window and group of clients.
pub(super) struct ServiceMeter<'a, 'h> {
    indexed: &'a HistoryIndex<'h>,
    is_stale: &'a [bool],
    deadline_ns: u64,
}

impl<'a, 'h> ServiceMeter<'a, 'h> {
    pub fn new(indexed: &'a HistoryIndex<'h>, is_stale: &'a [bool], deadline_ms: u64) -> Self {
        Self {
            indexed,
            is_stale,
            deadline_ns: deadline_ms.saturating_mul(1_000_000),
        }
    }

    /// Returns the read and write statistics for the operations that `clients` invoked in `window`.
    pub fn measure(&self, window: &StoreWindow, clients: &[u32]) -> [ServiceStats; 2] {
        let (from_ns, to_ns) = (window.from_ns, window.to_ns);
        let accesses = &self.indexed.accesses;
        let begin = |access: &Access| self.indexed.op(access.inv).time;
        let first = accesses.partition_point(|access| begin(access) < from_ns);
        let last = accesses.partition_point(|access| begin(access) < to_ns);
        let mut is_selected = vec![false; self.indexed.clients.len()];
        for &client in clients {
            is_selected[client as usize] = true;
        }
        let mut tallies = [Tally::new(window), Tally::new(window)];
        for (at, access) in accesses.iter().enumerate().take(last).skip(first) {
            if is_selected[access.client as usize] {
                let end = (access.end != NEVER).then(|| self.indexed.op(access.end).time);
                let tally = &mut tallies[usize::from(access.read.is_none())];
                tally.add(access, (begin(access), end), self.deadline_ns);
                tally.service.stale += u64::from(self.is_stale[at]);
            }
        }
        tallies.map(Tally::finish)
    }
}

struct Tally {
    service: ServiceStats,
    /// Present for the window of a fault.
    evidence: Option<Evidence>,
    from_ns: u64,
    to_ns: u64,
    took_ns: Vec<u64>,
    slice_ns: u64,
    slices: Vec<Slice>,
}

#[derive(Clone, Copy, Default)]
struct Slice {
    has_completion: bool,
    served: bool,
    /// The change from the previous slice in the number of operations pending throughout.
    waits: i32,
}

impl Tally {
    fn new(window: &StoreWindow) -> Self {
        let (from_ns, to_ns) = (window.from_ns, window.to_ns);
        let slice_ns = SLICE_NS.max((to_ns - from_ns) / MAX_SLICES);
        let slices = (to_ns - from_ns).div_ceil(slice_ns);
        Self {
            service: ServiceStats::default(),
            evidence: window.evidence,
            from_ns,
            to_ns,
            took_ns: Vec::new(),
            slice_ns,
            slices: vec![Slice::default(); slices as usize + 1],
        }
    }

    fn add(&mut self, access: &Access, (begin, end): (u64, Option<u64>), deadline_ns: u64) {
        let service = &mut self.service;
        let outlived_fault = self.evidence.is_some() && end.is_none_or(|end| end > self.to_ns);
        if outlived_fault && self.to_ns.saturating_sub(begin) < deadline_ns {
            service.undecided += 1;
        } else {
            service.attempted += 1;
            service.failed += u64::from(access.outcome == AccessOutcome::Fail);
            service.indeterminate += u64::from(access.outcome == AccessOutcome::Unknown);
        }
        let response = if access.is_served() && !outlived_fault {
            end
        } else {
            None
        };
        let took = response.map(|end| end - begin);
        let in_time = took.is_some_and(|took| took <= deadline_ns);
        service.answered += u64::from(in_time);
        self.took_ns.extend(took);
        let slice = |time: u64| ((time - self.from_ns) / self.slice_ns) as usize;
        let until = end.unwrap_or(u64::MAX).min(self.to_ns);
        let (first, last) = (slice(begin) + 1, slice(until));
        if first < last {
            self.slices[first].waits += 1;
            self.slices[last].waits -= 1;
        }
        if end.is_some_and(|end| end < self.to_ns) {
            self.slices[last].has_completion = true;
            self.slices[last].served |= in_time;
        }
    }

    fn finish(mut self) -> ServiceStats {
        let mut waiting = 0;
        let mut served = 0;
        for slice in &self.slices {
            waiting += slice.waits;
            self.service.slices += u64::from(slice.has_completion || waiting > 0);
            served += u64::from(slice.served);
        }
        self.took_ns.sort_unstable();
        let in_ms = |ns: u64| (ns / 1000) as f64 / 1000.0;
        let is_measurable = self.evidence != Some(Evidence::TooShort);
        let share = |part, whole| (is_measurable && whole > 0).then(|| share(part, whole));
        let ServiceStats {
            attempted,
            answered,
            undecided,
            ..
        } = self.service;
        let is_undecided = answered == attempted && 10 * undecided > attempted + undecided;
        ServiceStats {
            yielded: if is_undecided {
                None
            } else {
                share(answered, attempted)
            },
            availability: share(served, self.service.slices),
            p50_ms: quantile(&self.took_ns, 0.5).map(in_ms),
            p99_ms: quantile(&self.took_ns, 0.99).map(in_ms),
            ..self.service
        }
    }
}
