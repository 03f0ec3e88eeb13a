//! The faults that are in effect. Both random schedules and scenario scripts act on them.

use std::collections::BTreeMap;

use plimsoll_nemesis::schedule::PlannedFault;

use super::cluster::Cluster;
use super::messages::Command;
use super::timers::{TimerKind, Timers};
use super::{MS, Out, Stats};

/// The session state that fault scheduling reads and updates.
pub struct FaultContext<'a> {
    pub now_ns: u64,
    pub timers: &'a mut Timers,
    pub cluster: &'a mut Cluster,
    pub stats: &'a mut Stats,
}

impl FaultContext<'_> {
    pub fn set_timer_in(&mut self, kind: TimerKind, delay_ns: u64) {
        self.timers.set(kind, self.now_ns.saturating_add(delay_ns));
    }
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
    /// The instances that were processing records when it was requested.
    pub working: Vec<String>,
}

impl ActiveFault {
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
}

impl ActiveFaults {
    /// Returns whether a fault is being injected or healed. Operations do not count, because they
    /// can run in the background.
    pub fn is_changing(&self) -> bool {
        let mut faults = self.by_id.values();
        faults.any(|fault| !fault.is_steady() && !fault.is_operation())
    }

    /// Returns the name of an operation that has not finished, if there is one.
    pub fn running_operation(&self) -> Option<&'static str> {
        let active = self.by_id.values().filter(|fault| fault.is_operation());
        let mut names = active.map(|fault| fault.planned.fault.name());
        names.next().or_else(|| {
            self.restarting
                .iter()
                .find_map(|it| it.operation.map(|(_, name)| name))
        })
    }

    /// Returns whether operation `id` has ended and its nodes serve again.
    pub fn is_operation_done(&self, id: u64) -> bool {
        let mut restarting = self.restarting.iter().filter_map(|it| it.operation);
        !self.is_active(id) && restarting.all(|(other, _)| other != id)
    }

    pub fn is_active(&self, id: u64) -> bool {
        self.by_id.contains_key(&id)
    }

    pub fn inject(&mut self, planned: PlannedFault, context: &FaultContext<'_>, out: Out<'_>) {
        let active = ActiveFault {
            planned: planned.clone(),
            state: FaultState::Injecting,
            targets: Vec::new(),
            effective_ns: None,
            working: context.cluster.group.working(),
        };
        self.by_id.insert(planned.id, active);
        out.push(Command::Inject {
            planned,
            view: Box::new(context.cluster.view()),
        });
    }

    /// Returns the milliseconds since the clients started.
    pub fn elapsed_ms(&self, context: &FaultContext<'_>) -> u64 {
        (context.now_ns - self.start_ns) / MS
    }

    /// Heals fault `id` if it is installed and not permanent.
    pub fn heal_due(&mut self, id: u64, out: Out<'_>) {
        if let Some(active) = self.by_id.get_mut(&id)
            && active.is_steady()
            && !active.planned.is_forever()
        {
            active.state = FaultState::Healing;
            out.push(Command::Heal { id });
        }
    }
}
