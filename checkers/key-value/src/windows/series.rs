//! Time series of operation outcomes by client location, for charts.
//!
//! Locations that were on the same side of every network partition share a lane.

use serde::Serialize;

use super::sides::{Side, Sides};
use crate::indexed::{HistoryIndex, NEVER};

/// The target number of time buckets.
const TARGET_BUCKETS: u64 = 160;
/// Round bucket widths, in milliseconds.
const WIDTHS_MS: [u64; 9] = [50, 100, 200, 500, 1000, 2000, 5000, 10_000, 60_000];

/// Operation outcomes over time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Series {
    /// The width of a bucket, in milliseconds. The first starts at the start of the run.
    pub width_ms: u64,
    /// The lanes, ordered by [`Side`].
    pub lanes: Vec<Lane>,
}

/// The outcomes for one group of clients. Each vector has one count per bucket, by completion time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Lane {
    /// The nodes that the clients are colocated with, or `everywhere`.
    pub locations: Vec<String>,
    /// The clients' side, if it was the same in every network partition.
    pub side: Option<Side>,
    /// Successful reads that were not stale.
    pub reads_ok: Vec<u64>,
    /// Stale reads.
    pub reads_stale: Vec<u64>,
    /// Failed or indeterminate reads.
    pub reads_failed: Vec<u64>,
    /// Served writes, including cas mismatches.
    pub writes_ok: Vec<u64>,
    /// Failed or indeterminate writes.
    pub writes_failed: Vec<u64>,
}

pub(super) fn build(indexed: &HistoryIndex<'_>, locations: &[String], is_stale: &[bool]) -> Series {
    let end_ns = indexed.history.ops().last().map_or(0, |op| op.time);
    let wanted = end_ns / 1_000_000 / TARGET_BUCKETS;
    let fits = WIDTHS_MS.into_iter().find(|width| *width >= wanted);
    let width_ms = fits.unwrap_or(wanted);
    let count = (end_ns / 1_000_000 / width_ms) as usize + 1;
    let blocked_links = indexed.faults.iter().filter(|fault| fault.is_partition());
    let blocked_links: Vec<Sides> = match blocked_links.clone().count() {
        0 => vec![Sides::new(indexed, None)],
        _ => blocked_links
            .map(|network_partition| Sides::new(indexed, Some(network_partition)))
            .collect(),
    };
    let sides_of = |location: &String| {
        blocked_links
            .iter()
            .map(|network_partition| network_partition.side_of(location))
            .collect()
    };
    let sides: Vec<Vec<Side>> = locations.iter().map(sides_of).collect();
    let mut known = sides.clone();
    known.sort_unstable();
    known.dedup();
    let mut lanes: Vec<Lane> = known.iter().map(|sides| Lane::new(sides, count)).collect();
    let lane_of = |sides: &Vec<Side>| known.binary_search(sides).unwrap_or(0);
    let lane_of: Vec<usize> = sides.iter().map(lane_of).collect();
    for (location, &lane) in locations.iter().zip(&lane_of) {
        let group_locations = &mut lanes[lane].locations;
        if !group_locations.contains(location) {
            group_locations.push(location.clone());
        }
    }
    for (access, is_stale) in indexed.accesses.iter().zip(is_stale) {
        let end = if access.end == NEVER {
            access.inv
        } else {
            access.end
        };
        let at = (indexed.op(end).time / 1_000_000 / width_ms) as usize;
        let lane = &mut lanes[lane_of[access.client as usize]];
        let list = match (access.read.is_some(), access.is_served(), is_stale) {
            (true, true, true) => &mut lane.reads_stale,
            (true, true, false) => &mut lane.reads_ok,
            (true, false, _) => &mut lane.reads_failed,
            (false, true, _) => &mut lane.writes_ok,
            (false, false, _) => &mut lane.writes_failed,
        };
        list[at.min(count - 1)] += 1;
    }
    lanes
        .iter_mut()
        .for_each(|lane| lane.locations.sort_unstable());
    Series { width_ms, lanes }
}

impl Lane {
    fn new(sides: &[Side], count: usize) -> Self {
        let first = sides.first();
        let others = sides.get(1..).unwrap_or_default();
        let zeros = vec![0; count];
        Self {
            locations: Vec::new(),
            side: first
                .copied()
                .filter(|first| others.iter().all(|other| other == first)),
            reads_ok: zeros.clone(),
            reads_stale: zeros.clone(),
            reads_failed: zeros.clone(),
            writes_ok: zeros.clone(),
            writes_failed: zeros,
        }
    }
}
