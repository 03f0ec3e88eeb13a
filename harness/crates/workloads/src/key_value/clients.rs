//! Executes client operations, one at a time per client.
//!
//! A client that shares a node's side of every partition contacts that node first. Other clients
//! rotate through all nodes.

use plimsoll_checkers::history::Outcome;
use plimsoll_engine::ClientError;
use plimsoll_engine::session::{ClientPlan, NodeIndex, Side, TimerKind};

use super::op::{Op, OpStage, add_element};
use super::outcome::{Completion, classify};
use super::{Cx, KeyValueWorkload, MS, Reply};
use crate::DataType;
use crate::clients::registers::{ReadLevel, RegisterOp, RegisterRequest, RegisterResponse};
use crate::key_value::generator::Action;

/// The pause after an unsuccessful operation.
const PAUSE_NS: u64 = 20 * MS;
/// The number of compare-and-set conflicts after which an add fails.
const CONFLICTS_MAX: u32 = 20;

/// The state of a logical client.
#[derive(Clone, Debug)]
pub struct Client {
    pub plan: ClientPlan,
    pub process: u64,
    pub op: Option<Op>,
    /// The node that accepted the last redirected write.
    leader: Option<NodeIndex>,
    turn: usize,
}

impl Client {
    pub fn new(plan: ClientPlan, process: u64) -> Client {
        let turn = usize::try_from(process).unwrap_or(0);
        Client {
            plan,
            process,
            op: None,
            leader: None,
            turn,
        }
    }

    pub fn is_idle(&self) -> bool {
        self.op.is_none()
    }
}

impl KeyValueWorkload {
    /// Chooses the node for an operation's first request.
    fn node_for(&mut self, client: usize, is_read: bool, cx: &Cx) -> NodeIndex {
        let count = cx.settings.brokers().count().max(1);
        let client = &mut self.clients[client];
        client.turn += 1;
        match (client.plan.side, client.leader) {
            (_, Some(leader)) if !is_read => leader,
            (Side::With(node), _) => node % count,
            (Side::Everywhere, _) => client.turn % count,
        }
    }

    pub(super) fn start(&mut self, client: usize, key: String, action: Action, cx: &mut Cx) {
        self.keys.insert(key.clone());
        let from = self.seen.get(&key).cloned();
        // Without an observed value to compare against, a CAS becomes a write.
        let action = match (action, &from) {
            (Action::Cas(value), None) => Action::Write(value),
            (action, _) => action,
        };
        let reads = self.config.reads;
        let (step, request) = Op::first_request(&action, from.as_deref(), reads);
        let node = self.node_for(client, action == Action::Read, cx);
        let op = Op {
            key,
            action,
            from,
            step,
            request,
            node,
            redirects: 0,
            conflicts: 0,
            deadline_ns: cx.now_ns + self.config.request_timeout_ms * MS,
        };
        self.record_invoke(client, &op, cx);
        self.send_request(client, op, cx);
    }

    /// Sends the operation's current request, unless its deadline has passed.
    fn send_request(&mut self, client: usize, op: Op, cx: &mut Cx) {
        let left_ms = op.deadline_ns.saturating_sub(cx.now_ns) / MS;
        if left_ms == 0 {
            let late = Err(ClientError::Failed("timed out before sending".to_owned()));
            return self.handle_response(client, op, late, cx);
        }
        let request = RegisterRequest {
            key: op.key.clone(),
            op: op.request.clone(),
        };
        cx.send(client, op.node, request, left_ms);
        self.clients[client].op = Some(op);
    }

    pub(super) fn on_client_response(&mut self, client: usize, response: Reply, cx: &mut Cx) {
        if let Some(op) = self.clients[client].op.take() {
            self.handle_response(client, op, response, cx);
        }
    }

