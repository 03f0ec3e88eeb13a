//! Numbers the clients' records, and records one `send` for each.
//!
//! A send stays open across its retries, until it is acknowledged or the run ends. Its process and its
//! value are the record's number.

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use plimsoll_checkers::history::events::TopicDeleted;
use plimsoll_checkers::history::request_log::{Api, Request, Response};
use plimsoll_checkers::history::{
    Attempt, Observation, Op, OpType, Outcome, Process, SendMop, Value, error_code,
};
use plimsoll_kafka_client::messages::TopicPartition;
use plimsoll_proxy::request_log::fingerprint::{Batch, Fingerprint};
use plimsoll_proxy::request_log::{Records, RequestEvent, RequestPart, Stage};

use super::removal::Written;

/// Lower process numbers are for the final read.
const FIRST_PROCESS: u64 = 1;
const NO_RESPONSE: &str = "no response reached the client";
const UNCLEAN_ELECTIONS: &str = "unclean.leader.election.enable";

struct Record {
    partition: TopicPartition,
    /// The fingerprint of the acknowledged attempt, or of the first attempt if none was
    /// acknowledged.
    fingerprint: Fingerprint,
    is_idempotent: bool,
    acks: i16,
    attempts: Vec<Attempt>,
    /// The fingerprint of each attempt.
    sent: Vec<Fingerprint>,
    /// Whether it was acknowledged, or sent with `acks=0`.
    is_done: bool,
    offset: Option<i64>,
}

impl Record {
    fn op(&self, number: i64, kind: OpType) -> Op {
        let is_completion = kind != OpType::Invoke;
        let send = SendMop {
            key: self.partition.key(),
            offset: if is_completion { self.offset } else { None },
            value: number,
        };
        let process = Process::Client(FIRST_PROCESS + number.unsigned_abs());
        let mut op = Op::new(process, kind, "send", Value::Send(vec![send]));
        (op.client, op.acks) = (Some("producer".to_owned()), Some(self.acks));
        let mut attempts = self.attempts.iter();
        if let Some(last) = attempts
            .find(|attempt| attempt.outcome == Outcome::Ok)
            .or(self.attempts.last())
        {
            op.node = Some(last.node.clone());
            if is_completion {
                op.error.clone_from(&last.error);
            }
        }
        op.attempts = (is_completion && self.attempts.len() > 1).then(|| self.attempts.clone());
        op
    }

    /// Returns the copies that the brokers can have appended at offsets that no client learned.
    fn unplaced_copies(&self) -> Vec<Fingerprint> {
        let attempts = self.attempts.iter().zip(&self.sent);
        let appended = attempts.filter(|(attempt, _)| attempt.outcome != Outcome::Fail);
        let mut copies = Vec::from_iter(appended.map(|(_, copy)| *copy));
        let acknowledged = copies.iter().position(|copy| *copy == self.fingerprint);
        if let (Some(index), Some(_)) = (acknowledged, self.offset) {
            copies.remove(index);
        }
        copies
    }
}

/// A record in a request that has no response yet.
struct InFlight {
    number: i64,
    attempt: usize,
    index_in_batch: i64,
}

/// The weakest settings among the recorded sends.
pub struct ProducerSettings {
    /// The `acks` of the sends that can be acknowledged, or else 0.
    pub acks: i16,
    /// Whether every record had a sequence number.
    pub is_idempotent: bool,
    /// The most retries of one record.
    pub retries: usize,
}

/// The records that clients have sent. It outlives a run, so that a later one can check them again.
#[derive(Default)]
pub struct Ledger {
    records: BTreeMap<i64, Record>,
    pub(super) last_number: i64,
    requests: HashMap<u64, Vec<InFlight>>,
    /// The numbers of the records that a client may still retry. A matching copy counts as a retry,
    /// and not as a new record. A record without a sequence number is listed only if its last
    /// attempt failed, because two distinct records can have identical contents.
    retriable: HashMap<(TopicPartition, u64, i16), VecDeque<i64>>,
    /// The last topic that a client deleted after writing to it.
    pub(super) deleted: Option<String>,
    pub(super) has_undecodable: bool,
    /// The topics whose unclean elections a client has switched. `None` stands for all of them.
    election_switches: BTreeSet<Option<String>>,
}

