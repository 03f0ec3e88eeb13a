//! Measures the throughput and memory use of the streaming checker.
//!
//! `cargo run --release -p plimsoll-checkers -F benchmarks --example stream_speed -- [OPERATIONS] [FILE]`
//!
//! The generated history is valid: 60% sends and 40% reads by 24 clients on four partitions, then
//! final reads of three replicas. With `FILE`, it is written as JSON lines for `plimsoll check`
//! instead.

use std::io::Write;
use std::time::Instant;

use plimsoll_checkers::history::{Header, TopicInfo};
use plimsoll_checkers::stream::{Event, EventKind, FetchResponse, LogStream};

const PARTITIONS: usize = 4;
const PRODUCERS: u32 = 16;
const CONSUMERS: u32 = 8;

/// The generated events, with the responses and records of the successful reads in the same order.
#[derive(Default)]
struct Log {
    events: Vec<Event>,
    responses: Vec<(FetchResponse, u32)>,
    records: Vec<(i64, i64)>,
}

struct Generator {
    log: Log,
    logs: Vec<Vec<i64>>,
    positions: Vec<[usize; PARTITIONS]>,
    /// The unacknowledged (partition, value) of each producer.
    waiting: Vec<Option<(usize, i64)>>,
    next_value: i64,
    rng: u64,
}

impl Generator {
    fn below(&mut self, limit: usize) -> usize {
        self.rng = self
            .rng
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        ((self.rng >> 33) % limit as u64) as usize
    }

    fn event(&mut self, process: u32, partition: usize, kind: EventKind, value: i64, offset: i64) {
        let time = self.log.events.len() as u64 * 10_000;
        self.log.events.push(Event {
            time,
            process,
            partition: partition as u32,
            kind,
            acks: Some(-1),
            barrier: value < 0,
            location: 0,
            producer: None,
            attempts: 1,
            value,
            offset,
        });
    }

    fn send(&mut self) {
        let producer = self.below(PRODUCERS as usize);
        if let Some((partition, value)) = self.waiting[producer].take() {
            let offset = self.logs[partition].len() as i64;
            self.logs[partition].push(value);
            self.event(producer as u32, partition, EventKind::SendOk, value, offset);
        }
        let partition = self.below(PARTITIONS);
        let value = self.next_value;
        self.next_value += 1;
        self.waiting[producer] = Some((partition, value));
        self.event(
            producer as u32,
            partition,
            EventKind::SendInvoked,
            value,
            -1,
        );
    }

    fn read(
        &mut self,
        process: u32,
        partition: usize,
        from: usize,
        max_records: usize,
        replica: Option<i32>,
    ) -> usize {
        self.event(process, partition, EventKind::ReadInvoked, 0, -1);
        let log = &self.logs[partition];
        let end = log.len().min(from + max_records);
        let before = self.log.records.len();
        self.log
            .records
            .extend((from..end).map(|at| (at as i64, log[at])));
        let response = FetchResponse {
            from: from as i64,
            hw: log.len() as i64,
            replica: replica.unwrap_or(1),
            incarnation: 1,
            leader_epoch: 0,
            is_final: replica.is_some(),
        };
        let count = (self.log.records.len() - before) as u32;
        self.log.responses.push((response, count));
        self.event(process, partition, EventKind::ReadOk, 0, -1);
        end
    }

    fn consume(&mut self) {
        let consumer = self.below(CONSUMERS as usize);
        // Each partition has two consumers, so each record is read twice.
        let partition = consumer % PARTITIONS;
        let from = self.positions[consumer][partition];
        let process = PRODUCERS + consumer as u32;
        self.positions[consumer][partition] = self.read(process, partition, from, 20, None);
    }

    fn end(&mut self) {
        for producer in 0..PRODUCERS as usize {
            if let Some((partition, value)) = self.waiting[producer].take() {
                let offset = self.logs[partition].len() as i64;
                self.logs[partition].push(value);
                self.event(producer as u32, partition, EventKind::SendOk, value, offset);
            }
        }
        for partition in 0..PARTITIONS {
            let barrier = -1 - partition as i64;
            let offset = self.logs[partition].len() as i64;
            self.event(0, partition, EventKind::SendInvoked, barrier, -1);
            self.logs[partition].push(barrier);
            self.event(0, partition, EventKind::SendOk, barrier, offset);
            for replica in 1..=3 {
                let mut from = 0;
                while from < self.logs[partition].len() {
                    let process = 100 + replica as u32;
                    from = self.read(process, partition, from, 1000, Some(replica));
                }
            }
        }
    }
}

fn generate(ops: usize) -> Log {
    let mut generator = Generator {
        log: Log::default(),
        logs: vec![Vec::new(); PARTITIONS],
        positions: vec![[0; PARTITIONS]; CONSUMERS as usize],
        waiting: vec![None; PRODUCERS as usize],
        next_value: 0,
        rng: 7,
    };
    for _ in 0..ops {
        match generator.below(10) < 6 {
            true => generator.send(),
            false => generator.consume(),
        }
    }
    generator.end();
    generator.log
}

fn header() -> Header {
    let topic = || TopicInfo {
        replication_factor: 3,
        ..TopicInfo::default()
    };
    Header {
        topics: (0..PARTITIONS)
            .map(|p| (format!("log-{p}"), topic()))
            .collect(),
        ..Header::new("synthetic", 7)
    }
}

