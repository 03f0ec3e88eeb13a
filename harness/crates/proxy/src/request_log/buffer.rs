//! Collects the requests of one run, and packs them into the events of its history.

use std::collections::{BTreeMap, VecDeque};

use plimsoll_checkers::history::request_log::{Request, RequestLog};
use plimsoll_checkers::history::{Observation, Op};

use super::event::{RequestEvent, Stage};

/// An event of a history is one line, whose length is limited.
const REQUESTS_PER_EVENT: usize = 100;
const VALUES_PER_EVENT: usize = 10_000;

/// The part of a request log that is not in the history yet.
#[derive(Default)]
pub struct RequestBuffer {
    open: BTreeMap<u64, OpenRequest>,
    ended: VecDeque<Request>,
    /// The most ended entries to keep.
    limit: Option<usize>,
    has_gaps: bool,
}

struct OpenRequest {
    sent_ns: u64,
    parts: Vec<Request>,
}

impl RequestBuffer {
    /// Returns a buffer that drops the oldest entries beyond `limit`, and marks the log as incomplete.
    pub(crate) fn with_limit(limit: usize) -> Self {
        Self {
            limit: Some(limit),
            ..Self::default()
        }
    }

    /// Adds `event`. If it is a request's arrival, `sent_ns` is its time since the start of the run.
    ///
    /// The end of a request that an earlier run has logged is ignored.
    pub fn push(&mut self, event: RequestEvent, sent_ns: u64) {
        let parts = event.parts.into_iter().map(|part| part.request);
        match event.stage {
            Stage::Sent => {
                let parts = parts.collect();
                self.open.insert(event.id, OpenRequest { sent_ns, parts });
            }
            Stage::Ended => {
                if let Some(open) = self.open.remove(&event.id) {
                    parts.for_each(|part| self.end(part, open.sent_ns));
                }
            }
        }
    }

    /// Adds an entry whose times count from `sent_ns`.
    fn end(&mut self, mut request: Request, sent_ns: u64) {
        request.sent_ns = sent_ns;
        request.ended_ns += sent_ns;
        request.released_ns = request.released_ns.map(|ns| ns + sent_ns);
        let responses = [&mut request.response, &mut request.received];
        for response in responses.into_iter().flatten() {
            response.time_ns += sent_ns;
        }
        if self.limit == Some(self.ended.len()) {
            self.ended.pop_front();
            self.has_gaps = true;
        }
        self.has_gaps |= request.is_unreadable;
        self.ended.push_back(request);
    }

    /// Returns whether enough requests have ended to fill an event.
    pub fn has_full_event(&self) -> bool {
        self.ended.len() >= REQUESTS_PER_EVENT
    }

    /// Takes the requests that have ended, as events for the history.
    pub fn take_ended(&mut self) -> impl Iterator<Item = Op> {
        std::iter::from_fn(|| (!self.ended.is_empty()).then(|| self.next_event()))
    }

    /// Takes all requests, including those that are still open at `now_ns`.
    ///
    /// There is always an event, so that a log without requests differs from no log.
    pub fn finish(mut self, now_ns: u64) -> impl Iterator<Item = Op> {
        for open in std::mem::take(&mut self.open).into_values() {
            for mut part in open.parts {
                part.ended_ns = now_ns.saturating_sub(open.sent_ns);
                self.end(part, open.sent_ns);
            }
        }
        let first = self.next_event();
        std::iter::once(first).chain(std::iter::from_fn(move || self.take_ended().next()))
    }

    fn next_event(&mut self) -> Op {
        let (mut requests, mut values) = (Vec::new(), 0);
        while requests.len() < REQUESTS_PER_EVENT
            && values < VALUES_PER_EVENT
            && let Some(request) = self.ended.pop_front()
        {
            values += request.fields.values.len();
            requests.push(request);
        }
        let has_gaps = std::mem::take(&mut self.has_gaps);
        RequestLog { requests, has_gaps }.to_op()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;
    use crate::request_log::event::{Records, RequestPart};

    /// Returns the event of a request that takes 5 ns.
    fn event(id: u64, stage: Stage) -> RequestEvent {
        let request = Request {
            id,
            ended_ns: 5,
            ..Request::default()
        };
        let records = Records::None;
        RequestEvent {
            id,
            stage,
            sent: Instant::now(),
            parts: vec![RequestPart { request, records }],
        }
    }

    fn finish(buffer: RequestBuffer) -> Vec<RequestLog> {
        let ops = buffer.finish(1000);
        ops.map(|op| RequestLog::from_op(&op).unwrap()).collect()
    }

    #[test]
    fn a_request_is_logged_by_the_run_in_which_it_was_sent() {
        let mut buffer = RequestBuffer::default();
        buffer.push(event(0, Stage::Ended), 0);
        buffer.push(event(1, Stage::Sent), 10);
        buffer.push(event(2, Stage::Sent), 20);
        buffer.push(event(2, Stage::Ended), 99);
        let log = finish(buffer).remove(0);
        let times = log
            .requests
            .iter()
            .map(|request| (request.sent_ns, request.ended_ns));
        assert_eq!(Vec::from_iter(times), [(20, 25), (10, 1000)]);
        assert!(!log.has_gaps);
    }

    #[test]
    fn a_full_buffer_keeps_the_latest_requests_and_admits_the_gap() {
        let mut buffer = RequestBuffer::with_limit(150);
        for id in 0..200 {
            buffer.push(event(id, Stage::Sent), id);
            buffer.push(event(id, Stage::Ended), id);
        }
        let events = finish(buffer);
        let lengths = events.iter().map(|event| event.requests.len());
        assert_eq!(Vec::from_iter(lengths), [100, 50]);
        assert!(events[0].has_gaps && events[0].requests[0].id == 50);
    }

    #[test]
    fn a_log_without_requests_still_has_an_event() {
        assert_eq!(finish(RequestBuffer::default()), [RequestLog::default()]);
    }
}
