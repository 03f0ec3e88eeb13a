//! Finds the transaction to which a request belongs.

use plimsoll_checkers_core::cause::Practice;
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::error_code::{
    INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, PRODUCER_FENCED,
};
use plimsoll_checkers_core::history::request_log::Api;

use super::context::Context;
use crate::requests::Request;

/// The errors with which a producer learns that the coordinator has aborted its transaction.
const ALREADY_ABORTED: [i16; 3] = [INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, PRODUCER_FENCED];

/// What a process did to finish one transaction.
pub(super) struct Transaction<'f> {
    /// Its TxnOffsetCommit requests.
    pub offsets: Vec<&'f Request>,
    /// The EndTxn request that may have ended it. `None` if it was left to its timeout or to a successor.
    pub end: Option<&'f Request>,
}

impl<'f> Transaction<'f> {
    /// Returns the transaction of a Produce or TxnOffsetCommit `request`, if the application uses any.
    pub fn of(context: &Context<'f>, request: &Request) -> Option<Self> {
        if !context.practices.contains(Practice::Transactions) {
            return None;
        }
        // The epoch can change with every transaction (KIP-890).
        let producer_id = |request: &Request| request.fields.producer.map(|(id, _)| id);
        let is_own = |other: &&Request| {
            other.process == request.process && producer_id(other) == producer_id(request)
        };
        let (earlier, later) = context.requests.split_at(request.sent_ns);
        let earlier = earlier.iter().rev().filter(is_own);
        let mut requests = Vec::from_iter(earlier.take_while(|other| !is_end(other)));
        requests.reverse();
        let mut end = None;
        for other in later.iter().filter(is_own) {
            if is_end(other) {
                end = Some(other);
                break;
            }
            requests.push(other);
        }
        requests.retain(|other| other.api == Api::TxnOffsetCommit);
        Some(Self {
            offsets: requests,
            end,
        })
    }

    /// Returns the request that committed it, if one may have.
    pub fn commit(&self) -> Option<&'f Request> {
        self.end.filter(|end| !is_abort(end))
    }
}

/// Returns whether `request` ended a transaction without committing it.
pub(super) fn is_abort(request: &Request) -> bool {
    is_end(request)
        && (request.fields.is_commit == Some(false) || request.outcome() == Outcome::Fail)
}

fn is_end(request: &Request) -> bool {
    let error = request
        .response
        .as_ref()
        .and_then(|response| response.error);
    let is_too_late = error.is_some_and(|code| ALREADY_ABORTED.contains(&code));
    request.api == Api::EndTxn && (request.outcome() != Outcome::Fail || is_too_late)
}
