//! Extracts fault windows from nemesis operations.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::history::events::{FaultEvent, FaultPhase, FaultPlane, Injection, Rejection};
use crate::history::{FaultDescription, FaultEffect, Op};

/// The uncertainty of the start and end of a fault, in nanoseconds.
///
/// A fault's effects can extend beyond its recorded window. For example, a killed process stops
/// before the harness reaps it.
pub const FAULT_MARGIN_NS: u64 = 1_000_000_000;

/// The interval from the injection of a fault until it was healed and its nodes served again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultWindow {
    /// The fault's number in the schedule.
    pub id: u64,
    /// The name of the fault, such as `kill`, `pause` or `partition`.
    pub fault: String,
    /// The affected nodes.
    pub targets: Vec<String>,
    /// Details recorded by the nemesis, for display.
    pub detail: String,
    /// When the injection began, in nanoseconds since the start of the run.
    pub from_ns: u64,
    /// When the fault was verified. It took effect at some time between `from_ns` and this one, which
    /// for a container can be half a second later. A stored verdict does not have it.
    #[serde(skip)]
    pub installed_ns: u64,
    /// The heal time, in nanoseconds since the start of the run. `None` if no heal was recorded.
    pub to_ns: Option<u64>,
    /// When the harness began to heal it. A stored verdict does not have it.
    #[serde(skip)]
    pub heal_began_ns: Option<u64>,
    /// The properties of this kind of fault.
    pub description: FaultDescription,
    /// What this fault did. A stored verdict does not have it.
    #[serde(skip)]
    pub injection: Box<Injection>,
    /// The errors that it returned, which its heal records. A stored verdict does not have them.
    #[serde(skip)]
    pub rejections: Vec<Rejection>,
}

impl FaultWindow {
    /// Returns the window that begins with `op`, if it records that a fault was installed.
    pub fn from_op(op: &Op) -> Option<Self> {
        let event = FaultEvent::from_op(op)?;
        let FaultPhase::Installed {
            description,
            injection,
        } = event.phase
        else {
            return None;
        };
        Some(Self {
            id: event.id,
            fault: op.f.clone(),
            targets: event.targets,
            detail: event.detail,
            from_ns: op.time,
            installed_ns: op.time,
            to_ns: None,
            heal_began_ns: None,
            description: FaultDescription::of(&op.f, description),
            injection,
            rejections: Vec::new(),
        })
    }

    /// Returns whether this is a fault of the requested `kind`. The kill mode can turn a process crash
    /// into a controlled shutdown.
    pub fn is_of_kind(&self, kind: &str) -> bool {
        let requested = FaultDescription::from_name(kind);
        let allows_shutdown = requested.stops_node() && !requested.can_destroy_data();
        self.fault == kind || (allows_shutdown && self.description.effect == FaultEffect::Shutdown)
    }

    /// Returns the heal time, or the maximum if the fault was never healed.
    pub fn end_ns(&self) -> u64 {
        self.to_ns.unwrap_or(u64::MAX)
    }

    /// Returns whether `node` is one of the targets.
    pub fn has_target(&self, node: &str) -> bool {
        self.targets.iter().any(|target| target == node)
    }

    /// Returns whether one of `nodes` is among the targets.
    pub fn has_any_target(&self, nodes: &[String]) -> bool {
        nodes.iter().any(|node| self.has_target(node))
    }

    /// Returns whether the fault hit `node`, and is not known to have spared its replica of the partition `key`.
    pub(crate) fn has_hit_replica(&self, node: &str, key: &str) -> bool {
        let mut spared = self.injection.spared.get(node).into_iter().flatten();
        self.has_target(node) && !spared.any(|spared| spared == key)
    }

    /// Returns whether the fault blocked the traffic between replicas, and no other.
    pub fn blocks_replication(&self) -> bool {
        self.description.effect == FaultEffect::Partition
            && self.injection.plane == Some(FaultPlane::Replication)
    }

