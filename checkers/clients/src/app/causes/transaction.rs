//! Finds the transaction to which a request belongs.

use plimsoll_checkers_core::cause::Practice;
use plimsoll_checkers_core::history::request_log::Api;
use plimsoll_checkers_core::timeline::SentRequest;

use super::context::Context;

/// What a process did to finish one transaction.
pub(super) struct Transaction<'f> {
    /// Its TxnOffsetCommit requests.
    pub offsets: Vec<&'f SentRequest>,
    /// The EndTxn request that may have ended it. `None` if it was left to its timeout or to a successor.
    pub end: Option<&'f SentRequest>,
}

impl<'f> Transaction<'f> {
    /// Returns the transaction of a Produce or TxnOffsetCommit `request`, if the application uses any.
    pub fn of(context: &Context<'f>, request: &SentRequest) -> Option<Self> {
        if !context.practices.contains(Practice::Transactions) {
            return None;
        }
        let is_own = |other: &&SentRequest| other.has_producer_of(request);
        let is_open = |other: &&SentRequest| !other.ends_transaction();
        let earlier = context.requests.all.sent_before(request.sent_ns);
        let later = context.requests.all.sent_since(request.sent_ns);
        let mut offsets = Vec::from_iter(earlier.iter().rev().filter(is_own).take_while(is_open));
        offsets.reverse();
        offsets.extend(later.iter().filter(is_own).take_while(is_open));
        offsets.retain(|other| other.api == Api::TxnOffsetCommit);
        let end = context.requests.all.transaction_end(request);
        Some(Self { offsets, end })
    }

    /// Returns the request that committed it, if one may have.
    pub fn commit(&self) -> Option<&'f SentRequest> {
        self.end.filter(|end| !end.is_abort())
    }
}
