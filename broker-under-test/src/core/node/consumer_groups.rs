//! Routes consumer group requests to the coordinator, and delays its responses until they are safe.
//!
//! A response is sent once all earlier records have committed and a majority has confirmed that
//! this node still leads the quorum. A deposed coordinator can therefore only return errors.

use std::collections::{BTreeMap, VecDeque};

use super::registers::Caller;
use super::{CallContext, Node, Requester, reply};
use crate::core::config::Timers;
use crate::core::controller::Token;
use crate::core::coordinator::{Coordinator, Effects};
use crate::core::errors::ErrorCode;
use crate::core::ids::{ConnId, NodeId};
use crate::core::io::{CallError, Event, Output};
use crate::core::messages::consumer_groups::{GroupRequest, GroupResponse};
use crate::core::messages::{ClientResponse, PeerRequest, PeerResponse, Response};
use crate::core::metadata::Image;
use crate::core::raft::{Raft, Round};

/// The timeout of a forwarded request, which may wait for a rebalance. Broker heartbeats share the
/// connection and close it much sooner if the controller fails.
const FORWARD_TIMEOUT_MS: u64 = 600_000;
/// The metadata log stays in memory, so joins and commits are rejected beyond this size.
const METADATA_LOG_BYTES_MAX: usize = 128 << 20;

/// The coordinator and its unfinished requests, while this node leads the quorum.
#[derive(Debug)]
pub(super) struct ActiveCoordinator {
    state: Coordinator,
    requests: BTreeMap<Token, PendingRequest>,
    responses: VecDeque<DelayedResponse>,
    has_reported_full_log: bool,
}

/// A request that has not been responded to.
#[derive(Clone, Debug)]
pub(super) struct PendingRequest {
    caller: Caller,
    /// The response if the coordinator is lost. As in Kafka, the request may still take effect.
    not_coordinator: Box<GroupResponse>,
}

#[derive(Debug)]
struct DelayedResponse {
    index: u64,
    round: Round,
    token: Token,
    response: GroupResponse,
}

impl ActiveCoordinator {
    pub(crate) fn new(image: &Image, term: u64, timers: &Timers, now_ms: u64) -> Self {
        Self {
            state: Coordinator::new(image, term, timers, now_ms),
            requests: BTreeMap::new(),
            responses: VecDeque::new(),
            has_reported_full_log: false,
        }
    }

    pub(crate) fn forget(&mut self, conn: ConnId) {
        self.requests
            .retain(|_, pending| pending.caller.requester.conn != conn);
        self.responses
            .retain(|delayed| self.requests.contains_key(&delayed.token));
    }

    pub(crate) fn resign(self, out: &mut Vec<Output>) {
        for pending in self.requests.into_values() {
            respond(pending.caller, *pending.not_coordinator, out);
        }
    }
}

impl PendingRequest {
    fn new(caller: Caller, request: &GroupRequest) -> Self {
        let not_coordinator = Box::new(request.error_response(ErrorCode::NOT_COORDINATOR));
        Self {
            caller,
            not_coordinator,
        }
    }

    /// Relays the result of a forwarded request.
    pub fn relay(self, result: Result<PeerResponse, CallError>, out: &mut Vec<Output>) {
        let response = match result {
            Ok(PeerResponse::ConsumerGroup(response)) => response,
            _ => self.not_coordinator,
        };
        respond(self.caller, *response, out);
    }
}

impl Node {
    /// Returns the quorum leader or, if that is a dedicated controller, a broker that forwards to it.
    fn advertised_coordinator(&self) -> Option<NodeId> {
        let leader = self.controller_leader()?;
        if self.image.brokers.contains_key(&leader) {
            Some(leader)
        } else {
            self.image.live_brokers().next()
        }
    }

    pub(super) fn find_coordinator(
        &self,
        requester: Requester,
        groups: Vec<String>,
        out: &mut Vec<Output>,
    ) {
        let with_addr = |node| Some((node, self.image.brokers.get(&node)?.client_addr.clone()));
        let found = self.advertised_coordinator().and_then(with_addr);
        let response = ClientResponse::FindCoordinator(groups, found);
        out.push(reply(requester, Response::Client(response)));
    }

