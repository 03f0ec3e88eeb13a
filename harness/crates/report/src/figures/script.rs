//! Finds what the harness did to begin and end the losses and outages of a run.

use std::ops::RangeInclusive;

use plimsoll_checkers::history::events::{Phase, ScenarioIncomplete, StepDone, StepOutcome};
use plimsoll_checkers::history::{Header, History};
use plimsoll_checkers::timeline::Role;
use plimsoll_checkers::{FaultEffect, FaultWindow, Timeline, failed_restart};
use plimsoll_nemesis::schedule::script::{ApplicationState, Condition};
use serde::Deserialize;

pub(super) const MS: u64 = 1_000_000;

/// The faults of a run, by their part in its scenario.
pub(super) struct Script<'a> {
    pub history: &'a History,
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
    /// When the harness began to lift the block.
    pub heal_ns: Option<u64>,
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
            history,
            header,
            timeline,
            is_random: has_random_kinds && !timeline.faults.is_empty(),
            lags: Vec::new(),
            heals: Vec::new(),
        };
        // The clients stop when the heal phase begins, which also ends an outage under a fault that
        // no step healed. Use the millisecond before, so that the outage is seen to outlast that
        // moment.
        let stop = history.phase_start(Phase::Heal);
        let clients_stop_ns = stop.map(|op| op.time.saturating_sub(MS));
        for fault in timeline.faults.iter() {
            if let Some(lag) = staged_lag(fault, timeline) {
                script.lags.push(lag);
                continue;
            }
            let ends_ns = [
                end_for_clients_ns(fault, clients_stop_ns),
                stop_of_target_ns(fault, timeline),
            ];
            let ends_ns = ends_ns.into_iter().flatten();
            (script.heals).extend(ends_ns.map(|time_ns| Heal { fault, time_ns }));
        }
        script
    }

    /// Leaves out the heals of faults that hit only clients. Production restarts a crashed client too, so an
    /// outage that lasts until then is the system's own.
    pub fn ignore_heals_of_clients(&mut self) {
        let Some(header) = self.header else {
            return;
        };
        self.heals.retain(|heal| {
            heal.fault.targets.is_empty() || heal.fault.has_any_target(&header.nodes)
        });
    }

    /// Leaves out the heals that came only once writes and the application were seen to go on. A partition
    /// that has no commit at that moment is waiting for its turn, and not for the heal.
    pub fn ignore_heals_after_recovery(&mut self) {
        let history = self.history;
        let signs = [
            Condition::Writes,
            Condition::Application(ApplicationState::Progress),
        ];
        self.heals
            .retain(|heal| !signs.iter().all(|sign| was_met_before(history, sign, heal)));
    }

    /// Returns whether the run ended early because a node or the workload did not recover.
    pub fn has_given_up(&self) -> bool {
        let mut ends = self.history.observations::<ScenarioIncomplete>();
        let mut ops = self.history.ops().iter();
        ends.any(|(_, end)| end.stall.is_some()) || ops.any(|op| failed_restart(op).is_some())
    }

    /// Returns the staged lag that was in force at `time_ns`.
    pub fn lag_at(&self, time_ns: u64) -> Option<&StagedLag> {
        self.lags.iter().find(|lag| lag.span_ns.contains(&time_ns))
    }

    /// Returns the `metadata.max.age.ms` of the consumers, if they behave as Java's does.
    pub fn consumer_metadata_age_ms(&self) -> Option<u64> {
        self.header?.consumer_metadata_age_ms
    }

    /// Returns the role that the deposed leader of partition `key` reported at `heal`, if clients
    /// kept using it only because their metadata was out of date. That is the case if a network
    /// partition separated it from the other nodes, but not from the clients.
    pub fn stale_role(&self, key: &str, heal: &Heal<'_>) -> Option<Role> {
        if heal.fault.description.effect != FaultEffect::Partition || self.has_pinned_clients() {
            return None;
        }
        let partition = self.timeline.leaders.partitions.get(key)?;
        let epoch = partition.at(heal.time_ns)?.epoch;
        heal.fault.targets.iter().find_map(|node| {
            let role = partition.role_at(node, heal.time_ns)?;
            let before = partition.role_at(node, heal.fault.from_ns);
            let has_led = role.is_leader || before.is_some_and(|before| before.is_leader);
            (has_led && role.epoch < epoch).then_some(role)
        })
    }

    /// Returns whether partition `key` had failed over before `heal`, and the nodes that the heal restarts had no
    /// part in it until `time_ns`. An outage that ends before then is ended by the failover.
    pub fn had_failed_over(&self, key: &str, heal: &Heal<'_>, time_ns: u64) -> bool {
        let Heal { fault, .. } = heal;
        let is_without_targets = |time_ns| {
            let partition = self.timeline.leaders.partitions.get(key);
            let state = partition.and_then(|partition| partition.at(time_ns));
            state.is_some_and(|state| {
                let mut members = state.isr.iter().map(|id| self.timeline.nodes.name(*id));
                state.leader_id.is_some() && !members.any(|name| fault.has_target(&name))
            })
        };
        (fault.description.stops_node() || fault.description.effect == FaultEffect::Disk)
            && fault.to_ns.is_some_and(|back_ns| time_ns < back_ns)
            && is_without_targets(heal.time_ns)
            && is_without_targets(time_ns)
    }

    /// Returns whether a deposed leader of partition `key`, which clients could still reach, still
    /// claimed to lead at `heal`.
    pub fn had_misleading_leader(&self, key: &str, heal: &Heal<'_>) -> bool {
        (self.stale_role(key, heal)).is_some_and(|role| role.is_leader)
    }

    /// Returns whether any client shares a node's side of every network partition. Such a client
    /// cannot reach a new leader on the other side, even with current metadata.
    fn has_pinned_clients(&self) -> bool {
        self.header.is_some_and(|header| {
            let mut locations = header.clients.values().flat_map(|client| &client.location);
            locations.any(|location| header.nodes.contains(location))
        })
    }
}

