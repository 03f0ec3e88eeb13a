//! Locates an invocation and its completion in the history.

use plimsoll_checkers::history::{History, Op, OpType};

/// The positions of an invocation and its completion. A nemesis operation has no completion.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Span {
    pub from: usize,
    pub to: Option<usize>,
}

impl Span {
    /// Returns the operation whose invocation or completion is at `position`.
    pub fn at(history: &History, position: usize) -> Self {
        match history.partner(position) {
            Some(invoke) if invoke < position => Self {
                from: invoke,
                to: Some(position),
            },
            to => Self { from: position, to },
        }
    }

    /// Returns the invocation.
    pub fn invoke<'h>(&self, history: &'h History) -> &'h Op {
        &history.ops()[self.from]
    }

    /// Returns the completion, if there is one.
    pub fn completion<'h>(&self, history: &'h History) -> Option<&'h Op> {
        self.to.map(|to| &history.ops()[to])
    }

    /// Returns the outcome, which is `info` if the operation never completed.
    pub fn outcome(&self, history: &History) -> OpType {
        self.completion(history).map_or(OpType::Info, |op| op.kind)
    }
}

/// Returns the name of an operation type in a history.
pub(super) fn type_name(kind: OpType) -> &'static str {
    match kind {
        OpType::Invoke => "invoke",
        OpType::Ok => "ok",
        OpType::Fail => "fail",
        OpType::Info => "info",
    }
}
