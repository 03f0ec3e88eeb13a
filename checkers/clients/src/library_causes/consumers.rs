//! Compares what the members of a group saw with their requests for records and offsets.

use plimsoll_checkers_core::cause::CauseKind;
use plimsoll_checkers_core::cause::Component::Client;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::History;
use plimsoll_checkers_core::history::error_code::OFFSET_OUT_OF_RANGE;
use plimsoll_checkers_core::history::member::{COMMIT, commit_offsets};
use plimsoll_checkers_core::history::request_log::{Api, Request, RequestLog, Response};

use super::violation::Inference;
use super::{membership, rewind};

/// Returns `None` unless the requests explain `violation`.
pub(super) fn infer(
    history: &History,
    request_log: &RequestLog,
    violation: &Finding,
) -> Option<Inference> {
    let events = || Vec::from_iter(violation.events(history));
    match violation.anomaly {
        _ if violation.cause.kind == CauseKind::StaleSeek => {
            stale_lookup(history, request_log, violation)
        }
        _ if request_log.has_gaps => None,
        Anomaly::CommitRegression => stale_commit(history, request_log, violation),
        Anomaly::LostCommit => stale_commit(history, request_log, violation)
            .or_else(|| missing_commit(history, request_log, violation)),
        Anomaly::WrongCommittedOffset => missing_commit(history, request_log, violation),
        Anomaly::Redelivery => commit_after_leave(history, request_log, violation),
        Anomaly::SpuriousEviction => membership::eviction(request_log, &events()),
        Anomaly::RebalanceStorm => membership::storm(request_log, &events()),
        Anomaly::StuckPartition => failed_offset_fetch(history, request_log, violation)
            .or_else(|| last_fetch(history, request_log, violation)),
        Anomaly::PositionReset => out_of_range(history, request_log, violation)
            .or_else(|| rewind::unprompted(history, request_log, violation)),
        Anomaly::PositionRewind => rewind::unprompted(history, request_log, violation),
        _ => None,
    }
}

fn requests<'a>(
    request_log: &'a RequestLog,
    api: Api,
    key: &'a str,
) -> impl DoubleEndedIterator<Item = (usize, &'a Request)> {
    let all = request_log.requests.iter().enumerate();
    all.filter(move |(_, request)| request.api == api && request.is_about(key))
}

/// Looks for a commit that lowered the offset between the events that show the rollback.
fn stale_commit(
    history: &History,
    request_log: &RequestLog,
    violation: &Finding,
) -> Option<Inference> {
    let times = || violation.events(history).map(|op| op.time);
    let (from_ns, to_ns) = (times().min()?, times().max()?);
    let commits = requests(request_log, Api::OffsetCommit, &violation.key);
    let commits = Vec::from_iter(
        commits.filter(|(_, request)| request.is_accepted() && request.sent_ns <= to_ns),
    );
    let is_stale = |newer: &Request, stale: &Request| {
        let answered_ns =
            |request: &Request| request.response.as_ref().map(|response| response.time_ns);
        stale.fields.offset < newer.fields.offset
            && answered_ns(newer) <= Some(stale.sent_ns)
            && answered_ns(stale) >= Some(from_ns)
            // The coordinator must fence an older generation.
            && stale.fields.generation >= newer.fields.generation
    };
    let pair = commits
        .windows(2)
        .rfind(|window| is_stale(window[0].1, window[1].1))?;
    if was_misled(request_log, pair[0].1, pair[1].1) {
        return None;
    }
    let conclusion = Some((Some(Client), CauseKind::StaleCommit));
    Some(Inference::new(
        conclusion,
        pair.iter().map(|commit| commit.0),
    ))
}

/// Returns whether the sender of the `stale` commit was told a lower offset after the `newer` one.
fn was_misled(request_log: &RequestLog, newer: &Request, stale: &Request) -> bool {
    let key = stale.partition.as_deref().unwrap_or_default();
    requests(request_log, Api::OffsetFetch, key)
        .filter(|(_, request)| request.client == stale.client)
        .filter_map(|(_, request)| request.received.as_ref())
        .filter(|response| (newer.sent_ns..=stale.sent_ns).contains(&response.time_ns))
        .any(|response| response.error.is_none() && response.fields.offset < newer.fields.offset)
}

