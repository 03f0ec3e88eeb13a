//! Finds the requests that concern each input of an application.
//!
//! The timeline knows who sent a request and how it ended, but nothing about inputs. This module joins its
//! [`Requests`] with the final read of the input topic, which says which input is at each offset.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::history::events::topic_of;
use plimsoll_checkers_core::history::request_log::{Api, Request, RequestLog};
use plimsoll_checkers_core::history::{HistoryError, Outcome};
use plimsoll_checkers_core::timeline::{
    InstanceProcess, InstanceProcessId, Instances, Requests, SentRequest,
};

use crate::{Facts, Input, Observed};

/// The requests with which an application writes outputs and records its progress.
const WRITES: [Api; 4] = [
    Api::Produce,
    Api::OffsetCommit,
    Api::TxnOffsetCommit,
    Api::EndTxn,
];

/// A commit that may have taken effect.
#[derive(Debug)]
struct Commit<'h> {
    request: &'h SentRequest,
    /// The highest offset of the partition in this commit or an earlier one.
    highest: i64,
}

/// The fetches, sends and commits of each input. Every list is in the order in which they were sent.
#[derive(Debug)]
pub(super) struct InputRequests<'h> {
    /// All requests of the run.
    pub all: &'h Requests,
    /// The processes that sent them.
    pub instances: &'h Instances,
    /// By input id, the fetches that returned the input.
    fetches: BTreeMap<i64, Vec<&'h SentRequest>>,
    /// By input id, the attempts to send an output of it.
    sends: BTreeMap<i64, Vec<&'h SentRequest>>,
    /// By input id, the attempts to [hand it to another topic](Facts::can_take_inputs) that ask for a response.
    handovers: BTreeMap<i64, Vec<&'h SentRequest>>,
    /// By partition.
    commits: BTreeMap<&'h str, Vec<Commit<'h>>>,
    /// The inputs that were written to a topic from which a later stage of the application reads.
    pub forwarded: BTreeSet<i64>,
}

impl<'h> InputRequests<'h> {
    /// Returns `None` unless the history has every request that matters, and the process that sent it.
    pub fn read(facts: &Facts<'h>) -> Result<Option<Self>, HistoryError> {
        let all = &facts.timeline.requests;
        if all.is_recorded() && !all.is_complete() {
            // If a malformed event is the reason for the gap, this names its line.
            Observed::<RequestLog>::all(facts.history)?;
        }
        if !shows_progress(all) {
            return Ok(None);
        }
        let mut requests = Self {
            all,
            instances: &facts.timeline.instances,
            fetches: BTreeMap::new(),
            sends: BTreeMap::new(),
            handovers: BTreeMap::new(),
            commits: BTreeMap::new(),
            forwarded: BTreeSet::new(),
        };
        requests.index_fetches(facts);
        requests.index_sends(facts);
        requests.index_commits();
        // A consumer with another address bypasses the proxy.
        let is_complete = !facts.is_consumed() || !requests.fetches.is_empty();
        Ok(is_complete.then_some(requests))
    }

    fn index_fetches(&mut self, facts: &Facts<'_>) {
        for request in self.all.iter() {
            for id in fetched_ids(facts, request) {
                self.fetches.entry(id).or_default().push(request);
            }
        }
    }

    fn index_sends(&mut self, facts: &Facts<'_>) {
        let fetched = self.all.iter().filter_map(|request| request.fetched());
        let consumed_topics = BTreeSet::from_iter(fetched.map(topic_of));
        for request in self.all.iter() {
            let Some(partition) = request.produced() else {
                continue;
            };
            let ids = &request.fields.values;
            if facts.output_acks(request).is_some() {
                for id in ids.iter().flat_map(|id| facts.join().parts(*id)) {
                    self.sends.entry(id).or_default().push(request);
                }
                continue;
            }
            let topic = topic_of(partition);
            if request.is_confirmed() && consumed_topics.contains(topic) {
                self.forwarded.extend(ids);
            }
            if request.fields.acks != Some(0) && facts.can_take_inputs(topic) {
                for id in ids {
                    self.handovers.entry(*id).or_default().push(request);
                }
            }
        }
    }

    fn index_commits(&mut self) {
        for request in self.all.iter() {
            let Some((partition, offset)) = request.commit() else {
                continue;
            };
            let is_aborted = request.api == Api::TxnOffsetCommit
                && self
                    .all
                    .transaction_end(request)
                    .is_none_or(|end| end.is_abort());
            if request.outcome() == Outcome::Fail || is_aborted {
                continue;
            }
            let commits = self.commits.entry(partition).or_default();
            let highest = commits
                .last()
                .map_or(offset, |last| last.highest.max(offset));
            commits.push(Commit { request, highest });
        }
    }

