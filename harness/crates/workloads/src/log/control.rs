//! Performs the steps that start and close the producer's library, and that hand it a burst.
//!
//! A worker has one open send, so the records of a burst have no worker. Each is a process of its own, and
//! has the name of the first producer, whose instance of the library sends it.

use std::collections::BTreeMap;

use plimsoll_checkers::history::events::{ScenarioIncomplete, Stall};
use plimsoll_checkers::history::{Observation, OpType};
use plimsoll_engine::session::{ClientId, Role};
use plimsoll_kafka_client::messages::Request;
use plimsoll_nemesis::schedule::script::ClientsAction;

use super::record::{self, Actor};
use super::sends::{AttemptResult, classify};
use super::worker::{SendOp, Worker};
use super::{Cx, LogWorkload, Reply};

/// The client that gets the results of the start and the close. Each higher id is one record of a burst.
pub(crate) const CONTROL_CLIENT: ClientId = 1 << 30;

/// The requests that steps have caused.
#[derive(Debug, Default)]
pub(super) struct Control {
    /// The last action that the library was asked for.
    requested: Option<ClientsAction>,
    /// The actor of the close, until that returns.
    closer: Option<Actor>,
    /// The number of records of bursts that the library has been given.
    burst_sent: u64,
    /// The burst records that have no result yet.
    open: BTreeMap<ClientId, (Actor, SendOp)>,
}

impl Control {
    /// Returns whether no operation is open.
    pub fn is_idle(&self) -> bool {
        self.closer.is_none() && self.open.is_empty()
    }
}

impl LogWorkload {
    /// Starts the work that steps have asked for since the last call.
    pub(super) fn follow_steps(&mut self, cx: &mut Cx) {
        let control = cx.cluster.control;
        // Confirm the burst at once. If the clients have not started yet, its records are sent when
        // they do, so the `burst` step does not have to wait.
        cx.confirm(|control| control.burst_taken = control.burst_ordered);
        while self.control.burst_sent < control.burst_ordered
            && let Some((partition, value)) =
                self.generator.as_mut().map(|generator| generator.record())
        {
            self.send_in_burst(partition, value, cx);
        }
        for action in [ClientsAction::Start, ClientsAction::Close] {
            if control.is_pending(action) && self.control.requested != Some(action) {
                self.request(action, cx);
            }
        }
    }

    fn request(&mut self, action: ClientsAction, cx: &mut Cx) {
        self.control.requested = Some(action);
        if action == ClientsAction::Close {
            self.generator = None;
            let closer = self.new_actor(cx);
            cx.record(record::close(closer.clone(), OpType::Invoke, None));
            self.control.closer = Some(closer);
        }
        cx.control_library(CONTROL_CLIENT, action);
    }

    fn new_actor(&self, cx: &mut Cx) -> Actor {
        let mut plans = self.workers.iter().map(|worker| &worker.plan);
        let first = plans.find(|plan| plan.role == Role::Producer);
        Actor {
            process: cx.new_process(),
            client: first.map_or_else(String::new, |plan| plan.name.clone()),
            node: None,
        }
    }

    fn send_in_burst(&mut self, partition: i32, value: i64, cx: &mut Cx) {
        let actor = self.new_actor(cx);
        let op = SendOp::new(partition, value, cx.now_ns);
        self.record_send(actor.clone(), &op, cx);
        self.control.burst_sent += 1;
        let client = CONTROL_CLIENT + self.control.burst_sent as usize;
        cx.send(client, 0, Request::Produce(self.produce(&op)), 0);
        self.control.open.insert(client, (actor, op));
    }

    /// Handles the result of the start, of the close, or of a record of a burst.
    pub(super) fn control_reply(&mut self, client: ClientId, result: Reply, cx: &mut Cx) {
        if let Some((actor, op)) = self.control.open.remove(&client) {
            let result = classify(result, self.config.send.acks);
            self.record_result(actor, &op, result, cx);
        } else if client == CONTROL_CLIENT {
            match self.control.requested {
                Some(ClientsAction::Start) if cx.phase().runs_clients() => {
                    self.start_clients(cx);
                    cx.confirm(|control| control.complete(ClientsAction::Start));
                }
                Some(ClientsAction::Close) => self.close_reply(result, cx),
                _ => {}
            }
        }
    }

    fn close_reply(&mut self, result: Reply, cx: &mut Cx) {
        let unreported = cx.cluster.open_sends;
        match result {
            Ok(_) => {
                self.end_close(OpType::Ok, None, cx);
                if unreported > 0 {
                    let reason =
                        format!("its close returned, but {unreported} sends had no result");
                    record_stall(reason, cx);
                }
            }
            Err(error) => self.end_close(OpType::Info, Some(error.message()), cx),
        }
        self.abandon_sends("the producer closed without reporting the record", cx);
        cx.confirm(|control| control.complete(ClientsAction::Close));
    }

    /// Completes the close, if it is open.
    pub(super) fn end_close(&mut self, kind: OpType, error: Option<&str>, cx: &mut Cx) {
        if let Some(closer) = self.control.closer.take() {
            cx.record(record::close(closer, kind, error));
        }
    }

    /// Ends a close that is still open at the settle limit, long after the last fault.
    pub(super) fn abandon_overdue_close(&mut self, reason: &str, cx: &mut Cx) {
        if self.control.closer.is_some() {
            self.end_close(OpType::Info, Some(reason), cx);
            let seconds = cx.settings.settle_limit_ms / 1000;
            let reason = format!("its close had not returned {seconds} s after the last fault");
            record_stall(reason, cx);
        }
    }

    /// Completes the open sends of bursts as indeterminate.
    pub(super) fn abandon_bursts(&mut self, reason: &str, cx: &mut Cx) {
        for (actor, op) in std::mem::take(&mut self.control.open).into_values() {
            self.record_result(actor, &op, AttemptResult::unknown(reason), cx);
        }
    }

    /// Returns whether any client has an open operation.
    pub(super) fn has_open_ops(&self) -> bool {
        !self.control.is_idle() || !self.workers.iter().all(Worker::is_idle)
    }
}

fn record_stall(reason: String, cx: &mut Cx) {
    let stall = Some(Stall::Producer);
    cx.record(ScenarioIncomplete { reason, stall }.to_op());
}