/// Follows the acknowledged commit that a later read of the committed offset did not show.
fn missing_commit(
    history: &History,
    request_log: &RequestLog,
    violation: &Finding,
) -> Option<Inference> {
    let (ack, read) = violation.first_and_last(history)?;
    let mut commits = history.ok_operations(COMMIT);
    let commit =
        commits.find(|commit| commit.completion.is_some_and(|op| op.index == ack.index))?;
    let mut offsets = commit_offsets(&commit.invocation.value)?.into_iter();
    let offset = Some(offsets.find(|commit| commit.0 == violation.key)?.1);
    let is_own = |request: &Request| Some(&request.client) == ack.client.as_ref();
    if !request_log.requests.iter().any(is_own) {
        return None;
    }
    // A library need not repeat an offset that any member has committed.
    let applied =
        requests(request_log, Api::OffsetCommit, &violation.key).filter(|(_, request)| {
            request.sent_ns <= read.time && (request.is_accepted() || request.is_unanswered())
        });
    let applied = Vec::from_iter(applied);
    let Some(last) = applied
        .iter()
        .rposition(|commit| commit.1.fields.offset == offset)
    else {
        let conclusion = Some((Some(Client), CauseKind::MisreportedCommit));
        return Some(Inference::new(conclusion, []));
    };
    let (position, request) = applied[last];
    let is_kept = applied[last..]
        .iter()
        .all(|commit| commit.1.fields.offset >= offset);
    let conclusion = Some((None, CauseKind::AcceptedCommit));
    (request.is_accepted() && is_kept).then(|| Inference::new(conclusion, [position]))
}

/// Looks for a rejected commit after the LeaveGroup that ended a member's ownership of the partition.
fn commit_after_leave(
    history: &History,
    request_log: &RequestLog,
    violation: &Finding,
) -> Option<Inference> {
    let known = violation.cause.kind.known()?;
    if !matches!(
        known,
        CauseKind::UncommittedRevocation | CauseKind::CommitAfterLeave
    ) {
        return None;
    }
    let (revoked, _) = violation.first_and_last(history)?;
    let all = request_log.requests.iter().enumerate();
    let own =
        Vec::from_iter(all.filter(|(_, request)| Some(&request.client) == revoked.client.as_ref()));
    let assigned = own.iter().rposition(|(_, request)| {
        request.api == Api::SyncGroup && request.sent_ns <= revoked.time
    })?;
    let mut generation = own[assigned..]
        .iter()
        .take_while(|(_, request)| request.api != Api::JoinGroup);
    let leave = generation.find(|(_, request)| request.api == Api::LeaveGroup)?;
    let commit = generation.find(|(_, request)| {
        request.api == Api::OffsetCommit && request.is_about(&violation.key)
    })?;
    let conclusion = Some((Some(Client), CauseKind::CommitAfterLeave));
    let is_rejected = commit.1.response.as_ref()?.error.is_some();
    is_rejected.then(|| Inference::new(conclusion, [leave.0, commit.0]))
}

/// Looks for a lookup after the replaced seek to whose result the member then jumped.
fn stale_lookup(
    history: &History,
    request_log: &RequestLog,
    violation: &Finding,
) -> Option<Inference> {
    let (seek, poll) = violation.first_and_last(history)?;
    let records = poll.value.polled()?.get(violation.key.as_str())?;
    // A member that merely reads past the result has ignored it.
    let is_target = |response: &Response| {
        let mut runs = records.chunk_by(|a, b| a.0.saturating_add(1) == b.0);
        runs.any(|run| run.first().map(|first| first.0) == response.fields.offset)
    };
    let (position, _) = requests(request_log, Api::ListOffsets, &violation.key)
        .filter(|(_, request)| Some(&request.client) == poll.client.as_ref())
        .filter(|(_, request)| (seek.time..=poll.time).contains(&request.sent_ns))
        .rfind(|(_, request)| request.received.as_ref().is_some_and(is_target))?;
    let conclusion = Some((None, CauseKind::StaleLookup));
    Some(Inference::new(conclusion, [position]))
}

