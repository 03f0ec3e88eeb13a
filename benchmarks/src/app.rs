//! `plimsoll-bench app`: measures how often a default run catches an application that commits its
//! offsets before it writes its output.

use std::path::Path;
use std::sync::atomic::Ordering;

use anyhow::ensure;
use clap::Args;
use plimsoll_campaign::engine::{Pool, interrupt_flag, run_child};
use plimsoll_engine::exit::Exit;
use plimsoll_report::numbers::measured;
use plimsoll_spec::options::{Overrides, Setting};

const APPLICATION: &str = include_str!("../../examples/consumer-app.py");
const REQUIRED_PERCENT: u64 = 95;

/// Arguments of `plimsoll-bench app`.
#[derive(Debug, Args)]
pub struct AppArgs {
    /// Number of runs, with seeds from 1
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    seeds: u64,
    /// Number of runs at a time
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u16).range(1..=64))]
    jobs: u16,
    /// Python interpreter that has confluent-kafka
    #[arg(long, default_value = "python3")]
    python: String,
}

/// Prints the result of each seed and the hit rate. Exits with 1 if the rate is below 95%.
pub fn run(args: &AppArgs, dir: &Path) -> anyhow::Result<Exit> {
    let script = dir.join("consumer-app.py");
    std::fs::write(&script, APPLICATION)?;
    let app = format!("{} {script:?} commit-first", args.python);
    let options = Overrides::default().with(Setting::App(app.clone()));
    let interrupted = interrupt_flag("app")?;
    let run_seed = |seed: &u64| {
        let options = options.clone().with(Setting::Seed(*seed));
        let run = run_child::<()>(&options, dir, &interrupted);
        let verdict = run.verdict.map_err(anyhow::Error::msg)?;
        let (lost, reason) = (
            measured(verdict.totals.lost_acked),
            verdict.reason.unwrap_or_default(),
        );
        println!("seed {seed}: {:?}, lost: {lost} {reason}", verdict.valid);
        Ok(u64::from(
            verdict.violations.iter().any(|name| name == "lost-input"),
        ))
    };
    let seeds = Vec::from_iter(1..=args.seeds);
    let pool = Pool::new(args.jobs.into(), &interrupted);
    let caught: u64 = pool.map(&seeds, &run_seed)?.iter().sum();
    ensure!(!interrupted.load(Ordering::Relaxed), "interrupted");
    println!(
        "commit-first was caught on {caught} of {} seeds",
        args.seeds
    );
    Ok(if 100 * caught >= REQUIRED_PERCENT * args.seeds {
        Exit::Valid
    } else {
        Exit::Violation
    })
}
