//! Compares what a producer reported about a record with the Produce requests that carried it.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::error_code::{
    OUT_OF_ORDER_SEQUENCE_NUMBER, UNKNOWN_PRODUCER_ID,
};
use plimsoll_checkers_core::history::events::TopicRead;
use plimsoll_checkers_core::history::request_log::{Api, Request};
use plimsoll_checkers_core::history::{History, OpType};
use plimsoll_checkers_core::timeline::{Requests, SentRequest};

use super::inference::Inference;
use super::sequences::{is_first_overtaken, is_forgotten, overtaker};
use crate::events::is_library_send;

const IMPLICIT_ACK: &str = "No Produce response acknowledged the record. The broker accepted a later batch of the producer, and the client took that as proof that this one was stored. A broker accepts any first sequence number from a producer that it does not know (KIP-360, KAFKA-15591).";
const NEEDLESS_EPOCH_BUMP: &str = "The broker returned OUT_OF_ORDER_SEQUENCE_NUMBER only for batches behind one that had failed. The client had to retry them in the same producer epoch, but resent them in a new one, which a broker cannot deduplicate.";

/// A partition and a record's value.
type RecordId<'a> = (&'a str, i64);
/// A producer's id and epoch.
type Producer = (i64, i16);

/// What a broker recognizes a repeated record by.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Slot<'a> {
    partition: &'a str,
    producer: Producer,
    sequence: i64,
}

/// What a client library reported about a send.
#[derive(Clone, Copy)]
struct Report {
    result: OpType,
    offset: Option<i64>,
}

/// One record of one Produce request.
#[derive(Clone, Copy)]
struct Attempt<'a> {
    request: &'a SentRequest,
    /// The record's position in the batch.
    delta: i64,
    value: i64,
}

impl<'a> Attempt<'a> {
    fn slot(&self) -> Option<Slot<'a>> {
        let fields = &self.request.fields;
        Some(Slot {
            partition: self.request.partition.as_deref()?,
            producer: fields.producer?,
            sequence: i64::from(fields.sequence?) + self.delta,
        })
    }

    /// Returns the position of its request in the request log.
    fn position(&self) -> usize {
        self.request.position
    }

    fn offset(&self) -> Option<i64> {
        let base = self.request.response.as_ref()?.fields.offset?;
        Some(base.saturating_add(self.delta))
    }
}

/// Returns why a client must not report success after `attempts` of which none was acknowledged.
fn unearned_success(attempts: &[Attempt<'_>]) -> CauseKind {
    if attempts.is_empty() {
        CauseKind::NeverSent
    } else {
        CauseKind::NeverAcknowledged
    }
}

fn reissued_producers(requests: &Requests) -> BTreeSet<Producer> {
    let mut issued = BTreeSet::new();
    requests
        .iter()
        .filter(|request| request.api == Api::InitProducerId)
        .filter_map(|request| request.received.as_ref()?.fields.producer)
        .filter(|producer| !issued.insert(*producer))
        .collect()
}

/// The records of a run, as the client reported them and as it sent them.
#[derive(Default)]
pub(super) struct Records<'a> {
    /// By partition and value.
    attempts: BTreeMap<&'a str, BTreeMap<i64, Vec<Attempt<'a>>>>,
    slots: BTreeMap<Slot<'a>, Vec<Attempt<'a>>>,
    /// The batches of each producer, in the order in which it sent them.
    batches: BTreeMap<Producer, Vec<&'a SentRequest>>,
    reports: BTreeMap<RecordId<'a>, Report>,
    /// The records that a read returned.
    stored: BTreeSet<RecordId<'a>>,
    /// The contents of the topics that change, by the index of their event.
    topic_reads: BTreeMap<u64, TopicRead>,
    /// The producer ids and epochs that the brokers gave out more than once.
    reissued: BTreeSet<Producer>,
    /// Whether the request log has every Produce request.
    is_complete: bool,
}

