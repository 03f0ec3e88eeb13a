//! The measurements of a run that depend on its planned faults.

use std::collections::BTreeMap;

use plimsoll_checkers::clients::library_causes::scenario_stall;
use plimsoll_checkers::history::History;
use plimsoll_checkers::history::events::{
    AfterExit, NodeExit, Phase, Stall, StepDone, StepOutcome,
};
use plimsoll_checkers::{FaultWindow, Latency, quantile};
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_nemesis::schedule::script::NodeGroup;
use plimsoll_report::{Outcome, RunReport};
use serde::{Deserialize, Serialize};

use crate::speed::{self, SpeedSample};

const MS: u64 = 1_000_000;
/// The part of an incident's warm-up that counts. A JVM is slow at first.
const LATENCY_WINDOW_NS: u64 = 3000 * MS;

/// What a scenario's faults cost. `None` means not measured.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ScenarioMeasures {
    /// The latency of writes shortly before the first fault.
    pub healthy_latency_ms: Latency,
    /// The speed of writes in consecutive parts of the last step. Empty if the run had a fault.
    pub speed: Vec<SpeedSample>,
    /// How long a step waited in vain for writes to resume during a fault.
    pub writes_stalled_ms: Option<u64>,
    /// How long a step waited in vain for consumers during a fault.
    pub consumers_stalled_ms: Option<u64>,
    /// Whether writes could not resume, because no replica of a partition was running.
    #[serde(default)]
    pub lacked_replica: bool,
    /// In a loop over racks, the first rack for which a wait timed out.
    pub stalled_rack: Option<String>,
    /// The time from the first fault until the cluster had recovered.
    pub incident_ms: u64,
    /// What a step waited for in vain, although no fault was left.
    pub stall: Option<Stall>,
    /// Why the records could not be read in the end, if a node that they need could not start again.
    #[serde(default)]
    pub fatal_exit: Option<String>,
    /// Whether a node could not start again because a `wipe` had left it with an empty disk.
    pub is_wipe_fatal: bool,
    /// The time from the first step that did more than wait until the cluster had recovered.
    pub active_ms: u64,
    /// When each step outside a loop ended, by its number: in nanoseconds, and as the index of its event.
    pub step_ends: BTreeMap<usize, (u64, u64)>,
    /// Whether the fault of each step outside a loop took effect, by the step's number. A request fault does
    /// when it meets a request.
    #[serde(default)]
    pub took_effect: BTreeMap<usize, bool>,
}

impl ScenarioMeasures {
    pub(crate) fn new(history: &History, faults: &[FaultWindow], report: &RunReport<'_>) -> Self {
        let stalls = report.stalls();
        Self {
            healthy_latency_ms: healthy_latency(history),
            speed: if faults.is_empty() {
                speed::of_last_step(history)
            } else {
                Vec::new()
            },
            writes_stalled_ms: stalls.writes_ms(),
            consumers_stalled_ms: stalls.consumers_ms(),
            lacked_replica: stalls.lacked_replica(),
            stalled_rack: stalled_rack(history),
            incident_ms: until_recovery_ms(history, first_fault_ns(history)),
            active_ms: until_recovery_ms(history, first_action_ns(history)),
            fatal_exit: fatal_exit(history, report),
            is_wipe_fatal: is_wipe_fatal(history, faults),
            step_ends: history
                .observations::<StepDone>()
                .filter_map(|(op, done)| Some((done.step.parse().ok()?, (op.time, op.index))))
                .collect(),
            took_effect: took_effect(history, faults),
            stall: scenario_stall(history).map(|(_, stall)| stall),
        }
    }

    /// Returns the index of the step that was running at `time_ns`, counted from 0.
    pub fn step_at(&self, time_ns: u64) -> Option<usize> {
        let mut steps = self.step_ends.iter();
        let (number, _) = steps.find(|(_, (end_ns, _))| *end_ns >= time_ns)?;
        number.checked_sub(1)
    }

    /// Returns the index of the step that was running at the event with `index`, counted from 0.
    pub fn step_at_event(&self, index: u64) -> Option<usize> {
        let mut steps = self.step_ends.iter();
        let (number, _) = steps.find(|(_, (_, end))| *end >= index)?;
        number.checked_sub(1)
    }
}

