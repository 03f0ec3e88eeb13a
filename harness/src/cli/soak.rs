//! `plimsoll soak`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use plimsoll_clusters::plan_copy;
use plimsoll_driver::Shard;
use plimsoll_engine::exit::Exit;
use plimsoll_soak::{SOAK_OPTIONS, SoakOptions, Suite};
use plimsoll_spec::options::{Key, Overrides, Setting};

use super::args::OptionArgs;
use super::values::{count_up_to, parse_bytes, parse_time_limit};

/// Arguments of `plimsoll soak`.
#[derive(Debug, Args)]
pub struct SoakArgs {
    /// End within a minute after this much time, such as 8h [default: 1h, or no limit with --runs]
    #[arg(long, value_name = "TIME", value_parser = parse_time_limit)]
    time_budget: Option<Duration>,
    /// Stop after this number of runs
    ///
    /// The runs of all shards count. Canaries, the runs with which a soak checks that it can find a known
    /// bug, do not.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    runs: Option<u64>,
    /// The most runs at a time that have a cluster of their own
    ///
    /// The default is half of the cores, or all of them with --simulate. Generated scenarios without --client
    /// mostly wait, so on two or more cores at least 2 run at a time, or 4 on NATS or the built-in broker.
    /// Those of an application or a Compose project run one at a time. Tiny runs use the CPU time that is left.
    #[arg(long, value_name = "N", value_parser = count_up_to(256))]
    jobs: Option<usize>,
    /// Do not fail for the findings in this directory, which `plimsoll accept` writes
    ///
    /// The default is accepted-findings/NAME, where NAME is the client library or else the system.
    #[arg(long, value_name = "DIR", hide_short_help = true)]
    accepted: Option<PathBuf>,
    /// Also fail for the bugs of plimsoll's track record
    #[arg(long, hide_short_help = true)]
    fail_on_known: bool,
    /// When the soak's directory exceeds this size, delete files of the oldest runs [default: 2GB]
    #[arg(long, value_name = "SIZE", value_parser = parse_bytes, hide_short_help = true)]
    max_disk: Option<u64>,
    /// Run only part I of N, such as 1/4, so that N machines can share the work. All need the same
    /// --seed, and `plimsoll merge` combines their results
    #[arg(long, value_name = "I/N", hide_short_help = true)]
    shard: Option<Shard>,
    /// Continue the interrupted soak in this directory, with its original test options
    #[arg(long, value_name = "DIR", conflicts_with_all = ["shard", "accepted", "fail_on_known"], hide_short_help = true)]
    resume: Option<PathBuf>,
}

impl SoakArgs {
    pub fn run(self, options: &OptionArgs<'_>) -> anyhow::Result<Exit> {
        // A title alone does not make a suite.
        let mut suite_keys = options.file.suite.clone();
        let title = suite_keys.take("title").map(|entry| entry.text());
        let (suite, test) = if self.resume.is_some() {
            let limits = [Key::Format, Key::StopOnViolation, Key::RunTimeout];
            (None, options.only(&limits, "--resume")?)
        } else if let Some(path) = &options.file.path
            && !suite_keys.is_empty()
        {
            let (suite, test) = read_suite(options)?;
            (Some((path.display().to_string(), suite)), test)
        } else {
            (None, without_own_faults(options)?)
        };
        if let Some(copy) = plan_copy(&test)? {
            say!("{}", copy.describe());
        }
        let options = SoakOptions {
            suite,
            title,
            test,
            time_budget: self.time_budget,
            runs: self.runs,
            jobs: self.jobs,
            accepted: self.accepted,
            fails_on_known: self.fail_on_known,
            max_disk_bytes: self.max_disk,
            shard: self.shard.unwrap_or_default(),
            resume: self.resume,
        };
        super::index::indexed_at(
            options.resume.as_deref(),
            &options.test.options().out,
            || plimsoll_soak::run(&options),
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

/// Returns the options without the program's default faults, which are meant for its `test`
/// command. Only faults that the user gives make a soak repeat a test instead of generating
/// scenarios.
fn without_own_faults(options: &OptionArgs<'_>) -> anyhow::Result<Overrides> {
    let test = options.overrides()?;
    let flags = options.flags()?.last();
    let is_own = |key: &Key| !flags.contains(*key) && test.get(*key) == options.defaults.get(*key);
    Ok(if plimsoll_soak::FAULT_OPTIONS.iter().all(is_own) {
        test.without(&plimsoll_soak::FAULT_OPTIONS)
    } else {
        test
    })
}
