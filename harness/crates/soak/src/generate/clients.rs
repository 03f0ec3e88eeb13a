//! The templates of steps in which requests, group members and their dependencies fail.

use std::num::NonZeroU32;

use plimsoll_nemesis::faults::Api::{
    AddOffsetsToTxn, EndTxn, Fetch, Heartbeat, JoinGroup, ListOffsets, OffsetCommit,
    OffsetForLeaderEpoch, Produce, SyncGroup, TxnOffsetCommit,
};
use plimsoll_nemesis::faults::RequestAction::{
    BlackHole, DropResponse, ErrorResponse, HoldRequest, RejectRequest, ResetConnection,
};
use plimsoll_nemesis::faults::{
    Api, ErrorCode, Fault, FaultGroup, FaultKind, Percent, RequestFault, TargetRole, TargetSelector,
};
use plimsoll_nemesis::schedule::script::Span::Millis;
use plimsoll_nemesis::schedule::script::{Action, ApplicationState, Condition, Feed, Span};
use plimsoll_workloads::group::{Churn, SHORT_ASSIGNMENT_LIMIT_MS};

use super::builder::Builder;
use super::failure::{A, Failure, Target};
use super::requests::{self, Roles, has_requests, in_background, once, repeated};
use crate::combination::ClientPhase;

/// Long enough for a partition to count as stuck. With default timers, that would take over 12 minutes.
const PARTIAL_OUTAGE: Span = Millis(SHORT_ASSIGNMENT_LIMIT_MS + 4000);

/// Chooses a request that changes state in the run's workload. Repeats are weights.
fn choose_write(b: &mut Builder<'_>) -> Api {
    let roles = Roles::of(&b.stage.options);
    let apis: &[Api] = if roles.has_transactions {
        &[
            Produce,
            Produce,
            Produce,
            EndTxn,
            EndTxn,
            EndTxn,
            TxnOffsetCommit,
            AddOffsetsToTxn,
        ]
    } else if !roles.consumes {
        &[Produce]
    } else if roles.produces {
        &[Produce, Produce, OffsetCommit]
    } else {
        &[
            OffsetCommit,
            OffsetCommit,
            OffsetCommit,
            Heartbeat,
            SyncGroup,
        ]
    };
    let api = b.pick(apis);
    let api = requests::in_protocol(&b.stage.options, api);
    b.label(&api.to_string());
    api
}

/// Returns a duration long enough for a send that keeps failing to expire, and for some later sends
/// too.
fn expiry(b: &Builder<'_>) -> Span {
    let config = &b.stage.options.client_config;
    let timeout_ms = config
        .cancel_after_ms()
        .unwrap_or(config.delivery_timeout_ms());
    Millis(timeout_ms.min(30_000) + 3000)
}

/// Requests are applied, or not, and the client cannot tell which.
pub(crate) fn lost_response(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    let api = choose_write(b);
    let errors = api.errors().after_applying;
    let action = if errors.is_empty() {
        b.pick(&[DropResponse, ResetConnection])
    } else {
        b.pick(&[DropResponse, ResetConnection, ErrorResponse, ErrorResponse])
    };
    b.label(action.spec().name);
    let mut fault = repeated(action, api);
    if action == ErrorResponse {
        // The first error is the one that a slow replica causes.
        fault.error = Some(errors[b.pick(&[0, 0, 1, 2]) % errors.len()]);
    }
    if action != ResetConnection && b.choose(&[(2, "slow", true), (1, "prompt", false)]) {
        fault.delay_ms = Some(b.pick(&[1200, 1200, 2000]));
    }
    let (chance, lasts) = b.choose(&[
        (1, "sometimes", (Some(Percent::whole(20)), Millis(5000))),
        (1, "always", (None, expiry(b))),
    ]);
    fault.chance = chance;
    requests::overlap(b, ClientPhase::Recovery);
    b.intercept(fault, None, None);
    if b.replicas().len() > 1 && b.chance(0.3) {
        b.fail(A);
    }
    b.sleep(lasts);
}

/// A request reaches the broker after the client has moved on.
pub(crate) fn late_request(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    b.label("late");
    let api = choose_write(b);
    let mut fault = repeated(HoldRequest, api);
    let follows_retry = b.choose(&[
        (1, "after its retry", true),
        (2, "in the next round", false),
    ]);
    if follows_retry {
        fault.chance = Some(Percent::whole(30));
    } else {
        fault.release_after = Some(round(b, api).into());
    }
    requests::overlap(b, ClientPhase::Recovery);
    b.intercept(fault, None, None);
    b.sleep(Millis(4000));
}