impl<'a> Records<'a> {
    pub fn new(history: &'a History, requests: &'a Requests) -> Self {
        let mut records = Self::default();
        for request in requests
            .iter()
            .filter(|request| request.api == Api::Produce)
        {
            records.add(request);
        }
        let reads = history.observations::<TopicRead>();
        records.topic_reads = reads.map(|(op, read)| (op.index, read)).collect();
        records.reissued = reissued_producers(requests);
        // A client with another address bypasses the proxy.
        records.is_complete = requests.is_complete() && !records.attempts.is_empty();
        for op in history.ops() {
            if is_library_send(history, op) {
                for send in op.value.sends() {
                    let report = Report {
                        result: op.kind,
                        offset: send.offset,
                    };
                    records
                        .reports
                        .insert((send.key.as_str(), send.value), report);
                }
            }
            for (key, polled) in op.value.polled().into_iter().flatten() {
                let ids = polled.iter().map(|(_, value)| (key.as_str(), *value));
                records.stored.extend(ids);
            }
        }
        records
    }

    fn add(&mut self, request: &'a SentRequest) {
        let key = request.partition.as_deref().unwrap_or_default();
        if let Some(producer) = request.fields.producer {
            self.batches.entry(producer).or_default().push(request);
        }
        for (&value, delta) in request.fields.values.iter().zip(0..) {
            let attempt = Attempt {
                request,
                delta,
                value,
            };
            let partition = self.attempts.entry(key).or_default();
            partition.entry(value).or_default().push(attempt);
            if let Some(slot) = attempt.slot() {
                self.slots.entry(slot).or_default().push(attempt);
            }
        }
    }

    fn attempts(&self, (key, value): RecordId<'_>) -> &[Attempt<'a>] {
        let attempts = self
            .attempts
            .get(key)
            .and_then(|attempt| attempt.get(&value));
        attempts.map_or(&[], Vec::as_slice)
    }

