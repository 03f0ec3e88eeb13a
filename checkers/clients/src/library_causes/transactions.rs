//! Compares the fate of a transaction with the requests that its producer sent.

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::request_log::{Api, Request, RequestLog};
use plimsoll_checkers_core::history::txn::{EMPTY_TXN, TXN};
use plimsoll_checkers_core::history::{History, Op, Operation};

use super::violation::Inference;

const TRANSACTIONAL: [Api; 6] = [
    Api::Produce,
    Api::InitProducerId,
    Api::AddPartitionsToTxn,
    Api::AddOffsetsToTxn,
    Api::TxnOffsetCommit,
    Api::EndTxn,
];

const EARLY_COMMIT: &str = "No broker acknowledged the record, and the producer never asked to commit this transaction. Its earlier commit request may have committed the other records.";

/// Requests with their positions in the request log.
type Requests<'a> = Vec<(usize, &'a Request)>;

/// The requests of one transaction.
struct Span<'a> {
    /// From its start until that of the member's next one, because an abort follows its completion.
    own: Requests<'a>,
    /// The EndTxn requests that got no response, since the member's previous transaction with records began.
    abandoned: Requests<'a>,
    completed_ns: u64,
}

/// The transactions of a run, in invocation order.
pub(super) struct Transactions<'a> {
    all: Vec<Operation<'a>>,
    request_log: &'a RequestLog,
}

impl<'a> Transactions<'a> {
    pub fn new(history: &'a History, request_log: &'a RequestLog) -> Self {
        let is_transaction = |operation: &Operation<'_>| [TXN, EMPTY_TXN].contains(&operation.f());
        let all = history.operations().filter(is_transaction).collect();
        Self { all, request_log }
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
        let is_missing = violation.cause.kind == CauseKind::MissingFromLog;
        let conclusion = match violation.anomaly {
            _ if self.request_log.has_gaps => None,
            _ if is_missing => span.early_commit(value),
            Anomaly::HangingTransaction => span.late_write(value).or_else(|| span.wrong_end()),
            // The marker is right, and the consumer ignored it.
            Anomaly::G1a if violation.cause.kind != CauseKind::CommittedInLog => None,
            Anomaly::G1a | Anomaly::TornTransaction | Anomaly::LostCommit => span.wrong_end(),
            Anomaly::PrecommittedRead => span.late_end(|is_commit| is_commit),
            _ => None,
        };
        let requests = span.abandoned.iter().chain(&span.own).map(|entry| entry.0);
        (conclusion.is_some() || !is_missing).then(|| Inference {
            evidence: is_missing.then_some(EARLY_COMMIT),
            ..Inference::new(conclusion, requests)
        })
    }

    /// Returns how far the blocked transaction that `invocation` began has come.
    pub fn blocked(&self, invocation: &Op) -> Option<Inference> {
        let is_it = |operation: &Operation<'_>| operation.invocation.index == invocation.index;
        let span = self.span(self.all.iter().position(is_it)?);
        let cause_kind = match span.own.last()?.1.api {
            Api::AddOffsetsToTxn | Api::TxnOffsetCommit => CauseKind::BlockedAtOffsets,
            Api::EndTxn | Api::InitProducerId => CauseKind::BlockedAtEnd,
            _ => CauseKind::BlockedAtRecords,
        };
        let requests = span.own.iter().map(|entry| entry.0);
        Some(Inference::new(Some((None, cause_kind)), requests))
    }

