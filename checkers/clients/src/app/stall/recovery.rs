//! Lists the events after which an application may stand still for a while, and says for how long.

use plimsoll_checkers_core::history::events::{InstanceExit, InstanceStart};
use plimsoll_checkers_core::history::pipeline::GroupMember;
use plimsoll_checkers_core::history::{FaultEffect, Op};
use plimsoll_checkers_core::timeline::FaultWindow;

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
    let states = &facts.group_states;
    let ends = states
        .iter()
        .skip(1)
        .map(|next| next.op.time)
        .chain([u64::MAX]);
    let mut rebalances = Vec::new();
    for (state, next_ns) in states.iter().zip(ends) {
        let to_ns = match state.state.as_str() {
            // If the last member drops out without a fault, that is the stall and does not explain it.
            "Empty" => continue,
            "Stable" => state.op.time,
            _ => next_ns,
        };
        rebalances.push(Disturbance::new(state.op.time, to_ns).with_recovery(STUCK_NS));
    }
    rebalances
}

/// Returns the starts of instances. In a group, a start does not disturb the partitions of the others.
fn starts(facts: &Facts<'_>) -> Vec<Disturbance> {
    let starts = facts.history.observations::<InstanceStart>();
    if facts.has_members() {
        let until_joined = |(op, start): (&Op, InstanceStart)| {
            let until_ns = started_ns(facts, op, &start.instance).unwrap_or(u64::MAX);
            Disturbance::new(op.time, until_ns)
                .with_recovery(STUCK_NS)
                .only_of([start.instance])
        };
        return starts.map(until_joined).collect();
    }
    // Without a group to join, an instance may take as long to start as it did in the control runs.
    let start_ms = facts
        .control_runs()
        .and_then(|control_runs| control_runs.start_ms);
    let recovery_ns = STUCK_NS.saturating_add(start_ms.map_or(STUCK_NS, ms_to_ns));
    starts
        .map(|(op, _)| Disturbance::new(op.time, op.time).with_recovery(recovery_ns))
        .collect()
}

/// Returns when `instance` joined the group or exited after `start`. Until then it may only be slow.
fn started_ns(facts: &Facts<'_>, start: &Op, instance: &str) -> Option<u64> {
    let states = &facts.group_states;
    let (before, after) =
        states.split_at(states.partition_point(|state| state.op.time <= start.time));
    let old_members = before.last().map_or(&[][..], |state| &state.members);
    let is_new = |member: &GroupMember| {
        let may_be_own = member
            .instance
            .as_deref()
            .is_none_or(|name| name == instance);
        may_be_own && old_members.iter().all(|old| old.id != member.id)
    };
    let joined_ns = after
        .iter()
        .find(|state| state.members.iter().any(is_new))
        .map(|state| state.op.time);
    let exited_ns = facts
        .history
        .observations::<InstanceExit>()
        .find(|(op, exit)| op.index > start.index && exit.instance == instance)
        .map(|(op, _)| op.time);
    joined_ns.into_iter().chain(exited_ns).min()
}