/// Returns the request that ends a unit of work that includes `api`, and the one that begins the next.
fn round(b: &Builder<'_>, api: Api) -> [Api; 2] {
    if Roles::of(&b.stage.options).has_transactions {
        [EndTxn, Produce]
    } else {
        [api, api]
    }
}

/// A write and its retries are lost until the client gives up. Then the first attempt arrives.
pub(crate) fn abandoned_request(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    b.label("abandoned");
    let [end, begin] = round(b, Produce);
    let release = b.choose(&[
        (2, "after its round", vec![end]),
        (1, "in the next round", vec![end, begin]),
    ]);
    let held = RequestFault {
        release_after: Some(release),
        delay_ms: Some(1000),
        ..once(HoldRequest, begin)
    };
    b.intercept(held, None, None);
    let name = Some("retries".to_owned());
    b.intercept(repeated(ResetConnection, begin), name.clone(), None);
    b.sleep(expiry(b));
    b.step(Action::Heal(name));
    b.sleep(Millis(3000));
}

/// A request fails, and so do a few of those with which the client reacts.
pub(crate) fn overlapping_faults(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    let api = requests::choose_steady_api(b);
    b.label(&format!("overlapping {api}"));
    let (mut retries, mut lookups) = (Vec::new(), Vec::new());
    for _ in 0..b.pick(&[1, 1, 2, 3]) {
        let fault = if b.chance(0.4) {
            requests::choose_fault(b, api)
        } else {
            requests::choose_in_phase(b, ClientPhase::Recovery)
        };
        let drawn = in_background(requests::with_parameters(b, fault));
        if requests::is_steady(fault.api) {
            retries.push(drawn);
        } else {
            lookups.push(drawn);
        }
    }
    // A lookup can follow the failure within milliseconds, so its fault must be armed before.
    for fault in lookups {
        b.intercept(fault, None, None);
    }
    if b.chance(0.3) {
        requests::slow_down(b, vec![api]);
        b.sleep(Millis(200));
    }
    let first = requests::choose_fault(b, api);
    let mut first = requests::with_parameters(b, first);
    if requests::can_repeat(&first) && b.chance(0.25) {
        first.count = None;
        first.chance = b.pick(&[None, Some(Percent::whole(30))]);
    }
    b.intercept(first, None, None);
    // Without a pause, the next faults would be injected at the same time as the first.
    b.sleep(Millis(1));
    for fault in retries {
        b.intercept(fault, None, None);
    }
    let lasts = b.pick(&[Millis(500), Millis(1000), Millis(2500)]);
    b.sleep(lasts);
}

/// Brokers know of a leader epoch that the metadata does not show yet (KIP-320).
///
/// A client may wait for that epoch, so an outage then gives every partition a new one.
pub(crate) fn fenced_epoch(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    b.label("fenced");
    let (target, _) = choose_restart(b);
    for api in [Fetch, ListOffsets, OffsetForLeaderEpoch] {
        let fault = RequestFault {
            error: Some(ErrorCode::FencedLeaderEpoch),
            count: NonZeroU32::new(b.pick(&[1, 3, 10])),
            ..once(RejectRequest, api)
        };
        b.intercept(in_background(fault), None, None);
    }
    restart(b, target);
    b.step(Action::Heal(None));
    super::nodes::outage(b);
}

/// A broker or a member restarts, and the rare requests that this causes fail.
pub(crate) fn disturbed_recovery(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    b.label("recovery");
    let (target, phase) = choose_restart(b);
    // Arm several faults, because libraries differ in which requests they send during a recovery.
    for _ in 0..3 {
        requests::disturb(b, phase);
    }
    let options = &b.stage.options;
    if options.workload.properties().runs_consumer && b.chance(0.6) {
        let apis = match phase {
            ClientPhase::Start => vec![requests::in_protocol(options, JoinGroup)],
            _ => vec![ListOffsets, OffsetForLeaderEpoch],
        };
        requests::slow_down(b, apis);
    }
    restart(b, target);
}

/// A member restarts while most partitions seem to have no leader, as when the broker that it asks has
/// lost sight of them. The others must keep moving, and the leaders return with the same epochs.
pub(crate) fn partial_outage(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    b.label("leaderless");
    requests::hide_leaders(b);
    restart(b, Target::App);
    // Wait only if there is no churn. With churn, the members' own actions would explain any stall
    // or rebalance.
    if b.stage.options.churn == Churn::None {
        b.sleep(PARTIAL_OUTAGE);
    }
}

