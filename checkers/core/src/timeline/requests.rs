//! The requests that the proxy saw, each with the process that sent it and what that process learned.

use std::collections::BTreeMap;
use std::ops::{Deref, RangeInclusive};

use super::instances::{InstanceProcessId, Instances};
use crate::history::request_log::{Api, Request, RequestLog};
use crate::history::{History, Outcome};

/// The request log of a run, indexed. It dereferences to the requests, in the order in which they were sent.
///
/// Three words say how far a request got. A fault can make each of them differ from the others.
///
/// | A request is | if | Ask |
/// |---|---|---|
/// | *accepted* | the broker responded with success, whether or not that response reached the client | [`Request::is_accepted`] |
/// | *acknowledged* | the client received a success as the response to this very request | [`Request::is_acknowledged`] |
/// | *confirmed* | it is acknowledged, or a later batch of the same idempotent producer is | [`SentRequest::confirmed_ns`] |
///
/// The checks of applications ask what was confirmed, because an application may trust its library. The
/// checks of libraries ask what was acknowledged, because a library can be wrong to conclude more.
#[derive(Debug, Clone, Default)]
pub struct Requests {
    all: Vec<SentRequest>,
    is_recorded: bool,
    has_gaps: bool,
}

/// An entry of the request log, with what the rest of the history adds. It dereferences to the entry.
#[derive(Debug, Clone)]
pub struct SentRequest {
    /// Its position in [`Requests`].
    pub position: usize,
    /// The process that sent it.
    pub process: InstanceProcessId,
    /// When its sender could conclude that it had succeeded, from its own acknowledgment or from that of a
    /// later batch.
    pub confirmed_ns: Option<u64>,
    entry: Request,
}

impl Requests {
    pub(super) fn new(history: &History, instances: &Instances) -> Self {
        let Some(log) = RequestLog::read(history.ops()) else {
            return Self::default();
        };
        let names = history.header().map_or(&[][..], |header| &header.instances);
        let only_instance = instances.only_instance();
        let sender = |request: &Request| {
            // Without network namespaces, the proxy cannot tell instances apart.
            let is_named = names.contains(&request.client);
            let instance = if is_named {
                &request.client
            } else {
                only_instance?
            };
            Some(instances.sender(instance, request.sent_ns)?.id)
        };
        let confirmations_ns = confirmations_ns(&log.requests);
        let entries = log.requests.into_iter().zip(confirmations_ns);
        let all = entries
            .enumerate()
            .map(|(position, (entry, confirmed_ns))| SentRequest {
                position,
                process: sender(&entry).unwrap_or(InstanceProcessId::UNKNOWN),
                confirmed_ns,
                entry,
            });
        Self {
            all: all.collect(),
            is_recorded: true,
            has_gaps: log.has_gaps,
        }
    }

    /// Returns whether the run has a request log. If not, its clients may still have sent requests.
    pub fn is_recorded(&self) -> bool {
        self.is_recorded
    }

    /// Returns whether there is a request log without gaps. Only then does an absence prove anything.
    pub fn is_complete(&self) -> bool {
        self.is_recorded && !self.has_gaps
    }

    /// Returns the requests that were sent before `time_ns`.
    pub fn sent_before(&self, time_ns: u64) -> &[SentRequest] {
        let count = self.partition_point(|request| request.sent_ns < time_ns);
        &self.all[..count]
    }

    /// Returns the requests that were sent at `time_ns` or later.
    pub fn sent_since(&self, time_ns: u64) -> &[SentRequest] {
        &self.all[self.sent_before(time_ns).len()..]
    }

    /// Returns whether the proxy saw any request of `client` under that name.
    pub fn has_client(&self, client: &str) -> bool {
        self.iter().any(|request| request.client == client)
    }

    /// Iterates over the requests that `client` may have sent. Those are all if the proxy could not tell
    /// its requests apart, or if it is `None`.
    pub fn possibly_from(&self, client: Option<&str>) -> impl Iterator<Item = &SentRequest> {
        let client = client.filter(|name| self.has_client(name));
        self.iter()
            .filter(move |request| client.is_none_or(|name| request.client == name))
    }

    /// Iterates over the requests of `process`.
    pub fn of_process(
        &self,
        process: InstanceProcessId,
    ) -> impl DoubleEndedIterator<Item = &SentRequest> {
        self.iter()
            .filter(move |request| request.process == process)
    }

    /// Returns the first JoinGroup request of `process` that was in flight during `period_ns`.
    pub fn first_join(
        &self,
        process: InstanceProcessId,
        period_ns: &RangeInclusive<u64>,
    ) -> Option<&SentRequest> {
        self.of_process(process)
            .find(|request| request.api == Api::JoinGroup && request.overlaps(period_ns))
    }

    /// Returns the EndTxn request of the transaction of `request`. `None` if that transaction was left to
    /// its timeout or to a successor.
    pub fn transaction_end(&self, request: &SentRequest) -> Option<&SentRequest> {
        let mut later = self.sent_since(request.sent_ns).iter();
        later.find(|other| other.has_producer_of(request) && other.ends_transaction())
    }
}

impl Deref for Requests {
    type Target = [SentRequest];

    fn deref(&self) -> &[SentRequest] {
        &self.all
    }
}

impl SentRequest {
    /// Returns whether its sender could conclude that it had succeeded. See [`Self::confirmed_ns`].
    pub fn is_confirmed(&self) -> bool {
        self.confirmed_ns.is_some()
    }

    /// Returns whether the same producer sent `other`. Its epoch can change with every transaction (KIP-890).
    pub fn has_producer_of(&self, other: &Self) -> bool {
        let id = |request: &Self| request.fields.producer.map(|(id, _)| id);
        self.process == other.process && id(self) == id(other)
    }
}

impl Deref for SentRequest {
    type Target = Request;

    fn deref(&self) -> &Request {
        &self.entry
    }
}

/// Returns the [`SentRequest::confirmed_ns`] of each of `requests`.
///
/// A broker accepts the batches of an idempotent producer only in sequence (KIP-98), so the acknowledgment of
/// a later batch also confirms an earlier one that may have been stored. librdkafka then does not repeat it.
fn confirmations_ns(requests: &[Request]) -> Vec<Option<u64>> {
    let acknowledged_ns = |request: &Request| request.is_acknowledged().then_some(request.ended_ns);
    let mut times_ns = Vec::from_iter(requests.iter().map(acknowledged_ns));
    // By partition and producer, the acknowledged batches that were sent later. The earliest is last.
    let mut acknowledged: BTreeMap<_, Vec<&Request>> = BTreeMap::new();
    for (send, time_ns) in requests.iter().zip(&mut times_ns).rev() {
        let (Some(partition), Some(producer)) = (send.produced(), send.fields.producer) else {
            continue;
        };
        let later = acknowledged.entry((partition, producer)).or_default();
        if send.is_acknowledged() {
            later.push(send);
        } else if send.outcome() != Outcome::Fail {
            let mut later = later.iter();
            let next = later.rfind(|batch| batch.fields.sequence > send.fields.sequence);
            *time_ns = next.map(|batch| batch.ended_ns);
        }
    }
    times_ns
}
