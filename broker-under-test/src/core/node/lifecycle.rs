//! The broker side of registration, heartbeats and controlled shutdown (KIP-631), and producer ID
//! allocation (KIP-730).

use super::{CallContext, Node, Requester, reply};
use crate::core::errors::ErrorCode;
use crate::core::ids::NodeId;
use crate::core::io::{CallError, Event, Output};
use crate::core::messages::Response;
use crate::core::messages::client::ClientResponse;
use crate::core::messages::peer::{BrokerHeartbeat, PeerRequest, PeerResponse, Registration};

/// The delay before retrying a failed controller request.
const RETRY_MS: u64 = 30;
/// The shorter heartbeat interval used while the broker is fenced or shutting down.
const EAGER_HEARTBEAT_MS: u64 = 30;

/// The state of the broker's session with the controller.
#[derive(Debug, Default)]
pub(super) struct Lifecycle {
    /// The metadata index that all local replicas have applied.
    pub published: u64,
    epoch: Option<u64>,
    /// Whether the broker was fenced as of the controller's last response.
    pub fenced: bool,
    in_flight: bool,
    next_ms: u64,
    /// The send time of the in-flight request.
    sent_ms: u64,
    lease_until_ms: u64,
    /// A pending lease as `(metadata index, expiry)`, valid once that index is published.
    next_lease: Option<(u64, u64)>,
    stopping: bool,
    /// Whether the final sync of a clean shutdown has started.
    pub is_shutting_down: bool,
    /// The broker epoch at the last clean shutdown.
    clean_epoch: Option<u64>,
    producer_ids: std::ops::Range<i64>,
    waiting_for_ids: Vec<Requester>,
    ids_in_flight: bool,
    ids_retry_ms: u64,
}

impl Lifecycle {
    pub(super) fn new(clean_epoch: Option<u64>) -> Self {
        Self {
            clean_epoch,
            ..Self::default()
        }
    }

    pub(super) fn broker_epoch(&self) -> u64 {
        self.epoch.unwrap_or(0)
    }

    /// Returns the monotonic time until which the broker's session cannot expire.
    ///
    /// The lease starts when a heartbeat is sent, and the controller's session when it arrives, so
    /// the lease always expires first.
    pub(super) fn lease_until_ms(&self) -> u64 {
        match self.next_lease {
            Some((index, until_ms)) if self.published >= index => until_ms,
            _ => self.lease_until_ms,
        }
    }

    /// Extends the lease once `metadata` is published. A heartbeat response can arrive before the
    /// records that revoked this broker's leaderships while it was fenced.
    fn extend_lease(&mut self, metadata: u64, until_ms: u64) {
        let published = self.published;
        self.lease_until_ms = self.lease_until_ms();
        self.next_lease = self.next_lease.filter(|(index, _)| published < *index);
        if published >= metadata {
            self.lease_until_ms = until_ms;
        } else if self.next_lease.is_none() {
            self.next_lease = Some((metadata, until_ms));
        }
    }

    pub(super) fn is_registered(&self) -> bool {
        self.epoch.is_some()
    }
}

impl Node {
    pub(super) fn tick_lifecycle(&mut self, out: &mut Vec<Output>) {
        self.request_producer_ids(out);
        if self.lifecycle.in_flight || self.now.mono_ms < self.lifecycle.next_ms {
            return;
        }
        let Some((target, addr)) = self.controller_target() else {
            return;
        };
        let (context, body) = match self.lifecycle.epoch {
            None => (CallContext::Register { target }, self.registration()),
            Some(epoch) => (CallContext::Heartbeat { target }, self.heartbeat(epoch)),
        };
        self.lifecycle.in_flight = true;
        self.lifecycle.sent_ms = self.now.mono_ms;
        let timeout_ms = (self.config.timers.session_timeout_ms / 3).max(50);
        self.call(addr, context, body, timeout_ms, out);
    }

    fn registration(&self) -> PeerRequest {
        let (accepted, damaged) = self.damaged_replicas();
        PeerRequest::Register(Registration {
            node: self.config.node_id,
            incarnation: self.config.incarnation,
            client_addr: self.config.client_addr.clone(),
            replication_addr: self.config.replication_addr.clone(),
            clean_epoch: self.lifecycle.clean_epoch,
            has_no_logs: self.recovered.is_empty() && self.replicas.is_empty(),
            damaged,
            accepted,
        })
    }

    fn heartbeat(&self, broker_epoch: u64) -> PeerRequest {
        PeerRequest::Heartbeat(BrokerHeartbeat {
            node: self.config.node_id,
            broker_epoch,
            applied: self.lifecycle.published,
            wants_to_stop: self.lifecycle.stopping,
        })
    }

    pub(super) fn on_register_reply(
        &mut self,
        target: NodeId,
        result: Result<PeerResponse, CallError>,
        out: &mut Vec<Output>,
    ) {
        self.lifecycle.in_flight = false;
        self.lifecycle.next_ms = self.now.mono_ms + RETRY_MS;
        match result {
            Ok(PeerResponse::Register {
                error: ErrorCode::NONE,
                broker_epoch,
            }) => {
                self.lifecycle.epoch = Some(broker_epoch);
                self.lifecycle.fenced = true;
                self.lifecycle.next_ms = self.now.mono_ms;
                let message = format!("registered with broker epoch {broker_epoch}");
                out.push(Output::Event(Event::Info(message)));
                self.publish(out);
                self.tick_lifecycle(out);
            }
            other => self.learn_controller(target, &other),
        }
    }