/// The clients lose all brokers. Unlike after an outage, no leader, epoch or coordinator has changed
/// when they return, so nothing prompts a client to start over.
pub(crate) fn disconnection(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    b.label("disconnected");
    let resets = RequestFault {
        apis: Api::ALL.into(),
        ..repeated(ResetConnection, Produce)
    };
    let silence = RequestFault {
        apis: Vec::new(),
        ..once(BlackHole, Produce)
    };
    let fault = b.choose(&[(2, "by resets", resets), (1, "silently", silence)]);
    b.intercept(fault, None, None);
    // The longer time outlasts a member's session.
    let lasts = b.pick(&[Millis(1500), Millis(8000), Millis(8000)]);
    b.sleep(lasts);
}

/// Returns what restarts, and the phase into which that puts the clients.
fn choose_restart(b: &mut Builder<'_>) -> (Target, ClientPhase) {
    let causes = [
        (1, "of a leader", (A, ClientPhase::Recovery)),
        (2, "of a member", (Target::App, ClientPhase::Start)),
    ];
    let has_members = b.stage.options.workload.properties().has_instance_faults;
    b.choose(&causes[..1 + usize::from(has_members)])
}

/// Restarts a leader or a member, and gives the clients time to react.
fn restart(b: &mut Builder<'_>, target: Target) {
    let kind = b.pick(&[Failure::KILL, Failure::Shutdown]);
    let fault = b.inject(kind, target);
    if target == A && b.replicas().len() > 1 {
        b.react(Condition::NotLeader(A.role()));
    }
    b.sleep(Millis(1000));
    b.heal(&fault);
    // Until the member's process is seen to run, the group counts as complete without it.
    b.sleep(Millis(1000));
    if b.stage.options.workload.properties().has_group {
        b.allow(
            Condition::Application(ApplicationState::Rebalanced),
            Some(Millis(12_000)),
        );
    }
    b.sleep(Millis(2500));
}

fn backlog(b: &mut Builder<'_>) {
    if b.stage.options.workload.properties().reports_progress {
        b.allow(Condition::Application(ApplicationState::Processing), None);
        b.step(Action::Feed(Feed::Backlog));
        let delay = Millis(b.pick(&[50, 200, 600]));
        b.sleep(delay);
    }
}

/// Injects a fault that needs no parameters and lasts until the part ends.
fn disturb(b: &mut Builder<'_>, kind: FaultKind, role: TargetRole) {
    b.start(
        Fault::on_nodes(kind, TargetSelector::new(role, 0)),
        None,
        None,
    );
}

/// A member fails or joins, and something else fails during the rebalance.
pub(crate) fn member_fails(b: &mut Builder<'_>) {
    if !b.stage.options.workload.properties().has_instance_faults {
        return super::nodes::failovers(b);
    }
    b.label("member");
    requests::overlap(b, ClientPhase::Start);
    backlog(b);
    let rescale = Failure::Of(FaultKind::Rescale);
    let kind = b.pick(&[
        Failure::KILL,
        Failure::KILL,
        Failure::Shutdown,
        Failure::PAUSE,
        rescale,
    ]);
    b.label(kind.name());
    if kind == rescale {
        disturb(b, kind.kind(), TargetRole::App);
    } else {
        b.inject(kind, Target::App);
    }
    let rebalance = Condition::Application(ApplicationState::Rebalancing);
    b.allow(rebalance, Some(Millis(9000)));
    match b.choose(&[
        (2, "", None),
        (1, "and coordinator", Some(Target::Coordinator)),
        (1, "and another member", Some(Target::App)),
    ]) {
        Some(Target::App) => {
            b.inject(Failure::Shutdown, Target::App);
        }
        Some(node) => {
            b.fail(node);
        }
        None => {}
    }
    b.sleep(Millis(3000));
    b.restore();
}

/// An application's writes stall or are rejected, and it may then crash.
pub(crate) fn stalled_output(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    b.label("output");
    let fault = b.choose(&[
        (1, "stalled", repeated(ResetConnection, Produce)),
        (1, "rejected", once(RejectRequest, Produce)),
    ]);
    b.intercept(fault, None, None);
    b.require(Condition::Application(ApplicationState::CommitInterval));
    if b.chance(0.7) {
        b.inject(Failure::KILL, Target::App);
    }
}

/// A service that the application uses fails, and an instance may fail meanwhile.
pub(crate) fn dependency_fails(b: &mut Builder<'_>) {
    let mut kinds = FaultGroup::Dependency.kinds();
    // A fault that hits no request would end the scenario.
    kinds.retain(|kind| !kind.needs_http());
    let kind = b.pick(&kinds);
    if !b.stage.has_dependencies || b.state.is_refused(kind.name()) {
        return member_fails(b);
    }
    b.label(kind.name());
    b.need(kind.name());
    backlog(b);
    disturb(b, kind, TargetRole::Random);
    b.sleep(Millis(8000));
    if b.chance(0.3) {
        b.inject(Failure::KILL, Target::App);
    }
}
