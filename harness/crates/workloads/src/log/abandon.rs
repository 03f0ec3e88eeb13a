//! Completes operations whose responses will never arrive.
//!
//! The verdict would be the same if they stayed open, but the history would look truncated.

use plimsoll_checkers::history::OpType;

use super::sends::AttemptResult;
use super::worker::{Worker, WorkerState};
use super::{Cx, LogWorkload};

impl LogWorkload {
    /// Ends sends that are still open at the settle limit: a client's own timeouts may be days long.
    pub(super) fn abandon_overdue_sends(&mut self, cx: &mut Cx) {
        let is_sending = |worker: &Worker| matches!(worker.state, WorkerState::Sending(_));
        if !self.workers.iter().any(is_sending) && self.control.is_idle() {
            return;
        }
        let reason = "the settle limit was reached";
        self.abandon_overdue_close(reason, cx);
        self.abandon_sends(reason, cx);
        // Time spent waiting for the client must not count against the cluster.
        self.start_settle_limit(cx);
    }

    /// Completes the sends that await a response as indeterminate.
    pub(super) fn abandon_sends(&mut self, reason: &str, cx: &mut Cx) {
        for worker in 0..self.workers.len() {
            if let WorkerState::Sending(op) = self.workers[worker].state.clone() {
                self.finish_send(worker, &op, AttemptResult::unknown(reason), cx);
            }
        }
        self.abandon_bursts(reason, cx);
    }

    /// Completes all open client operations. The workload must not be used afterward.
    pub(super) fn end_open_ops(&mut self, reason: &str, cx: &mut Cx) {
        for worker in 0..self.workers.len() {
            match std::mem::replace(&mut self.workers[worker].state, WorkerState::Paused) {
                WorkerState::Sending(op) => {
                    self.finish_send(worker, &op, AttemptResult::unknown(reason), cx)
                }
                WorkerState::BeforeRetry(op) => self.give_up_retry(worker, &op, cx),
                WorkerState::Polling(op) => {
                    self.fail_poll(worker, Some(op.node), reason.to_owned(), cx)
                }
                WorkerState::Free | WorkerState::Paused | WorkerState::AwaitingProducerId => {}
            }
        }
        self.abandon_bursts(reason, cx);
        self.end_close(OpType::Info, Some(reason), cx);
    }
}
