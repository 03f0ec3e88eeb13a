//! Compares evictions and repeated rebalances with the requests that keep a member in its group.

use std::ops::RangeInclusive;

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::history::member::Connected;
use plimsoll_checkers_core::history::request_log::{Api, Request, RequestLog};
use plimsoll_checkers_core::history::{Op, error_code};
use serde::Deserialize;

use super::violation::Inference;

const HEARTBEATS: [Api; 2] = [Api::Heartbeat, Api::ConsumerGroupHeartbeat];
const CHANGES: [Api; 3] = [Api::JoinGroup, Api::SyncGroup, Api::LeaveGroup];
const FENCING_ERRORS: [i16; 4] = [
    error_code::ILLEGAL_GENERATION,
    error_code::UNKNOWN_MEMBER_ID,
    error_code::FENCED_INSTANCE_ID,
    error_code::FENCED_MEMBER_EPOCH,
];

/// Looks for what the evicted member itself did between the two descriptions of its group.
pub(super) fn eviction(request_log: &RequestLog, events: &[&Op]) -> Option<Inference> {
    let [before, connect, after] = *events else {
        return None;
    };
    let mut own = requests(request_log, connect.time..=after.time);
    own.retain(|(_, request)| Some(&request.client) == connect.client.as_ref());
    let has_left = |request: &Request| request.sent_ns >= before.time && is_leave(request);
    find(&own, CauseKind::LeftGroup, has_left).or_else(|| {
        let connected = Connected::deserialize(connect.value.to_json().as_ref()).ok()?;
        let patience_ns = connected.patience_ms?.saturating_mul(1_000_000);
        let next_times = own.iter().skip(1).map(|(_, request)| request.sent_ns);
        let mut gaps = own.iter().zip(next_times.chain([after.time]));
        let ((position, _), _) = gaps.find(|((_, request), next_ns)| {
            let silence_ns = session_start_ns(request).map(|ns| next_ns.saturating_sub(ns));
            *next_ns >= before.time && silence_ns.is_some_and(|ns| ns >= patience_ns)
        })?;
        let conclusion = Some((None, CauseKind::MissedHeartbeats));
        Some(Inference::new(conclusion, [*position]))
    })
}

/// Returns from when a member owes its next heartbeat. It owes none while it waits for a rebalance.
fn session_start_ns(request: &Request) -> Option<u64> {
    match request.api {
        Api::SyncGroup => request.received.as_ref().map(|response| response.time_ns),
        api => HEARTBEATS.contains(&api).then_some(request.sent_ns),
    }
}

/// Looks for what any member did between the first and the last rebalance.
pub(super) fn storm(request_log: &RequestLog, events: &[&Op]) -> Option<Inference> {
    let all = requests(request_log, events.first()?.time..=events.last()?.time);
    let is_fenced = |request: &Request| {
        let code = request
            .received
            .as_ref()
            .and_then(|response| response.error);
        code.is_some_and(|code| FENCING_ERRORS.contains(&code))
    };
    find(&all, CauseKind::LeftGroup, is_leave)
        .or_else(|| find(&all, CauseKind::FencedMember, is_fenced))
        .or_else(|| {
            find(&all, CauseKind::Rejoined, |request| {
                request.api == Api::JoinGroup
            })
        })
}

/// Returns the requests about membership that were sent in a period, with their positions.
fn requests(request_log: &RequestLog, period_ns: RangeInclusive<u64>) -> Vec<(usize, &Request)> {
    let all = request_log.requests.iter().enumerate();
    all.filter(|(_, request)| HEARTBEATS.contains(&request.api) || CHANGES.contains(&request.api))
        .filter(|(_, request)| period_ns.contains(&request.sent_ns))
        .collect()
}

/// Concludes `kind` if one of `requests` shows it.
fn find(
    requests: &[(usize, &Request)],
    kind: CauseKind,
    shows: impl Fn(&Request) -> bool,
) -> Option<Inference> {
    let found = requests.iter().filter(|(_, request)| shows(request));
    let inference = Inference::new(Some((None, kind)), found.map(|found| found.0));
    (!inference.requests.is_empty()).then_some(inference)
}

/// With KIP-848, a member leaves with a negative epoch, which the response repeats.
fn is_leave(request: &Request) -> bool {
    let epoch = request
        .response
        .as_ref()
        .and_then(|response| response.fields.generation);
    match request.api {
        Api::ConsumerGroupHeartbeat => epoch.is_some_and(|epoch| epoch < 0),
        api => api == Api::LeaveGroup && request.is_accepted(),
    }
}
