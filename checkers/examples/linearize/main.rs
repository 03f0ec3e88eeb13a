//! Benchmarks the linearizability checkers.
//!
//! `linearize generate DIR` writes the generated histories. `linearize WORKLOAD FILE...` checks
//! files and prints one line of JSON with the sum of the median times, the peak memory and the
//! verdicts. Parsing is not timed. `benchmarks/run.sh` compares the results with Porcupine.

mod generate;
mod histories;
mod registers;

use std::time::Instant;

use plimsoll_checkers::check;
use plimsoll_checkers::history::{Header, TopicInfo};
use plimsoll_checkers::models::{FailedCas, Level, Model, ModelOptions, check_model};
use plimsoll_checkers::search::register::{Decision, Meter, ZoneResult, decide, unique};
use plimsoll_checkers::stream::{EventKind, LogStream};

fn main() {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match words.as_slice() {
        ["generate", dir] => generate::all(dir),
        ["register", files @ ..] => benchmark(files, |text| {
            let (ops, initial) = registers::parse(text);
            move || match unique(&ops, initial) {
                ZoneResult::Repeated => {
                    let mut meter = Meter::new(1 << 40, 1 << 33);
                    decide(&ops, initial, &mut meter) == Decision::Linearizable
                }
                found => matches!(found, ZoneResult::Linearizable(_)),
            }
        }),
        ["register-explained", files @ ..] => benchmark(files, |text| {
            let history = histories::stored(text);
            move || valid(&history, Model::CasRegister)
        }),
        ["kv" | "kv-explained", files @ ..] => benchmark(files, |text| {
            let history = histories::stored(text);
            move || valid(&history, Model::Kv)
        }),
        ["log", files @ ..] => benchmark(files, |text| {
            let history = histories::log(text);
            move || check(&history).findings.is_empty()
        }),
        ["log-stream", files @ ..] => benchmark(files, |text| {
            let log = histories::log_events(text);
            move || streamed(&log)
        }),
        _ => {
            eprintln!(
                "usage: linearize generate DIR | linearize register|register-explained|kv|kv-explained|log|log-stream FILE..."
            );
            std::process::exit(64);
        }
    }
}

/// Returns whether the streaming checker finds the log linearizable and free of anomalies.
fn streamed(log: &histories::Events) -> bool {
    let topic = TopicInfo {
        replication_factor: 1,
        ..TopicInfo::default()
    };
    let header = Header {
        topics: [("log-0".to_owned(), topic)].into(),
        ..Header::new("", 0)
    };
    let mut stream = LogStream::new(Some(header));
    stream.partition("log-0");
    let (mut responses, mut records) = (log.responses.iter(), &log.records[..]);
    for (index, event) in (0_u64..).zip(&log.events) {
        if event.kind == EventKind::ReadOk {
            let (response, count) = responses.next().expect("every read should have a response");
            let (observed, rest) = records.split_at(*count as usize);
            records = rest;
            stream
                .step_read(event, index, response, observed)
                .expect("well-formed");
        } else {
            stream.step(event, index).expect("well-formed");
        }
    }
    let streamed = stream.finish();
    streamed.suspicions.is_empty() && streamed.consistency.level == Level::Linearizable
}

fn valid(history: &plimsoll_checkers::history::History, model: Model) -> bool {
    let options = ModelOptions {
        // This matches Porcupine's etcd model.
        failed_cas: FailedCas::Observes,
        ..ModelOptions::default()
    };
    let verdict = check_model(history, model, &options).expect("the history should fit the model");
    assert_ne!(
        verdict.valid(),
        plimsoll_checkers::Validity::Unknown,
        "{:?}",
        verdict.reason()
    );
    verdict.valid() == plimsoll_checkers::Validity::Valid
}

/// Checks each file repeatedly for about half a second, and prints the sum of the median times.
fn benchmark<F: Fn() -> bool>(files: &[&str], prepare: impl Fn(&str) -> F) {
    let mut seconds = 0.0;
    let mut verdicts = Vec::new();
    for file in files {
        let text = std::fs::read_to_string(file).expect("the file should be readable");
        let run = prepare(&text);
        let mut times = Vec::new();
        let mut verdict = false;
        let started = Instant::now();
        while times.is_empty() || (times.len() < 101 && started.elapsed().as_secs_f64() < 0.5) {
            let started = Instant::now();
            verdict = run();
            times.push(started.elapsed().as_secs_f64());
        }
        times.sort_by(f64::total_cmp);
        seconds += times[times.len() / 2];
        verdicts.push(if verdict { "Ok" } else { "Illegal" });
    }
    let peak_mb = peak_mb();
    println!("{{\"seconds\":{seconds},\"peak_mb\":{peak_mb},\"verdicts\":{verdicts:?}}}");
}

fn peak_mb() -> f64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kb = line.and_then(|rest| rest.split_whitespace().next()?.parse::<f64>().ok());
    kb.unwrap_or(0.0) / 1024.0
}
