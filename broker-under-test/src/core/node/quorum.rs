//! Connects the metadata Raft log to the controller and to learners (nonvoting brokers).

use std::collections::BTreeMap;

use super::consumer_groups::ActiveCoordinator;
use super::quorum_watch::PeerStatus;
use super::{CallContext, IoContext, Node, Requester, reply};
use crate::core::bugs::Bug;
use crate::core::controller::{Controller, ControllerEffect};
use crate::core::errors::ErrorCode;
use crate::core::ids::{Addr, NodeId};
use crate::core::io::{CallError, Event, MetaKey, Op, Output};
use crate::core::messages::Response;
use crate::core::messages::peer::{AppendRequest, Entry, PeerRequest, PeerResponse};
use crate::core::metadata::Record;
use crate::core::raft::Raft;

/// How long a learner's long poll waits for new entries.
const OBSERVE_WAIT_MS: u64 = 300;
/// The delay before a learner tries the next controller.
const OBSERVE_RETRY_MS: u64 = 50;

/// Metadata polling state: a learner's own poll, or the polls that a voter is holding.
#[derive(Debug, Default)]
pub(super) struct Observer {
    /// The quorum leader reported in the last response.
    pub leader: Option<NodeId>,
    turn: usize,
    in_flight: bool,
    retry_at_ms: u64,
    pub waiting: Vec<LearnerPoll>,
}

/// A learner's pending long poll.
#[derive(Debug)]
pub(super) struct LearnerPoll {
    pub requester: Requester,
    after: u64,
    deadline_ms: u64,
}

impl Observer {
    pub(super) fn next_round_robin(
        &mut self,
        controllers: &BTreeMap<NodeId, Addr>,
    ) -> Option<NodeId> {
        self.turn += 1;
        controllers
            .keys()
            .nth(self.turn % controllers.len().max(1))
            .copied()
    }
}

impl Node {
    /// Handles a request on the controller port.
    pub(super) fn on_quorum_request(
        &mut self,
        requester: Requester,
        request: PeerRequest,
        out: &mut Vec<Output>,
    ) {
        if self.raft.is_none() {
            let rejected = PeerResponse::NotController {
                leader: self.observer.leader,
            };
            out.push(reply(requester, Response::Peer(rejected)));
            return;
        }
        let token = self.token(requester);
        match request {
            PeerRequest::Vote(request) => {
                self.with_raft(out, |raft, now, fx| {
                    raft.on_vote_request(token, &request, now, fx)
                });
            }
            PeerRequest::Append(request) if !has_valid_records(&request) => {
                let rejected = PeerResponse::Rejected(ErrorCode::INVALID_RECORD);
                self.reply_to_peer(token, rejected, out);
            }
            PeerRequest::Append(request) => {
                self.with_raft(out, |raft, now, fx| {
                    raft.on_append_request(token, request, now, fx)
                });
            }
            PeerRequest::Observe { after } => {
                self.requesters.remove(&token);
                let deadline_ms = self.now.mono_ms + OBSERVE_WAIT_MS;
                self.observer.waiting.push(LearnerPoll {
                    requester,
                    after,
                    deadline_ms,
                });
                self.complete_learner_polls(out);
            }
            request => self.dispatch_to_controller(token, request, out),
        }
    }

    fn dispatch_to_controller(&mut self, token: u64, request: PeerRequest, out: &mut Vec<Output>) {
        if self.controller.is_none() {
            let leader = self.controller_leader();
            self.reply_to_peer(token, PeerResponse::NotController { leader }, out);
            return;
        }
        self.with_controller(out, |controller, now, fx| {
            controller.on_request(token, request, now, fx);
        });
        // The response may depend only on entries that are already committed.
        let commit = self.raft.as_ref().map_or(0, Raft::commit);
        self.with_controller(out, |controller, _, fx| controller.on_committed(commit, fx));
    }

    pub(super) fn with_controller(
        &mut self,
        out: &mut Vec<Output>,
        step: impl FnOnce(&mut Controller, u64, &mut Vec<ControllerEffect>),
    ) {
        let now_ms = self.now.mono_ms;
        let Some(controller) = &mut self.controller else {
            return;
        };
        let (mut fx, mut proposed) = (Vec::new(), Vec::new());
        step(controller, now_ms, &mut fx);
        for effect in fx {
            match effect {
                ControllerEffect::Propose(index, record) => proposed.push((index, record)),
                ControllerEffect::Reply(token, response) => {
                    self.reply_to_peer(token, response, out);
                }
                ControllerEffect::Log(note) => {
                    out.push(Output::Event(Event::Info(format!("controller: {note}"))));
                }
            }
        }
        self.propose(&proposed, out);
    }

    /// Proposes records as one batch, since a broker failure can change thousands of partitions.
    fn propose(&mut self, records: &[(u64, Record)], out: &mut Vec<Output>) {
        let Some((index, _)) = records.first() else {
            return;
        };
        let data = records.iter().map(|(_, record)| record.encode()).collect();
        // An enabled Raft bug can make the log differ from the controller's image.
        let is_correct = self.config.bugs.is_empty();
        self.with_raft(out, |raft, now, fx| {
            // A controller that loses leadership is dropped before it can propose again.
            if let Some(given) = raft.propose_all(data, now, fx) {
                assert!(
                    given == *index || !is_correct,
                    "the controller's image must cover the entire log"
                );
            }
        });
    }

