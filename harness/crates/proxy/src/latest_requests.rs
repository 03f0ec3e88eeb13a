//! Keeps the request log of a client library until its run ends.
//!
//! A library is driven as hard as the user asks, for as long as they ask. To bound the size of the
//! history, only its latest requests go into it.

use std::sync::{Arc, Mutex};
use std::time::Instant;

use plimsoll_checkers::history::Op;
use plimsoll_engine::mutex::lock;

use super::recorder::Recorder;
use crate::request_log::RequestBuffer;

/// About 80 MB in memory, and several times what a generated scenario sends.
const ENTRIES_MAX: usize = 100_000;

/// The latest entries of a client library's request log, which the history gets at the end of the run.
pub struct LatestRequests {
    origin: Instant,
    buffer: Arc<Mutex<RequestBuffer>>,
}

impl LatestRequests {
    /// Follows `recorder` in a run that began at `origin`.
    pub(super) fn follow(recorder: &Recorder, origin: Instant) -> Self {
        let buffer = Arc::new(Mutex::new(RequestBuffer::with_limit(ENTRIES_MAX)));
        let shared = Arc::clone(&buffer);
        recorder.subscribe(move |event| {
            let sent_ns = time_ns(origin, event.sent);
            lock(&shared).push(event, sent_ns);
        });
        Self { origin, buffer }
    }

    /// Returns the events for the history.
    pub fn finish(self) -> impl Iterator<Item = Op> {
        let empty = RequestBuffer::with_limit(ENTRIES_MAX);
        let buffer = std::mem::replace(&mut *lock(&self.buffer), empty);
        buffer.finish(time_ns(self.origin, Instant::now()))
    }
}

fn time_ns(origin: Instant, time: Instant) -> u64 {
    let elapsed = time.saturating_duration_since(origin);
    u64::try_from(elapsed.as_nanos()).unwrap_or(u64::MAX)
}
