//! The recorded operations of a run, in one total order.
//!
//! Every [`History`] is validated on construction, so checkers can rely on these invariants:
//!
//! - Each process has at most one open operation.
//! - Each completion matches the open operation of its process.
//! - Indices strictly increase, and times never decrease.

use std::borrow::Cow;

pub mod calls;
mod cleanup;
mod control_runs;
mod dependency;
mod error;
pub mod error_code;
pub mod events;
mod fault_description;
mod header;
mod input_description;
mod irregular_input;
mod join;
mod lines;
pub mod member;
pub mod mirror;
mod moment;
mod number;
mod observation;
mod op;
mod operation;
mod partition_map;
pub mod pipeline;
mod process;
mod read_info;
mod reader;
mod record_form;
pub mod request_log;
mod side_topic;
mod stored_batch;
pub mod txn;
mod validate;
mod value;
pub mod words;

pub use cleanup::{Cleanup, record_key};
pub use error::{HistoryError, OpError};
pub use fault_description::{DataLoss, FaultAction, FaultDescription, FaultEffect};
pub use header::{
    ChangedTimer, ClientInfo, ClientLimits, ExpectedLoss, FailedCas, FaultGoal, Header,
    HeaderError, Model, Requirement, ScenarioSummary, Setup, TopicInfo, UnknownModel,
};
pub use lines::{Lines, MAX_LINE_BYTES};
pub use moment::Moment;
pub use observation::Observation;
pub use op::{Attempt, Op, OpType, Outcome, key_of};
pub(crate) use op::{FieldError, ParsedOp};
pub use operation::Operation;
pub use partition_map::PartitionMap;
pub use process::Process;
pub(crate) use process::ProcessId;
pub use read_info::ReadInfo;
pub use reader::{HistoryReader, estimated_size, looks_like_header, read_header, read_op};
pub use stored_batch::StoredBatch;
pub use value::{Mop, Records, SendMop, Txn, Value};

/// The entry in `History::partner` for an event without a matching invocation or completion.
const NONE: u32 = u32::MAX;

/// A validated sequence of operations with an optional header.
#[derive(Debug, Clone)]
pub struct History {
    header: Option<Header>,
    ops: Vec<Op>,
    partner: Vec<u32>,
    /// The source line of each operation. Empty if the history was not parsed from a file.
    lines: Vec<u32>,
    clamped: Vec<ClampedTime>,
    torn: Option<u64>,
    is_partial: bool,
}

/// A timestamp that was raised because it was earlier than a preceding one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ClampedTime {
    position: u32,
    /// The recorded time, in nanoseconds.
    time: u64,
}

/// A summary of the timestamps that contradict the order of the lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeRegressions {
    /// The number of lines whose time is earlier than that of a preceding line.
    pub lines: u64,
    /// The line number of the first regression.
    pub first_line: u64,
    /// The largest regression, in nanoseconds.
    pub max_ns: u64,
}

impl History {
    /// Validates `ops` and pairs each invocation with its completion.
    ///
    /// A timestamp that goes backward is raised to the preceding one.
    ///
    /// # Errors
    /// Returns an error if `ops` breaks another [invariant](self), has a malformed send, poll, fault
    /// or observation, or sends a value to a partition twice. With a header, it is also an error for a
    /// process to continue after `info`, or for a completion to have other records than its invocation.
    pub fn new(header: Option<Header>, ops: Vec<Op>) -> Result<Self, HistoryError> {
        Self::with_lines(header, ops, Vec::new())
    }

    /// Creates a history like [`Self::new`], with the source line of each operation.
    pub(crate) fn with_lines(
        header: Option<Header>,
        mut ops: Vec<Op>,
        lines: Vec<u32>,
    ) -> Result<Self, HistoryError> {
        let clamped = clamp_times(&mut ops);
        let paired = validate::pair(header.as_ref(), &ops);
        let mut history = Self {
            header,
            ops,
            partner: Vec::new(),
            lines,
            clamped,
            torn: None,
            is_partial: false,
        };
        match paired {
            Ok(partner) => history.partner = partner,
            Err((at, reason)) => return Err(HistoryError::new(history.line_of(at), reason)),
        }
        Ok(history)
    }

    pub(crate) fn torn_at(mut self, line: Option<u64>) -> Self {
        self.torn = line;
        self.is_partial |= line.is_some();
        self
    }

    /// Marks the history as truncated.
    pub fn into_partial(mut self) -> Self {
        self.is_partial = true;
        self
    }

    /// Returns whether the history is known to be truncated.
    pub fn is_partial(&self) -> bool {
        self.is_partial
    }

    /// Returns a copy with rewritten operations, which must keep their positions and pairing.
    pub fn with_ops(&self, ops: Vec<Op>) -> Self {
        Self {
            ops,
            header: self.header.clone(),
            partner: self.partner.clone(),
            lines: self.lines.clone(),
            clamped: self.clamped.clone(),
            torn: self.torn,
            is_partial: self.is_partial,
        }
    }

