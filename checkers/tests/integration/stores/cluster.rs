//! Simulates a three-node register store with concurrent clients and a network partition.
//!
//! An operation takes effect at some point while it is in flight. An indeterminate operation may
//! take effect at any later time or never.

use std::collections::BTreeMap;

use plimsoll_checkers::history::OpType;
use serde_json::{Value as Json, json};

use super::recorder::{NODES, Recorder, Request};
use crate::rng::Rng;

const KEYS: usize = 4;

/// The replication scheme.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// A majority-replicated log. Local reads see only the entries that the node has applied.
    Log,
    /// n1 is the primary. It keeps accepting writes while isolated, and those writes are lost.
    AsyncPrimary,
    /// Every node accepts writes, and the highest timestamp wins.
    LastWriteWins,
    /// Every node accepts writes, and concurrent writes become siblings.
    Siblings,
}

/// One write.
#[derive(Debug, Clone)]
struct Entry {
    key: String,
    value: i64,
    time: u64,
    /// The values that it supersedes.
    seen: Vec<i64>,
}

/// The state of one replica.
#[derive(Debug, Clone, Default)]
struct Node {
    /// The number of log entries that it has applied.
    applied: usize,
    entries: Vec<Entry>,
}

pub struct Cluster {
    mode: Mode,
    log: Vec<Entry>,
    /// Writes that only the old primary has.
    unreplicated: Vec<Entry>,
    nodes: [Node; 3],
    is_partitioned: bool,
    now: u64,
    /// The clock offset of each node.
    pub clock_offsets: [u64; 3],
}

/// The result of an operation.
enum Response {
    Done(Json, Vec<i64>),
    Mismatch,
    Refused,
}

fn newest(entries: &[Entry], key: &str) -> Option<i64> {
    entries
        .iter()
        .rev()
        .find(|entry| entry.key == key)
        .map(|entry| entry.value)
}

impl Cluster {
    pub fn new(mode: Mode) -> Self {
        Self {
            mode,
            log: Vec::new(),
            unreplicated: Vec::new(),
            nodes: Default::default(),
            is_partitioned: false,
            now: 0,
            clock_offsets: [0; 3],
        }
    }

    /// Returns the values of a key on one node.
    fn local(&self, node: usize, key: &str) -> Vec<i64> {
        let entries = &self.nodes[node].entries;
        match self.mode {
            Mode::Log => newest(&self.log[..self.nodes[node].applied], key)
                .into_iter()
                .collect(),
            Mode::AsyncPrimary => {
                let unreplicated = if node == 0 && self.is_partitioned {
                    newest(&self.unreplicated, key)
                } else {
                    None
                };
                let applied = || newest(&self.log[..self.nodes[node].applied], key);
                unreplicated.or_else(applied).into_iter().collect()
            }
            Mode::LastWriteWins => {
                let of_key = entries.iter().filter(|entry| entry.key == key);
                let last = of_key.max_by_key(|entry| (entry.time, entry.value));
                last.map(|entry| entry.value).into_iter().collect()
            }
            Mode::Siblings => {
                let of_key = || entries.iter().filter(|entry| entry.key == key);
                let is_replaced = |value: i64| of_key().any(|other| other.seen.contains(&value));
                let mut left: Vec<i64> = of_key().map(|entry| entry.value).collect();
                left.retain(|value| !is_replaced(*value));
                left.sort_unstable();
                left.dedup();
                left
            }
        }
    }

    fn execute(&mut self, request: &Request, value: &Json) -> Response {
        self.now += 1;
        let node = NODES.iter().position(|node| *node == request.node).unwrap();
        let is_logged = matches!(self.mode, Mode::Log | Mode::AsyncPrimary);
        let is_isolated = self.is_partitioned && node == 0;
        let from_log = request.level != Some("local") && is_logged;
        let observed = match (from_log, self.mode, is_isolated) {
            (false, ..) => self.local(node, &request.key),
            (true, Mode::Log, true) => return Response::Refused,
            (true, Mode::AsyncPrimary, true) => self.local(0, &request.key),
            (true, ..) => newest(&self.log, &request.key).into_iter().collect(),
        };
        let to = match request.f {
            "read" => {
                let first = observed.first().map_or(Json::Null, |value| json!(value));
                return Response::Done(first, observed);
            }
            "cas" => {
                if value[0].as_i64() != observed.first().copied() {
                    return Response::Mismatch;
                }
                &value[1]
            }
            _ => value,
        };
        let entry = Entry {
            key: request.key.clone(),
            value: to.as_i64().unwrap(),
            time: self.now + self.clock_offsets[node],
            seen: self.replaced_at(node, &request.key, observed),
        };
        match (is_logged, is_isolated) {
            (true, true) => self.unreplicated.push(entry),
            (true, false) => {
                self.log.push(entry);
                if self.mode == Mode::AsyncPrimary && !self.is_partitioned {
                    self.nodes[0].applied = self.log.len();
                }
            }
            (false, _) => self.nodes[node].entries.push(entry),
        }
        Response::Done(value.clone(), Vec::new())
    }

