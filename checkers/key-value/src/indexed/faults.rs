//! Extracts the faults in a history, with the times at which they ended.

use plimsoll_checkers_core::history::History;
use plimsoll_checkers_core::history::events::{FaultPlane, NodeStart, Phase};
use plimsoll_checkers_core::timeline::{FaultWindow, Timeline};

/// A fault that was injected and verified.
#[derive(Debug, Clone)]
pub(crate) struct Fault {
    pub window: FaultWindow,
    /// Whether it affected only some ports, so that nodes could still communicate.
    pub is_partial: bool,
    /// When healing began. A heal is recorded only after it was verified, and by then operations may
    /// already have succeeded because of it.
    pub held_until_ns: Option<u64>,
    /// When the heal was verified, or a killed target was restarted.
    pub lifted_ns: Option<u64>,
}

impl Fault {
    pub fn is_partition(&self) -> bool {
        !self.window.injection.cuts.is_empty()
    }
}

pub(super) fn read(history: &History, timeline: &Timeline) -> Vec<Fault> {
    let final_heal = history.phase_start(Phase::Heal);
    let starts = Vec::from_iter(history.observations::<NodeStart>());
    let fault = |window: FaultWindow| {
        let restart = starts
            .iter()
            .find(|(op, start)| window.contains(op.time) && window.has_target(&start.node));
        let plane = window.injection.plane;
        let lasts_ms = window.injection.lasts_ms;
        let due_ns = lasts_ms.map(|ms| window.from_ns.saturating_add(ms.saturating_mul(1_000_000)));
        let heal_starts = due_ns.into_iter().chain(final_heal.map(|op| op.time));
        let lifted_ns = match restart {
            // A network fault outlasts a restart that belongs to an overlapping fault.
            Some((op, _)) if plane.is_none() => Some(op.time),
            _ => window.to_ns,
        };
        Fault {
            lifted_ns,
            is_partial: plane.is_some_and(|plane| plane != FaultPlane::All),
            held_until_ns: lifted_ns.map(|to_ns| heal_starts.fold(to_ns, u64::min)),
            window,
        }
    };
    timeline.faults.iter().cloned().map(fault).collect()
}
