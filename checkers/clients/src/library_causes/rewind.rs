//! Recognizes a client that went back in a partition although no broker gave it a reason.

use plimsoll_checkers_core::cause::Component::Client;
use plimsoll_checkers_core::finding::Finding;
use plimsoll_checkers_core::history::request_log::{Api, Request, RequestLog};
use plimsoll_checkers_core::history::{History, Op};

use super::violation::Inference;

const EVIDENCE: &str = "The client fetched records again that it had already returned. Since it fetched the last of them, no broker had sent it an error or an offset for the partition.";

/// Looks for the Fetch request that repeated delivered records. `request_log` must have no gaps.
pub(super) fn unprompted(
    history: &History,
    request_log: &RequestLog,
    violation: &Finding,
) -> Option<Inference> {
    let key = violation.key.as_str();
    let (cause, poll) = violation.first_and_last(history)?;
    // Otherwise the jump is inside the poll, and not at its first record.
    if cause.index >= poll.index {
        return None;
    }
    let target = poll.value.polled()?.get(key)?.first()?.0;
    let (delivery_ns, delivered) = last_delivery(history, key, poll)?;
    let is_own = |request: &Request| {
        Some(&request.client) == poll.client.as_ref()
            && (request.partition.is_none() || request.is_about(key))
    };
    let all = &request_log.requests;
    let last_fetch = |until_ns: u64, matches: &dyn Fn(&Request) -> bool| {
        all.iter().rposition(|request| {
            let has_arrived = request
                .received
                .as_ref()
                .is_some_and(|response| response.time_ns <= until_ns);
            request.api == Api::Fetch && is_own(request) && has_arrived && matches(request)
        })
    };
    let source = last_fetch(delivery_ns, &|fetch| has_returned(fetch, delivered))?;
    let repeat = last_fetch(poll.time, &|fetch| fetch.fields.offset == Some(target))?;
    let period_ns = all[source].sent_ns..=all[repeat].sent_ns;
    let is_prompt = |request: &Request| {
        let received = request.received.as_ref();
        is_own(request)
            && received.is_some_and(|response| period_ns.contains(&response.time_ns))
            && can_move(request)
    };
    let is_unprompted = target <= delivered && source < repeat && !all.iter().any(is_prompt);
    is_unprompted.then(|| Inference {
        component: Some(Client),
        // The last call tells the bugs of a library apart, so it stays the cause.
        kind: None,
        evidence: Some(EVIDENCE),
        requests: vec![source, repeat],
    })
}

/// Returns the time and the offset of the last record of `key` that the member got before `poll`.
fn last_delivery(history: &History, key: &str, poll: &Op) -> Option<(u64, i64)> {
    let earlier = history.ops().iter().rev();
    earlier
        .filter(|op| op.index < poll.index && op.client == poll.client)
        .find_map(|op| Some((op.time, op.value.polled()?.get(key)?.last()?.0)))
}

fn has_returned(fetch: &Request, offset: i64) -> bool {
    let end = fetch
        .received
        .as_ref()
        .and_then(|response| response.fields.end_offset);
    (fetch.fields.offset.zip(end)).is_some_and(|(start, end)| (start..end).contains(&offset))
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
