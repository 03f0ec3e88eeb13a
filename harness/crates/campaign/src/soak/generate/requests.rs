//! Draws faults for any request that the clients of a run send.
//!
//! They are armed in the background, so one that hits nothing costs no time.

use std::num::NonZeroU32;

use plimsoll_checkers::history::member::RebalanceProtocol;
use plimsoll_nemesis::faults::RequestAction::{
    self, DelayResponse, DropResponse, HoldRequest, RejectRequest, ResetConnection, StaleMetadata,
};
use plimsoll_nemesis::faults::{Api, ErrorCode, Percent, RequestFault, TargetSelector};
use plimsoll_spec::options::Options;

use super::builder::Builder;

/// The share of ordinary parts that also have a fault on another API.
const OVERLAP_SHARE: f64 = 0.4;
/// The share of the restarts from which consumers recover slowly.
const SLOW_SHARE: f64 = 0.6;
/// Longer than any part, whose heal ends the wait.
const TIMEOUT_MS: u64 = 600_000;

/// What makes a client send a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Occasion {
    /// It is working.
    Traffic,
    /// It has lost a connection, a leader or its coordinator.
    Failover,
    /// It starts or stops, or another member of its group does.
    Restart,
}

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

/// Chooses an API that the run's clients use on `occasion`.
#[rustfmt::skip]
pub(crate) fn choose_api(b: &mut Builder<'_>, occasion: Occasion) -> Api {
    use Api::*;
    let Roles { produces, consumes, has_transactions } = Roles::of(&b.stage.options);
    // Repeats are weights. An idempotent producer asks for a new id or epoch after some errors.
    let groups: [(bool, &[Api]); 3] = match occasion {
        Occasion::Traffic => [
            (produces, &[Produce, Produce, Produce]),
            (consumes, &[Fetch, Fetch, Heartbeat, if has_transactions { TxnOffsetCommit } else { OffsetCommit }]),
            (has_transactions, &[AddPartitionsToTxn, AddOffsetsToTxn, EndTxn, EndTxn]),
        ],
        Occasion::Failover => [
            (true, &[Metadata, Metadata, Metadata, ApiVersions]),
            (consumes, &[OffsetForLeaderEpoch, OffsetForLeaderEpoch, Fetch, FindCoordinator, FindCoordinator]),
            (produces, &[InitProducerId]),
        ],
        Occasion::Restart => [
            (true, &[Metadata, ApiVersions]),
            (consumes, &[
                OffsetFetch, OffsetFetch, OffsetFetch, ListOffsets, ListOffsets, OffsetForLeaderEpoch,
                FindCoordinator, JoinGroup, SyncGroup, LeaveGroup,
            ]),
            (produces, &[InitProducerId, InitProducerId, InitProducerId]),
        ],
    };
    let used = groups.into_iter().filter(|(is_used, _)| *is_used);
    let apis = Vec::from_iter(used.flat_map(|(_, apis)| apis).copied());
    let api = b.pick(&apis);
    in_protocol(&b.stage.options, api)
}

/// Chooses something that can happen to a request of `api`.
fn choose_action(b: &mut Builder<'_>, api: Api) -> RequestAction {
    // A dropped response counts as a request that was applied without the client's knowledge.
    let loss = if api.is_read() {
        ResetConnection
    } else {
        DropResponse
    };
    let mut actions = vec![DelayResponse, DelayResponse, loss, ResetConnection];
    if !api.errors().recoverable.is_empty() {
        actions.extend([RejectRequest; 4]);
    }
    // A read that arrives late changes nothing.
    if !api.is_read() {
        actions.push(HoldRequest);
    }
    if api == Api::Metadata {
        actions.extend([StaleMetadata; 3]);
    }
    b.pick(&actions)
}

fn until_healed(action: RequestAction, apis: Vec<Api>) -> RequestFault {
    RequestFault {
        apis,
        count: None,
        timeout_ms: TIMEOUT_MS,
        in_background: true,
        ..RequestFault::once(action, TargetSelector::default())
    }
}

