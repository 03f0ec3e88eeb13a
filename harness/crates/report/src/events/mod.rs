//! The faults, phases and monitor observations of a run, parsed once for all parts of a report.

mod faults;
mod polls;

use plimsoll_checkers::history::events::NodePoll;
use plimsoll_checkers::history::{History, Observation, Op, Process};
use plimsoll_checkers::timeline::{FaultWindow, Timeline};

pub(crate) use faults::{fault_label, halts, summarize_faults};
pub(crate) use polls::{Poll, ReplicaState};

/// Everything in a history other than client operations, in order of time.
pub(crate) struct RunEvents<'h> {
    /// The nemesis operations.
    pub ops: Vec<&'h Op>,
    /// The faults of the timeline, and those of Jepsen's nemeses in a third-party history.
    pub faults: Vec<FaultWindow>,
    pub timeline: Timeline,
    /// The polls themselves, for plots of log sizes and offsets.
    pub observations: Vec<Poll>,
    /// The end of the run, in nanoseconds. At least one millisecond.
    pub end_ns: u64,
}

impl<'h> RunEvents<'h> {
    pub fn new(history: &'h History) -> Self {
        let is_nemesis = |op: &&Op| op.process == Process::Nemesis;
        let ops = Vec::from_iter(history.ops().iter().filter(is_nemesis));
        let timeline = Timeline::new(history);
        Self {
            faults: faults::windows(&timeline.faults, &ops, history.header().is_none()),
            timeline,
            observations: history.observations::<NodePoll>().map(Poll::new).collect(),
            end_ns: history.ops().last().map_or(0, |op| op.time).max(1_000_000),
            ops,
        }
    }

    /// Returns the observations of one type with their times.
    pub fn all<T: Observation>(&self) -> impl Iterator<Item = (u64, T)> {
        self.ops
            .iter()
            .filter_map(|op| Some((op.time, T::from_op(op)?)))
    }
}
