//! Runs the setup, generated and final operations in their phases.

use anyhow::{Context as _, Result};
use plimsoll_checkers::Checker;
use plimsoll_checkers::history::events::Settled;
use plimsoll_checkers::history::{Header, Observation, Op, OpType, Outcome};
use plimsoll_checkers::models::Model;
use plimsoll_engine::session::{ClientId, Context, NodeIndex, Phase, Side, TimerKind, record};
use plimsoll_engine::{ClientError, NodeRole, Workload};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use serde_json::Value;

use super::{GeneratedWorkload, Request};
use crate::pacing::next_due_ns;

const MS: u64 = 1_000_000;
const BACKOFF_NS: u64 = 50 * MS;
/// How long `leader_only` waits for any serving node to report a role.
const ROLE_LIMIT_NS: u64 = 5_000 * MS;

type Cx = Context<Request>;

pub(super) struct Worker {
    name: String,
    side: Side,
    process: u64,
    open: Option<(Request, NodeIndex)>,
    is_free: bool,
}

impl Worker {
    fn new(name: &str, side: Side, process: u64) -> Self {
        Self {
            name: name.to_owned(),
            side,
            process,
            open: None,
            is_free: true,
        }
    }

    fn record(&self, mut op: Op, node: NodeIndex, cx: &mut Cx) {
        op.client = Some(self.name.clone());
        op.node = Some(cx.cluster.name(node).to_owned());
        cx.record(op);
    }

    fn complete(&mut self, result: Result<Value, ClientError>, cx: &mut Cx) {
        let Some((request, node)) = self.open.take().filter(|(request, _)| request.is_recorded)
        else {
            return;
        };
        let outcome = request.outcome(&result);
        let mut op = request.to_op(self.process, record::kind_of(outcome));
        match result {
            Ok(Value::Null) if request.is_write => {}
            Ok(value) => op.value = value.into(),
            Err(error) => op.error = Some(error.message().to_owned()),
        }
        self.record(op, node, cx);
        if request.is_write {
            cx.stats.count_send(outcome);
        } else {
            cx.stats.reads += u64::from(outcome == Outcome::Ok);
        }
        if outcome == Outcome::Info {
            self.process = cx.new_process();
        }
    }
}

impl GeneratedWorkload {
    fn invoke(&mut self, client: ClientId, request: Request, cx: &mut Cx) {
        let worker = &mut self.workers[client];
        let chosen = match chosen_node(&request, cx) {
            Ok(None) if self.leader_only => leader(cx),
            Ok(node) => node,
            Err(error) => return cx.fail(error.to_string(), None),
        };
        let node = match (chosen, worker.side) {
            (Some(node), _) | (None, Side::With(node)) => node,
            (None, Side::Everywhere) => self
                .generator
                .rng
                .random_range(0..cx.settings.brokers().count()),
        };
        if request.is_recorded {
            worker.record(request.to_op(worker.process, OpType::Invoke), node, cx);
        }
        worker.open = Some((request.clone(), node));
        worker.is_free = false;
        cx.send(client, node, request, self.timeout_ms);
    }

    fn invoke_due(&mut self, cx: &mut Cx) {
        let count = cx.settings.clients.len();
        while self.next_due_ns <= cx.now_ns {
            let first = self.generator.rng.random_range(0..count);
            let Some(client) = (first..count)
                .chain(0..first)
                .find(|client| self.workers[*client].is_free)
            else {
                return;
            };
            let request = (self.generate)(&mut self.generator);
            if !request.is_write {
                let subject = (request.f, request.key.clone(), request.node.clone());
                self.reads.insert(subject, request.clone());
            }
            self.invoke(client, request, cx);
            self.next_due_ns = next_due_ns(
                self.next_due_ns,
                cx.now_ns,
                cx.settings.rate,
                &mut self.generator.rng,
            );
        }
        cx.timers.set(TimerKind::Generate, self.next_due_ns);
    }

    /// Sends a setup or final operation, unless one is in flight.
    fn invoke_in_order(&mut self, request: Option<Request>, cx: &mut Cx) {
        // The setup's connections have been idle since before the faults, which may have broken them.
        let client = cx.settings.clients.len() + usize::from(cx.phase() == Phase::FinalRead);
        if let Some(request) = request
            && self.workers[client].is_free
        {
            self.invoke(client, request, cx);
        }
    }

    fn is_healthy(&self, cx: &Cx) -> bool {
        first_node_down(cx).is_none() && (!self.leader_only || leader(cx).is_some())
    }

    /// Fails the run early if the client does not report roles, because no leader can be found.
    fn require_roles(&mut self, cx: &mut Cx) {
        let all_unknown = (0..cx.settings.brokers().count())
            .all(|node| cx.cluster.last_role(node) == Some(&Ok(NodeRole::Unknown)));
        let since_ns = self.roles_unknown_since_ns.unwrap_or(cx.now_ns);
        self.roles_unknown_since_ns = all_unknown.then_some(since_ns);
        if all_unknown && cx.now_ns >= since_ns + ROLE_LIMIT_NS {
            let reason = "`leader_only` needs a leader, but the role of every node is unknown; implement `Client::role` so that it returns `Leader` or `Follower`, or remove `leader_only`";
            cx.fail(reason.to_owned(), None);
        }
    }

    fn await_recovery(&mut self, cx: &mut Cx) {
        self.healthy_since_ns = self
            .is_healthy(cx)
            .then_some(self.healthy_since_ns.unwrap_or(cx.now_ns));
        if self
            .healthy_since_ns
            .is_some_and(|since_ns| cx.now_ns >= since_ns + self.recovery_ms * MS)
        {
            cx.begin_final_read();
        }
    }