    /// Returns the process that sent `request`.
    pub fn sender(&self, request: &SentRequest) -> &'h InstanceProcess {
        self.instances.process(request.process)
    }

    /// Returns the fetches that returned the input `id`.
    pub fn fetches(&self, id: i64) -> Vec<&'h SentRequest> {
        self.fetches.get(&id).cloned().unwrap_or_default()
    }

    /// Returns the attempts to write an output of the input `id` to the output topic.
    pub fn sends(&self, id: i64) -> Vec<&'h SentRequest> {
        self.sends.get(&id).cloned().unwrap_or_default()
    }

    /// Returns the attempts to write the input `id` to another topic, such as one for dead letters.
    pub fn handovers(&self, id: i64) -> &[&'h SentRequest] {
        self.handovers.get(&id).map_or(&[], Vec::as_slice)
    }

    /// Returns the [handovers](Self::handovers) of `id`, if they all failed and it had no other send. They
    /// then stand for its output.
    pub fn failed_handovers(&self, id: i64) -> &[&'h SentRequest] {
        let handovers = self.handovers(id);
        if self.sends.contains_key(&id) || handovers.iter().any(|send| send.is_confirmed()) {
            return &[];
        }
        handovers
    }

    /// Returns the `acks` of each attempt to write an output of `id` that the application took for a success.
    pub fn trusted_acks(&self, id: i64) -> Vec<i16> {
        self.sends(id)
            .into_iter()
            .filter(|send| send.fields.acks == Some(0) || send.is_confirmed())
            .filter_map(|send| send.fields.acks)
            .collect()
    }

    /// Returns whether an output of `id` was acknowledged under the sequence number of an earlier batch
    /// without it. The broker takes such a batch for a retry, and does not append it.
    pub fn has_reused_sequence(&self, id: i64) -> bool {
        let is_taken = |send: &SentRequest| {
            let mut earlier = self.all.sent_before(send.sent_ns).iter();
            earlier.any(|other| {
                other.produced() == send.produced()
                    && other.fields.producer == send.fields.producer
                    && other.fields.sequence == send.fields.sequence
                    && other.outcome() != Outcome::Fail
                    && !other.fields.values.contains(&id)
            })
        };
        let mut sends = self.sends(id).into_iter();
        sends.any(|send| send.fields.producer.is_some() && send.is_acknowledged() && is_taken(send))
    }

    /// Returns the first commit that names the offset of `input` itself, after it was fetched.
    pub fn commit_at(&self, input: &Input<'_>) -> Option<&'h SentRequest> {
        let offset = input.offset?;
        let later = self
            .all
            .sent_since(self.fetches(input.id).first()?.ended_ns);
        let mut requests = later.iter();
        requests.find(|request| request.committed(input.partition) == Some(offset))
    }

    /// Returns the first commit that moved the group past `input`.
    pub fn commit_past(&self, input: &Input<'_>) -> Option<&'h SentRequest> {
        let commits = self.commits.get(input.partition)?;
        let offset = input.offset?;
        let first = commits.partition_point(|commit| commit.highest <= offset);
        let last_fetch_ns = self
            .fetches(input.id)
            .last()
            .map_or(0, |fetch| fetch.sent_ns);
        let mut later = commits[first..].iter().map(|commit| commit.request);
        later.find(|commit| {
            // Another delivery shows that a commit without a response had no effect.
            let has_effect = commit.outcome() == Outcome::Ok || last_fetch_ns < commit.sent_ns;
            has_effect && commit.committed(input.partition) > Some(offset)
        })
    }
}

/// Returns whether `requests` show the work of the application, and which of its processes did it.
fn shows_progress(requests: &Requests) -> bool {
    let mut relevant = requests
        .iter()
        .filter(|request| is_relevant(request))
        .peekable();
    relevant.peek().is_some()
        && relevant.all(|request| request.process != InstanceProcessId::UNKNOWN)
        && !requests.iter().any(|request| hides_progress(request))
}

/// Returns whether the rules would have needed the contents of a request that could not be decoded.
fn hides_progress(request: &Request) -> bool {
    request.is_unreadable && (request.api == Api::Fetch || WRITES.contains(&request.api))
}

fn is_relevant(request: &Request) -> bool {
    request.fetched().is_some()
        || WRITES.contains(&request.api)
        || request.api.is_membership()
        || request.api == Api::ListOffsets
}

/// Returns the ids of the inputs that `request` returned, if it is a fetch.
pub(super) fn fetched_ids(facts: &Facts<'_>, request: &Request) -> Vec<i64> {
    let (Some(partition), Some(offsets)) = (request.fetched(), request.fetched_offsets()) else {
        return Vec::new();
    };
    facts
        .input_log
        .records_from(partition, offsets.start)
        .iter()
        .take_while(|record| record.offset < offsets.end)
        .map(|record| record.id)
        .collect()
}
