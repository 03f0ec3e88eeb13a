//! Connects the workload to a task of its transport that records operations of its own.

use std::task::Poll;

use plimsoll_checkers::history::Op;
use plimsoll_engine::session::Phase;

use super::{Cx, LogWorkload};

/// A task of the transport that records its own operations. The heal phase lasts until the task has
/// ended.
pub trait Companion: Send {
    /// Tells the task the `phase`, and returns its next operation. `Ready(None)` means that it has ended.
    fn next_op(&mut self, phase: Phase) -> Poll<Option<Op>>;
}

impl LogWorkload {
    /// Makes the workload record the operations of `companion`, and wait for its end.
    #[must_use]
    pub fn with_companion(mut self, companion: Box<dyn Companion>) -> Self {
        self.companion = Some(companion);
        self
    }

    /// Records what the companion has done since the last call.
    pub(super) fn follow_companion(&mut self, cx: &mut Cx) {
        while let Some(companion) = &mut self.companion {
            match companion.next_op(cx.phase()) {
                Poll::Ready(Some(op)) => cx.record(op),
                Poll::Pending => return,
                Poll::Ready(None) => {
                    self.companion = None;
                    // Time spent waiting for the task must not count against the cluster.
                    self.start_settle_limit(cx);
                }
            }
        }
    }
}
