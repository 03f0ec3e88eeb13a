//! Builds small histories of one partition with acks=1. All times are in milliseconds.

use plimsoll_checkers::history::History;
use serde_json::{Value, json};

pub struct Script {
    pub header: Value,
    ops: Vec<Value>,
}

impl Script {
    pub fn new() -> Self {
        let header = json!({
            "plimsoll": 1, "system": "test", "seed": 1,
            "topics": {"log-0": {"replication_factor": 2}},
            "guarantees": {
                "settings": {"acks": 1, "min_insync": 1, "replication_factor": 2,
                    "unclean_elections": false, "flush": "never"},
                "classes": {"process": true},
                "permitted": [{"anomaly": "lost-write", "reason": "acks=1"},
                    {"anomaly": "inconsistent-offsets", "scope": "claims", "reason": "acks=1"}]}});
        Self {
            header,
            ops: Vec::new(),
        }
    }

    /// n1 leads, and acknowledges records 1 and 2.
    pub fn two_acks() -> Self {
        Self::new()
            .observe(10, 1, 1, 1, 0, &[1, 2])
            .observe(10, 2, 1, 1, 0, &[1, 2])
            .ack(100, 1, 0, "n1")
            .ack(900, 2, 1, "n1")
    }

    /// n1 is killed shortly after it acknowledges record 2.
    pub fn leader_killed() -> Self {
        Self::two_acks().fault("kill", "n1", 1000, 3000)
    }

    /// n2 takes over without record 2, and n1 rejoins the ISR.
    pub fn fail_over(self) -> Self {
        self.observe(2500, 2, 2, 2, 1, &[2])
            .observe(3400, 2, 2, 2, 2, &[2, 1])
            .overwrite()
    }

    /// Record 3 replaces record 2 in the final log.
    pub fn overwrite(self) -> Self {
        self.ack(2600, 3, 1, "n2").final_log(&[1, 3])
    }

    pub fn op(mut self, at: u64, mut op: Value) -> Self {
        op["time"] = json!(at * 1_000_000);
        self.ops.push(op);
        self
    }

    pub fn nemesis(self, at: u64, f: &str, value: Value) -> Self {
        let op = json!({"process": "nemesis", "type": "info", "f": f, "value": value});
        self.op(at, op)
    }

    /// Adds a fault, whose id is its start time.
    pub fn fault(self, f: &str, node: &str, from: u64, to: u64) -> Self {
        let value = |phase| json!({"id": from, "phase": phase, "targets": [node]});
        self.nemesis(from, f, value("installed"))
            .nemesis(to, f, value("healed"))
    }

    /// Adds an observation of `node`, which reports this leader, epoch, log end offset and ISR.
    pub fn observe(self, at: u64, node: u8, leader: u8, epoch: u8, end: i64, isr: &[u8]) -> Self {
        let role = if node == leader { "leader" } else { "follower" };
        let value = json!({"node": format!("n{node}"), "up": true, "took_ms": 5, "partitions": [{
            "key": "log-0", "role": role, "leader": leader, "leader_epoch": epoch,
            "leo": end, "hw": end.min(1), "isr": isr}]});
        self.nemesis(at, "observe", value)
    }

    /// Adds one event of a send without an offset.
    pub fn send(self, at: u64, kind: &str, value: i64, acks: i8) -> Self {
        let op = json!({"process": value, "type": kind, "f": "send", "acks": acks,
            "value": [["send", "log-0", value]]});
        self.op(at, op)
    }

    pub fn ack(self, at: u64, value: i64, offset: i64, node: &str) -> Self {
        let ack = json!({"process": value, "type": "ok", "f": "send", "acks": 1, "node": node,
            "value": [["send", "log-0", [offset, value]]]});
        self.send(at, "invoke", value, 1).op(at + 2, ack)
    }

    /// Appends the barrier after `values`, and reads that log from both replicas.
    pub fn final_log(mut self, values: &[i64]) -> Self {
        let barrier = |kind, record| {
            json!({"process": 90, "type": kind, "f": "barrier", "node": "n2", "acks": -1,
                "value": [["send", "log-0", record]]})
        };
        self = self
            .op(9000, barrier("invoke", json!(-1)))
            .op(9001, barrier("ok", json!([values.len(), -1])));
        let records = Vec::from_iter(values.iter().chain(&[-1]).enumerate());
        for replica in [1, 2] {
            let process = 90 + replica;
            let poll =
                json!({"process": process, "type": "invoke", "f": "poll", "value": [["poll"]]});
            let result = json!({"process": process, "type": "ok", "f": "poll",
                "value": [["poll", {"log-0": records}]], "node": format!("n{replica}"),
                "reads": {"log-0": {"from": 0, "hw": records.len(), "log_start": 0,
                    "replica": replica, "incarnation": 1, "leader_epoch": 2, "final": true}}});
            self = self.op(9002, poll).op(9003, result);
        }
        self
    }

    /// Returns the history as JSON lines, in order of time.
    pub fn text(mut self) -> String {
        self.ops.sort_by_key(|op| op["time"].as_u64());
        let lines = [self.header].into_iter().chain(self.ops);
        lines.map(|line| format!("{line}\n")).collect()
    }

    pub fn history(self) -> History {
        super::parse(&self.text())
    }
}
