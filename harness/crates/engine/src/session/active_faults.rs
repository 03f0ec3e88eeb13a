//! The faults that are in effect. Steps inject and heal them.

use std::collections::BTreeMap;

use plimsoll_nemesis::schedule::{PlannedFault, UNTIL_HEALED_MS};

use super::cluster::ObservedCluster;
use super::messages::Command;
use super::timers::Timers;
use super::workload_steps::WorkloadSteps;
use super::{MS, Out, Stats};

/// The session state that faults and steps read and update.
pub struct FaultContext<'a> {
    pub now_ns: u64,
    pub timers: &'a mut Timers,
    pub cluster: &'a mut ObservedCluster,
    pub stats: &'a mut Stats,
    pub workload: Option<&'a mut dyn WorkloadSteps>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FaultState {
    Injecting,
    /// Waiting for a request, while later steps run.
    Armed,
    Installed,
    Healing,
}

#[derive(Debug)]
pub(super) struct ActiveFault {
    pub planned: PlannedFault,
    pub state: FaultState,
    pub targets: Vec<String>,
    /// When it took full effect, if that was before it was verified.
    pub effective_ns: Option<u64>,
    /// When its heal was requested.
    pub heal_began_ns: Option<u64>,
    /// The instances that were processing records when it was requested.
    pub working: Vec<String>,
}

impl ActiveFault {
    /// Returns whether it is being injected or healed. Operations do not count, because they can run
    /// in the background.
    pub fn is_changing(&self) -> bool {
        !self.is_steady() && !self.is_operation()
    }

    /// Returns whether it ends by itself, without a step that heals it.
    pub fn has_duration(&self) -> bool {
        self.planned.lasts_ms < UNTIL_HEALED_MS
    }

    fn is_steady(&self) -> bool {
        matches!(self.state, FaultState::Armed | FaultState::Installed)
    }

    fn is_operation(&self) -> bool {
        self.planned.fault.kind().is_operation()
    }
}

/// A fault whose nodes were restarted and do not serve yet.
#[derive(Debug)]
pub(super) struct Restarting {
    pub nodes: Vec<String>,
    /// Records the end of the fault.
    pub healed: Command,
    /// The id and name, if the fault is an operation.
    pub operation: Option<(u64, &'static str)>,
}

/// The faults that have been requested and not yet healed.
#[derive(Debug, Default)]
pub(super) struct ActiveFaults {
    pub by_id: BTreeMap<u64, ActiveFault>,
    pub restarting: Vec<Restarting>,
    /// When the clients started. Fault times are relative to it.
    pub start_ns: u64,
    /// The number of faults requested so far, which is also the id of the last.
    pub requested: u64,
    /// The number of acknowledged writes when a fault was last healed.
    pub acked_at_last_heal: u64,
}

impl ActiveFaults {
    /// Returns whether any fault [is changing](ActiveFault::is_changing).
    pub fn is_changing(&self) -> bool {
        self.by_id.values().any(ActiveFault::is_changing)
    }

    /// Returns the name of an operation that has not finished, if there is one.
    pub fn running_operation(&self) -> Option<&'static str> {
        let active = self.by_id.values().filter(|fault| fault.is_operation());
        let mut names = active.map(|fault| fault.planned.fault.name());
        names.next().or_else(|| {
            self.restarting
                .iter()
                .find_map(|fault| fault.operation.map(|(_, name)| name))
        })
    }

    /// Returns whether operation `id` has ended and its nodes serve again.
    pub fn is_operation_done(&self, id: u64) -> bool {
        let mut restarting = self.restarting.iter().filter_map(|fault| fault.operation);
        !self.is_active(id) && restarting.all(|(other, _)| other != id)
    }

    pub fn is_active(&self, id: u64) -> bool {
        self.by_id.contains_key(&id)
    }

    pub fn inject(&mut self, planned: PlannedFault, cluster: &ObservedCluster, out: Out<'_>) {
        self.requested += 1;
        let active = ActiveFault {
            planned: planned.clone(),
            state: FaultState::Injecting,
            targets: Vec::new(),
            effective_ns: None,
            heal_began_ns: None,
            working: cluster.group.working(),
        };
        self.by_id.insert(planned.id, active);
        out.push(Command::Inject {
            planned,
            view: Box::new(cluster.view()),
        });
    }

    /// Returns the milliseconds since the clients started.
    pub fn elapsed_ms(&self, now_ns: u64) -> u64 {
        (now_ns - self.start_ns) / MS
    }

    /// Heals fault `id` if it is installed and not permanent.
    pub fn heal(&mut self, id: u64, now_ns: u64, out: Out<'_>) {
        if let Some(active) = self.by_id.get_mut(&id)
            && active.is_steady()
            && !active.planned.is_forever()
        {
            active.state = FaultState::Healing;
            // An operation has no effect that healing would remove.
            active.heal_began_ns = (!active.is_operation()).then_some(now_ns);
            out.push(Command::Heal { id });
        }
    }
}
