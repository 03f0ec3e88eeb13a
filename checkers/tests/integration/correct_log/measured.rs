//! Generates valid multi-partition histories that exercise every measurement.
//!
//! They have two client locations, faults, leader changes, and failed, indeterminate and open
//! operations.

use plimsoll_checkers::history::{
    ClientInfo, Header, History, Op, OpType, Process, ReadInfo, SendMop, TopicInfo, Value,
};
use serde_json::{Value as Json, json};

use crate::rng::Rng;

const PARTITIONS: usize = 3;
const CLIENTS: usize = 8;

#[derive(Clone, Copy)]
enum OpenOp {
    Send(usize, i64),
    Poll(usize),
}

pub struct MeasuredRun {
    rng: Rng,
    ops: Vec<Op>,
    time: u64,
    logs: [Vec<i64>; PARTITIONS],
    /// The current process of each client.
    process: [u64; CLIENTS],
    open: [Option<OpenOp>; CLIENTS],
    positions: [[usize; PARTITIONS]; CLIENTS],
    next_process: u64,
    next_value: i64,
    faults: u64,
}

fn key(partition: usize) -> String {
    format!("log-{partition}")
}

fn send(partition: usize, value: i64, offset: Option<usize>) -> Value {
    let offset = offset.map(|offset| offset as i64);
    let key = key(partition);
    Value::Send(vec![SendMop { key, offset, value }])
}

impl MeasuredRun {
    pub fn new(seed: u64) -> Self {
        Self {
            rng: Rng::new(seed),
            ops: Vec::new(),
            time: 0,
            logs: Default::default(),
            process: std::array::from_fn(|client| client as u64),
            open: [None; CLIENTS],
            positions: [[0; PARTITIONS]; CLIENTS],
            next_process: CLIENTS as u64,
            next_value: 0,
            faults: 0,
        }
    }

    pub fn run(mut self, steps: usize) -> History {
        for _ in 0..steps {
            // Several events can share a timestamp.
            let longest = [1, 1_000_000, 3_000_000_000][self.rng.below(3)];
            self.time += self.rng.below(longest);
            match self.rng.below(20) {
                0 => self.fault(),
                1 => self.observe(),
                _ => self.client_step(),
            }
        }
        self.record_nemesis("settled", json!({"settled": true}));
        self.end();
        History::new(Some(header()), self.ops).expect("a well-formed history")
    }

    fn record(&mut self, process: Process, kind: OpType, f: &str, value: Value) -> &mut Op {
        let mut op = Op::new(process, kind, f, value);
        op.index = self.ops.len() as u64;
        op.time = self.time;
        self.ops.push(op);
        self.ops.last_mut().expect("just pushed")
    }

    fn record_client(&mut self, client: usize, kind: OpType, f: &str, value: Value) -> &mut Op {
        let process = Process::Client(self.process[client]);
        let op = self.record(process, kind, f, value);
        op.client = Some(format!("c{client}"));
        op
    }

    fn record_nemesis(&mut self, f: &str, fields: Json) {
        self.record(Process::Nemesis, OpType::Info, f, Value::Other(fields));
    }

    /// Injects a fault, or heals a random one that may already be healed.
    fn fault(&mut self) {
        let begins = self.faults == 0 || self.rng.with_percent_chance(50);
        let id = if begins {
            self.faults
        } else {
            self.rng.below(self.faults as usize) as u64
        };
        self.faults += u64::from(begins);
        let phase = if begins { "installed" } else { "healed" };
        let fields = json!({"id": id, "phase": phase, "targets": ["n1"], "detail": "synthetic"});
        self.record_nemesis("pause", fields);
    }

    fn observe(&mut self) {
        let (partition, epoch) = (self.rng.below(PARTITIONS), self.time / 5_000_000_000);
        let in_sync: Vec<usize> = (0..=self.rng.below(3)).collect();
        let state = json!({
            "key": key(partition), "leader_epoch": epoch, "leader": epoch % 3, "role": "leader", "isr": in_sync,
        });
        self.record_nemesis("observe", json!({"node": "n1", "partitions": [state]}));
    }

