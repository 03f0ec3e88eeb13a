//! `plimsoll soak`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use plimsoll_campaign::Shard;
use plimsoll_campaign::soak::{self, SoakOptions};
use plimsoll_engine::exit::Exit;
use plimsoll_plan::settings::Format;

use super::args::format_parser;
use super::values::{count_up_to, parse_bytes, parse_time_limit};

/// Arguments of `plimsoll soak`.
#[derive(Debug, Args)]
pub struct SoakArgs {
    /// Suite file [default: the nightly suite for the built-in broker]
    #[arg(value_name = "SUITE.toml")]
    suite: Option<PathBuf>,
    /// Start no run after this time [default: 1h, or unlimited with --runs]
    #[arg(long, value_name = "TIME", value_parser = parse_time_limit)]
    time_limit: Option<Duration>,
    /// Maximum runs across all shards, excluding canaries
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    runs: Option<u64>,
    /// Parallel runs [default: half of the cores]
    #[arg(long, value_name = "N", value_parser = count_up_to(256))]
    jobs: Option<usize>,
    /// Stop at the first violation
    #[arg(long)]
    stop_on_violation: bool,
    /// Above this size, delete files from the oldest failing runs [default: 2GB]
    #[arg(long, value_name = "BYTES", value_parser = parse_bytes)]
    max_disk: Option<u64>,
    /// Timeout for each run [default: derived from the run's time limits]
    #[arg(long, value_name = "TIME", value_parser = parse_time_limit)]
    run_limit: Option<Duration>,
    /// Seed that determines the order and seeds of the runs [default: random]
    #[arg(long)]
    seed: Option<u64>,
    /// Run only shard I of N, such as 1/4; requires --seed
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,
    /// Parent directory for the results
    #[arg(long, value_name = "DIR", default_value = "results")]
    out: PathBuf,
    /// Continue an interrupted soak
    #[arg(long, value_name = "DIR", conflicts_with_all = ["suite", "seed", "shard", "out"])]
    resume: Option<PathBuf>,
    /// Output format
    #[arg(long, value_parser = format_parser(), default_value = "human")]
    format: Format,
}

impl SoakArgs {
    pub fn run(self) -> anyhow::Result<Exit> {
        let options = SoakOptions {
            suite: self.suite,
            time_limit: self.time_limit,
            runs: self.runs,
            jobs: self.jobs,
            stop_on_violation: self.stop_on_violation,
            max_disk_bytes: self.max_disk,
            run_limit: self.run_limit,
            seed: self.seed,
            shard: self.shard.unwrap_or_default(),
            out: self.out,
            resume: self.resume,
            format: self.format,
        };
        super::index::indexed_at(options.resume.as_deref(), &options.out, || {
            soak::run(&options)
        })
    }
}