    /// Activates the controller with an image of the entire log, including uncommitted entries.
    pub(super) fn become_controller(&mut self, out: &mut Vec<Output>) {
        let Some(raft) = &self.raft else { return };
        let mut image = self.image.clone();
        for index in image.applied + 1..=raft.last_index() {
            let data = raft
                .entry(index)
                .map(|entry| entry.data.clone())
                .unwrap_or_default();
            image.apply(index, Record::decode(&data).ok().flatten());
        }
        if self.config.bugs.has(Bug::OffsetsNotLoaded) {
            image.offsets = Default::default();
        }
        let term = raft.term();
        out.push(Output::Event(Event::Info(format!(
            "controller: node {} leads the quorum in term {term}",
            self.config.node_id
        ))));
        self.coordinator = Some(ActiveCoordinator::new(
            &image,
            term,
            &self.config.timers,
            self.now.mono_ms,
        ));
        let controller = Controller::new(
            image,
            self.config.timers.clone(),
            self.config.topic_defaults.clone(),
            self.config.bugs.clone(),
            self.config.elr,
            self.config.seed,
            self.now.mono_ms,
        );
        self.controller = Some(controller.with_cluster_id(self.cluster));
    }

    pub(super) fn resign_controller(&mut self, out: &mut Vec<Output>) {
        if let Some(coordinator) = self.coordinator.take() {
            coordinator.resign(out);
        }
        if let Some(controller) = self.controller.take() {
            out.push(Output::Event(Event::Info(format!(
                "controller: node {} is no longer the quorum leader",
                self.config.node_id
            ))));
            for token in controller.into_pending_requests() {
                self.reply_to_peer(token, PeerResponse::NotController { leader: None }, out);
            }
        }
    }

    pub(super) fn on_committed(&mut self, index: u64, out: &mut Vec<Output>) {
        while self.image.applied < index {
            let next = self.image.applied + 1;
            let Some(entry) = self
                .raft
                .as_ref()
                .and_then(|raft| raft.entry(next))
                .cloned()
            else {
                return;
            };
            self.apply(next, &entry, out);
        }
        self.with_controller(out, |controller, _, fx| controller.on_committed(index, fx));
        self.complete_learner_polls(out);
        self.publish(out);
    }

    fn apply(&mut self, index: u64, entry: &Entry, out: &mut Vec<Output>) {
        match Record::decode(&entry.data) {
            Ok(record) => {
                record.iter().for_each(|record| self.mark_changed(record));
                self.image.apply(index, record);
                self.join_cluster(out);
            }
            Err(error) => {
                self.failed = true;
                let message = format!("cannot decode metadata entry {index}: {error}");
                out.push(Output::Event(Event::Fatal(message)));
                self.image.apply(index, None);
            }
        }
    }

    /// Persists the cluster ID when it is first learned. A different stored ID is a fatal error.
    fn join_cluster(&mut self, out: &mut Vec<Output>) {
        let formed = self.image.cluster;
        if formed == 0 || formed == self.cluster {
            return;
        }
        if self.cluster != 0 {
            self.failed = true;
            let message = format!(
                "the metadata belongs to cluster {formed:032x}, but the data directory belongs to \
                 cluster {:032x}; check --controllers and --data-dir",
                self.cluster
            );
            out.push(Output::Event(Event::Fatal(message)));
            return;
        }
        self.cluster = formed;
        let bytes = postcard::to_stdvec(&formed).unwrap_or_default().into();
        let key = MetaKey::Cluster;
        self.io(IoContext::Checkpoint, Op::SaveMeta { key, bytes }, out);
    }

    fn complete_learner_polls(&mut self, out: &mut Vec<Output>) {
        let Some(raft) = &self.raft else { return };
        let now_ms = self.now.mono_ms;
        let leader = raft.leader();
        self.observer.waiting.retain(|waiting| {
            let entries = raft.committed_after(waiting.after).to_vec();
            let is_ready = !entries.is_empty() || now_ms >= waiting.deadline_ms;
            if is_ready {
                let response = PeerResponse::Observe { leader, entries };
                out.push(reply(waiting.requester, Response::Peer(response)));
            }
            !is_ready
        });
    }

    /// Polls for entries on a learner, or completes expired polls on a voter.
    pub(super) fn tick_observer(&mut self, out: &mut Vec<Output>) {
        if self.raft.is_some() {
            self.complete_learner_polls(out);
            return;
        }
        if self.observer.in_flight || self.now.mono_ms < self.observer.retry_at_ms {
            return;
        }
        let after = self.image.applied;
        if let Some((target, addr)) = self.controller_target() {
            self.observer.in_flight = true;
            let timeout_ms = OBSERVE_WAIT_MS + self.config.timers.election_timeout_ms;
            let body = PeerRequest::Observe { after };
            self.call(addr, CallContext::Observe { target }, body, timeout_ms, out);
        }
    }

    pub(super) fn on_observe_reply(
        &mut self,
        target: NodeId,
        result: Result<PeerResponse, CallError>,
        out: &mut Vec<Output>,
    ) {
        self.observer.in_flight = false;
        self.watch.record(target, PeerStatus::from_result(&result));
        let Ok(PeerResponse::Observe { leader, entries }) = result else {
            self.invalidate_controller(target);
            self.observer.retry_at_ms = self.now.mono_ms + OBSERVE_RETRY_MS;
            return;
        };
        self.observer.leader = leader;
        for entry in entries {
            self.apply(self.image.applied + 1, &entry, out);
        }
        self.publish(out);
        self.tick_observer(out);
    }

    /// Clears the cached leader if it is `target`, so that the next request tries another node.
    pub(super) fn invalidate_controller(&mut self, target: NodeId) {
        if self.observer.leader == Some(target) {
            self.observer.leader = None;
        }
    }
}

/// Returns `true` if all entries decode. A malformed entry would stop every node that applies it,
/// again on each restart.
fn has_valid_records(request: &AppendRequest) -> bool {
    let mut entries = request.entries.iter();
    entries.all(|entry| Record::decode(&entry.data).is_ok())
}