    /// Follows the records of `violation`.
    pub fn infer(&self, violation: &Finding) -> Inference {
        let key = violation.key.as_str();
        let attempts = || {
            violation
                .values
                .iter()
                .flat_map(|value| self.attempts((key, *value)))
        };
        let is_loss = violation.anomaly == Anomaly::LostWrite
            || violation.cause.kind == CauseKind::MissingFromLog;
        let rivals = attempts().filter_map(|attempt| self.rival(attempt));
        let positions = attempts().chain(rivals).map(|attempt| attempt.position());
        let is_appended = |attempt: &Attempt<'a>| {
            attempt.request.is_accepted() && self.earlier_uses(attempt).is_empty()
        };
        let has_new_epoch = matches!(
            violation.cause.kind,
            CauseKind::NewEpoch | CauseKind::NewEpochWithoutFailure
        );
        let is_in_overtaken_epoch =
            |attempt: &Attempt<'a>| is_first_overtaken(&self.batches_beside(attempt.request));
        let inference = match self.client_bug(violation, is_loss) {
            Some(kind @ CauseKind::NeverAcknowledged) if is_loss => {
                let overtaker = attempts().find_map(|attempt| {
                    let batches = self.batches_beside(attempt.request);
                    overtaker(attempt.request, &batches).map(|batch| batch.position)
                });
                let inference = Inference {
                    evidence: overtaker.map(|_| IMPLICIT_ACK),
                    ..Inference::in_client(kind)
                };
                return inference.citing(positions.chain(overtaker));
            }
            Some(kind) => Inference::in_client(kind),
            None if self.is_complete && has_new_epoch && attempts().any(is_in_overtaken_epoch) => {
                Inference::of(CauseKind::OvertakenFirstBatch)
            }
            None if violation.cause.kind == CauseKind::NewEpochWithoutFailure
                && self.is_complete
                && attempts()
                    .next()
                    .is_some_and(|first| self.has_only_expected_sequence_errors(first)) =>
            {
                Inference {
                    evidence: Some(NEEDLESS_EPOCH_BUMP),
                    ..Inference::in_client(CauseKind::NewEpochWithoutFailure)
                }
            }
            None if is_loss && self.is_complete && attempts().any(is_appended) => Inference {
                component: Some(Component::Broker),
                ..Inference::default()
            },
            None => Inference::default(),
        };
        inference.citing(positions)
    }

    /// Looks for a producer whose last attempt for a partition until `end_ns` was a retry that could never
    /// succeed.
    pub fn futile_retry(&self, end_ns: u64) -> Option<Inference> {
        // A later attempt may be missing from the request log.
        if !self.is_complete {
            return None;
        }
        let mut last_attempts = BTreeMap::new();
        for attempt in self.slots.values().flatten() {
            let request = attempt.request;
            if request.ended_ns <= end_ns && request.received.is_some() {
                let last = last_attempts.entry(request.produced()).or_insert(attempt);
                if attempt.position() > last.position() {
                    *last = attempt;
                }
            }
        }
        let mut attempts = last_attempts.into_values();
        attempts.find_map(|attempt| self.explain_rejection(attempt))
    }

    /// Says why the broker rejected `retry` as out of order, if it did and the requests show that.
    fn explain_rejection(&self, retry: &Attempt<'a>) -> Option<Inference> {
        if !retry.request.is_out_of_order() {
            return None;
        }
        let batches = self.batches_beside(retry.request);
        let inference = if is_forgotten(retry.request, &batches) {
            Inference::in_client(CauseKind::ForgottenBatch)
        } else if is_first_overtaken(&batches) {
            Inference::of(CauseKind::OvertakenFirstBatch)
        } else {
            return None;
        };
        let copies = self.slots.get(&retry.slot()?)?;
        Some(inference.citing(copies.iter().map(|copy| copy.position())))
    }

    /// Returns the batches with the producer epoch and the partition of `batch`, in the order of sending.
    fn batches_beside(&self, batch: &Request) -> Vec<&'a SentRequest> {
        let producer = batch.fields.producer;
        let batches = producer.and_then(|producer| self.batches.get(&producer));
        let batches = batches.into_iter().flatten().copied();
        batches
            .filter(|other| other.produced() == batch.produced())
            .collect()
    }

    /// Returns what the client did wrong with the records of `violation`, if the requests show anything.
    fn client_bug(&self, violation: &Finding, is_loss: bool) -> Option<CauseKind> {
        // Except for a loss, a cause that the headers of the stored batches have already shown is more
        // specific.
        let has_better_cause = !is_loss && violation.cause.kind.known().is_some();
        if !self.is_complete || has_better_cause {
            return None;
        }
        let key = violation.key.as_str();
        match (violation.anomaly, &violation.values[..]) {
            (Anomaly::ProducerOrder, &[earlier, later]) => {
                self.reordering((key, earlier), (key, later))
            }
            (Anomaly::ChangedTopicLoss, &[value]) => {
                self.changed_topic_loss(violation, (key, value))
            }
            (_, values) => values
                .iter()
                .find_map(|value| self.false_report((key, *value), is_loss)),
        }
    }

    /// Returns whether the attempt's producer got errors about its sequence numbers, and each was for a
    /// batch right behind one that had failed. Any other suggests that the broker lost its producer state.
    fn has_only_expected_sequence_errors(&self, attempt: &Attempt<'a>) -> bool {
        let producer = attempt.request.fields.producer;
        let Some(batches) = producer.and_then(|producer| self.batches.get(&producer)) else {
            return false;
        };
        let mut has_error = false;
        let mut latest = BTreeMap::new();
        for batch in batches {
            let previous = latest.insert(batch.produced(), batch);
            let follows_failure = previous.is_some_and(|previous| {
                let has_failed = !previous.may_be_accepted();
                has_failed && previous.fields.sequence < batch.fields.sequence
            });
            match batch.received_error() {
                Some(OUT_OF_ORDER_SEQUENCE_NUMBER) if follows_failure => has_error = true,
                Some(OUT_OF_ORDER_SEQUENCE_NUMBER | UNKNOWN_PRODUCER_ID) => return false,
                _ => {}
            }
        }
        has_error
    }

    /// Returns the other records that were sent with the attempt's sequence number before it.
    fn earlier_uses(&self, attempt: &Attempt<'a>) -> Vec<&Attempt<'a>> {
        let uses = attempt.slot().and_then(|slot| self.slots.get(&slot));
        let is_other = |other: &&Attempt<'_>| {
            other.position() < attempt.position()
                && other.value != attempt.value
                && other.request.is_forwarded
        };
        uses.into_iter().flatten().filter(is_other).collect()
    }

    /// Returns one of the [`Self::earlier_uses`] whose record was stored, preferably by that request.
    fn rival(&self, attempt: &Attempt<'a>) -> Option<&Attempt<'a>> {
        let key = attempt.request.partition.as_deref()?;
        let uses = self.earlier_uses(attempt).into_iter();
        uses.filter(|other| self.stored.contains(&(key, other.value)))
            .min_by_key(|other| !other.request.is_accepted())
    }

    /// Returns how the client's report about a record contradicts its requests, if it does.
    fn false_report(&self, id: RecordId<'_>, is_loss: bool) -> Option<CauseKind> {
        let Report { result, offset } = *self.reports.get(&id)?;
        let attempts = self.attempts(id);
        if result == OpType::Fail {
            // The records of an aborted transaction are appended too.
            let may_be_appended = |attempt: &Attempt<'_>| attempt.request.may_be_accepted();
            let is_wrong = offset.is_none() && !is_loss && attempts.iter().any(may_be_appended);
            return is_wrong.then_some(CauseKind::MisreportedFailure);
        }
        let expects_response = attempts
            .iter()
            .all(|attempt| attempt.request.fields.acks != Some(0));
        if result != OpType::Ok || !expects_response {
            return None;
        }
        let is_misreported = |attempt: &Attempt<'_>| {
            let offsets = offset.zip(attempt.offset());
            !is_loss && offsets.is_some_and(|(reported, actual)| reported != actual)
        };
        match attempts
            .iter()
            .rfind(|attempt| attempt.request.is_acknowledged())
        {
            None => Some(unearned_success(attempts)),
            Some(last) if self.rival(last).is_some() => self.reuse(last),
            Some(last) => is_misreported(last).then_some(CauseKind::MisreportedOffset),
        }
    }

    /// Returns what the client did wrong with a record that is missing from a topic that changed. Sequence
    /// numbers start again in a recreated topic, so another record with the same one is no proof of their
    /// reuse. The read that lacks this record must also have the other one at the acknowledged offset.
    fn changed_topic_loss(&self, violation: &Finding, id: RecordId<'_>) -> Option<CauseKind> {
        let attempts = self.attempts(id);
        let Some(last) = attempts
            .iter()
            .rfind(|attempt| attempt.request.is_acknowledged())
        else {
            return Some(unearned_success(attempts));
        };
        let read = self.topic_reads.get(violation.ops.last()?)?;
        let offset = last.offset()?;
        let is_in_its_place = |rival: &&Attempt<'_>| read.records.contains(&(offset, rival.value));
        if !self.earlier_uses(last).iter().any(is_in_its_place) {
            return None;
        }
        self.reuse(last)
    }

    /// Names the reuse of the attempt's sequence number, unless the brokers reused its producer id.
    fn reuse(&self, attempt: &Attempt<'_>) -> Option<CauseKind> {
        let producer = attempt.request.fields.producer?;
        if self.reissued.contains(&producer) {
            return None;
        }
        Some(CauseKind::ReusedSequence)
    }

    /// Returns a cause if the client sent `later` first. A request without a response may have been
    /// delayed instead. The proxy misses attempts on broken connections, so it cannot tell a retry.
    fn reordering(&self, earlier: RecordId<'_>, later: RecordId<'_>) -> Option<CauseKind> {
        let earlier = self.attempts(earlier);
        let later = self.attempts(later);
        let appended = |attempts: &[Attempt<'_>]| {
            let attempt = attempts
                .iter()
                .find(|attempt| attempt.request.is_accepted())?;
            Some(attempt.position())
        };
        let is_overtaken = later.last()?.position() < earlier.first()?.position()
            || later.first()?.position() < appended(earlier)?;
        is_overtaken.then_some(CauseKind::SentOutOfOrder)
    }
}
