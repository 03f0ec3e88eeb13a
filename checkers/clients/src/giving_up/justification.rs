//! Decides whether anything that happened to a client justifies that it gave up.
//!
//! Any one of these does, and they are examined in this order:
//!
//! - A fault came first that is not a request fault, or the request log is incomplete.
//! - An error was not retriable. The protocol guide says which errors are, and `permanent` has the
//!   exceptions. A lost connection is retriable, except with `acks=0`.
//! - The client had waited for 90% of its shortest timeout. A member waits from its last poll. A producer
//!   waits while a send is open.
//! - As many requests failed as `retries` allows. Each `request.timeout.ms` that passed counts as one more,
//!   because the proxy cannot see every timeout. Libraries have further limits that the harness does not
//!   know, so four failures of other requests than Produce are enough too.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::{Deref, RangeInclusive};

use plimsoll_checkers_core::history::error_code::{
    self, CONCURRENT_TRANSACTIONS, MEMBER_ID_REQUIRED, OUT_OF_ORDER_SEQUENCE_NUMBER,
    REBALANCE_IN_PROGRESS, UNKNOWN_TOPIC_OR_PARTITION,
};
use plimsoll_checkers_core::history::request_log::{Api, Reply, Request};
use plimsoll_checkers_core::history::{ClientLimits, History};
use plimsoll_checkers_core::timeline::Timeline;

use super::blame::{WithinLimits, find_trigger, is_injected, is_wrongly_rejected};
use crate::time::ms_to_ns;

/// A library's timer starts slightly after its call is recorded, and may be rounded. It counts as expired
/// after this share of its duration.
const EXPIRED_PERCENT: u64 = 90;

/// What a client did until it gave up. Times are in nanoseconds since the start of the run.
pub(super) struct Episode<'a> {
    /// The client's name, or `None` for all clients together.
    pub client: Option<&'a str>,
    /// When the client was created. A permanent error since then can have broken it.
    pub created_ns: u64,
    /// The earliest time at which one of its timeouts can have started.
    pub waiting_ns: u64,
    /// When it gave up.
    pub end_ns: u64,
    /// Which failed requests can have used up its retries.
    pub retried: Retried,
    /// The error that it gave the application.
    pub error: &'a str,
}

/// Selects the failed requests that count against the retries of a client.
#[derive(Clone, Copy)]
pub(super) enum Retried {
    /// Those that ended at this time or later.
    Since(u64),
    /// Those that no successful request of the same kind followed. The log has no successful ApiVersions
    /// or FindCoordinator, so those count from `received_ns`, when the client last received records.
    Unresolved { received_ns: u64 },
}

/// Why a client may have been right to give up. It is displayed as a clause.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Justification {
    NoEvidence,
    Fault(String),
    Error(Api, i16),
    Unacknowledged,
    Timeout,
    Retries,
}

impl fmt::Display for Justification {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoEvidence => out.write_str("the run has no complete request log"),
            Self::Fault(label) => write!(out, "an earlier fault ({label}) can have caused it"),
            Self::Error(api, code) => {
                write!(out, "{api:?} had returned {}", error_code::name(*code))
            }
            Self::Unacknowledged => out.write_str("the client uses acks=0"),
            Self::Timeout => out.write_str("one of the client's timeouts may have expired"),
            Self::Retries => out.write_str("the client may have used up its retries"),
        }
    }
}

/// Returns the proof that nothing justifies the end of `episode`, or else what may.
pub(super) fn examine<'h>(
    history: &History,
    timeline: &'h Timeline,
    episode: &Episode<'_>,
) -> Result<WithinLimits<'h>, Justification> {
    let lifetime = episode.created_ns..=episode.end_ns;
    let (limits, requests) = own_requests(history, timeline, episode.client, lifetime)?;
    let mut failed = requests.clone();
    // Any error code can be a reason to give up, even one that acknowledges a batch.
    failed.retain(|request| request.reply() != Reply::Ok);
    failed.retain(|request| !is_outdated_metadata(request, &requests, episode));
    if let Some(permanent) = failed.iter().find_map(|one| permanent(one, &failed)) {
        return Err(permanent);
    }
    let waited_ns = episode.end_ns.saturating_sub(episode.waiting_ns);
    if has_expired(limits.timeout_ms, waited_ns) {
        return Err(Justification::Timeout);
    }
    failed.retain(|request| is_counted(request, &requests, episode));
    if may_exhaust_retries(&failed, waited_ns, limits) {
        return Err(Justification::Retries);
    }
    let trigger = find_trigger(&failed, episode.error);
    Ok(WithinLimits {
        trigger,
        is_broker_at_fault: trigger.is_some_and(|batch| is_wrongly_rejected(batch, &requests)),
        failed_count: count_requests(failed.iter().copied()),
        waited_ns,
    })
}

/// Returns the limits of `client` and the requests of its `lifetime`, if those show all that happened to it.
pub(super) fn own_requests<'h>(
    history: &History,
    timeline: &'h Timeline,
    client: Option<&str>,
    lifetime: RangeInclusive<u64>,
) -> Result<(ClientLimits, Vec<&'h Request>), Justification> {
    let mut faults = timeline.faults.around(0, *lifetime.end());
    if let Some(fault) = faults.find(|fault| !fault.description.affects_only_requests()) {
        return Err(Justification::Fault(fault.description.label.clone()));
    }
    let limits = history.header().and_then(|header| header.client_limits);
    let limits = limits.ok_or(Justification::NoEvidence)?;
    let own = timeline.requests.possibly_from(client).map(Deref::deref);
    let requests = Vec::from_iter(own.filter(|request| lifetime.contains(&request.sent_ns)));
    // A client with another address bypasses the proxy.
    if requests.is_empty() || !timeline.requests.is_complete() {
        return Err(Justification::NoEvidence);
    }
    Ok((limits, requests))
}

