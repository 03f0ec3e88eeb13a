//! `plimsoll soak`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use plimsoll_campaign::Shard;
use plimsoll_campaign::soak::{self, SoakOptions};
use plimsoll_engine::exit::Exit;
use plimsoll_spec::options::{Key, Overrides};

use super::args::OptionArgs;
use super::values::{count_up_to, parse_bytes, parse_time_limit};

/// Arguments of `plimsoll soak`.
#[derive(Debug, Args)]
pub struct SoakArgs {
    /// Suite file, whose runs the test options override [default: generated scenarios, or
    /// without any option, the nightly suite for the built-in broker]
    #[arg(value_name = "SUITE.toml")]
    suite: Option<PathBuf>,
    /// Start no run after this time [default: 1h, or unlimited with --runs]
    #[arg(long, value_name = "TIME", value_parser = parse_time_limit)]
    time_budget: Option<Duration>,
    /// Maximum runs across all shards, excluding canaries
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    runs: Option<u64>,
    /// Parallel runs [default: half of the cores, or all with --simulate; for generated scenarios at least 2, or 4 on NATS or the built-in broker without --client java]
    #[arg(long, value_name = "N", value_parser = count_up_to(256))]
    jobs: Option<usize>,

    /// File with the signatures of findings that do not fail the soak, one per line
    #[arg(long, value_name = "FILE")]
    known: Option<PathBuf>,

    /// Above this size, delete files from the oldest failing runs [default: 2GB]
    #[arg(long, value_name = "BYTES", value_parser = parse_bytes)]
    max_disk: Option<u64>,

    /// Run only shard I of N, such as 1/4; requires --seed
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,

    /// Continue an interrupted soak
    #[arg(long, value_name = "DIR", conflicts_with_all = ["suite", "shard", "known"])]
    resume: Option<PathBuf>,
}

impl SoakArgs {
    pub fn run(self, options: &OptionArgs<'_>) -> anyhow::Result<Exit> {
        let test = match self.resume {
            Some(_) => options.only(
                &[Key::Format, Key::StopOnViolation, Key::RunTimeout],
                "--resume",
            )?,
            None if self.suite.is_none() => without_own_faults(options)?,
            None => options.overrides()?,
        };
        let options = SoakOptions {
            suite: self.suite,
            test,
            time_budget: self.time_budget,
            runs: self.runs,
            jobs: self.jobs,
            known: self.known,

            max_disk_bytes: self.max_disk,

            shard: self.shard.unwrap_or_default(),

            resume: self.resume,
        };
        super::index::indexed_at(
            options.resume.as_deref(),
            &options.test.options().out,
            || soak::run(&options),
        )
    }
}

/// A program's default faults are for its `test` command. Only the user's replace generated scenarios.
fn without_own_faults(options: &OptionArgs<'_>) -> anyhow::Result<Overrides> {
    let (test, flags) = (options.overrides()?, options.flags()?.last());
    let is_own = |key: &Key| !flags.contains(*key) && test.get(*key) == options.defaults.get(*key);
    Ok(match soak::FAULT_OPTIONS.iter().all(is_own) {
        true => test.without(&soak::FAULT_OPTIONS),
        false => test,
    })
}