    pub(super) fn on_consumer_group_request(
        &mut self,
        caller: Caller,
        request: Box<GroupRequest>,
        out: &mut Vec<Output>,
    ) {
        if self.coordinator.is_some() {
            return self.coordinate(caller, &request, out);
        }
        let advertised = if caller.is_peer {
            None
        } else {
            self.advertised_coordinator()
        };
        if advertised == Some(self.config.node_id)
            && let Some((_, addr)) = self.controller_target()
        {
            let context = CallContext::ConsumerGroup(PendingRequest::new(caller, &request));
            let body = PeerRequest::ConsumerGroup(request);
            return self.call(addr, context, body, FORWARD_TIMEOUT_MS, out);
        }
        let response = match (&*request, advertised) {
            // Clients ask every broker for the groups that it coordinates.
            (GroupRequest::List(_), Some(_)) => GroupResponse::List(ErrorCode::NONE, Vec::new()),
            (_, Some(_)) => request.error_response(ErrorCode::NOT_COORDINATOR),
            (_, None) => request.error_response(ErrorCode::COORDINATOR_NOT_AVAILABLE),
        };
        respond(caller, response, out);
    }

    fn coordinate(&mut self, caller: Caller, request: &GroupRequest, out: &mut Vec<Output>) {
        if let Err(error) = self.admit_group_request(request, out) {
            return respond(caller, request.error_response(error), out);
        }
        let (token, mut fx) = (self.allocate_id(), Effects::default());
        if let (Some(active), Some(controller)) = (&mut self.coordinator, &self.controller) {
            active
                .requests
                .insert(token, PendingRequest::new(caller, request));
            active.state.on_request(
                token,
                request,
                controller.image(),
                self.now.mono_ms,
                &mut fx,
            );
        }
        self.on_coordinator_effects(fx, out);
    }

    fn admit_group_request(
        &mut self,
        request: &GroupRequest,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode> {
        let raft = self.raft.as_ref().filter(|raft| raft.can_serve_reads());
        let log_bytes = raft
            .ok_or(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)?
            .entry_bytes();
        let grows_log = matches!(request, GroupRequest::Join(_) | GroupRequest::Commit(..));
        if !grows_log || log_bytes < METADATA_LOG_BYTES_MAX {
            return Ok(());
        }
        if let Some(active) = &mut self.coordinator
            && !std::mem::replace(&mut active.has_reported_full_log, true)
        {
            let message = "the metadata log is full, so joins and offset commits are rejected; \
                           use --system kafka for tests this long";
            out.push(Output::Event(Event::Warning(message.to_owned())));
        }
        Err(ErrorCode::UNKNOWN_SERVER_ERROR)
    }

    pub(super) fn tick_coordinator(&mut self, out: &mut Vec<Output>) {
        if let Some(active) = &mut self.coordinator {
            let mut fx = Effects::default();
            active.state.tick(self.now.mono_ms, &mut fx);
            self.on_coordinator_effects(fx, out);
        }
    }

    fn on_coordinator_effects(&mut self, fx: Effects, out: &mut Vec<Output>) {
        for message in fx.messages {
            out.push(Output::Event(Event::Info(format!(
                "coordinator: {message}"
            ))));
        }
        // The round is requested first, so that replicating the records also confirms it.
        let round = if fx.responses.is_empty() {
            None
        } else {
            self.raft.as_mut().and_then(Raft::request_read_round)
        };
        self.with_controller(out, |controller, _, proposals| {
            for record in fx.records {
                controller.propose(record, proposals);
            }
        });
        if let (Some(round), Some(raft), Some(active)) = (round, &self.raft, &mut self.coordinator)
        {
            let index = raft.last_index();
            let delay = |(token, response)| DelayedResponse {
                index,
                round,
                token,
                response,
            };
            active.responses.extend(fx.responses.into_iter().map(delay));
            self.with_raft(out, Raft::replicate);
        }
    }

    /// Sends the responses that have become safe.
    pub(super) fn release_group_responses(&mut self, out: &mut Vec<Output>) {
        let (Some(raft), Some(active)) = (&self.raft, &mut self.coordinator) else {
            return;
        };
        let is_safe = |delayed: &&DelayedResponse| {
            delayed.index <= raft.commit() && raft.is_confirmed(delayed.round)
        };
        let count = active.responses.iter().take_while(is_safe).count();
        for delayed in active.responses.drain(..count) {
            if let Some(pending) = active.requests.remove(&delayed.token) {
                respond(pending.caller, delayed.response, out);
            }
        }
    }
}

fn respond(caller: Caller, response: GroupResponse, out: &mut Vec<Output>) {
    let body = if caller.is_peer {
        Response::Peer(PeerResponse::ConsumerGroup(Box::new(response)))
    } else {
        Response::Client(ClientResponse::ConsumerGroup(Box::new(response)))
    };
    out.push(reply(caller.requester, body));
}
