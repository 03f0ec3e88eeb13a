//! Compares the outcome of a transaction with the requests that its producer sent.

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::request_log::{Api, Request};
use plimsoll_checkers_core::history::txn::{EMPTY_TXN, TXN};
use plimsoll_checkers_core::history::{History, Op, Operation};
use plimsoll_checkers_core::timeline::{Requests, SentRequest};

use super::inference::Inference;
use crate::events::member;

const TRANSACTIONAL: [Api; 6] = [
    Api::Produce,
    Api::InitProducerId,
    Api::AddPartitionsToTxn,
    Api::AddOffsetsToTxn,
    Api::TxnOffsetCommit,
    Api::EndTxn,
];

const EARLY_COMMIT: &str = "No broker acknowledged the record, and the producer never asked to commit this transaction. Its earlier commit request may have committed the other records.";
const IGNORED_ABORT: &str = "The producer never asked to commit this transaction, and the coordinator acknowledged its abort. Some of its records were committed all the same.";

/// The requests of one transaction.
struct Span<'a> {
    /// The requests from its start until the start of the member's next transaction. They do not end with its
    /// completion, because a library sends the abort only after it has reported a failure.
    own: Vec<&'a SentRequest>,
    /// The EndTxn requests that got no response, since the member's previous transaction with records began.
    abandoned: Vec<&'a SentRequest>,
    completed_ns: u64,
}

/// The transactions of a run, in invocation order.
pub(super) struct Transactions<'a> {
    all: Vec<Operation<'a>>,
    requests: &'a Requests,
}

impl<'a> Transactions<'a> {
    pub fn new(history: &'a History, requests: &'a Requests) -> Self {
        let is_transaction = |operation: &Operation<'_>| [TXN, EMPTY_TXN].contains(&operation.f());
        let all = history.operations().filter(is_transaction).collect();
        Self { all, requests }
    }

    /// Returns `None` unless `violation` is about a record of a transaction. A record that is not in the
    /// log may have been lost instead, so the end of its transaction must also explain that.
    pub fn infer(&self, violation: &Finding) -> Option<Inference> {
        let value = *violation.values.first()?;
        let has_record = |txn: &Operation<'_>| {
            let mut sends = txn.invocation.value.sends().iter();
            sends.any(|send| send.value == value && send.key == violation.key)
        };
        let span = self.span(self.all.iter().position(has_record)?);
        let inference = if violation.cause.kind == CauseKind::MissingFromLog {
            if !self.requests.is_complete() {
                return None;
            }
            span.early_commit(value)
                .or_else(|| span.partial_abort(value))?
        } else if !self.requests.is_complete() {
            Inference::default()
        } else {
            span.infer(violation, value).unwrap_or_default()
        };
        let requests = span.abandoned.iter().chain(&span.own);
        Some(inference.citing(requests.map(|request| request.position)))
    }

    /// Returns how far the blocked transaction that `invocation` began has come.
    pub fn blocked(&self, invocation: &Op) -> Option<Inference> {
        let is_it = |operation: &Operation<'_>| operation.invocation.index == invocation.index;
        let span = self.span(self.all.iter().position(is_it)?);
        let cause_kind = match span.own.last()?.api {
            Api::AddOffsetsToTxn | Api::TxnOffsetCommit => CauseKind::BlockedAtOffsets,
            _ => CauseKind::BlockedInTransaction,
        };
        Some(Inference::of(cause_kind).citing(span.own.iter().map(|request| request.position)))
    }

    fn span(&self, index: usize) -> Span<'a> {
        let Operation {
            invocation,
            completion,
        } = self.all[index];
        let is_own = |txn: &&Operation<'_>| txn.invocation.client == invocation.client;
        // A transaction without records is so short that a late request can outlast it.
        let previous = self.all[..index]
            .iter()
            .filter(is_own)
            .rfind(|txn| txn.f() == TXN);
        let next = self.all[index + 1..].iter().find(is_own);
        let previous_ns = previous.map_or(0, |txn| txn.invocation.time);
        let next_ns = next.map_or(u64::MAX, |txn| txn.invocation.time);
        let member = member(invocation);
        let mut abandoned = self.sent(member, previous_ns, invocation.time);
        abandoned.retain(|request| request.api == Api::EndTxn && request.is_unanswered());
        Span {
            own: self.sent(member, invocation.time, next_ns),
            abandoned,
            completed_ns: completion.map_or(u64::MAX, |op| op.time),
        }
    }

    fn sent(&self, member: &str, from_ns: u64, to_ns: u64) -> Vec<&'a SentRequest> {
        self.requests
            .sent_since(from_ns)
            .iter()
            .take_while(|request| request.sent_ns < to_ns)
            .filter(|request| request.client == member && TRANSACTIONAL.contains(&request.api))
            .collect()
    }
}