    /// Returns whether the fault blocked or degraded a link between the two nodes.
    pub(crate) fn separates(&self, a: &str, b: &str) -> bool {
        let mut links = self.injection.cuts.iter().chain(&self.injection.impaired);
        links.any(|(from, to)| (from == a && to == b) || (from == b && to == a))
    }

    /// Returns whether the fault was active at `time_ns`. Both bounds are inclusive.
    pub fn contains(&self, time_ns: u64) -> bool {
        self.from_ns <= time_ns && self.to_ns.is_none_or(|to| time_ns <= to)
    }
}

/// Collects the windows of verified faults, ordered by start time.
#[derive(Debug, Clone, Default)]
pub(super) struct FaultTracker {
    pub windows: Vec<FaultWindow>,
    /// The index in `windows` of each active fault, by fault id.
    open: BTreeMap<u64, usize>,
    /// The injection time of each fault that is not verified yet, by fault id.
    started_ns: BTreeMap<u64, u64>,
}

impl FaultTracker {
    /// Processes one nemesis operation, and returns whether it starts or ends a fault.
    pub fn observe(&mut self, op: &Op) -> bool {
        if let Some(window) = FaultWindow::from_op(op) {
            self.insert(window);
            return true;
        }
        match FaultEvent::from_op(op).map(|event| (event.id, event.phase)) {
            Some((id, FaultPhase::Started)) => {
                self.started_ns.insert(id, op.time);
                true
            }
            Some((
                id,
                FaultPhase::Healed {
                    began_ns,
                    rejections,
                    ..
                },
            )) => {
                let row = self.open.remove(&id);
                let Some(window) = row.and_then(|row| self.windows.get_mut(row)) else {
                    return false;
                };
                window.to_ns = Some(op.time);
                window.heal_began_ns = began_ns;
                window.rejections = rejections;
                true
            }
            _ => false,
        }
    }

    fn insert(&mut self, mut window: FaultWindow) {
        window.from_ns = self.started_ns.remove(&window.id).unwrap_or(window.from_ns);
        let row = self
            .windows
            .partition_point(|other| other.from_ns <= window.from_ns);
        for later in self.open.values_mut().filter(|later| **later >= row) {
            *later += 1;
        }
        self.open.insert(window.id, row);
        self.windows.insert(row, window);
    }
}

/// The verified faults of a run, indexed by time. It dereferences to their windows, ordered by start.
#[derive(Debug, Clone, Default)]
pub struct Faults {
    windows: Vec<FaultWindow>,
    /// The latest end of each window and those before it.
    latest_end_ns: Vec<u64>,
}

impl Faults {
    /// Indexes `windows`, which must be ordered by start time.
    pub fn new(windows: Vec<FaultWindow>) -> Self {
        let ends = windows.iter().scan(0, |latest, window| {
            *latest = window.end_ns().max(*latest);
            Some(*latest)
        });
        Self {
            latest_end_ns: ends.collect(),
            windows,
        }
    }

    /// Returns the faults that were active at some time from `from_ns` to `to_ns`, in order.
    pub fn during(
        &self,
        from_ns: u64,
        to_ns: u64,
    ) -> impl DoubleEndedIterator<Item = &FaultWindow> + Clone {
        let end = self.windows.partition_point(|fault| fault.from_ns <= to_ns);
        let start = self.latest_end_ns[..end].partition_point(|ns| *ns < from_ns);
        let candidates = self.windows[start..end].iter();
        candidates.filter(move |fault| fault.end_ns() >= from_ns)
    }

    /// Like [`Self::during`], with a margin of [`FAULT_MARGIN_NS`] on both sides.
    pub fn around(
        &self,
        from_ns: u64,
        to_ns: u64,
    ) -> impl DoubleEndedIterator<Item = &FaultWindow> + Clone {
        self.during(
            from_ns.saturating_sub(FAULT_MARGIN_NS),
            to_ns.saturating_add(FAULT_MARGIN_NS),
        )
    }
}

impl std::ops::Deref for Faults {
    type Target = [FaultWindow];

    fn deref(&self) -> &[FaultWindow] {
        &self.windows
    }
}
