//! `needless-failure` of the close of a member.
//!
//! A close that never returns is a `blocked-client`. Some libraries put a timeout on their close, so the
//! same bug ends in an error there. A timeout is justified only if the library was waiting for a broker.
//!
//! A close that ends in an error is therefore reported only if the member had been idle before that error
//! for 90% of `request.timeout.ms`. It is idle while it has no request outstanding, apart from Metadata and
//! Fetch requests that succeed, and no `delay-response` fault is in force. No request of the close itself
//! may have got an error. The rule misses a close that makes some progress before it hangs.

use plimsoll_checkers_core::cause::{CauseKind, Component};
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::request_log::{Api, Request};
use plimsoll_checkers_core::history::{ClientLimits, FaultAction, Moment, Op};
use plimsoll_checkers_core::statistics::seconds;

use super::justification::{has_expired, is_negligible, own_requests};
use crate::Facts;
use crate::events::{at, member};

/// Reports the close from `invocation` to its `error` at `end`, if the member spent a whole request
/// timeout before that error without waiting for any response. The member was created at `created_ns`.
pub(super) fn check(
    facts: &Facts<'_>,
    created_ns: u64,
    invocation: Moment,
    end: &Op,
    error: &str,
) -> Option<Finding> {
    let name = member(end);
    let lifetime = created_ns..=end.time;
    let (limits, requests) =
        own_requests(facts.history, facts.timeline, Some(name), lifetime).ok()?;
    // A close may return the error of one of its own requests, however long it takes after that.
    let is_rejected = |request: &&Request| {
        request.sent_ns >= invocation.time_ns && request.received_error().is_some()
    };
    if requests.iter().any(is_rejected) {
        return None;
    }
    let mut awaited = requests;
    awaited.retain(|request| !is_background(request));
    let mut gave_up_ns = end.time;
    while let Some(fetch) = awaited.pop_if(|request| is_parting(request, invocation, &limits)) {
        gave_up_ns = fetch.sent_ns;
    }
    let last_end_ns = awaited.iter().map(|request| request.ended_ns).max();
    let idle_since_ns = invocation.time_ns.max(last_end_ns.unwrap_or(0));
    let idle_ns = gave_up_ns.saturating_sub(idle_since_ns);
    if !has_expired(limits.request_timeout_ms, idle_ns) {
        return None;
    }
    // The request log omits most lookups that succeed, even if their responses were late.
    let mut faults = facts.timeline.faults.during(idle_since_ns, end.time);
    if faults.any(|fault| fault.description.does(FaultAction::DelayResponse)) {
        return None;
    }
    let message = format!(
        "{name} began to close at {}, and failed at {}: {error}.",
        at(invocation),
        at(end)
    );
    let evidence = format!(
        "For {} before it gave up, the client was not waiting for any response, so no broker held it up.",
        seconds(idle_ns)
    );
    let finding = Finding::from_events(
        Anomaly::NeedlessFailure,
        message,
        [invocation, end.moment()],
    );
    Some(
        finding
            .caused_by(Component::Client, evidence)
            .through(CauseKind::InClose),
    )
}

/// Returns whether `request` is a Fetch that the close at `invocation` sent and abandoned at once.
///
/// A consumer that has given up still ends its fetch sessions (KIP-227), without waiting for a response.
fn is_parting(request: &Request, invocation: Moment, limits: &ClientLimits) -> bool {
    let open_ns = request.ended_ns.saturating_sub(request.sent_ns);
    request.api == Api::Fetch
        && request.sent_ns >= invocation.time_ns
        && request.received.is_none()
        && is_negligible(limits.request_timeout_ms, open_ns)
}

/// A library refreshes its metadata and prefetches records, whatever its close is waiting for.
fn is_background(request: &Request) -> bool {
    matches!(request.api, Api::Metadata | Api::Fetch) && request.is_acknowledged()
}
