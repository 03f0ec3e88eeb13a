//! Remembers the faults that one sequence of steps has injected, for the steps that follow.

use std::collections::BTreeMap;

use plimsoll_nemesis::faults::{ClusterView, Fault};
use plimsoll_nemesis::schedule::script::Span;
use plimsoll_nemesis::schedule::{PlannedFault, UNTIL_HEALED_MS};

use super::context::StepContext;
use crate::session::active_faults::{ActiveFault, ActiveFaults, FaultState};

/// The step that injected a fault.
#[derive(Clone, Debug, Default)]
pub(super) struct Origin {
    /// The step's number.
    pub step: String,
    /// The name by which a later step heals the fault.
    pub name: Option<String>,
    /// Whether the scenario continues if the fault is skipped.
    pub is_optional: bool,
}

#[derive(Debug, Default)]
pub(super) struct Injections {
    pub origins: BTreeMap<u64, Origin>,
    /// The cluster when the last fault was injected, or else when the steps began.
    pub view_before_last: ClusterView,
    /// When the last fault was injected.
    pub last_ns: u64,
}

impl Injections {
    /// Requests `fault`. Without `lasts`, it stays active until it is healed.
    pub fn inject(
        &mut self,
        fault: Fault,
        lasts: Option<Span>,
        origin: Origin,
        context: &mut StepContext<'_>,
    ) -> PlannedFault {
        let planned = PlannedFault {
            id: context.faults.requested + 1,
            at_ms: context.faults.elapsed_ms(context.now_ns),
            lasts_ms: lasts.map_or(UNTIL_HEALED_MS, |span| span.ms(&context.settings.timers)),
            fault,
        };
        self.origins.insert(planned.id, origin);
        self.view_before_last = context.cluster.view();
        self.last_ns = context.now_ns;
        context
            .faults
            .inject(planned.clone(), context.cluster, context.out);
        planned
    }

    /// Heals the active faults with this `name`, or all of them, and returns their ids.
    pub fn heal(&self, name: Option<&str>, context: &mut StepContext<'_>) -> Vec<u64> {
        let ids = Vec::from_iter(
            self.active(name, context.faults)
                .map(|fault| fault.planned.id),
        );
        for id in &ids {
            context.faults.heal(*id, context.now_ns, context.out);
        }
        ids
    }

    /// Returns whether one of the faults is being injected or healed.
    pub fn is_changing(&self, faults: &ActiveFaults) -> bool {
        self.active(None, faults).any(ActiveFault::is_changing)
    }

    /// Returns whether one of the faults has yet to reach the end of its duration.
    pub fn awaits_expiry(&self, faults: &ActiveFaults) -> bool {
        self.active(None, faults).any(ActiveFault::has_duration)
    }

    /// Returns whether a fault with this `name`, or any fault, has yet to hit its first request.
    pub fn awaits_hit(&self, name: Option<&str>, faults: &ActiveFaults) -> bool {
        self.active(name, faults)
            .any(|fault| fault.state == FaultState::Armed)
    }

    /// Returns the targets of the last fault, if it is active.
    pub fn last_targets<'f>(&self, faults: &'f ActiveFaults) -> Option<&'f [String]> {
        let (id, _) = self.origins.last_key_value()?;
        Some(&faults.by_id.get(id)?.targets)
    }

    /// Iterates over the active faults with this `name`, or over all of them.
    fn active<'a>(
        &'a self,
        name: Option<&'a str>,
        faults: &'a ActiveFaults,
    ) -> impl Iterator<Item = &'a ActiveFault> {
        let is_wanted = move |origin: &Origin| name.is_none() || origin.name.as_deref() == name;
        let all = faults.by_id.values();
        all.filter(move |fault| self.origins.get(&fault.planned.id).is_some_and(is_wanted))
    }
}
