//! Setup: creates the keyspace, probes every node and writes the initial sets or counters.

use std::collections::VecDeque;

use plimsoll_checkers::history::error_code::{self, TOPIC_ALREADY_EXISTS};
use plimsoll_engine::session::{ClientId, NodeIndex, Phase, SessionSettings, TimerKind};
use plimsoll_kafka_client::messages::Response;

use super::{Cx, KeyValueConfig, KeyValueWorkload, MS, Reply};
use crate::clients::registers::{ReadLevel, RegisterOp, RegisterRequest, RegisterResponse};
use crate::key_value::generator::Generator;

const RETRY_NS: u64 = 20 * MS;
const TIMEOUT_MS: u64 = 3_000;
/// A key that no workload uses.
const PROBE_KEY: &str = "ready";

/// A request that must succeed before the clients start.
#[derive(Clone, Debug)]
struct Task {
    /// The node whose response is checked. Without one, the nodes are tried in turn.
    probes: Option<NodeIndex>,
    request: RegisterRequest,
}

/// The progress of setup.
#[derive(Debug)]
pub struct Setup {
    tasks: VecDeque<Task>,
    attempts: usize,
    last_node: NodeIndex,
    /// The most recent error, reported if setup times out.
    last: String,
}

impl Setup {
    pub fn is_complete(&self) -> bool {
        self.tasks.is_empty()
    }

    pub fn timeout_error(&self, limit_ms: u64) -> (String, Option<NodeIndex>) {
        let reason = format!(
            "the key-value store is not ready after {} s; last error: {}",
            limit_ms / 1000,
            self.last
        );
        (reason, Some(self.last_node))
    }

    pub fn new(config: &KeyValueConfig, settings: &SessionSettings) -> Setup {
        let brokers = settings.nodes.iter().enumerate();
        let brokers = brokers.filter(|(_, node)| node.is_broker);
        let task = |probes, key: &str, op| {
            let key = key.to_owned();
            let request = RegisterRequest { key, op };
            Task { probes, request }
        };
        let (replicas, read) = (config.replicas, RegisterOp::Read(ReadLevel::Newest));
        let mut tasks = VecDeque::from([task(None, PROBE_KEY, RegisterOp::Create { replicas })]);
        tasks.extend(brokers.map(|(node, _)| task(Some(node), PROBE_KEY, read.clone())));
        for (key, value) in Generator::initial(config.workload.kind) {
            let (value, context) = (value.to_owned(), None);
            tasks.push_back(task(None, &key, RegisterOp::Write { value, context }));
        }
        Setup {
            tasks,
            attempts: 0,
            last_node: 0,
            last: "none".to_owned(),
        }
    }
}

impl KeyValueWorkload {
    pub(super) fn setup_client(&self) -> ClientId {
        self.clients.len()
    }

    /// Sends the request for the current task.
    pub(super) fn send_setup_request(&mut self, cx: &mut Cx) {
        let Some(Task { probes, request }) = self.setup.tasks.front().cloned() else {
            return;
        };
        self.setup.attempts += 1;
        let next_node = self.setup.attempts % cx.settings.nodes.len().max(1);
        let node = probes.unwrap_or(next_node);
        self.setup.last_node = node;
        if let RegisterOp::Write { .. } = request.op {
            self.keys.insert(request.key.clone());
        }
        cx.send(self.setup_client(), node, request, TIMEOUT_MS);
    }

    /// Moves to the next task, or schedules a retry after an error.
    pub(super) fn on_setup_response(&mut self, response: Reply, cx: &mut Cx) {
        if cx.phase() != Phase::Setup {
            return;
        }
        let task = self.setup.tasks.front();
        let is_probe = task.is_some_and(|task| task.probes.is_some());
        let reason = match response {
            // A probe accepts a redirect, which also proves that the node is serving.
            Ok(RegisterResponse::NotLeader(reason)) if !is_probe => reason,
            Ok(RegisterResponse::Error { reason, .. }) => reason,
            Err(error) => error.message().to_owned(),
            Ok(_) => {
                self.setup.tasks.pop_front();
                return self.send_setup_request(cx);
            }
        };
        let name = cx.cluster.name(self.setup.last_node);
        self.setup.last = format!("{name}: {reason}");
        let client = self.setup_client();
        let again = cx.now_ns + RETRY_NS;
        cx.timers.set(TimerKind::Client(client), again);
    }
}

/// Converts the built-in broker's CreateTopics response into the result of [`RegisterOp::Create`].
pub fn topic_creation_result(response: Response) -> RegisterResponse {
    let reason = match response {
        Response::TopicCreated {
            code: 0 | TOPIC_ALREADY_EXISTS,
            ..
        } => {
            return RegisterResponse::written(None);
        }
        Response::TopicCreated { code, message } => {
            format!("{}: {message}", error_code::name(code))
        }
        _ => "unexpected response type".to_owned(),
    };
    RegisterResponse::error(false, reason)
}
