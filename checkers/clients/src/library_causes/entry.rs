//! A request together with its position in the request log, by which an inference cites it.

use std::ops::Deref;

use plimsoll_checkers_core::history::Op;
use plimsoll_checkers_core::history::request_log::{Request, RequestLog};

#[derive(Clone, Copy)]
pub(super) struct Entry<'a> {
    pub position: usize,
    pub request: &'a Request,
}

/// Iterates over the requests in the order in which they were sent.
pub(super) fn entries(request_log: &RequestLog) -> impl DoubleEndedIterator<Item = Entry<'_>> {
    let requests = request_log.requests.iter().enumerate();
    requests.map(|(position, request)| Entry { position, request })
}

impl Entry<'_> {
    /// Returns whether the client that recorded `op` sent the request.
    pub fn is_from(&self, op: &Op) -> bool {
        op.client.as_ref() == Some(&self.request.client)
    }

    /// Returns whether a broker applied the request, or may have.
    pub fn may_be_applied(&self) -> bool {
        self.request.is_accepted() || self.request.is_unanswered()
    }
}

impl Deref for Entry<'_> {
    type Target = Request;

    fn deref(&self) -> &Request {
        self.request
    }
}
