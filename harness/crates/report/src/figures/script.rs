//! Finds what the harness did to begin and end the losses and outages of a run.

use std::ops::RangeInclusive;

use plimsoll_checkers::history::events::Phase;
use plimsoll_checkers::history::{Header, History};
use plimsoll_checkers::{FaultEffect, FaultWindow, Timeline};

pub(super) const MS: u64 = 1_000_000;

/// The faults of a run, by their part in its scenario.
pub(super) struct Script<'a> {
    pub header: Option<&'a Header>,
    pub timeline: &'a Timeline,
    /// Whether the faults were random, so that every total depends on their schedule.
    pub is_random: bool,
    pub lags: Vec<StagedLag>,
    /// The heals of all other faults.
    pub heals: Vec<Heal<'a>>,
}

/// A time for which a scenario blocks replication, to set the scene for a node's failure.
pub(super) struct StagedLag {
    /// From the block until the failure, in nanoseconds since the start of the run.
    pub span_ns: RangeInclusive<u64>,
}

/// The moment after which the clients no longer had to cope with `fault`.
pub(super) struct Heal<'a> {
    pub fault: &'a FaultWindow,
    pub time_ns: u64,
}

impl<'a> Script<'a> {
    pub fn new(history: &'a History, timeline: &'a Timeline) -> Self {
        let header = history.header();
        let has_random_kinds = header.is_some_and(|header| !header.fault_kinds.is_empty());
        let mut script = Self {
            header,
            timeline,
            is_random: has_random_kinds && !timeline.faults.is_empty(),
            lags: Vec::new(),
            heals: Vec::new(),
        };
        // The clients stop there, which also ends their outage under a fault that is never healed. That
        // outage has the same end, so the moment before it counts.
        let stop = history.phase_start(Phase::Heal);
        let clients_stop_ns = stop.map(|op| op.time.saturating_sub(MS));
        for fault in timeline.faults.iter() {
            if let Some(lag) = staged_lag(fault, timeline) {
                script.lags.push(lag);
            } else if let Some(time_ns) = end_for_clients_ns(fault, clients_stop_ns) {
                script.heals.push(Heal { fault, time_ns });
            }
        }
        script
    }

    /// Returns the staged lag that was in force at `time_ns`.
    pub fn lag_at(&self, time_ns: u64) -> Option<&StagedLag> {
        self.lags.iter().find(|lag| lag.span_ns.contains(&time_ns))
    }

    /// Returns the `metadata.max.age.ms` of the consumers, if they behave as Java's does.
    pub fn consumer_metadata_age_ms(&self) -> Option<u64> {
        self.header?.consumer_metadata_age_ms
    }

    /// Returns whether only old metadata kept the clients of partition `key` from its new leader until `heal`.
    /// The leader that it replaced was cut off from the other nodes, but not from them.
    pub fn had_misleading_leader(&self, key: &str, heal: &Heal<'_>) -> bool {
        let Some(partition) = self.timeline.leaders.partitions.get(key) else {
            return false;
        };
        let epoch = partition.at(heal.time_ns).map(|state| state.epoch);
        let is_misleading = |node: &String| {
            let role = partition.role_at(node, heal.time_ns);
            role.is_some_and(|role| role.is_leader && Some(role.epoch) < epoch)
        };
        heal.fault.description.effect == FaultEffect::Partition
            && heal.fault.targets.iter().any(is_misleading)
            && !self.has_pinned_clients()
    }

    /// Such a client cannot reach the new leader, whatever it knows.
    fn has_pinned_clients(&self) -> bool {
        self.header.is_some_and(|header| {
            let mut locations = header.clients.values().flat_map(|client| &client.location);
            locations.any(|location| header.nodes.contains(location))
        })
    }
}

/// Returns `None` for a fault that ended by itself, as an operation does.
fn end_for_clients_ns(fault: &FaultWindow, clients_stop_ns: Option<u64>) -> Option<u64> {
    let stop_ns = clients_stop_ns.filter(|ns| fault.contains(*ns));
    fault.heal_began_ns.into_iter().chain(stop_ns).min()
}

fn staged_lag(fault: &FaultWindow, timeline: &Timeline) -> Option<StagedLag> {
    if !fault.blocks_replication() {
        return None;
    }
    let mut others = timeline.faults.iter();
    let failure =
        others.find(|other| other.description.stops_node() && fault.contains(other.from_ns))?;
    Some(StagedLag {
        span_ns: fault.from_ns..=failure.from_ns,
    })
}