    fn handle_response(&mut self, client: usize, mut op: Op, response: Reply, cx: &mut Cx) {
        if let Some(next) = self.redirect_target(client, &op, &response, cx) {
            op.redirects += 1;
            op.node = next;
            return self.send_request(client, op, cx);
        }
        self.observe(client, &op, &response);
        if let Some(next) = self.next_request(&mut op, &response) {
            op.request = next;
            return self.send_request(client, op, cx);
        }
        let completion = classify(&op, response);
        self.finish(client, &op, completion, cx);
    }

    /// Returns the next node to try if this one is not the leader or the search for it continues.
    fn redirect_target(
        &mut self,
        client: usize,
        op: &Op,
        response: &Reply,
        cx: &Cx,
    ) -> Option<NodeIndex> {
        let count = cx.settings.brokers().count().max(1);
        let unsent = matches!(response, Err(ClientError::Failed(_)));
        let is_redirect = matches!(response, Ok(RegisterResponse::NotLeader(_)));
        let tried_leader = self.clients[client].leader == Some(op.node);
        if unsent && tried_leader && !op.is_read() {
            self.clients[client].leader = None;
        }
        let try_next = is_redirect || (unsent && (tried_leader || op.redirects > 0));
        (try_next && op.redirects + 1 < count).then_some((op.node + 1) % count)
    }

    /// Remembers the key's value and the leader for later operations.
    fn observe(&mut self, client: usize, op: &Op, response: &Reply) {
        match response {
            Ok(RegisterResponse::Read { values, .. }) => {
                if let Some(value) = values.first() {
                    self.seen.insert(op.key.clone(), value.clone());
                }
            }
            Ok(RegisterResponse::Written { .. }) => {
                if let RegisterOp::Write { value, .. } | RegisterOp::Cas { to: value, .. } =
                    &op.request
                {
                    self.seen.insert(op.key.clone(), value.clone());
                }
                if op.redirects > 0 {
                    self.clients[client].leader = Some(op.node);
                }
            }
            _ => {}
        }
    }

    /// Returns the next request of a read-modify-write operation.
    fn next_request(&self, op: &mut Op, response: &Reply) -> Option<RegisterOp> {
        let Action::Add(element) = op.action else {
            return None;
        };
        match (&op.step, response) {
            (
                OpStage::Read,
                Ok(RegisterResponse::Read {
                    values, context, ..
                }),
            ) => {
                op.step = OpStage::WriteBack;
                let is_set = self.config.workload.kind == DataType::Set;
                let value = add_element(values, element, is_set);
                Some(match (self.config.workload.has_cas, values.first()) {
                    (true, Some(from)) => RegisterOp::Cas {
                        from: from.clone(),
                        to: value,
                    },
                    _ => RegisterOp::Write {
                        value,
                        context: context.clone(),
                    },
                })
            }
            (OpStage::WriteBack, Ok(RegisterResponse::Mismatch))
                if op.conflicts < CONFLICTS_MAX =>
            {
                op.step = OpStage::Read;
                op.conflicts += 1;
                Some(RegisterOp::Read(ReadLevel::Newest))
            }
            _ => None,
        }
    }

    fn finish(&mut self, client: usize, op: &Op, completion: Completion, cx: &mut Cx) {
        let outcome = completion.outcome;
        self.record_completion(client, op, completion, cx);
        match (op.is_read(), outcome) {
            (true, Outcome::Ok) => cx.stats.reads += 1,
            (true, _) => {}
            (false, outcome) => cx.stats.count_send(outcome),
        }
        if outcome == Outcome::Info {
            self.clients[client].process = cx.new_process();
        }
        match outcome {
            Outcome::Ok => self.free.push(client),
            _ => {
                let resume_ns = cx.now_ns + PAUSE_NS;
                cx.timers.set(TimerKind::Client(client), resume_ns);
            }
        }
    }

    /// Completes the client's open operation as if its response had been lost.
    pub(super) fn abandon_op(&mut self, client: usize, reason: &str, cx: &mut Cx) {
        if let Some(op) = self.clients[client].op.take() {
            let completion = classify(&op, Err(ClientError::Indeterminate(reason.to_owned())));
            self.record_completion(client, &op, completion, cx);
        }
    }
}