impl Ledger {
    /// Returns whether `event` is a write, or changes what a check expects of a topic.
    pub fn is_affected_by(event: &RequestEvent) -> bool {
        let mut requests = event.parts.iter().map(|part| &part.request);
        requests.any(|request| {
            request.api == Api::Produce
                || switches_elections(request)
                || deleted_topic(request).is_some()
        })
    }

    /// Returns the operations that follow from `event`, which was seen at `now_ns`.
    pub fn observe(&mut self, event: &RequestEvent, now_ns: u64) -> Vec<Op> {
        let mut ops = Vec::new();
        for request in event.parts.iter().map(|part| &part.request) {
            self.has_undecodable |= request.api == Api::Produce && request.is_unreadable;
            if switches_elections(request) {
                self.election_switches.insert(request.partition.clone());
            }
            if let Some(topic) = deleted_topic(request) {
                self.forget_topic(topic);
                let topic = topic.to_owned();
                ops.push(TopicDeleted { topic }.to_op());
            }
        }
        match event.stage {
            Stage::Sent => self.begin_request(event, now_ns, &mut ops),
            Stage::Ended => self.end_request(event, &mut ops),
        }
        ops
    }

    fn begin_request(&mut self, event: &RequestEvent, now_ns: u64, ops: &mut Vec<Op>) {
        for (request, batch) in event.parts.iter().filter_map(produced) {
            let attempt = Attempt {
                node: request.node.clone(),
                outcome: Outcome::Info,
                error: Some(NO_RESPONSE.to_owned()),
                time: now_ns,
            };
            let sent = self.send(batch, request.fields.acks.unwrap_or(-1), &attempt, ops);
            self.requests.entry(event.id).or_default().extend(sent);
        }
    }

    fn end_request(&mut self, event: &RequestEvent, ops: &mut Vec<Op>) {
        let mut received = BTreeMap::new();
        for (request, batch) in event.parts.iter().filter_map(produced) {
            received.extend(
                request
                    .received
                    .as_ref()
                    .map(|response| (&batch.partition, response)),
            );
        }
        for sent in self.requests.remove(&event.id).unwrap_or_default() {
            ops.extend(self.complete(&sent, &received));
        }
    }

    /// Forgets the records of a deleted topic. A later retry of one of them is a new record.
    fn forget_topic(&mut self, topic: &str) {
        let count = self.records.len();
        self.records
            .retain(|_, record| record.partition.topic != topic);
        self.retriable
            .retain(|(partition, ..), _| partition.topic != topic);
        if self.records.len() < count {
            self.deleted = Some(topic.to_owned());
        }
    }

    fn send(
        &mut self,
        batch: &Batch,
        acks: i16,
        attempt: &Attempt,
        ops: &mut Vec<Op>,
    ) -> Vec<InFlight> {
        let send = |(fingerprint, index_in_batch): (&Fingerprint, i64)| {
            let number = self.number(batch, *fingerprint, acks);
            let record = self.records.entry(number).or_insert_with(|| Record {
                partition: batch.partition.clone(),
                fingerprint: *fingerprint,
                is_idempotent: batch.is_idempotent,
                acks,
                attempts: Vec::with_capacity(1),
                sent: Vec::with_capacity(1),
                is_done: false,
                offset: None,
            });
            record.attempts.push(attempt.clone());
            record.sent.push(*fingerprint);
            let attempt = record.attempts.len() - 1;
            ops.extend((attempt == 0).then(|| record.op(number, OpType::Invoke)));
            InFlight {
                number,
                attempt,
                index_in_batch,
            }
        };
        batch.records.iter().zip(0..).map(send).collect()
    }

    /// Returns the number of the record that this copy retries, or else a new one.
    fn number(&mut self, batch: &Batch, fingerprint: Fingerprint, acks: i16) -> i64 {
        let identity = (batch.partition.clone(), fingerprint.contents, acks);
        let retried = self
            .retriable
            .get_mut(&identity)
            .and_then(VecDeque::pop_front);
        self.last_number += i64::from(retried.is_none());
        let number = retried.unwrap_or(self.last_number);
        if batch.is_idempotent {
            self.retriable.insert(identity, [number].into());
        }
        number
    }

