//! Selects the few requests that a reader needs in order to follow a violation.

use std::collections::BTreeSet;

use plimsoll_checkers_core::finding::Finding;
use plimsoll_checkers_core::history::History;
use plimsoll_checkers_core::history::request_log::{Api, Request};
use plimsoll_checkers_core::timeline::Requests;
use serde::{Deserialize, Serialize};

/// Of a long series of requests that took part, this many are kept at each end.
const INVOLVED_PER_END: usize = 6;
/// The number of requests that are shown before one that took part.
const BEFORE_INVOLVED: usize = 2;
/// The number of requests that are shown after one that took part.
const AFTER_INVOLVED: usize = 1;
/// The number of requests that are shown before an event, if no request is known to have taken part.
const BEFORE_EVENT: usize = 8;

/// A request near a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CitedRequest {
    /// The request and its responses.
    pub request: Request,
    /// Whether it took part in the violation, and is not only context.
    pub is_involved: bool,
}

/// Returns the requests at the positions `involved` with their context, in the order of time.
pub(super) fn select(
    history: &History,
    requests: &Requests,
    violation: &Finding,
    involved: Vec<usize>,
) -> Vec<CitedRequest> {
    let involved = BTreeSet::from_iter(involved);
    let is_context = |client: Option<&String>, position: &usize| {
        let request = &requests[*position];
        client.is_none_or(|client| *client == request.client)
            && is_relevant(request, &violation.key)
    };
    let mut shown = BTreeSet::new();
    for &position in ends(&involved) {
        let is_related = |index: &usize| is_context(Some(&requests[position].client), index);
        shown.extend((0..position).rev().filter(is_related).take(BEFORE_INVOLVED));
        shown.extend(
            (position + 1..requests.len())
                .filter(is_related)
                .take(AFTER_INVOLVED),
        );
        shown.insert(position);
    }
    if shown.is_empty() {
        let events = Vec::from_iter(violation.events(history));
        for event in events.first().into_iter().chain(events.last()) {
            // The harness's own events have no requests, so those of every client are shown.
            let client = event.client.as_ref();
            let client = client.filter(|name| requests.has_client(name));
            let earlier =
                (0..requests.partition_point(|request| request.sent_ns <= event.time)).rev();
            shown.extend(
                earlier
                    .filter(|index| is_context(client, index))
                    .take(BEFORE_EVENT),
            );
        }
    }
    let cite = |position| CitedRequest {
        is_involved: involved.contains(&position),
        request: Request::clone(&requests[position]),
    };
    shown.into_iter().map(cite).collect()
}

fn ends(positions: &BTreeSet<usize>) -> impl Iterator<Item = &usize> {
    let last = positions.iter().rev().take(INVOLVED_PER_END);
    positions.iter().take(INVOLVED_PER_END).chain(last)
}

fn is_relevant(request: &Request, key: &str) -> bool {
    let is_periodic = match request.api {
        Api::Heartbeat | Api::ConsumerGroupHeartbeat => true,
        Api::Metadata => request.partition.is_none(),
        _ => false,
    };
    let is_routine = is_periodic && request.is_acknowledged();
    let is_about_key = request.is_about(key) || request.describes(key);
    !is_routine && (key.is_empty() || request.partition.is_none() || is_about_key)
}