    /// Returns the values that a write supersedes: the node's current values and their
    /// predecessors.
    fn replaced_at(&self, node: usize, key: &str, observed: Vec<i64>) -> Vec<i64> {
        let entries = self.nodes[node]
            .entries
            .iter()
            .filter(|entry| entry.key == key);
        let mut all: Vec<i64> = entries
            .flat_map(|entry| entry.seen.clone())
            .chain(observed)
            .collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Performs one random replication step.
    fn replicate(&mut self, rng: &mut Rng) {
        let node = rng.below(3);
        let from = rng.below(3);
        if self.is_partitioned && (node == 0) != (from == 0) {
            return;
        }
        if matches!(self.mode, Mode::Log | Mode::AsyncPrimary) {
            let left = self.log.len() - self.nodes[node].applied;
            if !(self.is_partitioned && node == 0) {
                self.nodes[node].applied += rng.below(left + 1);
            }
            return;
        }
        let received = self.nodes[from].entries.clone();
        let known = &mut self.nodes[node].entries;
        for entry in received {
            if !known.iter().any(|known| known.value == entry.value) {
                known.push(entry);
            }
        }
    }

    /// Isolates n1. With an asynchronous primary, the most up-to-date follower takes over.
    fn isolate_n1(&mut self) {
        self.is_partitioned = true;
        if self.mode == Mode::AsyncPrimary {
            let kept = self.nodes[1].applied.max(self.nodes[2].applied);
            self.unreplicated = self.log.split_off(kept);
            self.nodes[0].applied = kept;
        }
    }

    fn settle(&mut self, rng: &mut Rng) {
        for _ in 0..400 {
            self.replicate(rng);
        }
        for node in &mut self.nodes {
            node.applied = self.log.len();
        }
    }

    fn stored(&self) -> Vec<BTreeMap<String, Vec<String>>> {
        let contents = |node: usize| {
            let keys = (0..KEYS).map(|key| format!("k{key}"));
            let each = keys.map(|key| {
                let values = self.local(node, &key).into_iter();
                (
                    key,
                    values.map(|value| value.to_string()).collect::<Vec<_>>(),
                )
            });
            each.filter(|(_, values)| !values.is_empty()).collect()
        };
        (0..3).map(contents).collect()
    }
}

/// A client with its pending operation, and the response once the operation has taken effect.
struct Client {
    process: u64,
    open: Option<(Request, Json, Option<Response>)>,
}

/// The operation mix.
#[derive(Debug, Clone, Copy)]
pub struct Load {
    pub cas: bool,
    pub local_reads: bool,
    /// One in this many operations is indeterminate.
    pub info_one_in: usize,
    pub steps: usize,
}

/// Records a run in which n1 is isolated during the middle third.
pub fn run(cluster: &mut Cluster, load: Load, recorder: &mut Recorder, rng: &mut Rng) {
    let mut clients: Vec<Client> = (0..5)
        .map(|process| Client {
            process,
            open: None,
        })
        .collect();
    let mut next_value = 0;
    let mut delayed: Vec<(Request, Json)> = Vec::new();
    let mut last_seen: BTreeMap<String, Json> = BTreeMap::new();
    for step in 0..load.steps {
        if step == load.steps / 3 {
            recorder.isolate_n1("installed");
            cluster.isolate_n1();
        }
        if step == load.steps * 2 / 3 {
            cluster.is_partitioned = false;
            recorder.isolate_n1("healed");
        }
        cluster.replicate(rng);
        if !delayed.is_empty() && rng.one_in(20) {
            let (request, value) = delayed.swap_remove(rng.below(delayed.len()));
            cluster.execute(&request, &value);
        }
        let client_index = rng.below(clients.len());
        let client = &mut clients[client_index];
        match client.open.take() {
            None => {
                let key = format!("k{}", rng.below(KEYS));
                let f = match rng.below(if load.cas { 6 } else { 5 }) {
                    0 | 1 => "write",
                    5 => "cas",
                    _ => "read",
                };
                let level = if load.local_reads && rng.one_in(2) {
                    "local"
                } else {
                    "newest"
                };
                let request = Request {
                    client: format!("c{client_index}"),
                    f,
                    node: NODES[if client_index < 3 {
                        client_index
                    } else {
                        1 + rng.below(2)
                    }],
                    level: (f == "read").then_some(level),
                    key: key.clone(),
                };
                next_value += i64::from(f != "read");
                let value = match f {
                    "read" => Json::Null,
                    "write" => json!(next_value),
                    _ => json!([last_seen.get(&key).cloned().unwrap_or_default(), next_value]),
                };
                recorder.op(client.process, OpType::Invoke, &request, value.clone());
                client.open = Some((request, value, None));
            }
            Some((request, value, None)) if rng.one_in(load.info_one_in) => {
                recorder.op(client.process, OpType::Info, &request, value.clone());
                client.process += 5;
                if request.f != "read" {
                    delayed.push((request, value));
                }
            }
            Some((request, value, None)) => {
                let response = cluster.execute(&request, &value);
                client.open = Some((request, value, Some(response)));
            }
            Some((request, value, Some(response))) => {
                if let Response::Done(observed, _) = &response {
                    last_seen.insert(
                        request.key.clone(),
                        match request.f {
                            "cas" => observed[1].clone(),
                            _ => observed.clone(),
                        },
                    );
                }
                end(recorder, client.process, &request, value, response);
            }
        }
    }
    for client in &mut clients {
        if let Some((request, value, response)) = client.open.take() {
            let response = response.unwrap_or_else(|| cluster.execute(&request, &value));
            end(recorder, client.process, &request, value, response);
        }
    }
    recorder.round(0, &cluster.stored());
    cluster.settle(rng);
    recorder.round(1, &cluster.stored());
}

fn end(recorder: &mut Recorder, process: u64, request: &Request, value: Json, response: Response) {
    match response {
        Response::Done(observed, siblings) => {
            let op = recorder.op(process, OpType::Ok, request, observed);
            if siblings.len() > 1 {
                op.extra.insert("siblings".to_owned(), json!(siblings));
            }
        }
        Response::Mismatch => _ = recorder.op(process, OpType::Fail, request, value),
        Response::Refused => {
            let op = recorder.op(process, OpType::Fail, request, value);
            op.error = Some("no leader".to_owned());
        }
    }
}
