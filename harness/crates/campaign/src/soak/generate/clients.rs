//! The templates of steps in which requests, group members and their dependencies fail.

use plimsoll_nemesis::faults::Api::{
    AddOffsetsToTxn, EndTxn, Fetch, Heartbeat, ListOffsets, OffsetCommit, OffsetForLeaderEpoch,
    Produce, SyncGroup, TxnOffsetCommit,
};
use plimsoll_nemesis::faults::RequestAction::{
    BlackHole, DelayResponse, DropResponse, ErrorResponse, HoldRequest, RejectRequest,
    ResetConnection,
};
use plimsoll_nemesis::faults::{
    Api, ErrorCode, Fault, FaultGroup, FaultKind, Percent, RequestAction, RequestFault, TargetRole,
    TargetSelector,
};
use plimsoll_nemesis::schedule::script::Span::Millis;
use plimsoll_nemesis::schedule::script::{Action, ApplicationState, Condition, Feed, Span};
use plimsoll_workloads::group::{Churn, SHORT_ASSIGNMENT_LIMIT_MS};

use super::builder::Builder;
use super::failure::{A, Failure, Target};
use super::requests::{self, Occasion, Roles, has_requests};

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

/// Returns a fault that hits the next request of `api`.
fn once(action: RequestAction, api: Api) -> RequestFault {
    RequestFault {
        apis: vec![api],
        timeout_ms: 6000,
        ..RequestFault::once(action, TargetSelector::default())
    }
}

/// Returns a fault that hits the requests of `api` until it is healed.
fn repeated(action: RequestAction, api: Api) -> RequestFault {
    RequestFault {
        count: None,
        ..once(action, api)
    }
}

/// Returns a time by which a send that keeps failing has expired, and others after it.
fn expiry(b: &Builder<'_>) -> Span {
    let timeout_ms = b.stage.options.client_config.delivery_timeout_ms();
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
    requests::overlap(b, Occasion::Failover);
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
    requests::overlap(b, Occasion::Failover);
    b.intercept(fault, None, None);
    b.sleep(Millis(8000));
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
    b.sleep(Millis(5000));
}

/// Brokers return errors instead of applying requests, and the client's reaction fails too.
pub(crate) fn rejected_requests(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    let api = requests::choose_api(b, Occasion::Traffic);
    b.label(&format!("rejected {api}"));
    requests::reject(b, api);
    // Only some versions of a client and a broker can meet the first error.
    let other = requests::choose_api(b, Occasion::Traffic);
    requests::reject(b, other);
    requests::disturb(b, Occasion::Failover);
    let lasts = b.pick(&[Millis(2500), Millis(2500), Millis(7000)]);
    b.sleep(lasts);
}

/// A batch gets an error that a plain retry cannot fix, so the producer must split it, fail it or bump
/// its epoch (KIP-360).
///
/// The proxy spares a library's retries, which a correct client would duplicate. Nothing else fails
/// meanwhile, because it does not recognize those of other clients.
pub(crate) fn refused_batch(b: &mut Builder<'_>) {
    if !has_requests(b) {
        return member_fails(b);
    }
    let options = &b.stage.options;
    let has_transactions = Roles::of(options).has_transactions;

    let mut errors = vec![ErrorCode::MessageTooLarge];
    if has_transactions {
        // These may end a producer for good, and only a transactional one is then replaced.
        errors.extend([
            ErrorCode::OutOfOrderSequenceNumber,
            ErrorCode::InvalidProducerEpoch,
        ]);
    } else if options.idempotent && options.client.is_library() {
        errors.push(ErrorCode::UnknownProducerId);
    }
    let error = b.pick(&errors);
    b.label(&format!("refused {error}"));
    for _ in 0..2 {
        let fault = RequestFault {
            error: Some(error),
            ..once(RejectRequest, Produce)
        };
        b.intercept(fault, None, None);
        b.sleep(Millis(2000));
        b.step(Action::Heal(None));
        b.fill(50);
    }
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
        requests::fence(b, api);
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
    let (target, occasion) = choose_restart(b);
    // Which of these a client sends depends on its library.
    for _ in 0..3 {
        requests::disturb(b, occasion);
    }
    requests::slow_recovery(b, occasion);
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
    // A member that leaves or calls by itself would explain every stall and rebalance.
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

/// The application stops sending just after a request has failed, with more records behind its slow retry.
///
/// Steady traffic hides a library that forgets a waiting record, because the next record wakes it.
pub(crate) fn last_sends(b: &mut Builder<'_>) {
    b.label("last sends");
    let slow = RequestFault {
        delay_ms: Some(600),
        ..repeated(DelayResponse, Produce)
    };
    let rejection = RequestFault {
        error: Some(ErrorCode::NotLeaderOrFollower),
        ..once(RejectRequest, Produce)
    };
    for failure in [once(ResetConnection, Produce), rejection] {
        // They heal by themselves, because the workload would resume for a step that healed them.
        for fault in [slow.clone(), failure] {
            b.intercept(fault, None, Some(Millis(2000)));
        }
        b.sleep(Millis(50));
        b.require(Condition::Flushed);
        b.step(Action::Heal(None));
        b.fill(10);
    }
}

fn choose_restart(b: &mut Builder<'_>) -> (Target, Occasion) {
    let causes = [
        (1, "of a leader", (A, Occasion::Failover)),
        (2, "of a member", (Target::App, Occasion::Restart)),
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

/// Members leave and rejoin by themselves, without a fault that could permit a redelivery.
pub(crate) fn calm(b: &mut Builder<'_>) {
    b.label("calm");
    b.sleep(Millis(25_000));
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
    requests::overlap(b, Occasion::Restart);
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
    let kind = b.pick(&FaultGroup::Dependency.kinds());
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
