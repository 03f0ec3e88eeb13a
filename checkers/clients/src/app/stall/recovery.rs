//! Lists the events after which an application may stand still for a while, and says for how long.

use plimsoll_checkers_core::history::FaultEffect;
use plimsoll_checkers_core::timeline::{FaultWindow, Group, InstanceProcess};

use super::{STUCK_AFTER_TIMEOUT_NS, STUCK_NS};
use crate::Facts;
use crate::disturbance::Disturbance;
use crate::time::ms_to_ns;

/// Returns the faults, rebalances and starts of a run.
pub(super) fn disturbances(facts: &Facts<'_>) -> Vec<Disturbance> {
    facts
        .faults()
        // An added instance disturbs only through its rebalances.
        .filter(|fault| !facts.adds_instance(fault))
        .map(|fault| Disturbance::of_fault(fault).with_recovery(recovery_ns(facts, fault)))
        .chain(rebalances(facts))
        .chain(starts(facts))
        .collect()
}

/// Returns how long a client can take to notice that `fault` has ended.
fn recovery_ns(facts: &Facts<'_>, fault: &FaultWindow) -> u64 {
    let is_silent = match fault.description.effect {
        FaultEffect::Freeze => !fault.targets.iter().all(|name| facts.is_instance(name)),
        FaultEffect::Partition | FaultEffect::Impair => true,
        _ => false,
    };
    if is_silent {
        STUCK_AFTER_TIMEOUT_NS
    } else {
        STUCK_NS
    }
}

/// Returns the changes of the group's state.
fn rebalances(facts: &Facts<'_>) -> Vec<Disturbance> {
    let states = facts.timeline.group.states();
    let ends = states
        .clone()
        .skip(1)
        .map(|next| next.at.time_ns)
        .chain([u64::MAX]);
    let mut rebalances = Vec::new();
    for (state, next_ns) in states.zip(ends) {
        let to_ns = match state.state.as_str() {
            // If the last member drops out without a fault, that is the stall and does not explain it.
            "Empty" => continue,
            "Stable" => state.at.time_ns,
            _ => next_ns,
        };
        rebalances.push(Disturbance::new(state.at.time_ns, to_ns).with_recovery(STUCK_NS));
    }
    rebalances
}

/// Returns the starts of instances. In a group, a start does not disturb the partitions of the others.
fn starts(facts: &Facts<'_>) -> Vec<Disturbance> {
    let processes = facts.timeline.instances.processes();
    let group = &facts.timeline.group;
    if group.has_had_members() {
        let until_joined = |process: &InstanceProcess| {
            let until_ns = started_ns(group, process).unwrap_or(u64::MAX);
            Disturbance::new(process.start.time_ns, until_ns)
                .with_recovery(STUCK_NS)
                .only_of([&process.instance])
        };
        return processes.map(until_joined).collect();
    }
    // Without a group to join, an instance may take as long to start as it did in the control runs.
    let start_ms = facts
        .control_runs()
        .and_then(|control_runs| control_runs.start_ms);
    let recovery_ns = STUCK_NS.saturating_add(start_ms.map_or(STUCK_NS, ms_to_ns));
    processes
        .map(|process| process.start.time_ns)
        .map(|start_ns| Disturbance::new(start_ns, start_ns).with_recovery(recovery_ns))
        .collect()
}

/// Returns when `process` joined the group or exited. Until then it may only be slow to start.
fn started_ns(group: &Group, process: &InstanceProcess) -> Option<u64> {
    let joined_ns = group.joined_ns(&process.instance, process.start.time_ns);
    let exited_ns = process.exit.as_ref().map(|exit| exit.at.time_ns);
    joined_ns.into_iter().chain(exited_ns).min()
}