/// Looks for the error that makes a member reset its position, between the two polls that show the jump.
fn out_of_range(
    history: &History,
    request_log: &RequestLog,
    violation: &Finding,
) -> Option<Inference> {
    let (previous, poll) = violation.first_and_last(history)?;
    let is_cause = |response: &Response| {
        (previous.time..=poll.time).contains(&response.time_ns)
            && response.error == Some(OFFSET_OUT_OF_RANGE)
    };
    let (position, _) = requests(request_log, Api::Fetch, &violation.key)
        .filter(|(_, request)| Some(&request.client) == poll.client.as_ref())
        .rfind(|(_, request)| request.received.as_ref().is_some_and(is_cause))?;
    Some(Inference::new(
        Some((None, CauseKind::OutOfRange)),
        [position],
    ))
}

/// Looks for a new owner that did not learn where to start.
fn failed_offset_fetch(
    history: &History,
    request_log: &RequestLog,
    violation: &Finding,
) -> Option<Inference> {
    let known = violation.cause.kind.known();
    if !matches!(known, None | Some(CauseKind::AfterAssignment)) {
        return None;
    }
    let poll = violation.events(history).last()?;
    let is_relevant = |request: &Request| match request.api {
        // An error of the whole request has no partition.
        Api::OffsetFetch => request.partition.is_none() || request.is_about(&violation.key),
        Api::Fetch => request.is_about(&violation.key),
        _ => false,
    };
    let position = request_log.requests.iter().rposition(|request| {
        Some(&request.client) == poll.client.as_ref()
            && request.sent_ns <= poll.time
            && is_relevant(request)
    })?;
    let last = &request_log.requests[position];
    let has_failed = last.api == Api::OffsetFetch && last.received.as_ref()?.error.is_some();
    has_failed.then(|| Inference::new(Some((None, CauseKind::OffsetFetchError)), [position]))
}

/// Compares the owner's last Fetch response with the last record that any member received.
fn last_fetch(
    history: &History,
    request_log: &RequestLog,
    violation: &Finding,
) -> Option<Inference> {
    let (first, poll) = violation.first_and_last(history)?;
    let is_owner = |request: &Request| Some(&request.client) == poll.client.as_ref();
    if !request_log.requests.iter().any(is_owner) {
        return None;
    }
    let polls = history.ops().iter().take_while(|op| op.index <= poll.index);
    let delivered = polls
        .filter(|op| op.f == poll.f)
        .filter_map(|op| Some(op.value.polled()?.get(violation.key.as_str())?.last()?.0))
        .max();
    // A library may discard what it fetched before a rebalance, a pause or a seek.
    let from_ns = if first.f == poll.f { 0 } else { first.time };
    let last = requests(request_log, Api::Fetch, &violation.key)
        .filter(|(_, request)| {
            is_owner(request) && (from_ns..=poll.time).contains(&request.sent_ns)
        })
        .filter_map(|(position, request)| Some((position, request.received.as_ref()?)))
        .next_back();
    let is_new = |end: i64| Some(end.saturating_sub(1)) > delivered;
    let cause_kind = match last {
        Some((_, response)) if response.error.is_some() => CauseKind::FetchError,
        Some((_, response)) if response.fields.end_offset.is_some_and(is_new) => {
            CauseKind::FetchedNotDelivered
        }
        // The member's last event says more than an absence.
        _ => violation
            .cause
            .kind
            .known()
            .unwrap_or(CauseKind::NeverFetched),
    };
    Some(Inference::new(
        Some((None, cause_kind)),
        last.map(|last| last.0),
    ))
}