/// Returns a fault on the next `count` requests of `api`, or on all of them if that is 0.
fn draw(b: &mut Builder<'_>, action: RequestAction, api: Api, count: u32) -> RequestFault {
    let apis = if action == StaleMetadata {
        Vec::new()
    } else {
        vec![api]
    };
    let mut fault = RequestFault {
        count: NonZeroU32::new(count),
        ..until_healed(action, apis)
    };
    if action == DelayResponse {
        // The longer ones outlast a producer's request timeout, and a member's session.
        fault.delay_ms = Some(b.pick(&[300, 2000, 7000]));
    } else if action == RejectRequest {
        let error = b.pick(api.errors().recoverable);
        fault.error = Some(error);
        if error == ErrorCode::UnknownMemberId {
            // Each hit evicts a member.
            fault.count = Some(NonZeroU32::MIN);
        } else if error.is_per_partition(api) && b.chance(0.5) {
            let all = Vec::from_iter((0..).take(b.stage.options.partitions as usize));
            let first = b.pick(&all);
            fault.partitions = Vec::from_iter(
                all.into_iter()
                    .filter(|partition| *partition == first || b.chance(0.3)),
            );
        }
    }
    if fault.count.is_none() {
        fault.chance = b.pick(&[None, Some(Percent::whole(30))]);
    }
    fault
}

/// Rejects some or all requests of `api`.
pub(crate) fn reject(b: &mut Builder<'_>, api: Api) {
    let count = b.pick(&[1, 3, 0, 0]);
    let fault = draw(b, RejectRequest, api, count);
    b.intercept(fault, None, None);
}

/// Returns `FENCED_LEADER_EPOCH` for the next requests of `api`. A newer epoch must follow.
pub(crate) fn fence(b: &mut Builder<'_>, api: Api) {
    let fault = RequestFault {
        error: Some(ErrorCode::FencedLeaderEpoch),
        count: NonZeroU32::new(b.pick(&[1, 3, 10])),
        ..until_healed(RejectRequest, vec![api])
    };
    b.intercept(fault, None, None);
}

/// Arms any fault on a few of the requests of `occasion`.
pub(crate) fn disturb(b: &mut Builder<'_>, occasion: Occasion) {
    let api = choose_api(b, occasion);
    let action = choose_action(b, api);
    let count = b.pick(&[1, 1, 2, 5]);
    let fault = draw(b, action, api, count);
    b.intercept(fault, None, None);
}

/// Sometimes disturbs the requests with which clients react to the part.
///
/// The label stays the same, so that the search still tries each template as often.
pub(crate) fn overlap(b: &mut Builder<'_>, occasion: Occasion) {
    // The cause of an application's finding is the one fault that explains it.
    let is_own_client = !b.stage.options.workload.properties().has_user_clients;
    if is_own_client && has_requests(b) && b.chance(OVERLAP_SHARE) {
        disturb(b, occasion);
    }
}

/// Sometimes slows down the requests with which consumers recover from `occasion`.
///
/// A slow lookup is still pending when the application next seeks or aborts. If only some members get a
/// late response during a rebalance, the others go on to the next generation without them.
pub(crate) fn slow_recovery(b: &mut Builder<'_>, occasion: Occasion) {
    let options = &b.stage.options;
    if !options.workload.properties().runs_consumer || !b.chance(SLOW_SHARE) {
        return;
    }
    let (apis, chance, delay_ms) = match occasion {
        Occasion::Restart => (
            vec![in_protocol(options, Api::JoinGroup)],
            Some(Percent::whole(40)),
            b.pick(&[300, 1200]),
        ),
        Occasion::Traffic | Occasion::Failover => {
            let lookups = vec![Api::ListOffsets, Api::OffsetForLeaderEpoch];
            (lookups, None, 2000)
        }
    };
    let fault = RequestFault {
        chance,
        delay_ms: Some(delay_ms),
        ..until_healed(DelayResponse, apis)
    };
    b.intercept(fault, None, None);
}

/// Makes Metadata name no leader for all partitions but one, unless there is only one.
pub(crate) fn hide_leaders(b: &mut Builder<'_>) {
    let mut partitions = Vec::from_iter((0..).take(b.stage.options.partitions as usize));
    if partitions.len() > 1 {
        let healthy = b.pick(&partitions);
        partitions.retain(|partition| *partition != healthy);
    }
    let fault = RequestFault {
        error: Some(ErrorCode::LeaderNotAvailable),
        partitions,
        ..until_healed(RejectRequest, vec![Api::Metadata])
    };
    b.intercept(fault, None, None);
}
