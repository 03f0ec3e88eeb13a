//! Feeds the parts of a [join](plimsoll_checkers::history::pipeline::Join).
//!
//! The later parts follow the first after a delay. So whenever the application crashes, some first parts
//! are waiting in it.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use plimsoll_checkers::history::pipeline::{Observation, Resent};
use tokio::sync::mpsc::{Sender, UnboundedSender, unbounded_channel};
use tokio::time::{Instant, sleep, sleep_until};

use super::{Feeder, Ledger};
use crate::pipeline::PipelineContext;
use crate::pipeline::input::BACKOFF;
use crate::pipeline::pacing::IDS_PER_ENTRY;

/// Longer than a consumer takes for a poll and a commit, and shorter than the window of a usual join.
const DELAY: Duration = Duration::from_secs(1);

/// A part that waits for its turn.
pub(super) struct LaterPart {
    id: i64,
    queue: Sender<i64>,
    due: Instant,
}

/// Spawns the task that hands each part to its writer once it is due.
pub(super) fn spawn_delay(
    cx: &PipelineContext,
    ledger: Rc<RefCell<Ledger>>,
) -> UnboundedSender<LaterPart> {
    let (sender, mut parts) = unbounded_channel::<LaterPart>();
    cx.tasks.spawn(async move {
        while let Some(part) = parts.recv().await {
            sleep_until(part.due).await;
            while ledger.borrow().withholds_later_parts {
                sleep(BACKOFF).await;
            }
            let is_queued = part.queue.send(part.id).await.is_ok();
            ledger.borrow_mut().pending += usize::from(is_queued);
            ledger.borrow_mut().delayed -= 1;
        }
        Ok(())
    });
    sender
}

impl Feeder {
    /// Moves past the input that was just queued. In a join, that schedules its later parts.
    pub(super) fn advance(&mut self) {
        let parts = self.cx.join().parts(self.next_id);
        self.next_id = parts.end;
        for id in parts.skip(1) {
            self.schedule(id, DELAY);
        }
    }

    fn schedule(&self, id: i64, delay: Duration) {
        let part = LaterPart {
            id,
            queue: self.queues[self.queue_of(id)].clone(),
            due: Instant::now() + delay,
        };
        if self.later_parts.send(part).is_ok() {
            self.ledger.borrow_mut().delayed += 1;
        }
    }

    /// Waits until no part is delayed any more.
    pub async fn await_later_parts(&self) {
        while self.ledger.borrow().delayed > 0 {
            sleep(BACKOFF).await;
        }
    }

    /// Feeds the first parts of `count` joins, and returns the range of their ids. The later parts wait
    /// for [`Self::release_later_parts`].
    pub async fn feed_first_parts(&mut self, count: usize) -> Range<i64> {
        self.flush().await;
        self.ledger.borrow_mut().withholds_later_parts = true;
        let first_id = self.next_id;
        self.feed_burst(count * self.cx.join().size()).await;
        first_id..self.next_id
    }

    pub async fn release_later_parts(&self) {
        self.ledger.borrow_mut().withholds_later_parts = false;
        self.flush().await;
    }

    /// Sends the parts again that a fault kept out of their topic. A correct application may never commit
    /// past a part whose counterpart is missing.
    pub(super) async fn complete_joins(&self) {
        if !self.cx.join().is_used() {
            return;
        }
        let mut missing = BTreeSet::from_iter(1..self.next_id);
        missing.retain(|id| !self.ledger.borrow().acked.contains(id));
        if missing.is_empty() {
            return;
        }
        // A part that was stored without an acknowledgment must not be stored twice, so only a complete
        // read shows which are missing.
        let Some(logs) = self.read_back().await else {
            return;
        };
        for log in logs {
            if log.summary.error.is_some() {
                return;
            }
            for (_, id) in &log.visible {
                missing.remove(id);
            }
        }
        for ids in Vec::from_iter(missing.iter().copied()).chunks(IDS_PER_ENTRY) {
            self.cx.tasks.record(Resent { ids: ids.to_vec() }.to_op());
        }
        for id in &missing {
            self.schedule(*id, Duration::ZERO);
        }
        self.ledger.borrow_mut().resent = missing;
        self.flush().await;
    }
}