    fn finish(&mut self, settled: bool, cx: &mut Cx) {
        self.abandon("the settle limit was reached", cx);
        cx.record(Settled::new(settled).to_op());
        cx.finish();
    }
}

/// Returns the node that `request` names, if any.
fn chosen_node(request: &Request, cx: &Cx) -> Result<Option<NodeIndex>> {
    let Some(name) = &request.node else {
        return Ok(None);
    };
    let names = || cx.settings.brokers().map(|node| node.name.as_str());
    let index = names().position(|known| known == name);
    index.map(Some).with_context(|| {
        format!(
            "the request `{}` is for the unknown node \"{name}\"; pass one of {} to `Request::with_node`",
            request.f,
            Vec::from_iter(names()).join(", ")
        )
    })
}

fn leader(cx: &Cx) -> Option<NodeIndex> {
    let name = cx.cluster.partition_state(0)?.leader?;
    cx.settings.nodes.iter().position(|node| node.name == name)
}

fn first_node_down(cx: &Cx) -> Option<NodeIndex> {
    let remaining = cx.cluster.view().brokers;
    cx.settings
        .brokers()
        .position(|node| remaining.contains(&node.name) && !cx.cluster.is_serving(&node.name))
}

fn not_serving(node: NodeIndex, cx: &Cx) -> String {
    let name = cx.cluster.name(node);
    let error = match cx.cluster.last_role(node) {
        Some(Err(error)) => format!(" (last client error: {})", error.message()),
        _ => String::new(),
    };
    format!("{name} is not serving{error}; check that it listens on its own address")
}

impl Workload for GeneratedWorkload {
    type Request = Request;
    type Response = Value;

    fn checkers(&mut self) -> Vec<Box<dyn Checker>> {
        std::mem::take(&mut self.checkers)
    }

    fn describe(&self, header: &mut Header) {
        header.model = Some(self.model.unwrap_or(Model::Custom));
    }

    fn on_phase(&mut self, cx: &mut Cx) {
        match cx.phase() {
            Phase::Setup => {
                self.generator.rng = ChaCha8Rng::seed_from_u64(cx.settings.seed);
                let clients = cx.settings.clients.iter().zip(0..);
                self.workers.extend(
                    clients
                        .map(|(client, process)| Worker::new(&client.name, client.side, process)),
                );
                for name in ["setup", "final"] {
                    self.workers
                        .push(Worker::new(name, Side::Everywhere, cx.new_process()));
                }
                self.generator.nodes = cx
                    .settings
                    .brokers()
                    .map(|broker| broker.name.clone())
                    .collect();
            }
            Phase::Settle => {
                if self.finally.is_empty() {
                    self.finally
                        .extend(std::mem::take(&mut self.reads).into_values());
                }
                self.settle_deadline_ns =
                    cx.now_ns + (self.recovery_ms + cx.settings.settle_limit_ms) * MS;
                cx.timers.set(TimerKind::Phase, self.settle_deadline_ns);
            }
            _ => {}
        }
    }

    fn on_response(&mut self, client: ClientId, result: Result<Value, ClientError>, cx: &mut Cx) {
        match (&result, cx.phase()) {
            (Ok(_), Phase::Setup) => drop(self.setup.pop_front()),
            (Ok(_), Phase::FinalRead) => drop(self.finally.pop_front()),
            (Err(error), Phase::Setup) => self.last_setup_error = Some(error.message().to_owned()),
            _ => {}
        }
        if result.is_err() {
            cx.timers
                .set(TimerKind::Client(client), cx.now_ns + BACKOFF_NS);
        }
        self.workers[client].is_free = result.is_ok();
        self.workers[client].complete(result, cx);
    }

    fn on_timer(&mut self, client: ClientId, _: &mut Cx) {
        self.workers[client].is_free = true;
    }

    fn advance(&mut self, cx: &mut Cx) {
        match cx.phase() {
            Phase::Setup if self.is_healthy(cx) => {
                self.invoke_in_order(self.setup.front().cloned(), cx)
            }
            Phase::WarmUp | Phase::Faults => self.invoke_due(cx),
            Phase::FinalRead if self.finally.is_empty() => self.finish(true, cx),
            Phase::Settle | Phase::FinalRead if cx.now_ns >= self.settle_deadline_ns => {
                self.finish(false, cx)
            }
            Phase::Settle => self.await_recovery(cx),
            Phase::FinalRead => self.invoke_in_order(self.finally.front().cloned(), cx),
            Phase::Setup if self.leader_only => self.require_roles(cx),
            Phase::Setup | Phase::Heal | Phase::Done => {}
        }
    }

    fn is_ready(&self, cx: &Cx) -> bool {
        self.setup.is_empty() && self.is_healthy(cx)
    }

    fn setup_error(&self, cx: &Cx) -> (String, Option<NodeIndex>) {
        let down = first_node_down(cx);
        let cause = match (down, &self.last_setup_error) {
            (Some(node), _) => not_serving(node, cx),
            (None, Some(error)) => format!("a setup request keeps failing: {error}"),
            (None, None) if self.is_healthy(cx) => {
                "the setup requests have not completed".to_owned()
            }
            (None, None) => {
                "no node reports that it is the leader, which `leader_only` requires".to_owned()
            }
        };
        (
            format!(
                "the cluster is not ready within its start limit of {} s: {cause}",
                cx.settings.setup_limit_ms / 1000
            ),
            down,
        )
    }

    fn is_idle(&self) -> bool {
        self.workers.iter().all(|worker| worker.open.is_none())
    }

    fn abandon(&mut self, reason: &str, cx: &mut Cx) {
        for worker in &mut self.workers {
            worker.complete(Err(ClientError::Indeterminate(reason.to_owned())), cx);
        }
    }
}
