//! Measures the time and memory to check a history of each workload.
//!
//! An op is one line of a history. Each measurement runs in its own process, which reads the file,
//! parses it and checks it in memory.

mod group;
mod log;
mod txn;
mod writer;

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use clap::Args;
use nix::sys::resource::{UsageWho, getrusage};
use plimsoll_checkers::history::HistoryReader;
use plimsoll_checkers::{Checker, LogChecker, PipelineChecker, Validity, check_all};
use plimsoll_engine::exit::Exit;
use serde::{Deserialize, Serialize};
use serde_json::json;

use self::writer::HistoryWriter;
use crate::results::Results;
use crate::rounds::median;

/// Writes a valid history with about this many ops.
type Generator = fn(&mut HistoryWriter, u64) -> Result<()>;

const WORKLOADS: &[(&str, Generator)] = &[
    ("log", log::generate),
    ("group", group::generate),
    ("txn", txn::generate),
];
const ROUNDS: usize = 3;

#[derive(Debug, Args)]
pub struct CheckArgs {
    /// History sizes, in ops
    #[arg(long, value_delimiter = ',', default_value = "250000,500000,1000000",
        value_parser = clap::value_parser!(u64).range(1000..=10_000_000))]
    ops: Vec<u64>,
    /// Check this history and print the measurement as JSON
    #[arg(long, hide = true)]
    measure: Option<PathBuf>,
}

#[derive(Serialize, Deserialize)]
struct Measurement {
    seconds: f64,
    peak_bytes: i64,
}

pub fn run(args: &CheckArgs, dir: &Path) -> Result<Exit> {
    if let Some(path) = &args.measure {
        println!("{}", json!(measure(path)?));
        return Ok(Exit::Valid);
    }
    let path = dir.join("history.jsonl");
    let mut rows = Vec::new();
    for &ops in &args.ops {
        for &(name, generate) in WORKLOADS {
            let mut writer = HistoryWriter::create(&path)?;
            generate(&mut writer, ops)?;
            writer.close()?;
            let Measurement {
                seconds,
                peak_bytes,
            } = measure_in_children(&path)
                .with_context(|| format!("checking the {name} history"))?;
            rows.push([
                name.to_owned(),
                ops.to_string(),
                format!("{seconds:.2}"),
                (peak_bytes / 1_000_000).to_string(),
            ]);
        }
    }
    let results = Results {
        name: "check",
        columns: ["workload", "ops", "seconds", "peak_mb"],
        rows,
    };
    results.publish()?;
    Ok(Exit::Valid)
}

/// Returns the median time and the highest memory use.
fn measure_in_children(path: &Path) -> Result<Measurement> {
    let mut command = Command::new(std::env::current_exe()?);
    command
        .args(["check", "--measure"])
        .arg(path)
        .stderr(Stdio::inherit());
    let (mut seconds, mut peak_bytes) = (Vec::new(), 0);
    for _ in 0..ROUNDS {
        let output = command.output()?;
        ensure!(output.status.success(), "{}", output.status);
        let round: Measurement = serde_json::from_slice(&output.stdout)?;
        seconds.push(round.seconds);
        peak_bytes = peak_bytes.max(round.peak_bytes);
    }
    Ok(Measurement {
        seconds: median(seconds),
        peak_bytes,
    })
}

fn measure(path: &Path) -> Result<Measurement> {
    let start = Instant::now();
    let mut file = BufReader::new(File::open(path)?);
    let mut reader = HistoryReader::new();
    while !file.fill_buf()?.is_empty() {
        reader.push_bytes(file.buffer())?;
        file.consume(file.buffer().len());
    }
    let history = reader.finish()?;
    let checker: Box<dyn Checker> =
        match history.header().and_then(|header| header.pipeline.as_ref()) {
            Some(_) => Box::new(PipelineChecker),
            None => Box::new(LogChecker::default()),
        };
    let verdict = check_all(&[checker], &history)?;
    ensure!(
        verdict.valid() == Validity::Valid,
        "the history is not valid: {:.2000}",
        json!(verdict).to_string()
    );
    Ok(Measurement {
        seconds: start.elapsed().as_secs_f64(),
        peak_bytes: getrusage(UsageWho::RUSAGE_SELF)?.max_rss() * 1024,
    })
}