/// Returns whether a library's timer of `timeout_ms` may have expired after `waited_ns`.
pub(super) fn has_expired(timeout_ms: u64, waited_ns: u64) -> bool {
    waited_ns >= ms_to_ns(timeout_ms) / 100 * EXPIRED_PERCENT
}

/// Returns whether a wait is within the inaccuracy that [`has_expired`] allows a timer of `timeout_ms`.
pub(super) fn is_negligible(timeout_ms: u64, waited_ns: u64) -> bool {
    waited_ns <= ms_to_ns(timeout_ms) / 100 * (100 - EXPIRED_PERCENT)
}

/// Returns whether `failed` is Metadata with an error of the broker, as for a topic that is being created,
/// and another of `requests` had corrected it before `episode`.
fn is_outdated_metadata(failed: &Request, requests: &[&Request], episode: &Episode<'_>) -> bool {
    let corrects = |later: &&Request| {
        let partition = later.partition.as_deref();
        later.api == Api::Metadata
            && later.is_acknowledged()
            && (failed.ended_ns..=episode.waiting_ns).contains(&later.ended_ns)
            && partition.is_some_and(|key| failed.describes(key))
    };
    failed.api == Api::Metadata && !is_injected(failed) && requests.iter().any(corrects)
}

/// Returns why a client need not repeat `request`, which is one of its `failed` requests.
fn permanent(request: &Request, failed: &[&Request]) -> Option<Justification> {
    let Some(received) = &request.received else {
        // A lost connection is retriable, unless the client expects no response.
        return (request.fields.acks == Some(0)).then_some(Justification::Unacknowledged);
    };
    let code = received.error?;
    let is_retriable = match (request.api, code) {
        (Api::Produce, OUT_OF_ORDER_SEQUENCE_NUMBER) => follows_failed_batch(request, failed),
        (Api::Produce, _) if error_code::is_bad_batch(code) => false,
        // The topic does not exist, as far as the client can tell.
        (Api::Metadata, UNKNOWN_TOPIC_OR_PARTITION) => false,
        // The log omits the repetitions of a broker's own error, so they cannot be counted.
        (Api::Metadata, _) if !is_injected(request) => false,
        // The protocol guide does not call these retriable, but each asks the client to try again.
        (Api::JoinGroup, MEMBER_ID_REQUIRED)
        | (Api::JoinGroup | Api::SyncGroup | Api::Heartbeat, REBALANCE_IN_PROGRESS)
        | (_, CONCURRENT_TRANSACTIONS) => true,
        _ => error_code::is_retriable(code),
    };
    (!is_retriable).then_some(Justification::Error(request.api, code))
}

/// Returns whether the broker refused this batch only because an earlier one had failed. An idempotent
/// producer then repeats both (KIP-98).
fn follows_failed_batch(request: &Request, failed: &[&Request]) -> bool {
    let is_predecessor = |other: &&Request| {
        other.produced() == request.produced()
            && other.fields.producer == request.fields.producer
            && other.fields.sequence < request.fields.sequence
            && other.sent_ns <= request.sent_ns
    };
    !is_injected(request) && failed.iter().any(is_predecessor)
}

/// Returns whether the `failed` one of `requests` counts against the retries of `episode`.
fn is_counted(failed: &Request, requests: &[&Request], episode: &Episode<'_>) -> bool {
    // The client was still waiting for this response.
    if failed.ended_ns > episode.end_ns {
        return false;
    }
    let resolves = |later: &&Request| {
        later.api == failed.api
            && later.sent_ns >= failed.ended_ns
            && later.is_acknowledged()
            && (failed.partition.is_none() || later.partition == failed.partition)
    };
    let is_lookup = matches!(failed.api, Api::ApiVersions | Api::FindCoordinator);
    match episode.retried {
        Retried::Since(since_ns) => failed.ended_ns >= since_ns,
        Retried::Unresolved { received_ns } if is_lookup => failed.ended_ns >= received_ns,
        Retried::Unresolved { .. } => !requests.iter().rev().any(resolves),
    }
}

fn may_exhaust_retries(failed: &[&Request], waited_ns: u64, limits: ClientLimits) -> bool {
    // On a busy machine, an attempt can time out in the client although the proxy saw it succeed.
    let unseen_count = waited_ns / ms_to_ns(limits.request_timeout_ms).max(1);
    let total_count = count_requests(failed.iter().copied()) + unseen_count;
    let others = failed.iter().copied();
    let other_count = count_requests(others.filter(|request| !is_limited_by_retries(request)));
    // For franz-go, the first attempt is one of the retries.
    total_count >= u64::from(limits.retries)
        || other_count >= u64::from(ClientLimits::ASSUMED_ATTEMPTS)
}

/// Returns whether only the setting `retries` limits the repetitions of `request`. franz-go has a limit of
/// its own for an unknown topic.
fn is_limited_by_retries(request: &Request) -> bool {
    request.api == Api::Produce && request.received_error() != Some(UNKNOWN_TOPIC_OR_PARTITION)
}

/// Counts the entries for several partitions of one request only once.
fn count_requests<'h>(entries: impl Iterator<Item = &'h Request>) -> u64 {
    BTreeSet::from_iter(entries.map(|entry| entry.id)).len() as u64
}
