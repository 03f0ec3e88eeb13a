//! Knows which requests the clients of a run send, and draws faults for them.

use std::num::NonZeroU32;

use plimsoll_checkers::history::member::RebalanceProtocol;
use plimsoll_nemesis::faults::RequestAction::{
    self, DelayResponse, DropResponse, ErrorResponse, RejectRequest, StaleMetadata,
};
use plimsoll_nemesis::faults::{Api, ErrorCode, Percent, RequestFault, TargetSelector};
use plimsoll_spec::options::Options;

use super::builder::Builder;
use crate::combination::{ApiFault, ClientPhase};

/// The share of ordinary parts that also have a fault on another API.
const OVERLAP_SHARE: f64 = 0.4;
/// Longer than any part, whose heal ends the wait.
const BACKGROUND_TIMEOUT_MS: u64 = 600_000;
/// Longer than the default interval of heartbeats and of automatic commits.
const FIRST_HIT_TIMEOUT_MS: u64 = 6000;

/// What the clients of a run do.
#[derive(Clone, Copy)]
pub(crate) struct Roles {
    pub produces: bool,
    pub consumes: bool,
    pub has_transactions: bool,
}

impl Roles {
    pub(crate) fn of(options: &Options) -> Self {
        let workload = options.workload.properties();
        Self {
            produces: workload.runs_producer || workload.has_user_clients,
            consumes: workload.runs_consumer || workload.has_user_clients,
            has_transactions: workload.runs_producer && workload.runs_consumer,
        }
    }
}

pub(crate) fn has_requests(b: &Builder<'_>) -> bool {
    b.stage.has_request_faults && !b.state.is_refused(DropResponse.spec().name)
}

/// Returns the API that takes the place of `api` in the run's rebalance protocol.
pub(crate) fn in_protocol(options: &Options, api: Api) -> Api {
    let is_classic = matches!(
        api,
        Api::JoinGroup | Api::SyncGroup | Api::Heartbeat | Api::LeaveGroup
    );
    if is_classic && options.rebalance == RebalanceProtocol::Consumer {
        Api::ConsumerGroupHeartbeat
    } else {
        api
    }
}

/// Returns the phases in which a client sends `api`.
fn phases(api: Api) -> &'static [ClientPhase] {
    use Api::*;
    use ClientPhase::{Close, Recovery, Start, Work};
    match api {
        Produce | Fetch | OffsetCommit | ConsumerGroupHeartbeat | EndTxn => &ClientPhase::ALL,
        Metadata | Heartbeat | AddPartitionsToTxn | AddOffsetsToTxn | TxnOffsetCommit => {
            &[Start, Work, Recovery]
        }
        ApiVersions | FindCoordinator | JoinGroup | SyncGroup | OffsetFetch | ListOffsets
        | InitProducerId => &[Start, Recovery],
        OffsetForLeaderEpoch => &[Recovery],
        LeaveGroup => &[Close],
    }
}

/// Returns whether a client at work sends `api` all the time.
pub(crate) fn is_steady(api: Api) -> bool {
    api != Api::Metadata && phases(api).contains(&ClientPhase::Work)
}

/// Returns the APIs that the clients of a run with `options` send in `phase`.
pub(crate) fn apis(options: &Options, phase: ClientPhase) -> Vec<Api> {
    use Api::*;
    let roles = Roles::of(options);
    let is_sent = |api: &Api| match api {
        Metadata | ApiVersions => true,
        Produce | InitProducerId => roles.produces,
        Fetch | ListOffsets | OffsetForLeaderEpoch | OffsetFetch | FindCoordinator => {
            roles.consumes
        }
        JoinGroup | SyncGroup | Heartbeat | LeaveGroup => {
            roles.consumes && options.rebalance != RebalanceProtocol::Consumer
        }
        ConsumerGroupHeartbeat => {
            roles.consumes && options.rebalance == RebalanceProtocol::Consumer
        }
        OffsetCommit => roles.consumes && !roles.has_transactions,
        AddPartitionsToTxn | AddOffsetsToTxn | EndTxn | TxnOffsetCommit => roles.has_transactions,
    };
    let apis = Api::ALL.into_iter().filter(is_sent);
    apis.filter(|api| phases(*api).contains(&phase)).collect()
}

/// Returns the faults of `api` that suit the clients and the cluster of a run with `options`.
pub(crate) fn faults(options: &Options, api: Api) -> Vec<ApiFault> {
    use ErrorCode::*;
    let has_transactions = Roles::of(options).has_transactions;
    let is_classic = options.rebalance != RebalanceProtocol::Consumer;
    let suits = |fault: &ApiFault| match fault.error {
        // These may end a producer for good, and only a transactional one is then replaced.
        Some(OutOfOrderSequenceNumber | InvalidProducerEpoch) => has_transactions,
        // A transactional producer may start over at sequence 0, which the broker would take for a retry.
        Some(UnknownProducerId) => !has_transactions,
        Some(IllegalGeneration) => is_classic,
        Some(StaleMemberEpoch) => !is_classic,
        // Any other producer has no coordinator.
        Some(error) if api == Api::InitProducerId => {
            has_transactions || error == CoordinatorLoadInProgress
        }
        Some(_) => true,
        None => fault.action != StaleMetadata || options.replication_factor > 1,
    };
    ApiFault::all(api).into_iter().filter(suits).collect()
}

/// Chooses a fault of `api` after which a client must work again.
pub(crate) fn choose_fault(b: &mut Builder<'_>, api: Api) -> ApiFault {
    let mut faults = faults(&b.stage.options, api);
    faults.retain(|fault| !fault.is_fatal());
    b.pick(&faults)
}

