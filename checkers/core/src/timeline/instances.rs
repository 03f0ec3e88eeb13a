//! When the processes of the client instances started and exited.
//!
//! An *instance*, such as `app-1`, is one copy of an application or of a test client. The harness restarts it
//! after an exit, so it has a series of *processes*. They matter because the records that a process holds in
//! memory end with it.

use super::recorded::Recorded;
use crate::history::events::{InstanceExit, InstanceStart, Settled};
use crate::history::{Moment, Observation, Op};

/// Stands in for the sender of a request that the proxy could not attribute to a process.
static UNKNOWN_PROCESS: InstanceProcess = InstanceProcess {
    id: InstanceProcessId::UNKNOWN,
    instance: String::new(),
    start: Moment {
        index: 0,
        time_ns: 0,
    },
    exit: None,
    is_stopped_at_end: false,
};

/// The processes of all instances.
#[derive(Debug, Clone, Default)]
pub struct Instances {
    processes: Vec<InstanceProcess>,
    exits: Vec<Recorded<InstanceExit>>,
    has_cluster_settled: bool,
}

/// Identifies an [`InstanceProcess`] within one run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct InstanceProcessId(Option<usize>);

impl InstanceProcessId {
    /// The sender of a request that the proxy could not attribute to a process.
    pub const UNKNOWN: Self = Self(None);
}

/// One process of an instance, from its start to its exit.
#[derive(Debug, Clone)]
pub struct InstanceProcess {
    /// Its id, which its requests also have.
    pub id: InstanceProcessId,
    /// The name of its instance.
    pub instance: String,
    /// When it was started.
    pub start: Moment,
    /// How it ended, if the history shows that.
    pub exit: Option<Recorded<InstanceExit>>,
    /// Whether the harness stopped it after the faults were over and the cluster had settled.
    is_stopped_at_end: bool,
}

impl InstanceProcess {
    /// Returns its exit, unless it ran until the harness stopped it at the end of the run.
    pub fn interruption(&self) -> Option<&Recorded<InstanceExit>> {
        if self.is_stopped_at_end {
            return None;
        }
        self.exit.as_ref()
    }

    /// Returns the time of its [interruption](Self::interruption), or the maximum if it had none.
    pub fn end_ns(&self) -> u64 {
        self.interruption().map_or(u64::MAX, |exit| exit.at.time_ns)
    }

    /// Returns when it exited by itself, if it did.
    pub fn crash_ns(&self) -> Option<u64> {
        let exit = self.exit.as_ref()?;
        (!exit.expected).then_some(exit.at.time_ns)
    }

    /// Returns when it got the SIGTERM that led to its [interruption](Self::interruption).
    pub fn shutdown_ns(&self) -> Option<u64> {
        let exit = self.interruption()?;
        let shutdown_ns = exit.shutdown_ms?.saturating_mul(1_000_000);
        Some(exit.at.time_ns.saturating_sub(shutdown_ns))
    }
}

impl Instances {
    /// Iterates over the processes in the order in which they were started.
    pub fn processes(&self) -> std::slice::Iter<'_, InstanceProcess> {
        self.processes.iter()
    }

    /// Returns a process. The [unknown](InstanceProcessId::UNKNOWN) one has no name and never exits.
    pub fn process(&self, id: InstanceProcessId) -> &InstanceProcess {
        let known = id.0.and_then(|index| self.processes.get(index));
        known.unwrap_or(&UNKNOWN_PROCESS)
    }

    /// Returns the last process of `instance` that was started by `time_ns`. It may have exited since.
    pub fn latest(&self, instance: &str, time_ns: u64) -> Option<&InstanceProcess> {
        self.processes()
            .rfind(|process| process.instance == instance && process.start.time_ns <= time_ns)
    }

    /// Iterates over all exits, in order of time.
    pub fn exits(&self) -> std::slice::Iter<'_, Recorded<InstanceExit>> {
        self.exits.iter()
    }

    /// Iterates over the exits that the harness did not cause, in order of time.
    pub fn crashes(&self) -> impl DoubleEndedIterator<Item = &Recorded<InstanceExit>> {
        self.exits().filter(|exit| !exit.expected)
    }

    /// Returns whether `instance` had exited by `time_ns`, and was never started again.
    pub fn has_ended(&self, instance: &str, time_ns: u64) -> bool {
        let restart = self.latest(instance, u64::MAX).map(|process| process.start);
        self.exits().any(|exit| {
            exit.instance == instance && exit.at.time_ns <= time_ns && restart < Some(exit.at)
        })
    }

    /// Returns the name of the only instance that was ever started, if there is exactly one.
    pub(super) fn only_instance(&self) -> Option<&str> {
        let name = &self.processes.first()?.instance;
        let is_only = self.processes().all(|process| process.instance == *name);
        is_only.then_some(name)
    }

    /// Returns the process of `instance` that sent a request at `sent_ns`.
    pub(super) fn sender(&self, instance: &str, sent_ns: u64) -> Option<&InstanceProcess> {
        // On a busy machine, a start can be recorded after the first request of its process.
        let first = || {
            self.processes()
                .find(|process| process.instance == instance)
        };
        self.latest(instance, sent_ns).or_else(first)
    }

    pub(super) fn observe(&mut self, op: &Op) {
        if let Some(start) = InstanceStart::from_op(op) {
            self.processes.push(InstanceProcess {
                id: InstanceProcessId(Some(self.processes.len())),
                instance: start.instance,
                start: op.moment(),
                exit: None,
                is_stopped_at_end: false,
            });
        } else if let Some(exit) = Recorded::from_op(op) {
            self.add_exit(exit);
        } else if Settled::is(op) {
            self.has_cluster_settled = true;
        }
    }

    fn add_exit(&mut self, exit: Recorded<InstanceExit>) {
        for process in &mut self.processes {
            if process.exit.is_none() && process.instance == exit.instance {
                process.exit = Some(exit.clone());
                process.is_stopped_at_end = exit.expected && self.has_cluster_settled;
            }
        }
        self.exits.push(exit);
    }
}