/// Returns when `fault` stopped affecting the clients: when its heal began, or when the clients
/// stopped, whichever came first. Returns `None` for a fault that ended by itself before that, such
/// as a maintenance operation.
fn end_for_clients_ns(fault: &FaultWindow, clients_stop_ns: Option<u64>) -> Option<u64> {
    let stop_ns = clients_stop_ns.filter(|ns| fault.contains(*ns));
    fault.heal_began_ns.into_iter().chain(stop_ns).min()
}

/// Returns when a step stopped the nodes that `fault` had cut off, which makes their clients leave them.
fn stop_of_target_ns(fault: &FaultWindow, timeline: &Timeline) -> Option<u64> {
    if fault.description.effect != FaultEffect::Partition {
        return None;
    }
    let mut stops = (timeline.faults.iter()).filter(|other| other.description.stops_node());
    let stop = stops.find(|stop| stop.targets == fault.targets && fault.contains(stop.from_ns))?;
    Some(stop.from_ns)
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
        heal_ns: fault.heal_began_ns,
    })
}

/// Returns whether the last wait for `wanted` during the fault of `heal` ended without a timeout.
fn was_met_before(history: &History, wanted: &Condition, heal: &Heal<'_>) -> bool {
    let mut is_met = false;
    for (op, step) in history.observations::<StepDone>() {
        if let StepOutcome::Waited {
            condition,
            timed_out,
            ..
        } = &step.outcome
            && (heal.fault.installed_ns..=heal.time_ns).contains(&op.time)
            && Condition::deserialize(condition).is_ok_and(|condition| condition == *wanted)
        {
            is_met = timed_out.is_none();
        }
    }
    is_met
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn a_heal_ends_no_outage_once_writes_and_commits_have_resumed() {
        let (writes, progress) = (json!("Writes"), json!({"Application": "progress"}));
        let heals_after = |waits: &[(&Value, Option<&str>)]| {
            let healed = json!({"id": 1, "phase": "healed", "began_ns": 3000 * MS});
            let installed = json!({"id": 1, "phase": "installed", "targets": ["n2"]});
            let mut run = crate::tests::script::Script::new()
                .nemesis(1000, "kill", installed)
                .nemesis(3100, "kill", healed);
            for (at, (condition, timed_out)) in (2000..).zip(waits) {
                let step = json!({"step": "2", "condition": condition, "waited_for": "it",
                    "waited_ms": 1, "timed_out": timed_out});
                run = run.nemesis(at, "step", step);
            }
            let history = run.history();
            let timeline = Timeline::new(&history);
            let mut script = Script::new(&history, &timeline);
            script.ignore_heals_after_recovery();
            script.heals.len()
        };
        let (met, late) = (None, Some("nothing"));
        let slow = [(&writes, met), (&progress, late), (&progress, met)];
        assert_eq!(heals_after(&slow), 0);
        let stuck = [(&writes, met), (&progress, met), (&progress, late)];
        assert_eq!(heals_after(&stuck), 1);
        assert_eq!(heals_after(&[(&writes, late), (&progress, met)]), 1);
        assert_eq!(heals_after(&[(&progress, met)]), 1);
    }
}
