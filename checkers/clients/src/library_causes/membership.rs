//! Compares evictions and repeated rebalances with the requests that keep a member in its group.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::history::member::Connected;
use plimsoll_checkers_core::history::request_log::{Api, Request};
use plimsoll_checkers_core::history::{Op, error_code};
use plimsoll_checkers_core::timeline::{Requests, SentRequest};

use super::inference::Inference;
use crate::events::parse_value;
use crate::time::{Period, ms_to_ns};

const HEARTBEATS: [Api; 2] = [Api::Heartbeat, Api::ConsumerGroupHeartbeat];
const FENCING_ERRORS: [i16; 4] = [
    error_code::ILLEGAL_GENERATION,
    error_code::UNKNOWN_MEMBER_ID,
    error_code::FENCED_INSTANCE_ID,
    error_code::FENCED_MEMBER_EPOCH,
];

/// Looks for what the evicted member itself did between the two descriptions of its group.
pub(super) fn eviction(requests: &Requests, events: &[&Op]) -> Option<Inference> {
    let [before, connect, after] = *events else {
        return None;
    };
    let mut own = membership_requests(requests, connect.time..=after.time);
    own.retain(|request| request.is_from(connect));
    let has_left = |request: &SentRequest| request.sent_ns >= before.time && request.is_leave();
    find(&own, CauseKind::LeftGroup, has_left).or_else(|| {
        let patience_ms = parse_value::<Connected>(connect).ok()?.patience_ms?;
        missed_heartbeats(&own, ms_to_ns(patience_ms), before.time..=after.time)
    })
}

/// Looks for a silence of `patience_ns` after one of a member's `own` requests that ended in `period`.
fn missed_heartbeats(own: &[&SentRequest], patience_ns: u64, period: Period) -> Option<Inference> {
    for (index, request) in own.iter().enumerate() {
        let next_ns = own
            .get(index + 1)
            .map_or(*period.end(), |next| next.sent_ns);
        if next_ns >= *period.start()
            && let Some(start_ns) = session_start_ns(request)
            && next_ns.saturating_sub(start_ns) >= patience_ns
        {
            return Some(Inference::of(CauseKind::MissedHeartbeats).citing([request.position]));
        }
    }
    None
}

/// Returns from when a member owes its next heartbeat. It owes none while it waits for a rebalance.
fn session_start_ns(request: &Request) -> Option<u64> {
    match request.api {
        Api::SyncGroup => request.received.as_ref().map(|response| response.time_ns),
        api => HEARTBEATS.contains(&api).then_some(request.sent_ns),
    }
}

/// Looks for what any member did between the first and the last rebalance.
pub(super) fn storm(requests: &Requests, events: &[&Op]) -> Option<Inference> {
    let requests = membership_requests(requests, events.first()?.time..=events.last()?.time);
    let is_fenced = |request: &SentRequest| {
        request
            .received_error()
            .is_some_and(|code| FENCING_ERRORS.contains(&code))
    };
    let is_join = |request: &SentRequest| request.api == Api::JoinGroup;
    find(&requests, CauseKind::LeftGroup, |request| {
        request.is_leave()
    })
    .or_else(|| find(&requests, CauseKind::FencedMember, is_fenced))
    .or_else(|| find(&requests, CauseKind::Rejoined, is_join))
}

fn membership_requests(requests: &Requests, period: Period) -> Vec<&SentRequest> {
    requests
        .iter()
        .filter(|request| request.api.is_membership())
        .filter(|request| period.contains(&request.sent_ns))
        .collect()
}

/// Concludes `kind` if one of `requests` shows it.
fn find(
    requests: &[&SentRequest],
    kind: CauseKind,
    shows: impl Fn(&SentRequest) -> bool,
) -> Option<Inference> {
    let found = requests.iter().filter(|request| shows(request));
    let positions: Vec<usize> = found.map(|request| request.position).collect();
    if positions.is_empty() {
        return None;
    }
    Some(Inference::of(kind).citing(positions))
}
