//! `plimsoll soak`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use plimsoll_campaign::driver::Shard;
use plimsoll_campaign::soak::{self, SOAK_OPTIONS, SoakOptions, Suite};
use plimsoll_engine::exit::Exit;
use plimsoll_spec::options::{Key, Overrides, Setting};

use super::args::OptionArgs;
use super::values::{count_up_to, parse_bytes, parse_time_limit};

/// Arguments of `plimsoll soak`.
#[derive(Debug, Args)]
pub struct SoakArgs {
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
    #[arg(long, value_name = "DIR", conflicts_with_all = ["shard", "known"])]
    resume: Option<PathBuf>,
}

impl SoakArgs {
    pub fn run(self, options: &OptionArgs<'_>) -> anyhow::Result<Exit> {
        let (suite, test) = if self.resume.is_some() {
            let limits = [Key::Format, Key::StopOnViolation, Key::RunTimeout];
            (None, options.only(&limits, "--resume")?)
        } else if let Some(path) = &options.file.path
            && !options.file.suite.is_empty()
        {
            let (suite, test) = read_suite(options)?;
            (Some((path.display().to_string(), suite)), test)
        } else {
            (None, without_own_faults(options)?)
        };
        let options = SoakOptions {
            suite,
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

/// Returns the suite of the config file, and the options that its runs cannot override.
fn read_suite(options: &OptionArgs<'_>) -> anyhow::Result<(Suite, Overrides)> {
    let all = options.matrix()?;
    let flags = options.flags()?.last();
    let is_fixed = |setting: &Setting| {
        flags.contains(setting.key())
            || SOAK_OPTIONS.contains(&setting.key())
            || setting.is_custom()
    };
    let fixed = all.filter(is_fixed).single()?;
    let defaults = all.filter(|setting| !is_fixed(setting));
    let given = fixed.clone().without(&SOAK_OPTIONS);
    Ok((
        Suite::new(options.file.suite.clone(), &defaults, &given)?,
        fixed,
    ))
}

/// A program's default faults are for its `test` command. Only the user's replace generated scenarios.
fn without_own_faults(options: &OptionArgs<'_>) -> anyhow::Result<Overrides> {
    let test = options.overrides()?;
    let flags = options.flags()?.last();
    let is_own = |key: &Key| !flags.contains(*key) && test.get(*key) == options.defaults.get(*key);
    Ok(if soak::FAULT_OPTIONS.iter().all(is_own) {
        test.without(&soak::FAULT_OPTIONS)
    } else {
        test
    })
}