    fn complete(
        &mut self,
        sent: &InFlight,
        received: &BTreeMap<&TopicPartition, &Response>,
    ) -> Option<Op> {
        let record = self.records.get_mut(&sent.number)?;
        let attempt = record.attempts.get_mut(sent.attempt)?;
        let response = received.get(&record.partition);
        // With acks=0 there is no response, and the client considers the record written as soon as
        // it is sent.
        let unconfirmed = (record.acks == 0).then_some(0);
        let code = response
            .map(|response| response.error.unwrap_or(0))
            .or(unconfirmed);
        if let Some(code) = code {
            attempt.outcome = error_code::produce_outcome(code, record.acks);
            attempt.error = (code != 0).then(|| error_code::name(code));
        }
        if code == Some(0) && !record.is_done {
            record.is_done = true;
            record.fingerprint = record.sent[sent.attempt];
            let base = response.and_then(|response| response.fields.offset);
            record.offset = base.and_then(|base| base.checked_add(sent.index_in_batch));
            return Some(record.op(sent.number, OpType::Ok));
        }
        if !record.is_idempotent {
            let identity = (
                record.partition.clone(),
                record.fingerprint.contents,
                record.acks,
            );
            self.retriable
                .entry(identity)
                .or_default()
                .push_back(sent.number);
        }
        None
    }

    /// Returns the entries with which a run takes over the records of earlier ones.
    pub fn begin_run(&self) -> Vec<Op> {
        let records = self.records.iter();
        let invoked = records
            .clone()
            .map(|(number, record)| record.op(*number, OpType::Invoke));
        let done = records
            .filter(|(_, record)| record.is_done)
            .map(|(number, record)| Op {
                // The broker that acknowledged the record in the earlier run may no longer be the
                // leader.
                node: None,
                ..record.op(*number, OpType::Ok)
            });
        invoked.chain(done).collect()
    }

    /// Returns the completions of the sends that are still open.
    pub fn end_run(&self) -> Vec<Op> {
        let open = self.records.iter().filter(|(_, record)| !record.is_done);
        let complete = |(number, record): (&i64, &Record)| match record.unplaced_copies().len() {
            0 => record.op(*number, OpType::Fail),
            _ => record.op(*number, OpType::Info),
        };
        open.map(complete).collect()
    }

    /// Leaves the record with this `number` out of later runs.
    pub fn forget(&mut self, number: i64) {
        self.records.remove(&number);
    }

    /// Returns whether a client switched unclean elections for a topic that `is_checked`, so that the
    /// final setting was not always in force.
    pub fn has_switched_elections(&self, is_checked: &dyn Fn(&str) -> bool) -> bool {
        let mut topics = self.election_switches.iter();
        topics.any(|topic| topic.as_deref().is_none_or(is_checked))
    }

    /// Returns the weakest settings of the sends to a topic that `is_checked`, unless there were none.
    pub fn producer_settings(&self, is_checked: &dyn Fn(&str) -> bool) -> Option<ProducerSettings> {
        let records = || {
            self.records
                .values()
                .filter(|record| is_checked(&record.partition.topic))
        };
        Some(ProducerSettings {
            acks: records()
                .map(|record| record.acks)
                .filter(|acks| *acks != 0)
                .max()
                .unwrap_or(0),
            is_idempotent: records().all(|record| record.is_idempotent),
            retries: records().map(|record| record.attempts.len() - 1).max()?,
        })
    }

    /// Returns whether each record that was sent to `partition` with `acks=0` is in one of the `logs`.
    pub(super) fn has_arrived(
        &self,
        partition: &TopicPartition,
        logs: &[&[(i64, Fingerprint)]],
    ) -> bool {
        self.records.values().all(|record| record.acks != 0)
            || (self.written(partition, logs).iter()).all(|write| write.offset.is_some())
    }