/// Chooses an API that the clients send in `phase`, and a fault of it after which a client must
/// work again.
pub(crate) fn choose_in_phase(b: &mut Builder<'_>, phase: ClientPhase) -> ApiFault {
    let api = b.pick(&apis(&b.stage.options, phase));
    choose_fault(b, api)
}

/// Chooses an API that the clients send all the time.
pub(crate) fn choose_steady_api(b: &mut Builder<'_>) -> Api {
    let mut apis = apis(&b.stage.options, ClientPhase::Work);
    apis.retain(|api| is_steady(*api));
    b.pick(&apis)
}

/// Returns a fault that hits the next request of `api`. Its step waits for that.
pub(crate) fn once(action: RequestAction, api: Api) -> RequestFault {
    RequestFault {
        apis: vec![api],
        timeout_ms: FIRST_HIT_TIMEOUT_MS,
        ..RequestFault::once(action, TargetSelector::default())
    }
}

/// Returns a fault that hits the requests of `api` until it is healed. Its step waits for the first.
pub(crate) fn repeated(action: RequestAction, api: Api) -> RequestFault {
    RequestFault {
        count: None,
        ..once(action, api)
    }
}

/// Returns `fault` with a step that does not wait, so that it costs no time if it hits nothing.
pub(crate) fn in_background(fault: RequestFault) -> RequestFault {
    RequestFault {
        timeout_ms: BACKGROUND_TIMEOUT_MS,
        in_background: true,
        ..fault
    }
}

/// Chooses how many requests `fault` hits, for how long, and on which partitions.
pub(crate) fn with_parameters(b: &mut Builder<'_>, fault: ApiFault) -> RequestFault {
    let ApiFault { api, action, error } = fault;
    let mut drawn = RequestFault {
        error,
        ..once(action, api)
    };
    match action {
        // The longer ones outlast a producer's request timeout, and a member's session.
        DelayResponse => drawn.delay_ms = Some(b.pick(&[100, 100, 600, 600, 2000, 2000, 7000])),
        DropResponse | ErrorResponse => drawn.delay_ms = b.pick(&[None, None, None, Some(600)]),
        RejectRequest if error.is_some_and(|error| error.is_per_partition(api)) => {
            drawn.partitions = choose_partitions(b);
        }
        StaleMetadata => drawn.apis.clear(),
        _ => {}
    }
    if can_repeat(&drawn) && !fault.is_fatal() {
        drawn.count = NonZeroU32::new(b.pick(&[1, 1, 1, 2, 3, 5]));
    }
    drawn
}

/// Returns whether a client gets through several hits of `fault` within seconds.
pub(crate) fn can_repeat(fault: &RequestFault) -> bool {
    let evicts_member = fault.error == Some(ErrorCode::UnknownMemberId);
    !evicts_member && fault.delay_ms.is_none_or(|delay_ms| delay_ms < 1000)
}

/// Returns some partitions in half of the cases, and otherwise none, which stands for the whole request.
fn choose_partitions(b: &mut Builder<'_>) -> Vec<i32> {
    let mut partitions = all_partitions(&b.stage.options);
    if partitions.len() < 2 || b.chance(0.5) {
        return Vec::new();
    }
    let certain = b.pick(&partitions);
    partitions.retain(|partition| *partition == certain || b.chance(0.3));
    partitions
}

fn all_partitions(options: &Options) -> Vec<i32> {
    (0..i32::from(options.partitions)).collect()
}

/// Arms any fault on a few of the requests of `phase`.
pub(crate) fn disturb(b: &mut Builder<'_>, phase: ClientPhase) {
    let fault = choose_in_phase(b, phase);
    let fault = with_parameters(b, fault);
    b.intercept(in_background(fault), None, None);
}

/// Sometimes disturbs the requests with which clients react to the part.
///
/// The label stays the same, so that the search still tries each template as often.
pub(crate) fn overlap(b: &mut Builder<'_>, phase: ClientPhase) {
    // Add no second fault for a user's application, whose findings must be attributable to a single
    // fault.
    let is_own_client = !b.stage.options.workload.properties().has_user_clients;
    if is_own_client && has_requests(b) && b.chance(OVERLAP_SHARE) {
        disturb(b, phase);
    }
}

/// Delays the responses of `apis` until the heal, either all of them or only some.
///
/// Later requests then overlap with a slow one, and so do the calls of the application. If only some members
/// get a late response during a rebalance, the others go on to the next generation without them.
pub(crate) fn slow_down(b: &mut Builder<'_>, apis: Vec<Api>) {
    let fault = RequestFault {
        apis,
        chance: b.pick(&[None, None, Some(Percent::whole(40))]),
        delay_ms: Some(b.pick(&[100, 600, 600, 2000])),
        ..repeated(DelayResponse, Api::Produce)
    };
    b.intercept(in_background(fault), None, None);
}

/// Makes Metadata name no leader for all partitions but one, unless there is only one.
pub(crate) fn hide_leaders(b: &mut Builder<'_>) {
    let mut partitions = all_partitions(&b.stage.options);
    if partitions.len() > 1 {
        let healthy = b.pick(&partitions);
        partitions.retain(|partition| *partition != healthy);
    }
    let fault = RequestFault {
        error: Some(ErrorCode::LeaderNotAvailable),
        partitions,
        ..repeated(RejectRequest, Api::Metadata)
    };
    b.intercept(in_background(fault), None, None);
}