fn measure(log: &Log) {
    let mut stream = LogStream::new(Some(header()));
    for partition in 0..PARTITIONS {
        stream.partition(&format!("log-{partition}"));
    }
    let (start, start_cpu_s) = (Instant::now(), cpu_seconds());
    let (mut responses, mut records) = (log.responses.iter(), &log.records[..]);
    for (index, event) in log.events.iter().enumerate() {
        if event.kind == EventKind::ReadOk {
            let (response, count) = responses.next().expect("one response per read");
            let (returned, rest) = records.split_at(*count as usize);
            records = rest;
            stream
                .step_read(event, index as u64, response, returned)
                .expect("well-formed");
        } else {
            stream.step(event, index as u64).expect("well-formed");
        }
    }
    let streamed = stream.finish();
    let (elapsed_s, cpu_s) = (start.elapsed().as_secs_f64(), cpu_seconds() - start_cpu_s);
    let ops = log.events.len() as f64 / 2.0;
    println!(
        "{} ops, {} records read: {:.3} s elapsed, {:.3} s CPU, {:.1} million ops per CPU second, {} suspicions, level {:?}, peak {} MB",
        ops,
        log.records.len(),
        elapsed_s,
        cpu_s,
        ops / cpu_s / 1e6,
        streamed.suspicions.len(),
        streamed.consistency.level,
        peak_mb(),
    );
    for suspicion in &streamed.suspicions {
        println!("{}: {}", suspicion.op, suspicion.sentence);
    }
}

/// Returns the CPU time of this process in seconds.
fn cpu_seconds() -> f64 {
    let times = std::fs::read_to_string("/proc/self/schedstat").unwrap_or_default();
    let ns = times
        .split(' ')
        .next()
        .and_then(|ns| ns.parse::<f64>().ok());
    ns.unwrap_or(0.0) / 1e9
}

fn peak_mb() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find(|line| line.starts_with("VmHWM"));
    let kb = line.and_then(|line| line.split_whitespace().nth(1)?.parse::<u64>().ok());
    kb.unwrap_or(0) / 1024
}

fn write(log: &Log, path: &str) -> std::io::Result<()> {
    let mut out = std::io::BufWriter::new(std::fs::File::create(path)?);
    serde_json::to_writer(&mut out, &header())?;
    out.write_all(b"\n")?;
    let (mut responses, mut records) = (log.responses.iter(), &log.records[..]);
    for (index, event) in log.events.iter().enumerate() {
        let (time, process, key) = (event.time, event.process, event.partition);
        let line = |kind: &str, f: &str, value: &str, rest: &str| {
            format!(
                "{{\"index\":{index},\"time\":{time},\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value},\"client\":\"c{process}\"{rest}}}\n"
            )
        };
        let f = if event.barrier { "barrier" } else { "send" };
        let (value, offset) = (event.value, event.offset);
        let text = match event.kind {
            EventKind::SendInvoked => line(
                "invoke",
                f,
                &format!("[[\"send\",\"log-{key}\",{value}]]"),
                ",\"acks\":-1",
            ),
            EventKind::ReadInvoked => line(
                "invoke",
                "poll",
                "[[\"poll\"]]",
                &format!(
                    ",\"reads\":{{\"log-{key}\":{{\"from\":0,\"hw\":-1,\"log_start\":-1,\"replica\":-1,\"incarnation\":0,\"leader_epoch\":-1,\"final\":false}}}}"
                ),
            ),
            EventKind::ReadOk => {
                let (response, count) = responses.next().expect("one response per read");
                let (returned, rest) = records.split_at(*count as usize);
                records = rest;
                let returned: Vec<String> = returned
                    .iter()
                    .map(|(at, value)| format!("[{at},{value}]"))
                    .collect();
                let FetchResponse {
                    from,
                    hw,
                    replica,
                    is_final,
                    ..
                } = response;
                line(
                    "ok",
                    "poll",
                    &format!("[[\"poll\",{{\"log-{key}\":[{}]}}]]", returned.join(",")),
                    &format!(
                        ",\"reads\":{{\"log-{key}\":{{\"from\":{from},\"hw\":{hw},\"log_start\":0,\"replica\":{replica},\"incarnation\":1,\"leader_epoch\":0,\"final\":{is_final}}}}}"
                    ),
                )
            }
            _ => line(
                "ok",
                f,
                &format!("[[\"send\",\"log-{key}\",[{offset},{value}]]]"),
                ",\"acks\":-1",
            ),
        };
        out.write_all(text.as_bytes())?;
    }
    out.flush()
}

fn main() -> std::io::Result<()> {
    let mut args = std::env::args().skip(1);
    let ops = args
        .next()
        .and_then(|arg| arg.parse().ok())
        .unwrap_or(10_000_000);
    let log = generate(ops);
    if let Some(path) = args.next() {
        return write(&log, &path);
    }
    println!(
        "input: {} MB",
        (log.events.len() * size_of::<Event>()
            + log.records.len() * 16
            + log.responses.len() * size_of::<(FetchResponse, u32)>())
            >> 20
    );
    for _ in 0..3 {
        measure(&log);
    }
    Ok(())
}
