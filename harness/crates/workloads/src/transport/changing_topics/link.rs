//! The channels between the log workload and the task that changes topics.

use std::sync::mpsc::{Receiver, TryRecvError};
use std::task::Poll;

use plimsoll_checkers::history::Op;
use plimsoll_engine::session::Phase;
use tokio::sync::watch;

use crate::log::Companion;

/// The workload's ends of the channels.
pub(super) struct Link {
    pub phase: watch::Sender<Phase>,
    pub ops: Receiver<Op>,
}

impl Companion for Link {
    fn next_op(&mut self, phase: Phase) -> Poll<Option<Op>> {
        self.phase
            .send_if_modified(|known| std::mem::replace(known, phase) != phase);
        match self.ops.try_recv() {
            Ok(op) => Poll::Ready(Some(op)),
            Err(TryRecvError::Empty) => Poll::Pending,
            Err(TryRecvError::Disconnected) => Poll::Ready(None),
        }
    }
}