    fn span(&self, index: usize) -> Span<'a> {
        let Operation {
            invocation,
            completion,
        } = self.all[index];
        let start_ns = |txn: &Operation<'_>| {
            (txn.invocation.client == invocation.client).then_some(txn.invocation.time)
        };
        // A transaction without records is so short that a late request can outlast it.
        let mut earlier = self.all[..index]
            .iter()
            .rev()
            .filter(|operation| operation.f() == TXN);
        let previous_ns = earlier.find_map(start_ns);
        let next_ns = self.all[index + 1..].iter().find_map(start_ns);
        let member = invocation.client.as_deref().unwrap_or_default();
        let mut abandoned = self.sent(member, previous_ns.unwrap_or(0), invocation.time);
        abandoned.retain(|(_, request)| request.api == Api::EndTxn && request.is_unanswered());
        Span {
            own: self.sent(member, invocation.time, next_ns.unwrap_or(u64::MAX)),
            abandoned,
            completed_ns: completion.map_or(u64::MAX, |op| op.time),
        }
    }

    fn sent(&self, member: &str, from_ns: u64, to_ns: u64) -> Requests<'a> {
        let all = &self.request_log.requests;
        let first = all.partition_point(|request| request.sent_ns < from_ns);
        (first..)
            .zip(&all[first..])
            .take_while(|(_, request)| request.sent_ns < to_ns)
            .filter(|(_, request)| request.client == member && TRANSACTIONAL.contains(&request.api))
            .collect()
    }
}

type Conclusion = Option<(Option<Component>, CauseKind)>;

impl Span<'_> {
    fn of(&self, api: Api) -> impl Iterator<Item = &Request> {
        self.own
            .iter()
            .map(|entry| entry.1)
            .filter(move |request| request.api == api)
    }

    /// `explains` says whether an early commit, or else an early abort, can have caused the violation.
    fn late_end(&self, explains: impl Fn(bool) -> bool) -> Conclusion {
        let mut outcomes = self
            .abandoned
            .iter()
            .filter_map(|entry| entry.1.fields.is_commit);
        let is_late = outcomes.any(explains);
        is_late.then_some((None, CauseKind::LateEndTxn))
    }

    /// Looks for a late commit of a transaction that its producer gave up before `value` was appended.
    fn early_commit(&self, value: i64) -> Conclusion {
        let is_appended =
            |request: &Request| request.is_accepted() && request.fields.values.contains(&value);
        let is_commit = |request: &Request| request.fields.is_commit == Some(true);
        let is_given_up =
            !self.of(Api::Produce).any(is_appended) && !self.of(Api::EndTxn).any(is_commit);
        self.late_end(|commits| commits && is_given_up)
    }

    fn late_write(&self, value: i64) -> Conclusion {
        let is_late =
            |request: &&Request| request.is_unanswered() && request.fields.values.contains(&value);
        let write = self.of(Api::Produce).find(is_late)?;
        let mut ends = self.of(Api::EndTxn).chain(self.of(Api::InitProducerId));
        ends.any(|request| request.is_accepted() && request.sent_ns > write.sent_ns)
            .then_some((Some(Component::Broker), CauseKind::WriteAfterEnd))
    }

    /// Explains markers that do not match the outcome that the client reported.
    fn wrong_end(&self) -> Conclusion {
        let may_apply = |request: &&Request| request.is_accepted() || request.is_unanswered();
        let ends = || self.of(Api::EndTxn).filter(may_apply);
        let asks = |is_commit| ends().any(|request| request.fields.is_commit == Some(is_commit));
        let mut inits = self.of(Api::InitProducerId).filter(may_apply);
        if inits.any(|request| request.sent_ns < self.completed_ns) {
            return Some((None, CauseKind::Reinitialized));
        } else if asks(true) && asks(false) {
            return Some((None, CauseKind::CommitAndAbort));
        }
        self.late_end(|is_commit| !asks(is_commit)).or_else(|| {
            let end = ends().find(|request| request.is_accepted())?;
            let is_settled = |request: &Request| {
                let response = request.response.as_ref();
                !request.is_forwarded
                    || response.is_some_and(|response| response.time_ns <= end.sent_ns)
            };
            self.of(Api::Produce)
                .all(is_settled)
                .then_some((None, CauseKind::WrongMarker))
        })
    }
}
