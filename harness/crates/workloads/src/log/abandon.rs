//! Completes operations whose responses will never arrive.
//!
//! The verdict would be the same if they stayed open, but the history would look truncated.

use plimsoll_checkers::history::Outcome;

use super::sends::AttemptResult;
use super::worker::{SendOp, WorkerState};
use super::{Cx, LogWorkload};

impl LogWorkload {
    /// Ends sends that are still open at the settle limit: a client's own timeouts may be days long.
    pub(super) fn abandon_overdue_sends(&mut self, cx: &mut Cx) {
        for worker in 0..self.workers.len() {
            if let WorkerState::Sending(op) = self.workers[worker].state.clone() {
                self.abandon_send(worker, &op, "the settle limit was reached", cx);
                // Time spent waiting for the client must not count against the cluster.
                self.start_settle_limit(cx);
            }
        }
    }

    fn abandon_send(&mut self, worker: usize, op: &SendOp, reason: &str, cx: &mut Cx) {
        let unknown = AttemptResult {
            outcome: Outcome::Info,
            offset: None,
            error: Some(reason.to_owned()),
            retry: false,
        };
        self.finish_send(worker, op, unknown, cx);
    }

    /// Completes all open client operations. The workload must not be used afterward.
    pub(super) fn end_open_ops(&mut self, reason: &str, cx: &mut Cx) {
        for worker in 0..self.workers.len() {
            match std::mem::replace(&mut self.workers[worker].state, WorkerState::Paused) {
                WorkerState::Sending(op) => self.abandon_send(worker, &op, reason, cx),
                WorkerState::BeforeRetry(op) => self.give_up_retry(worker, &op, cx),
                WorkerState::Polling(op) => {
                    self.fail_poll(worker, Some(op.node), reason.to_owned(), cx)
                }
                WorkerState::Free | WorkerState::Paused | WorkerState::AwaitingProducerId => {}
            }
        }
    }
}
