//! The active controller, which manages brokers, topics and partitions (KIP-631).
//!
//! Every decision is a metadata record, and its response is sent only after the record commits.
//! Decisions are based on an image that includes all earlier records, committed or not. When the
//! node loses quorum leadership, pending requests fail with `NotController`.

mod brokers;
mod configs;
mod damaged;
mod deletion;
mod elect_leaders;
mod election;
mod eligible;
mod partitions;
pub mod placement;
pub mod topics;

use std::collections::{BTreeMap, BTreeSet};

use super::bugs::{Bug, Bugs};
use super::config::{Timers, TopicDefaults};
use super::ids::{ClusterId, NodeId};
use super::messages::peer::{PeerRequest, PeerResponse};
use super::metadata::{Image, Mode, Record, TopicConfig};

/// An opaque handle for a pending request. The node maps it to a connection.
pub type Token = u64;

/// An action that the node must perform for the controller.
#[derive(Clone, Debug, PartialEq)]
pub enum ControllerEffect {
    /// Propose a record; it will have this index.
    Propose(u64, Record),
    /// Send a response.
    Reply(Token, PeerResponse),
    /// Log a message.
    Log(String),
}

/// The controller's state while this node leads the quorum.
#[derive(Clone, Debug)]
pub struct Controller {
    timers: Timers,
    defaults: TopicDefaults,
    bugs: Bugs,
    /// Whether eligible leader replicas (KIP-966) are enabled.
    elr: bool,
    seed: u64,
    /// The cluster ID stored on this node's disk, or 0.
    known_cluster: ClusterId,
    /// The image with every record proposed so far.
    image: Image,
    /// The session deadline of each broker, in monotonic milliseconds.
    sessions: BTreeMap<NodeId, u64>,
    /// Brokers that have contacted this controller. The liveness of the others is unknown.
    contacted: BTreeSet<NodeId>,
    /// Whether elections interrupted by the failover still have to be completed.
    needs_recovery: bool,
    /// Responses, keyed by the log index that must commit before they are sent.
    waiting: BTreeMap<u64, Vec<(Token, PeerResponse)>>,
}

impl Controller {
    /// Creates a controller from the image of the entire log. Every broker gets a fresh session.
    #[must_use]
    pub fn new(
        image: Image,
        timers: Timers,
        defaults: TopicDefaults,
        bugs: Bugs,
        elr: bool,
        seed: u64,
        now_ms: u64,
    ) -> Self {
        let deadline = now_ms + timers.session_timeout_ms;
        let sessions = image.brokers.keys().map(|node| (*node, deadline)).collect();
        Self {
            timers,
            defaults,
            bugs,
            elr,
            seed,
            known_cluster: 0,
            image,
            sessions,
            contacted: BTreeSet::new(),
            needs_recovery: true,
            waiting: BTreeMap::new(),
        }
    }

    /// Sets the cluster ID found on disk, which is reused if the metadata log was lost.
    #[must_use]
    pub(crate) fn with_cluster_id(mut self, id: ClusterId) -> Self {
        self.known_cluster = id;
        self
    }

    /// Handles a request from a broker.
    pub fn on_request(
        &mut self,
        token: Token,
        request: PeerRequest,
        now_ms: u64,
        fx: &mut Vec<ControllerEffect>,
    ) {
        match request {
            PeerRequest::Register(registration) => self.register(token, registration, now_ms, fx),
            PeerRequest::Heartbeat(heartbeat) => self.heartbeat(token, &heartbeat, now_ms, fx),
            PeerRequest::AlterPartition(change) => self.alter_partition(token, change, fx),
            PeerRequest::GroupLeader(announcement) => {
                self.record_group_leader(token, announcement, fx)
            }
            PeerRequest::AllocateProducerIds { node } => {
                self.allocate_producer_ids(token, node, fx)
            }
            PeerRequest::CreateTopics(request) => self.create_topics(token, request, fx),
            PeerRequest::DeleteTopics(request) => self.delete_topics(token, request, fx),
            PeerRequest::AlterConfigs(request) => self.alter_configs(token, request, fx),
            PeerRequest::ElectLeaders(request) => self.elect_leaders(token, request, fx),
            _ => fx.push(ControllerEffect::Reply(
                token,
                PeerResponse::Rejected(super::errors::ErrorCode::INVALID_REQUEST),
            )),
        }
    }

    /// Sends the responses that were waiting for entries up to `index` to commit.
    pub(crate) fn on_committed(&mut self, index: u64, fx: &mut Vec<ControllerEffect>) {
        let later = self.waiting.split_off(&(index + 1));
        for (_, responses) in std::mem::replace(&mut self.waiting, later) {
            fx.extend(
                responses
                    .into_iter()
                    .map(|(token, response)| ControllerEffect::Reply(token, response)),
            );
        }
    }

    /// Consumes the controller and returns its pending requests.
    pub(crate) fn into_pending_requests(self) -> impl Iterator<Item = Token> {
        self.waiting.into_values().flatten().map(|(token, _)| token)
    }

    /// Returns `true` if a replica outside the ISR may be elected.
    fn allows_unclean_election(&self, topic: &TopicConfig) -> bool {
        topic.unclean_leader_election
            || topic.replication.mode == Mode::PrimaryAsync
            || self.bugs.has(Bug::UncleanAlways)
    }

    /// Returns the image with every record proposed so far.
    pub fn image(&self) -> &Image {
        &self.image
    }

    /// Applies `record` to the image, proposes it and returns its index.
    pub fn propose(&mut self, record: Record, fx: &mut Vec<ControllerEffect>) -> u64 {
        let index = self.image.applied + 1;
        self.image.apply(index, Some(record.clone()));
        fx.push(ControllerEffect::Propose(index, record));
        index
    }

    /// Queues `response` until all records proposed so far have committed.
    fn reply_when_committed(&mut self, token: Token, response: PeerResponse) {
        self.waiting
            .entry(self.image.applied)
            .or_default()
            .push((token, response));
    }

    fn allocate_producer_ids(
        &mut self,
        token: Token,
        node: NodeId,
        fx: &mut Vec<ControllerEffect>,
    ) {
        let index = self.propose(Record::ReserveProducerIds { node }, fx);
        let count = super::metadata::image::PRODUCER_ID_BLOCK_SIZE;
        let block = i64::try_from(index).unwrap_or(i64::MAX / count);
        let response = PeerResponse::AllocateProducerIds {
            first: block * count,
            count,
        };
        self.reply_when_committed(token, response);
    }
}
