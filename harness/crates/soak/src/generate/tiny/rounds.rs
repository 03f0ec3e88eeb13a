//! The rounds of a tiny scenario that bring given faults into one phase of the clients.
//!
//! Each round provokes the requests that its faults select, and leaves the faults in force.

use plimsoll_nemesis::faults::RequestAction::{RejectRequest, ResetConnection};
use plimsoll_nemesis::faults::{Api, ErrorCode, RequestFault};
use plimsoll_nemesis::schedule::script::Span::{self, Millis};
use plimsoll_nemesis::schedule::script::{Action, ClientsAction, Condition};

use crate::combination::{ApiFault, ClientPhase, Combination};
use crate::generate::builder::Builder;
use crate::generate::requests::{self, Roles, in_background, once, repeated};

/// The time for a few retries with the usual backoff.
const RETRIES_MS: u64 = 300;
/// How long the clients get to work again before their faults are healed. It outlasts a member's session.
const PATIENCE: Span = Millis(8000);
/// Replaces `PATIENCE` after an error that permits the clients to give up.
const SHORT_PATIENCE: Span = Millis(3000);
/// How long a recovery is held up so that the clients close during it. It outlasts the default interval of
/// heartbeats, because one of those may have to begin the recovery.
const HELD_UP_RECOVERY: Span = Millis(4000);
/// The name of the fault that the clients recover from.
const CAUSE: &str = "cause";

/// Returns the condition that shows that the clients work.
fn progress(b: &Builder<'_>) -> Condition {
    if Roles::of(&b.stage.options).consumes {
        Condition::Consumed
    } else {
        Condition::Writes
    }
}

/// Injects `faults`, and returns the time that they need after their first hits.
fn inject(
    b: &mut Builder<'_>,
    faults: &[ApiFault],
    finish: fn(RequestFault) -> RequestFault,
) -> Span {
    let mut delay_ms = 0;
    for fault in faults {
        let fault = requests::with_parameters(b, *fault);
        delay_ms = delay_ms.max(fault.delay_ms.unwrap_or(0));
        b.intercept(finish(fault), None, None);
    }
    Millis(delay_ms + RETRIES_MS)
}

/// Starts the clients, whose first requests meet `faults`.
pub(crate) fn start(b: &mut Builder<'_>, faults: &[ApiFault]) {
    let time = inject(b, faults, in_background);
    b.step(Action::Clients(ClientsAction::Start));
    if !faults.is_empty() {
        await_first_hits(b, faults);
        b.sleep(time);
    }
}

/// Gives background `faults` time to hit. No step can wait for them directly, so this waits until
/// the clients make progress again, by which time they have sent the affected requests.
fn await_first_hits(b: &mut Builder<'_>, faults: &[ApiFault]) {
    let may_give_up = faults.iter().any(|fault| fault.is_fatal());
    let patience = if may_give_up {
        SHORT_PATIENCE
    } else {
        PATIENCE
    };
    b.allow(progress(b), Some(patience));
}

/// The next requests of the working clients meet `faults`.
pub(crate) fn work(b: &mut Builder<'_>, faults: &[ApiFault]) {
    let time = inject(b, faults, std::convert::identity);
    b.sleep(time);
}

/// Returns the error of a heartbeat that makes a member send `api`, unless a lost connection does.
pub(crate) fn provoking_error(api: Api) -> Option<ErrorCode> {
    match api {
        Api::FindCoordinator => Some(ErrorCode::NotCoordinator),
        // The member joins again, and fetches and validates its offsets.
        Api::JoinGroup | Api::SyncGroup | Api::OffsetFetch | Api::OffsetForLeaderEpoch => {
            Some(ErrorCode::UnknownMemberId)
        }
        _ => None,
    }
}

/// The clients recover from another fault, and meet `faults` as they do. The first decides the cause.
pub(crate) fn recovery(b: &mut Builder<'_>, faults: &[ApiFault]) {
    let api = faults.first().map(|fault| fault.api);
    let time = begin_recovery(b, api, |b| inject(b, faults, in_background));
    await_first_hits(b, faults);
    b.sleep(time);
}

/// Causes a recovery in which the clients send `api`, and calls `arm` in time for its first requests.
fn begin_recovery<T>(
    b: &mut Builder<'_>,
    api: Option<Api>,
    arm: impl FnOnce(&mut Builder<'_>) -> T,
) -> T {
    match api.and_then(provoking_error) {
        Some(error) => {
            let armed = arm(b);
            let heartbeat = requests::in_protocol(&b.stage.options, Api::Heartbeat);
            let cause = RequestFault {
                error: Some(error),
                ..once(RejectRequest, heartbeat)
            };
            b.intercept(cause, None, None);
            b.sleep(Millis(RETRIES_MS));
            armed
        }
        None => {
            let cause = RequestFault {
                apis: Api::ALL.into(),
                ..repeated(ResetConnection, Api::Produce)
            };
            b.intercept(cause, Some(CAUSE.to_owned()), None);
            b.sleep(Millis(RETRIES_MS));
            // No request gets through now, so the faults can only meet those of the recovery.
            let armed = arm(b);
            b.step(Action::Heal(Some(CAUSE.to_owned())));
            armed
        }
    }
}

/// Closes the clients while they still lack a connection, their coordinator or their place in the group.
pub(crate) fn close_during_recovery(b: &mut Builder<'_>) {
    let mut apis = vec![Api::ApiVersions];
    if Roles::of(&b.stage.options).consumes {
        let sync = requests::in_protocol(&b.stage.options, Api::SyncGroup);
        apis.extend([Api::FindCoordinator, sync]);
    }
    let api = b.pick(&apis);
    let fault = requests::choose_fault(b, api);
    let fault = RequestFault {
        count: None,
        ..in_background(requests::with_parameters(b, fault))
    };
    begin_recovery(b, Some(api), |b| {
        b.intercept(fault, None, Some(HELD_UP_RECOVERY));
    });
    close(b, &[]);
}

/// Closes the clients, whose last requests meet `faults`.
pub(crate) fn close(b: &mut Builder<'_>, faults: &[ApiFault]) {
    inject(b, faults, in_background);
    if !Roles::of(&b.stage.options).consumes {
        // A burst leaves the producer something to flush when it closes.
        let records = b.pick(&[1, 5, 30]);
        b.step(Action::Burst(records));
    }
    b.step(Action::Clients(ClientsAction::Close));
}

/// Heals the faults of a round, and requires the clients to work.
pub(crate) fn heal(b: &mut Builder<'_>) {
    b.step(Action::Heal(None));
    b.require(progress(b));
}

/// Adds a whole scenario about one error after which a client may give up or wait for minutes.
///
/// It has no other fault to explain a finding, and never requires the same clients to work again.
pub(crate) fn fatal(b: &mut Builder<'_>, combination: Combination) {
    let faults = [combination.fault];
    if combination.phase != ClientPhase::Start {
        start(b, &[]);
        heal(b);
    }
    match combination.phase {
        ClientPhase::Start => start(b, &faults),
        ClientPhase::Work => work(b, &faults),
        ClientPhase::Recovery => recovery(b, &faults),
        ClientPhase::Close => return close(b, &faults),
    }
    b.step(Action::Heal(None));
    b.allow(progress(b), Some(SHORT_PATIENCE));
    close(b, &[]);
}
