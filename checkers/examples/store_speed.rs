//! Benchmarks the key-value checker.
//!
//! `cargo run --release -p plimsoll-checkers -F benchmarks --example store_speed -- 60`
//!
//! The argument is the length of the generated run in seconds, at 10,000 operations/s on 100 keys.
//! A network partition isolates one of three nodes for a third of the run. Half of the reads are
//! local, and are stale on the isolated node. With a second argument, `alone`, that node keeps
//! accepting writes, so every key has a violation to explain.

use std::collections::BTreeMap;
use std::time::Instant;

use plimsoll_checkers::history::{Header, HistoryReader, Op, OpType, Process, Value};
use plimsoll_checkers::stores::{StoreOptions, check_store};
use serde_json::{Value as Json, json};

const PER_SECOND: u64 = 10_000;
const KEYS: u64 = 100;
const CLIENTS: u64 = 30;
const NODES: [&str; 3] = ["n1", "n2", "n3"];

struct Recorder {
    lines: Vec<u8>,
    index: u64,
}

impl Recorder {
    fn write(&mut self, time: u64, mut op: Op) {
        (op.index, op.time) = (self.index, time);
        self.index += 1;
        op.write_json_line(&mut self.lines);
    }

    fn op(&mut self, time: u64, kind: OpType, client: u64, request: &Request, value: &Json) {
        let value = match value {
            Json::Null => Value::None,
            value => Value::Other(value.clone()),
        };
        let mut op = Op::new(Process::Client(client), kind, request.f, value);
        op.client = Some(format!("c{client}"));
        op.node = Some(NODES[request.node].to_owned());
        op.extra.insert("key".to_owned(), json!(request.key));
        if request.f == "read" {
            let level = if request.local { "local" } else { "newest" };
            op.extra.insert("level".to_owned(), json!(level));
        }
        self.write(time, op);
    }

    fn nemesis(&mut self, time: u64, f: &str, value: Json) {
        let op = Op::new(Process::Nemesis, OpType::Info, f, Value::Other(value));
        self.write(time, op);
    }
}

struct Request {
    f: &'static str,
    key: String,
    node: usize,
    local: bool,
}

/// Generates the run. Each client always has one operation in flight, which takes effect on
/// completion.
fn record(seconds: u64, split_brain: bool) -> (Header, Vec<u8>) {
    let place = |client: u64| json!({"location": NODES[client as usize % 3]});
    let clients: BTreeMap<String, Json> = (0..CLIENTS)
        .map(|at| (format!("c{at}"), place(at)))
        .collect();
    let header = json!({"plimsoll": 1, "model": "cas-register", "nodes": NODES, "clients": clients,
        "store": {"mode": "raft", "guarantees": {"level": "linearizable"}}});
    let header: Header = serde_json::from_value(header).expect("a header");
    let mut recorder = Recorder {
        lines: Vec::new(),
        index: 0,
    };
    let ops = seconds * PER_SECOND;
    let (from, to) = (ops / 3, ops * 2 / 3);
    let mut newest: BTreeMap<String, Json> = BTreeMap::new();
    let mut old = BTreeMap::new();
    let mut open: Vec<Option<(Request, Json)>> = (0..CLIENTS).map(|_| None).collect();
    for at in 0..ops + CLIENTS {
        let time = at * 1_000_000_000 / PER_SECOND;
        let client = at * 7 % CLIENTS;
        let is_partitioned = (from..to).contains(&at);
        if at == from || at == to {
            let phase = if is_partitioned {
                "installed"
            } else {
                "healed"
            };
            let cuts = [["n1", "n2"], ["n2", "n1"], ["n1", "n3"], ["n3", "n1"]];
            let value = json!({"id": 1, "phase": phase, "targets": ["n1"], "cuts": cuts});
            recorder.nemesis(time, "partition", value);
            old.clone_from(&newest);
        }
        if let Some((request, value)) = open[client as usize].take() {
            let alone = is_partitioned && request.node == 0;
            let fails = alone && !request.local && !split_brain;
            let kind = if fails { OpType::Fail } else { OpType::Ok };
            let stored = if alone { &old } else { &newest };
            let observed = match request.f {
                "read" => stored.get(&request.key).cloned().unwrap_or_default(),
                _ => value,
            };
            recorder.op(time, kind, client, &request, &observed);
            if request.f == "write" && kind == OpType::Ok {
                let stored = if alone { &mut old } else { &mut newest };
                stored.insert(request.key.clone(), observed);
            }
        }
        if at < ops {
            let mixed = at.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40;
            let request = Request {
                f: if mixed % 2 == 0 { "write" } else { "read" },
                key: format!("k{}", mixed / 8 % KEYS),
                node: client as usize % 3,
                local: mixed % 4 == 1,
            };
            let value = if request.f == "write" {
                json!(at + 1)
            } else {
                Json::Null
            };
            recorder.op(time, OpType::Invoke, client, &request, &value);
            open[client as usize] = Some((request, value));
        }
    }
    let stored: BTreeMap<&String, [String; 1]> = newest
        .iter()
        .map(|(key, value)| (key, [value.to_string()]))
        .collect();
    for node in NODES {
        let value = json!({"node": node, "round": 0, "values": stored});
        recorder.nemesis((seconds + 1) * 1_000_000_000, "replica", value);
    }
    (header, recorder.lines)
}

fn main() {
    let words = std::env::args().nth(1);
    let seconds: u64 = words.and_then(|word| word.parse().ok()).unwrap_or(60);
    let split_brain = std::env::args().nth(2).is_some_and(|word| word == "alone");
    let (header, lines) = record(seconds, split_brain);
    let started = Instant::now();
    let mut reader = HistoryReader::new();
    let mut head = serde_json::to_vec(&header).expect("a header");
    head.push(b'\n');
    reader.push_bytes(&head).expect("a header");
    reader.push_bytes(&lines).expect("well-formed lines");
    let history = reader.finish().expect("a well-formed history");
    let read_s = started.elapsed().as_secs_f64();
    let started = Instant::now();
    let verdict = check_store(&history, &StoreOptions::default()).expect("a store");
    let checked_s = started.elapsed().as_secs_f64();
    println!(
        "{seconds} s, {} operations, {} MB: read {read_s:.2} s, checked {checked_s:.2} s, {:?}, {:?}, {} stale reads",
        history.ops().len() / 2,
        lines.len() >> 20,
        verdict.valid,
        verdict.level,
        verdict.counts["stale_count"],
    );
}