    /// Returns whether any record of `partition` was acknowledged or was sent with `acks=0`.
    pub(super) fn expects_records(&self, partition: &TopicPartition) -> bool {
        self.records
            .values()
            .any(|record| record.is_done && record.partition == *partition)
    }

    pub(super) fn partitions(&self) -> BTreeSet<TopicPartition> {
        let partitions = BTreeSet::from_iter(self.records.values().map(|record| &record.partition));
        partitions.into_iter().cloned().collect()
    }

    /// Returns the copies that were acknowledged or are in one of the `logs`, and the records with
    /// `acks=0` that are in none.
    pub(super) fn written(
        &self,
        partition: &TopicPartition,
        logs: &[&[(i64, Fingerprint)]],
    ) -> Vec<Written> {
        let mut written = Vec::new();
        for log in logs {
            let fingerprints: HashMap<_, _> = log.iter().copied().collect();
            let known = self.identify(partition, log).into_iter();
            written.extend(known.map(|(offset, number)| Written {
                number,
                offset: Some(offset),
                fingerprint: fingerprints[&offset],
                is_replicated: self.records[&number].acks < 0,
            }));
        }
        let found = BTreeSet::from_iter(written.iter().map(|write| write.number));
        let done = self.records.iter().filter(|(number, record)| {
            record.is_done
                && record.partition == *partition
                && (record.offset.is_some() || !found.contains(number))
        });
        written.extend(done.map(|(number, record)| Written {
            number: *number,
            offset: record.offset,
            fingerprint: record.fingerprint,
            is_replicated: record.acks < 0,
        }));
        written
    }

    /// Returns the offset and number of each record of `log` that is in the ledger.
    pub(super) fn identify(
        &self,
        partition: &TopicPartition,
        log: &[(i64, Fingerprint)],
    ) -> Vec<(i64, i64)> {
        let mut acknowledged = HashMap::new();
        // The attempts whose offset no client learned, by fingerprint. They are sorted so that the
        // first copy of every record is matched before the second copy of any record.
        let mut unplaced: HashMap<Fingerprint, BTreeSet<(usize, i64)>> = HashMap::new();
        // A sequence number makes a fingerprint unique, so even a copy that nobody sent is recognized.
        let mut unique = HashMap::new();
        for (number, record) in self
            .records
            .iter()
            .filter(|(_, record)| record.partition == *partition)
        {
            acknowledged.extend(
                record
                    .offset
                    .map(|offset| ((offset, record.fingerprint), *number)),
            );
            if record.is_idempotent && record.is_done {
                unique.insert(record.fingerprint, *number);
            }
            let first = usize::from(record.offset.is_some());
            for (fingerprint, copy) in record.unplaced_copies().into_iter().zip(first..) {
                unplaced
                    .entry(fingerprint)
                    .or_default()
                    .insert((copy, *number));
            }
        }
        let mut identified = Vec::new();
        for &(offset, fingerprint) in log {
            let known = acknowledged
                .get(&(offset, fingerprint))
                .or(unique.get(&fingerprint));
            if let Some(number) = known {
                identified.push((offset, *number));
            } else if let Some((_, number)) =
                unplaced.get_mut(&fingerprint).and_then(BTreeSet::pop_first)
            {
                identified.push((offset, number));
            }
        }
        identified
    }
}

/// Returns the entry and the records of `part`, if it is one of a Produce request.
fn produced(part: &RequestPart) -> Option<(&Request, &Batch)> {
    match &part.records {
        Records::Hashed(batch) => Some((&part.request, batch)),
        Records::None | Records::Encoded(_) => None,
    }
}

fn switches_elections(request: &Request) -> bool {
    request
        .fields
        .settings
        .iter()
        .any(|name| name == UNCLEAN_ELECTIONS)
}

/// Returns the topic that `request` deleted, if the cluster acknowledged the deletion. Only the
/// monitor can tell whether an unacknowledged deletion took effect.
fn deleted_topic(request: &Request) -> Option<&str> {
    if request.api != Api::DeleteTopics || !request.is_acknowledged() {
        return None;
    }
    request.partition.as_deref()
}
