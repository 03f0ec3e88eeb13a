//! Passes the requests of a stream to the availability tracker.
//!
//! A final read may be identifiable only by its completion, so polls are passed on as late as
//! possible.

use crate::measures::{Access, AvailabilityTracker, Request};

/// The tracker, and the open polls that it has not seen yet.
#[derive(Debug)]
pub(super) struct StreamAvailability {
    pub tracker: AvailabilityTracker,
    /// The process, request and time of each poll.
    deferred: Vec<(u32, Request, u64)>,
}

impl StreamAvailability {
    pub(super) fn new(tracker: AvailabilityTracker) -> Self {
        let deferred = Vec::new();
        Self { tracker, deferred }
    }

    #[inline]
    pub(super) fn request(&mut self, process: u32, request: Request, time: u64) {
        match request.access {
            Access::Write => self.tracker.request(request, time),
            Access::Read => self.deferred.push((process, request, time)),
        }
    }

    /// Passes on all open polls as consumer reads. This must precede the completion of one.
    #[inline]
    pub(super) fn flush(&mut self) -> &mut AvailabilityTracker {
        for (_, request, time) in self.deferred.drain(..) {
            self.tracker.request(request, time);
        }
        &mut self.tracker
    }

    /// Discards a poll that turned out to be a final read. Returns `false` if it is too late.
    pub(super) fn discard(&mut self, process: u32) -> bool {
        let count = self.deferred.len();
        self.deferred.retain(|&(poller, ..)| poller != process);
        self.deferred.len() < count
    }
}
