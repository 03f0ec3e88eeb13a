//! Finds out whether the retries of a run could have shown that a producer reorders its outputs.
//!
//! A retry is overtaken only if its write is rejected while a later output of the same key is ready. A
//! producer without idempotence that has both in flight keeps their order only by chance.

use std::collections::{BTreeMap, BTreeSet};

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::Anomaly;
use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::request_log::Reply;
use plimsoll_checkers_core::timeline::SentRequest;

use crate::input_requests::InputRequests;
use crate::{Facts, InputKey, PipelineVerdict};

/// Marks the run as missed if no rejected write could have been overtaken, and also as inconclusive if the
/// order was kept only by chance.
pub(super) fn report(
    facts: &Facts<'_>,
    requests: &InputRequests<'_>,
    verdict: &mut PipelineVerdict,
) {
    let is_reordered = verdict
        .anomaly_counts
        .contains_key(&Anomaly::ReorderedOutput);
    if is_reordered || !requests.all.iter().any(is_rejected) {
        return;
    }
    let mut sends = Vec::from_iter(requests.all.iter());
    sends.retain(|request| facts.output_acks(request).is_some());
    if has_unprotected_order(facts, &sends) {
        verdict.counts.missed_count = Some(1);
        verdict.add_not_tested(Reason::OrderKeptByChance);
    } else if !sends
        .iter()
        .any(|send| is_rejected(send) && has_later_input(facts, &sends, send))
    {
        verdict.counts.missed_count = Some(1);
        verdict.note("no output was rejected while a later input of its key was waiting, so no retry could be overtaken");
    }
}

/// Returns whether a fault kept this write from the broker, and told the client to try again.
fn is_rejected(request: &SentRequest) -> bool {
    let is_retriable = match request.reply() {
        Reply::Error { is_retriable, .. } => is_retriable,
        Reply::Ok | Reply::Missing => false,
    };
    request.produced().is_some() && !request.is_forwarded && is_retriable
}

/// Returns whether one of `sends` could have overtaken an earlier one that was still in flight. A broker
/// refuses that only if they have sequence numbers.
fn has_unprotected_order(facts: &Facts<'_>, sends: &[&SentRequest]) -> bool {
    sends.iter().enumerate().any(|(index, send)| {
        let later = sends[index + 1..].iter();
        let mut in_flight = later.take_while(|next| next.sent_ns < send.ended_ns);
        send.fields.producer.is_none() && in_flight.any(|next| continues_key(facts, send, next))
    })
}

/// Returns whether `next` has further outputs of a key in `send`, and is not its retry.
fn continues_key(facts: &Facts<'_>, send: &SentRequest, next: &SentRequest) -> bool {
    if next.process != send.process || next.partition != send.partition {
        return false;
    }
    let first = send.fields.values.first();
    let is_retry = first.is_some_and(|id| next.fields.values.contains(id));
    !is_retry && !keys(facts, send).is_disjoint(&keys(facts, next))
}

/// Returns whether a later input of a key in `send` was waiting for an output when `send` ended.
fn has_later_input(facts: &Facts<'_>, sends: &[&SentRequest], send: &SentRequest) -> bool {
    let mut newest_by_key = BTreeMap::new();
    for &id in &send.fields.values {
        if let Some(key) = facts.input_key(id) {
            let newest = newest_by_key.entry(key).or_insert(id);
            *newest = id.max(*newest);
        }
    }
    let is_later = |id: i64| {
        let newest = facts.input_key(id).and_then(|key| newest_by_key.get(&key));
        newest.is_some_and(|newest| id > *newest)
    };
    // The retry of a replay cannot change the order of outputs that are already stored.
    let stored = confirmed_outputs(sends, send.sent_ns);
    facts.inputs.iter().any(|input| {
        input.op.time < send.ended_ns
            && input.outcome != Outcome::Fail
            && facts.expected.count(input.id) > stored.get(&input.id).copied().unwrap_or(0)
            && is_later(input.id)
    })
}

/// Returns how many outputs of each input had been confirmed before `time_ns`.
fn confirmed_outputs(sends: &[&SentRequest], time_ns: u64) -> BTreeMap<i64, u32> {
    let mut counts = BTreeMap::new();
    for send in sends {
        if send.is_confirmed() && send.ended_ns < time_ns {
            for &id in &send.fields.values {
                *counts.entry(id).or_default() += 1;
            }
        }
    }
    counts
}

fn keys<'h>(facts: &Facts<'h>, send: &SentRequest) -> BTreeSet<InputKey<'h>> {
    let ids = send.fields.values.iter();
    ids.filter_map(|id| facts.input_key(*id)).collect()
}