    pub(super) fn on_heartbeat_reply(
        &mut self,
        target: NodeId,
        result: Result<PeerResponse, CallError>,
        out: &mut Vec<Output>,
    ) {
        self.lifecycle.in_flight = false;
        self.lifecycle.next_ms = self.now.mono_ms + RETRY_MS;
        match result {
            Ok(PeerResponse::Heartbeat {
                error: ErrorCode::NONE,
                fenced,
                may_stop,
                metadata,
            }) => {
                let eager = fenced || self.lifecycle.stopping;
                self.lifecycle.fenced = fenced;
                if !fenced {
                    let session = self.config.timers.session_timeout_ms;
                    let until_ms = self.lifecycle.sent_ms + session;
                    self.lifecycle.extend_lease(metadata, until_ms);
                }
                let period = self.config.timers.heartbeat_interval_ms;
                let wait = if eager { EAGER_HEARTBEAT_MS } else { period };
                self.lifecycle.next_ms = self.now.mono_ms + wait;
                if self.lifecycle.stopping && may_stop {
                    self.may_stop(out);
                }
            }
            Ok(PeerResponse::Heartbeat { .. }) => {
                let message = "the controller rejected the broker epoch; registering again";
                out.push(Output::Event(Event::Warning(message.to_owned())));
                self.lifecycle.epoch = None;
            }
            other => self.learn_controller(target, &other),
        }
    }

    fn learn_controller(&mut self, target: NodeId, result: &Result<PeerResponse, CallError>) {
        self.invalidate_controller(target);
        if let Ok(PeerResponse::NotController {
            leader: Some(leader),
        }) = result
            && *leader != target
        {
            self.observer.leader = Some(*leader);
        }
    }

    /// Starts a controlled shutdown, which transfers leadership before the node stops.
    pub(super) fn stop(&mut self, out: &mut Vec<Output>) {
        self.lifecycle.stopping = true;
        self.lifecycle.next_ms = self.now.mono_ms;
        if !self.lifecycle.is_registered() {
            self.may_stop(out);
        }
    }

    fn may_stop(&mut self, out: &mut Vec<Output>) {
        self.checkpoint(out);
        if self.config.elr && self.lifecycle.is_registered() {
            self.start_clean_shutdown(out);
        } else {
            out.push(Output::Event(Event::MayStop));
        }
    }

    pub(super) fn init_producer_id(&mut self, requester: Requester, out: &mut Vec<Output>) {
        self.lifecycle.waiting_for_ids.push(requester);
        self.hand_out_producer_ids(out);
        self.request_producer_ids(out);
    }

    fn hand_out_producer_ids(&mut self, out: &mut Vec<Output>) {
        while !self.lifecycle.waiting_for_ids.is_empty() {
            let Some(producer_id) = self.lifecycle.producer_ids.next() else {
                return;
            };
            let requester = self.lifecycle.waiting_for_ids.remove(0);
            out.push(producer_id_reply(requester, ErrorCode::NONE, producer_id));
        }
    }

    fn request_producer_ids(&mut self, out: &mut Vec<Output>) {
        let lifecycle = &self.lifecycle;
        let needed = !lifecycle.waiting_for_ids.is_empty()
            && !lifecycle.ids_in_flight
            && self.now.mono_ms >= lifecycle.ids_retry_ms;
        if !needed {
            return;
        }
        let Some((target, addr)) = self.controller_target() else {
            return self.refuse_producer_ids(out);
        };
        self.lifecycle.ids_in_flight = true;
        let body = PeerRequest::AllocateProducerIds {
            node: self.config.node_id,
        };
        let timeout_ms = self.config.timers.request_timeout_ms;
        self.call(
            addr,
            CallContext::ProducerIds { target },
            body,
            timeout_ms,
            out,
        );
    }

    pub(super) fn on_producer_ids(
        &mut self,
        target: NodeId,
        result: Result<PeerResponse, CallError>,
        out: &mut Vec<Output>,
    ) {
        self.lifecycle.ids_in_flight = false;
        if let Ok(PeerResponse::AllocateProducerIds { first, count }) = result {
            self.lifecycle.producer_ids = first..first.saturating_add(count);
            self.hand_out_producer_ids(out);
        } else {
            self.learn_controller(target, &result);
            self.lifecycle.ids_retry_ms = self.now.mono_ms + RETRY_MS;
        }
        if result.is_err() {
            self.refuse_producer_ids(out);
        }
    }

    /// As on Kafka, a broker without a controller lets its clients try another broker.
    fn refuse_producer_ids(&mut self, out: &mut Vec<Output>) {
        let error = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
        let waiting = self.lifecycle.waiting_for_ids.drain(..);
        out.extend(waiting.map(|requester| producer_id_reply(requester, error, -1)));
    }
}

fn producer_id_reply(requester: Requester, error: ErrorCode, producer_id: i64) -> Output {
    let response = ClientResponse::InitProducerId {
        error,
        producer_id,
        producer_epoch: 0,
    };
    reply(requester, Response::Client(response))
}