    fn client_step(&mut self) {
        let client = self.rng.below(CLIENTS);
        match self.open[client].take() {
            None => self.begin(client),
            Some(OpenOp::Send(partition, value)) => self.end_send(client, partition, value),
            Some(OpenOp::Poll(partition)) => self.end_poll(client, partition),
        }
    }

    fn begin(&mut self, client: usize) {
        let partition = self.rng.below(PARTITIONS);
        if client.is_multiple_of(2) {
            let value = self.next_value;
            self.next_value += 1;
            let mops = send(partition, value, None);
            self.record_client(client, OpType::Invoke, "send", mops)
                .acks = Some(-1);
            self.open[client] = Some(OpenOp::Send(partition, value));
        } else {
            let from = self.positions[client][partition] as i64;
            let request = ReadInfo {
                from,
                any_replica: from % 4 == 3,
                ..ReadInfo::default()
            };
            let op = self.record_client(client, OpType::Invoke, "poll", Value::Poll(None));
            op.reads.insert(key(partition), request);
            self.open[client] = Some(OpenOp::Poll(partition));
        }
    }

    fn end_send(&mut self, client: usize, partition: usize, value: i64) {
        let (kind, is_stored) = match self.rng.below(10) {
            0 => (OpType::Fail, false),
            1 => (OpType::Info, false),
            2 => (OpType::Info, true),
            _ => (OpType::Ok, true),
        };
        let offset = (kind == OpType::Ok).then_some(self.logs[partition].len());
        if is_stored {
            self.logs[partition].push(value);
        }
        let mops = send(partition, value, offset);
        self.record_client(client, kind, "send", mops).acks = Some(-1);
        if kind == OpType::Info {
            self.process[client] = self.next_process;
            self.next_process += 1;
        }
    }

    fn end_poll(&mut self, client: usize, partition: usize) {
        if self.rng.with_percent_chance(15) {
            let op = self.record_client(client, OpType::Fail, "poll", Value::Poll(None));
            op.reads.insert(key(partition), ReadInfo::default());
            return;
        }
        let max_records = self.rng.below(6);
        let from = self.positions[client][partition];
        self.positions[client][partition] =
            self.complete_read(client, partition, from, max_records, false);
    }

    fn complete_read(
        &mut self,
        client: usize,
        partition: usize,
        from: usize,
        max_records: usize,
        is_final: bool,
    ) -> usize {
        let log = &self.logs[partition];
        let to = log.len().min(from + max_records);
        let records = (from..to).map(|at| (at as i64, log[at])).collect();
        let info = ReadInfo {
            from: from as i64,
            hw: log.len() as i64,
            replica: 1,
            incarnation: 1,
            is_final,
            ..ReadInfo::default()
        };
        let result = Value::Poll(Some([(key(partition), records)].into_iter().collect()));
        let op = self.record_client(client, OpType::Ok, "poll", result);
        op.reads.insert(key(partition), info);
        to
    }

    /// Appends barriers and final reads from new processes. Open operations stay open.
    fn end(&mut self) {
        for partition in 0..PARTITIONS {
            self.process[0] = self.next_process;
            self.next_process += 1;
            let barrier = -1 - partition as i64;
            let offset = self.logs[partition].len();
            let invocation = send(partition, barrier, None);
            self.record_client(0, OpType::Invoke, "barrier", invocation)
                .acks = Some(-1);
            self.logs[partition].push(barrier);
            let completion = send(partition, barrier, Some(offset));
            self.record_client(0, OpType::Ok, "barrier", completion)
                .acks = Some(-1);
            let mut from = 0;
            while from <= offset {
                let op = self.record_client(0, OpType::Invoke, "poll", Value::Poll(None));
                op.reads.insert(key(partition), ReadInfo::default());
                from = self.complete_read(0, partition, from, 50, true);
            }
        }
    }
}

fn header() -> Header {
    let topic = || TopicInfo {
        replication_factor: 1,
        ..TopicInfo::default()
    };
    let location = |client: usize| ClientInfo {
        location: Some(if client < 3 { "near" } else { "far" }.to_owned()),
        ..ClientInfo::default()
    };
    Header {
        topics: (0..PARTITIONS)
            .map(|partition| (key(partition), topic()))
            .collect(),
        clients: (0..CLIENTS)
            .map(|client| (format!("c{client}"), location(client)))
            .collect(),
        ..Header::new("synthetic", 0)
    }
}