    /// Returns the subhistory at the sorted `positions`, which must include both events of an
    /// operation or neither.
    pub fn subhistory(&self, positions: &[u32]) -> Self {
        let new_position = |at: u32| positions.binary_search(&at).map_or(NONE, |at| at as u32);
        let selected = positions.iter().map(|&at| at as usize);
        let ops = Vec::from_iter(selected.clone().map(|at| self.ops[at].clone()));
        Self {
            header: self.header.clone(),
            ops,
            partner: selected
                .clone()
                .map(|at| new_position(self.partner[at]))
                .collect(),
            lines: selected.map(|at| self.line_of(at) as u32).collect(),
            clamped: Vec::new(),
            torn: None,
            is_partial: self.is_partial,
        }
    }

    /// Returns the number of the last line if it was incomplete and dropped.
    pub fn torn_line(&self) -> Option<u64> {
        self.torn
    }

    /// Returns the header. Third-party histories have none.
    pub fn header(&self) -> Option<&Header> {
        self.header.as_ref()
    }

    /// Returns all events in recorded order.
    pub fn ops(&self) -> &[Op] {
        &self.ops
    }

    /// Returns the well-formed observations of one type with their events, in recorded order.
    pub fn observations<T: Observation>(&self) -> impl DoubleEndedIterator<Item = (&Op, T)> {
        self.ops.iter().filter_map(|op| Some((op, T::from_op(op)?)))
    }

    /// Returns the event with which the run entered `phase`, if it did.
    pub fn phase_start(&self, phase: events::Phase) -> Option<&Op> {
        let mut starts = self.observations::<events::PhaseStart>();
        starts
            .find(|(_, start)| start.name == phase)
            .map(|(op, _)| op)
    }

    /// Returns each client invocation with its completion, in invocation order.
    pub fn operations(&self) -> impl Iterator<Item = Operation<'_>> {
        self.ops
            .iter()
            .enumerate()
            .filter(|(_, op)| op.kind == OpType::Invoke && op.process != Process::Nemesis)
            .map(|(position, invocation)| Operation {
                invocation,
                completion: self.partner(position).map(|end| &self.ops[end]),
            })
    }

    /// Returns the successful operations named `f`, in invocation order.
    pub fn ok_operations<'h>(&'h self, f: &'h str) -> impl Iterator<Item = Operation<'h>> {
        self.operations()
            .filter(move |op| op.f() == f && op.is_ok())
    }

    /// Returns all events with their original timestamps, including those that go backward.
    pub fn recorded_ops(&self) -> impl Iterator<Item = Cow<'_, Op>> {
        let mut clamped = self.clamped.iter().peekable();
        self.ops.iter().enumerate().map(move |(at, op)| {
            match clamped.next_if(|clamped| clamped.position as usize == at) {
                None => Cow::Borrowed(op),
                Some(clamped) => Cow::Owned(Op {
                    time: clamped.time,
                    ..op.clone()
                }),
            }
        })
    }

    /// Summarizes the timestamps that go backward, if there are any.
    pub fn time_regressions(&self) -> Option<TimeRegressions> {
        let first = self.clamped.first()?;
        let regression_ns =
            |clamped: &ClampedTime| self.ops[clamped.position as usize].time - clamped.time;
        Some(TimeRegressions {
            lines: self.clamped.len() as u64,
            first_line: self.line_of(first.position as usize),
            max_ns: self.clamped.iter().map(regression_ns).max().unwrap_or(0),
        })
    }

    /// Returns the 1-based source line of the event at `position`. A history that was not parsed
    /// from a file is numbered as if it were JSON lines.
    pub fn line_of(&self, position: usize) -> u64 {
        if let Some(line) = self.lines.get(position) {
            return u64::from(*line);
        }
        1 + u64::from(self.header.is_some()) + position as u64
    }

    /// Returns the position of the event whose `index` field is `index`.
    pub fn position_of(&self, index: u64) -> Option<usize> {
        self.ops.binary_search_by_key(&index, |op| op.index).ok()
    }

    /// Returns the position of the completion or invocation that matches the event at `position`.
    pub fn partner(&self, position: usize) -> Option<usize> {
        match self.partner.get(position) {
            Some(&other) if other != NONE => Some(other as usize),
            _ => None,
        }
    }
}

/// Makes the timestamps monotonic, and returns the original values of those it changed.
///
/// Multithreaded recorders can write timestamps slightly out of order. Line order is authoritative.
fn clamp_times(ops: &mut [Op]) -> Vec<ClampedTime> {
    let mut clamped = Vec::new();
    let mut latest = 0;
    for (position, op) in (0..).zip(ops) {
        if op.time < latest {
            clamped.push(ClampedTime {
                position,
                time: std::mem::replace(&mut op.time, latest),
            });
        }
        latest = op.time;
    }
    clamped
}