impl<'a> Span<'a> {
    fn requests(&self, api: Api) -> impl Iterator<Item = &'a SentRequest> {
        self.own
            .iter()
            .copied()
            .filter(move |request| request.api == api)
    }

    /// Explains a `violation` about the record `value`, which is in the log.
    fn infer(&self, violation: &Finding, value: i64) -> Option<Inference> {
        match violation.anomaly {
            Anomaly::HangingTransaction => self
                .late_write(|values| values.contains(&value))
                .or_else(|| self.wrong_end()),
            // The marker is right, and the consumer ignored it.
            Anomaly::G1a if violation.cause.kind != CauseKind::CommittedInLog => None,
            Anomaly::TornTransaction => self.wrong_end().or_else(|| self.partial_abort(value)),
            Anomaly::G1a => self.unreported_end(End::Commit),
            Anomaly::LostCommit => self.unreported_end(End::Abort),
            Anomaly::PrecommittedRead if self.has_abandoned(End::Commit) => {
                Some(Inference::of(CauseKind::LateEndTxn))
            }
            _ => None,
        }
    }

    /// Returns whether a request for such an `end` of an earlier transaction can have arrived during this one.
    fn has_abandoned(&self, end: End) -> bool {
        self.abandoned
            .iter()
            .any(|request| end.is_asked_by(request))
    }

    /// Looks for a late commit of a transaction that its producer gave up before `value` was appended.
    fn early_commit(&self, value: i64) -> Option<Inference> {
        let is_appended = self
            .requests(Api::Produce)
            .any(|request| request.is_accepted() && request.fields.values.contains(&value));
        let has_asked_to_commit = self
            .requests(Api::EndTxn)
            .any(|request| End::Commit.is_asked_by(request));
        if is_appended || has_asked_to_commit || !self.has_abandoned(End::Commit) {
            return None;
        }
        Some(Inference {
            evidence: Some(EARLY_COMMIT),
            ..Inference::of(CauseKind::LateEndTxn)
        })
    }

    /// Explains why an abort that the coordinator acknowledged discarded `value`, but not another record.
    fn partial_abort(&self, value: i64) -> Option<Inference> {
        let mut ends = self.requests(Api::EndTxn);
        if ends.any(|end| End::Commit.is_asked_by(end)) || self.has_abandoned(End::Commit) {
            return None;
        }
        let abort = self.requests(Api::EndTxn).find(|end| end.is_accepted())?;
        // A record that is sent after the abort joins the next transaction.
        let mut writes = self.requests(Api::Produce);
        if writes.any(|write| write.sent_ns > abort.sent_ns) {
            return None;
        }
        let late_write = self.late_write(|values| !values.contains(&value));
        Some(late_write.unwrap_or(Inference {
            component: Some(Component::Broker),
            evidence: Some(IGNORED_ABORT),
            ..Inference::of(CauseKind::WrongMarker)
        }))
    }

    /// Looks for a write that got no response, and can have arrived after its transaction ended.
    /// `is_suspect` selects it by the values of its records.
    fn late_write(&self, is_suspect: impl Fn(&[i64]) -> bool) -> Option<Inference> {
        let write = self
            .requests(Api::Produce)
            .find(|request| request.is_unanswered() && is_suspect(&request.fields.values))?;
        let mut ends = self
            .requests(Api::EndTxn)
            .chain(self.requests(Api::InitProducerId));
        let has_ended = ends.any(|end| end.is_accepted() && end.sent_ns > write.sent_ns);
        has_ended.then(|| Inference {
            component: Some(Component::Broker),
            ..Inference::of(CauseKind::WriteAfterEnd)
        })
    }

    /// Explains why a transaction had the `actual` end, although the client reported the other one.
    fn unreported_end(&self, actual: End) -> Option<Inference> {
        let inference = self.wrong_end()?;
        let has_asked_for_it = self
            .requests(Api::EndTxn)
            .any(|request| request.is_accepted() && actual.is_asked_by(request));
        // The marker is then what the client asked for, and its report is wrong. A soak must not take that for
        // a known bug of the broker or of the protocol.
        let blames_marker = matches!(
            inference.kind,
            Some(CauseKind::WrongMarker | CauseKind::LateEndTxn)
        );
        if has_asked_for_it && blames_marker {
            return None;
        }
        Some(inference)
    }

    /// Explains markers that do not match the outcome that the client reported.
    fn wrong_end(&self) -> Option<Inference> {
        let has_asked_for = |end: End| {
            self.requests(Api::EndTxn)
                .any(|request| request.may_be_accepted() && end.is_asked_by(request))
        };
        // A producer may abort after a rejected commit, but never commit after a rejected abort.
        let has_committed_after_abort = self
            .requests(Api::EndTxn)
            .skip_while(|request| !End::Abort.is_asked_by(request))
            .any(|request| request.may_be_accepted() && End::Commit.is_asked_by(request));
        let has_asked_for_both = has_asked_for(End::Commit) && has_asked_for(End::Abort);
        let is_late = |end: End| self.has_abandoned(end) && !has_asked_for(end);
        let was_reinitialized = self
            .requests(Api::InitProducerId)
            .any(|request| request.may_be_accepted() && request.sent_ns < self.completed_ns);
        let kind = if was_reinitialized {
            CauseKind::Reinitialized
        } else if has_asked_for_both || has_committed_after_abort {
            CauseKind::CommitAndAbort
        } else if is_late(End::Commit) || is_late(End::Abort) {
            CauseKind::LateEndTxn
        } else if self.has_ended_after_all_writes() {
            CauseKind::WrongMarker
        } else {
            return None;
        };
        Some(Inference::of(kind))
    }

    /// Returns whether a broker accepted an EndTxn request, and no write was still in flight by then.
    fn has_ended_after_all_writes(&self) -> bool {
        let Some(end) = self
            .requests(Api::EndTxn)
            .find(|request| request.is_accepted())
        else {
            return false;
        };
        self.requests(Api::Produce).all(|write| {
            let response = write.response.as_ref();
            !write.is_forwarded || response.is_some_and(|response| response.time_ns <= end.sent_ns)
        })
    }
}

/// What an EndTxn request asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Commit,
    Abort,
}

impl End {
    fn is_asked_by(self, request: &Request) -> bool {
        request.fields.is_commit == Some(self == Self::Commit)
    }
}
