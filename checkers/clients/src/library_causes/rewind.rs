//! Recognizes a client that went back in a partition although no broker gave it a reason.

use plimsoll_checkers_core::cause::Component::Client;
use plimsoll_checkers_core::finding::Finding;
use plimsoll_checkers_core::history::request_log::{Api, Request};
use plimsoll_checkers_core::history::{History, Op};
use plimsoll_checkers_core::timeline::{Requests, SentRequest};

use super::inference::Inference;
use crate::events::{last_polled_offset, polled_records};
use crate::time::Period;

const EVIDENCE: &str = "The client fetched records again that it had already returned. Since it fetched the last of them, no broker had sent it an error or an offset for the partition.";

/// Looks for the Fetch request that repeated delivered records. `requests` must have no gaps.
pub(super) fn unprompted(
    history: &History,
    requests: &Requests,
    violation: &Finding,
) -> Option<Inference> {
    let key = violation.key.as_str();
    let (previous, poll) = violation.first_and_last(history)?;
    // Otherwise the jump is inside the poll, and not at its first record.
    if previous.index >= poll.index {
        return None;
    }
    let &(target, _) = polled_records(poll, key).first()?;
    let delivery = last_delivery(history, key, poll)?;
    let own: Vec<&SentRequest> = requests
        .iter()
        .filter(|request| {
            request.is_from(poll) && (request.partition.is_none() || request.is_about(key))
        })
        .collect();
    let fetches_until = |time_ns: u64| {
        own.iter().filter(move |request| {
            request.api == Api::Fetch && has_arrived_in(request, 0..=time_ns)
        })
    };
    let source =
        fetches_until(delivery.time_ns).rfind(|fetch| has_returned(fetch, delivery.offset))?;
    let repeat = fetches_until(poll.time).rfind(|fetch| fetch.fields.offset == Some(target))?;
    let is_prompt = |request: &SentRequest| {
        has_arrived_in(request, source.sent_ns..=repeat.sent_ns) && can_move(request)
    };
    if target > delivery.offset
        || source.position >= repeat.position
        || own.iter().copied().any(is_prompt)
    {
        return None;
    }
    Some(Inference {
        component: Some(Client),
        // The finding keeps its kind of cause, which names the member's last call. That is what distinguishes
        // one such bug of a library from another.
        kind: None,
        evidence: Some(EVIDENCE),
        requests: vec![source.position, repeat.position],
    })
}

/// A record that a member received.
struct Delivery {
    time_ns: u64,
    offset: i64,
}

/// Returns the last record of `key` that the member got before `poll`.
fn last_delivery(history: &History, key: &str, poll: &Op) -> Option<Delivery> {
    let earlier = history.ops().iter().rev();
    earlier
        .filter(|op| op.index < poll.index && op.client == poll.client)
        .find_map(|op| {
            Some(Delivery {
                time_ns: op.time,
                offset: last_polled_offset(op, key)?,
            })
        })
}

/// Returns whether the client received the response to `request` in `period`.
fn has_arrived_in(request: &Request, period: Period) -> bool {
    request
        .received
        .as_ref()
        .is_some_and(|response| period.contains(&response.time_ns))
}

fn has_returned(fetch: &Request, offset: i64) -> bool {
    let end = fetch
        .received
        .as_ref()
        .and_then(|response| response.fields.end_offset);
    match (fetch.fields.offset, end) {
        (Some(start), Some(end)) => (start..end).contains(&offset),
        _ => false,
    }
}

/// Returns whether a correct client may move back because of the response to `request`.
fn can_move(request: &Request) -> bool {
    match (request.api, &request.received) {
        (Api::ListOffsets | Api::OffsetFetch | Api::OffsetForLeaderEpoch, _) => true,
        (Api::Fetch, Some(response)) => {
            let offsets = request.fields.offset.zip(response.fields.end_offset);
            response.error.is_some() || offsets.is_some_and(|(asked, end)| end <= asked)
        }
        _ => false,
    }
}
