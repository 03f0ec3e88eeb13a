//! Measures what the `producer-order` check adds to the time of checking a history.
//!
//! `cargo run --release -p plimsoll-checkers -F benchmarks --example order_speed -- [OPERATIONS]`
//!
//! The same valid history (by default a million operations) is checked with and without producer
//! instances in its header, which turns the check on and off. Rounds alternate, and the fastest of
//! each kind counts. The exit code is 1 if the check adds 10% or more.

use std::process::ExitCode;
use std::time::Instant;

use plimsoll_checkers::history::{Header, History, Op, OpType, Process, ReadInfo, SendMop, Value};
use plimsoll_checkers::stream::StreamReader;
use plimsoll_checkers::{Findings, check, check_full};
use serde_json::json;

const PARTITIONS: usize = 4;
const PRODUCERS: u64 = 4;
/// Clients that send concurrently. The next process number belongs to the consumer.
const CLIENTS: u64 = 16;
const ROUNDS: usize = 9;
const MAX_OVERHEAD_PERCENT: f64 = 10.0;

#[derive(Default)]
struct Recorder(Vec<Op>);

impl Recorder {
    fn push(&mut self, process: u64, kind: OpType, f: &str, value: Value) -> &mut Op {
        let index = self.0.len() as u64;
        self.0.push(Op {
            index,
            time: index * 10_000,
            client: Some(format!("p{process}")),
            ..Op::new(Process::Client(process), kind, f, value)
        });
        self.0.last_mut().expect("just pushed")
    }

    /// Records the start of a send or, given an offset, its acknowledgment.
    fn send(&mut self, process: u64, key: &str, offset: Option<i64>, value: i64) {
        let kind = offset.map_or(OpType::Invoke, |_| OpType::Ok);
        let f = if value < 0 { "barrier" } else { "send" };
        let key = key.to_owned();
        let op = self.push(
            process,
            kind,
            f,
            Value::Send(vec![SendMop { key, offset, value }]),
        );
        op.acks = Some(-1);
        op.attempts = offset.map(|_| Vec::new());
    }

    fn read(&mut self, key: &str, records: &[(i64, i64)], hw: usize, is_final: bool) {
        let info = ReadInfo {
            from: records[0].0,
            hw: hw as i64,
            is_final,
            ..ReadInfo::default()
        };
        let records = Some([(key.to_owned(), records.to_vec())].into_iter().collect());
        for (kind, records) in [(OpType::Invoke, None), (OpType::Ok, records)] {
            let op = self.push(CLIENTS, kind, "poll", Value::Poll(records));
            op.reads.insert(key.to_owned(), info.clone());
        }
    }
}

/// Nearly all operations are sends, which is the worst case for this check.
fn record(operations: usize) -> Vec<Op> {
    let mut recorder = Recorder::default();
    let mut logs = vec![Vec::new(); PARTITIONS];
    for round in 0..operations.div_ceil(CLIENTS as usize + 1) {
        let (key, log) = (
            format!("log-{}", round % PARTITIONS),
            &mut logs[round % PARTITIONS],
        );
        let start = log.len();
        for client in 0..CLIENTS {
            let value = (round as u64 * CLIENTS + client) as i64;
            recorder.send(client, &key, None, value);
            log.push((log.len() as i64, value));
        }
        for (client, &(offset, value)) in (0..).zip(&log[start..]) {
            recorder.send(client, &key, Some(offset), value);
        }
        recorder.read(&key, &log[start..], log.len(), false);
    }
    for (partition, log) in (0..).zip(&mut logs) {
        let (key, offset, barrier) = (format!("log-{partition}"), log.len() as i64, -1 - partition);
        recorder.send(CLIENTS, &key, None, barrier);
        recorder.send(CLIENTS, &key, Some(offset), barrier);
        log.push((offset, barrier));
        for chunk in log.chunks(1000) {
            recorder.read(&key, chunk, log.len(), true);
        }
    }
    recorder.0
}

fn header(with_order: bool) -> Header {
    let mut header = Header::new("", 0);
    for client in (0..CLIENTS).filter(|_| with_order) {
        let producer = (client % PRODUCERS).to_string();
        header
            .clients
            .entry(format!("p{client}"))
            .or_default()
            .producer = Some(producer);
    }
    header
}

fn stream_lines(header: &Header, lines: &[u8]) -> Findings {
    let mut reader = StreamReader::new();
    let header = serde_json::to_string(header).expect("a header") + "\n";
    for bytes in [header.as_bytes(), lines] {
        reader.push_bytes(bytes).expect("valid lines");
    }
    let result = reader
        .finish()
        .conclude(plimsoll_checkers::stream::Accuracy::VerdictOnly);
    result.expect("no suspicions").0
}

/// Prints one table row and returns the overhead in percent.
fn measure(name: &str, run: impl Fn(bool) -> Findings) -> f64 {
    let mut best_ms = [f64::MAX; 2];
    for with_order in [false, true].repeat(ROUNDS) {
        let start = Instant::now();
        let findings = run(with_order);
        let best = &mut best_ms[usize::from(with_order)];
        *best = best.min(start.elapsed().as_secs_f64() * 1e3);
        assert!(findings.findings.is_empty() && findings.unknown_reasons.is_empty());
        assert_eq!(findings.measures.reordered, with_order.then_some(0));
    }
    let [without, with] = best_ms;
    let percent = (with / without - 1.0) * 100.0;
    println!("| {name} | {without:.1} ms | {with:.1} ms | {percent:+.1}% |");
    percent
}

fn main() -> ExitCode {
    let operations = std::env::args().nth(1).map_or(1_000_000, |text| {
        text.parse().expect("a number of operations")
    });
    let histories = [false, true].map(|with_order| {
        History::new(Some(header(with_order)), record(operations)).expect("a valid history")
    });
    let mut lines = Vec::new();
    for op in histories[0].ops() {
        op.write_json_line(&mut lines);
    }
    println!("{} operations\n", histories[0].ops().len() / 2);
    println!("| checker | without the order check | with it | overhead |\n|---|---|---|---|");
    let overheads = [
        measure("streaming, from JSON lines", |on| {
            stream_lines(&header(on), &lines)
        }),
        measure("streaming, in memory", |on| {
            check(&histories[usize::from(on)])
        }),
        measure("whole history, in memory", |on| {
            check_full(&histories[usize::from(on)])
        }),
    ];
    ExitCode::from(u8::from(
        overheads
            .iter()
            .any(|percent| *percent >= MAX_OVERHEAD_PERCENT),
    ))
}
