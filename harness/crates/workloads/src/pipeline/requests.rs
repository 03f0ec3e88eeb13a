//! Records an application's request log, with the ids of its inputs in place of payloads.

use bytes::Bytes;
use plimsoll_checkers::history::events::topic_of;
use plimsoll_kafka_client::codec::read_entries;
use plimsoll_kafka_client::messages::records::LogEntry;
use plimsoll_proxy::request_log::{Records, RequestPart, Stage};

use super::pacing::POLL_INTERVAL;
use super::{PipelineContext, Record, other_topics};

pub(super) fn spawn(cx: &PipelineContext) {
    if cx.requests.is_some() {
        cx.repeat(POLL_INTERVAL, async |cx| record(cx));
    }
}

/// Records the requests that have ended since the last call.
pub(super) fn record(cx: &PipelineContext) {
    let mut buffer = cx.request_buffer.borrow_mut();
    while let Some(mut event) = cx.next_request_event() {
        if event.stage == Stage::Ended {
            for part in &mut event.parts {
                note_fetch(cx, part);
                note_timeouts(cx, part);
                identify_records(cx, part);
                note_attempt(cx, part);
                cx.observed
                    .borrow_mut()
                    .missing_topic
                    .observe_request(&part.request);
            }
        }
        cx.observed.borrow_mut().writes.observe(&event);
        let sent_ns = cx.tasks.time_ns(event.sent);
        buffer.push(event, sent_ns);
    }
    for op in buffer.take_ended() {
        cx.tasks.record(op);
    }
}

/// Notes how far an instance has fetched.
fn note_fetch(cx: &PipelineContext, part: &RequestPart) {
    let request = &part.request;
    if let (Some(partition), Some(offsets)) = (&request.partition, request.fetched_offsets()) {
        let fetched = &mut cx.observed.borrow_mut().fetched;
        let highest = fetched.entry(partition.clone()).or_default();
        *highest = offsets.end.max(*highest);
    }
}

/// Notes the timeouts with which a consumer joins its group.
fn note_timeouts(cx: &PipelineContext, part: &RequestPart) {
    let batches = &mut cx.observed.borrow_mut().batches;
    batches.expiries.observe_request(&part.request);
}

/// Notes the inputs of which an instance has tried to send an output.
fn note_attempt(cx: &PipelineContext, part: &RequestPart) {
    let Some(topic) = part.request.produced().map(topic_of) else {
        return;
    };
    let is_other_output = cx
        .control_runs()
        .is_some_and(|control_runs| control_runs.other_outputs.contains_key(topic));
    if cx.config.is_named_output(topic) || is_other_output {
        let attempted = &mut cx.observed.borrow_mut().writes.attempted;
        attempted.extend(&part.request.fields.values);
    }
}

/// Adds the ids of the inputs that a Produce request carries to its entry.
fn identify_records(cx: &PipelineContext, part: &mut RequestPart) {
    let (Some(partition), Records::Encoded(batches)) = (&part.request.partition, &part.records)
    else {
        return;
    };
    match input_ids(cx, topic_of(partition), batches) {
        Some(ids) => part.request.fields.values = ids,
        None => part.request.is_unreadable = true,
    }
}

/// Returns the inputs that some batches for `topic` stand for, unless they cannot be read.
pub(super) fn input_ids(cx: &PipelineContext, topic: &str, batches: &Bytes) -> Option<Vec<i64>> {
    let ids = |record: &Record| {
        if cx.config.is_named_output(topic) {
            cx.subject.output_ids(record)
        } else {
            other_topics::ids(cx, topic, record)
        }
    };
    let entries = read_entries(batches, i64::MIN).ok()?.entries;
    let found = entries.iter().flat_map(|(_, entry)| match entry {
        LogEntry::Record { record, .. } => ids(record),
        LogEntry::Marker { .. } => Vec::new(),
    });
    Some(found.collect())
}
