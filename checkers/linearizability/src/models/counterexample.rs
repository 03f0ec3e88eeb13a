//! Findings whose ops are still identified by their positions in the history.

use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::History;

use crate::search::register::NEVER;

/// An anomaly and the positions of the ops that prove it. [`NEVER`] positions are ignored.
pub(super) struct Counterexample {
    pub kind: Anomaly,
    pub ops: Vec<u32>,
    pub message: String,
}

impl Counterexample {
    pub fn new(kind: Anomaly, ops: Vec<u32>, message: String) -> Self {
        Self { kind, ops, message }
    }

    /// Resolves positions to op indices. The finding takes the time of the last op.
    pub fn into_finding(mut self, history: &History) -> Finding {
        self.ops.retain(|&position| position != NEVER);
        self.ops.sort_unstable();
        self.ops.dedup();
        let op = |position: &u32| &history.ops()[*position as usize];
        Finding {
            ops: self.ops.iter().map(|position| op(position).index).collect(),
            time_ns: self.ops.last().map_or(0, |position| op(position).time),
            message: self.message,
            ..Finding::of(self.kind)
        }
    }
}
