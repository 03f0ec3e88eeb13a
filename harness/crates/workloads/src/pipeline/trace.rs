//! Records the requests that the proxy saw, with the ids of their inputs in place of payloads.

use std::sync::mpsc::Receiver;
use std::time::Instant;

use bytes::Bytes;
use plimsoll_checkers::history::events::topic_of;
use plimsoll_checkers::history::trace::{Call, Exchange, Reply, Trace};
use plimsoll_checkers::history::{Observation, Outcome};

use super::pacing::{ITEMS_PER_ENTRY, POLL_INTERVAL};
use super::{PipelineContext, Record};
use crate::clients::kafka::batch::read_entries;
use crate::clients::records::LogEntry;

/// A request of an instance that has ended. The fields are those of an [`Exchange`].
#[derive(Debug)]
pub struct SeenRequest {
    /// The name of the instance's network namespace.
    pub client: String,
    /// The name of the broker.
    pub broker: String,
    /// When the request reached the proxy.
    pub sent: Instant,
    /// When the response left it, or the connection was closed.
    pub ended: Instant,
    /// The request. A Produce request has no ids yet.
    pub call: Call,
    /// The record batches of a Produce request.
    pub records: Bytes,
    /// What the instance was told.
    pub reply: Reply,
    /// Whether the broker applied it.
    pub outcome: Outcome,
}

/// The requests of all instances.
pub type SeenRequests = Receiver<SeenRequest>;

pub(super) fn spawn(cx: &PipelineContext) {
    if cx.requests.is_some() {
        cx.repeat(POLL_INTERVAL, async |cx| record(cx));
    }
}

/// Records the requests that have ended since the last call.
pub(super) fn record(cx: &PipelineContext) {
    let seen = cx.requests.iter().flat_map(|it| it.try_iter());
    let exchanges = Vec::from_iter(seen.map(|it| exchange(cx, it)));
    for exchange in &exchanges {
        if let Call::Fetch { partition, end, .. } = &exchange.call {
            let fetched = &mut cx.observed.borrow_mut().fetched;
            let highest = fetched.entry(partition.clone()).or_default();
            *highest = (*highest).max(*end);
        }
    }
    for exchanges in exchanges.chunks(ITEMS_PER_ENTRY).map(Vec::from) {
        cx.tasks.record(Trace { exchanges }.to_op());
    }
}

fn exchange(cx: &PipelineContext, mut seen: SeenRequest) -> Exchange {
    if let Call::Produce { partition, ids, .. } = &mut seen.call {
        match input_ids(cx, topic_of(partition), &seen.records) {
            Some(found) => *ids = found,
            None => seen.call = Call::Unreadable,
        }
    }
    Exchange {
        instance: seen.client,
        sent_ns: cx.tasks.time_ns(seen.sent),
        ended_ns: cx.tasks.time_ns(seen.ended),
        call: seen.call,
        reply: seen.reply,
        outcome: seen.outcome,
    }
}

/// Returns the inputs that some batches for `topic` stand for, unless they cannot be read.
fn input_ids(cx: &PipelineContext, topic: &str, batches: &Bytes) -> Option<Vec<i64>> {
    let is_output = cx.output.as_ref().is_some_and(|it| it.name == topic);
    let ids = |record: &Record| match is_output {
        true => cx.subject.output_ids(record),
        false => cx.subject.diverted_ids(record),
    };
    let entries = read_entries(batches, i64::MIN).ok()?.entries;
    let found = entries.iter().flat_map(|(_, entry)| match entry {
        LogEntry::Record { record, .. } => ids(record),
        LogEntry::Marker { .. } => Vec::new(),
    });
    Some(found.collect())
}