fn fatal_exit(history: &History, report: &RunReport<'_>) -> Option<String> {
    let is_unread =
        report.outcome() == Outcome::Inconclusive && report.verdict().totals().lost_acked.is_none();
    let mut exits = history.observations::<NodeExit>();
    let (_, exit) = exits.find(|(_, exit)| exit.next == AfterExit::GaveUp)?;
    is_unread.then(|| format!("{} did not start again: {}", exit.node, exit.cause))
}

fn took_effect(history: &History, faults: &[FaultWindow]) -> BTreeMap<usize, bool> {
    let result = |(_, done): (_, StepDone)| {
        let StepOutcome::Injected { inject } = done.outcome else {
            return None;
        };
        let is_installed = faults.iter().any(|fault| fault.id == inject.id);
        Some((done.step.parse().ok()?, is_installed))
    };
    let steps = history.observations::<StepDone>();
    steps.filter_map(result).collect()
}

fn is_wipe_fatal(history: &History, faults: &[FaultWindow]) -> bool {
    let mut exits = history.observations::<NodeExit>();
    exits.any(|(op, exit)| {
        let last_damage = faults.iter().rfind(|fault| {
            fault.from_ns <= op.time
                && fault.targets.contains(&exit.node)
                && fault.fault.parse().is_ok_and(FaultKind::affects_storage)
        });
        exit.next == AfterExit::GaveUp
            && last_damage.is_some_and(|damage| damage.fault == FaultKind::Wipe.name())
    })
}

/// Returns whether each `requested` kind of fault is among `faults`.
pub(crate) fn injected_kinds(
    requested: &[String],
    faults: &[FaultWindow],
) -> BTreeMap<String, bool> {
    let entry = |kind: &String| {
        (
            kind.clone(),
            faults.iter().any(|fault| fault.is_of_kind(kind)),
        )
    };
    requested.iter().map(entry).collect()
}

/// Returns whether each kind of random fault in the header was injected.
pub(crate) fn fault_kinds(history: &History, faults: &[FaultWindow]) -> BTreeMap<String, bool> {
    let requested = history
        .header()
        .map_or(&[][..], |header| &header.fault_kinds);
    injected_kinds(requested, faults)
}

fn stalled_rack(history: &History) -> Option<String> {
    let mut rack = None;
    for (_, step) in history.observations::<StepDone>() {
        match step.outcome {
            StepOutcome::Assigned { mut assign } => {
                rack = assign.remove(NodeGroup::Racks.variable());
            }
            StepOutcome::Waited { timed_out, .. } if timed_out.is_some() && rack.is_some() => {
                return rack;
            }
            _ => {}
        }
    }
    None
}

fn first_fault_ns(history: &History) -> Option<u64> {
    let mut steps = history.observations::<StepDone>();
    let (op, _) = steps.find(|(_, step)| matches!(step.outcome, StepOutcome::Injected { .. }))?;
    Some(op.time)
}

fn phase_ns(history: &History, phase: Phase) -> Option<u64> {
    Some(history.phase_start(phase).or(history.ops().last())?.time)
}

fn first_action_ns(history: &History) -> Option<u64> {
    let mut steps = history.observations::<StepDone>();
    let (op, _) = steps.find(|(_, step)| !matches!(step.outcome, StepOutcome::Waited { .. }))?;
    Some(op.time)
}

fn until_recovery_ms(history: &History, start_ns: Option<u64>) -> u64 {
    let span = start_ns.zip(phase_ns(history, Phase::FinalRead));
    span.map_or(0, |(start_ns, end_ns)| end_ns.saturating_sub(start_ns) / MS)
}

/// Returns the latency of the writes that were acknowledged shortly before the first fault.
fn healthy_latency(history: &History) -> Latency {
    let end_ns = first_fault_ns(history).unwrap_or(0);
    let window = end_ns.saturating_sub(LATENCY_WINDOW_NS)..end_ns;
    let mut latencies_ns = Vec::new();
    for operation in history.operations().filter(|operation| operation.is_ok()) {
        if operation.is_write()
            && let Some(end) = operation.completion
            && window.contains(&end.time)
        {
            latencies_ns.push(end.time.saturating_sub(operation.invocation.time));
        }
    }
    latencies_ns.sort_unstable();
    let at = |q| quantile(&latencies_ns, q).map(|ns| ns as f64 / MS as f64);
    Latency {
        p50: at(0.5),
        p99: at(0.99),
        max: at(1.0),
    }
}
