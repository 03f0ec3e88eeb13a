//! A builder for key-value histories.

use plimsoll_checkers::Timeline;
use std::collections::BTreeMap;

use plimsoll_checkers::history::{Header, History, Op, OpType, Process, Value};
use plimsoll_checkers::key_value::{StoreOptions, StoreVerdict, check_store};
use serde_json::{Value as Json, json};

pub const NODES: [&str; 3] = ["n1", "n2", "n3"];

/// Time between two lines.
const STEP_NS: u64 = 1_000_000;

pub struct Recorder {
    pub lines: Vec<Op>,
    pub header: Json,
}

/// The client, operation, key, target node and read level of a request.
#[derive(Debug, Clone)]
pub struct Request {
    pub client: String,
    pub f: &'static str,
    pub key: String,
    pub node: &'static str,
    pub level: Option<&'static str>,
}

impl Recorder {
    pub fn new(model: &str, mode: &str, guarantees: Json) -> Self {
        let clients: BTreeMap<String, Json> = ["n1", "n2", "n3", "everywhere", "everywhere"]
            .iter()
            .enumerate()
            .map(|(at, place)| (format!("c{at}"), json!({ "location": place })))
            .collect();
        let header = json!({"plimsoll": 1, "model": model, "clients": clients, "nodes": NODES,
            "store": {"mode": mode, "guarantees": guarantees}});
        Self {
            lines: Vec::new(),
            header,
        }
    }

    fn push(&mut self, mut op: Op) -> &mut Op {
        op.index = self.lines.len() as u64;
        op.time = op.index * STEP_NS;
        self.lines.push(op);
        self.lines.last_mut().unwrap()
    }

    /// Records an invocation or a completion.
    pub fn op(&mut self, process: u64, kind: OpType, request: &Request, value: Json) -> &mut Op {
        let value = match value {
            Json::Null => Value::None,
            value => Value::Other(value),
        };
        let mut op = Op::new(Process::Client(process), kind, request.f, value);
        op.client = Some(request.client.clone());
        op.node = Some(request.node.to_owned());
        op.extra.insert("key".to_owned(), json!(request.key));
        if let Some(level) = request.level {
            op.extra.insert("level".to_owned(), json!(level));
        }
        self.push(op)
    }

    /// Records a successful op that overlaps no other.
    pub fn ok_op(&mut self, process: u64, request: &Request, value: Json, response: Json) {
        self.op(process, OpType::Invoke, request, value);
        self.op(process, OpType::Ok, request, response);
    }

    pub fn nemesis(&mut self, f: &str, value: Json) {
        self.push(Op::new(
            Process::Nemesis,
            OpType::Info,
            f,
            Value::Other(value),
        ));
    }

    /// Records the start or the end of a network partition that isolates n1.
    pub fn isolate_n1(&mut self, phase: &str) {
        let cuts = [["n1", "n2"], ["n2", "n1"], ["n1", "n3"], ["n3", "n1"]];
        let value = json!({"id": 1, "phase": phase, "targets": ["n1"], "detail": "", "cuts": cuts});
        self.nemesis("partition", value);
    }

    /// Records one round of the final read.
    pub fn round(&mut self, round: u64, stored: &[BTreeMap<String, Vec<String>>]) {
        for (node, values) in NODES.iter().zip(stored) {
            let value = json!({"node": node, "round": round, "values": values});
            self.nemesis("replica", value);
        }
    }

    pub fn history(&self) -> History {
        let header: Header = serde_json::from_value(self.header.clone()).unwrap();
        History::new(Some(header), self.lines.clone()).unwrap()
    }

    pub fn check(&self) -> StoreVerdict {
        let history = self.history();
        check_store(&history, &Timeline::new(&history), &StoreOptions::default()).unwrap()
    }
}
