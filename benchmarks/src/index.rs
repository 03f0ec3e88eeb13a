//! Measures the results index with many runs: building it, adding a run, and using the page.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, ensure};
use clap::Args;
use plimsoll_campaign::driver::run_child;
use plimsoll_campaign::index;
use plimsoll_engine::exit::Exit;
use plimsoll_spec::options::Overrides;
use procfs_core::FromRead;
use procfs_core::process::Io;

use crate::results::Results;
use crate::rounds::median;

const ADDED_RUNS: u32 = 5;
/// A file system limits the number of hard links to one file.
const RUNS_MAX: i64 = 50_000;
const BROWSER_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/index/page_speed.py");

/// Options of the index benchmark.
#[derive(Debug, Args)]
pub struct IndexArgs {
    /// Number of runs in the results directory
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..=RUNS_MAX))]
    runs: u32,
    /// A Python interpreter with playwright. Also measures the page in Chromium
    #[arg(long, value_name = "PATH")]
    python: Option<PathBuf>,
}

pub fn run(args: &IndexArgs, dir: &Path) -> anyhow::Result<Exit> {
    let out = dir.join("results");
    let samples = [sample(dir, "1")?, sample(dir, "all")?];
    let add = |number: u32| copy_run(&samples[number as usize % samples.len()], &out, number);
    (0..args.runs).try_for_each(add)?;
    let (build_ms, build_bytes) = measure_update(&out, args.runs)?;
    let page_bytes = fs::metadata(out.join(index::FILE))?.len();
    let (mut times_ms, mut read_bytes) = (Vec::new(), 0);
    for number in args.runs..args.runs + ADDED_RUNS {
        add(number)?;
        let (ms, bytes) = measure_update(&out, number + 1)?;
        times_ms.push(ms);
        read_bytes = read_bytes.max(bytes);
    }
    let kb = |bytes: u64| bytes / 1000;
    println!("{} runs; the page has {} kB", args.runs, kb(page_bytes));
    let row = |name: &str, ms: f64, bytes| {
        let runs = args.runs.to_string();
        [
            runs,
            name.to_owned(),
            format!("{ms:.0}"),
            kb(bytes).to_string(),
        ]
    };
    let results = Results {
        name: "index",
        columns: ["runs", "measurement", "ms", "kb_read"],
        rows: vec![
            row("build from scratch", build_ms, build_bytes),
            row("add one run", median(times_ms), read_bytes),
        ],
    };
    results.publish()?;
    if let Some(python) = &args.python {
        let status = Command::new(python)
            .arg(BROWSER_SCRIPT)
            .arg(out.join(index::FILE))
            .arg(args.runs.to_string())
            .status();
        let status = status.with_context(|| format!("running {}", python.display()))?;
        ensure!(status.success(), "measuring the page failed ({status})");
    }
    Ok(Exit::Valid)
}

/// Simulates one run and returns its directory.
fn sample(dir: &Path, acks: &str) -> anyhow::Result<PathBuf> {
    let out = dir.join(format!("acks-{acks}"));
    let options = format!("simulate seed=3 acks={acks}").parse::<Overrides>()?;
    let run = run_child::<()>(&options, &out, &AtomicBool::new(false));
    run.verdict?;
    Ok(out.join("latest"))
}

/// Adds a run that ended an hour ago. Its files are links to those of `sample`.
fn copy_run(sample: &Path, out: &Path, number: u32) -> anyhow::Result<()> {
    let run = out.join(format!("20260101T000000Z-log-{number}"));
    fs::create_dir_all(&run)?;
    for name in ["verdict.json", "history.jsonl.zst", "report.html"] {
        fs::hard_link(sample.join(name), run.join(name))?;
    }
    // Distinct values keep sorting from being trivial.
    let mut test: serde_json::Value = serde_json::from_slice(&fs::read(sample.join("test.json"))?)?;
    test["seed"] = number.wrapping_mul(2_654_435_761).into();
    fs::write(run.join("test.json"), test.to_string())?;
    Ok(fs::File::open(&run)?.set_modified(SystemTime::now() - Duration::from_secs(3600))?)
}

/// Returns the duration of an update in milliseconds, and the bytes that it read.
fn measure_update(out: &Path, runs: u32) -> anyhow::Result<(f64, u64)> {
    let (bytes_before, start) = (bytes_read()?, Instant::now());
    let listed = index::update(out)?.len();
    let ms = start.elapsed().as_secs_f64() * 1000.0;
    ensure!(
        listed == runs as usize,
        "the index lists {listed} of {runs} runs"
    );
    Ok((ms, bytes_read()? - bytes_before))
}

/// Returns the bytes that this process has read, including those from the page cache.
fn bytes_read() -> anyhow::Result<u64> {
    let counters = Io::from_file("/proc/self/io").context("reading /proc/self/io")?;
    Ok(counters.rchar)
}
