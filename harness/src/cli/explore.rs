//! `plimsoll explore`.

use std::time::Duration;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use plimsoll_campaign::Shard;
use plimsoll_campaign::engine::default_jobs;
use plimsoll_campaign::explore::{self, Search, SearchOptions, Strategy};
use plimsoll_engine::exit::Exit;

use super::args::OptionArgs;
use super::values::{count_up_to, parse_time_limit};

const TIME_BUDGET_DEFAULT: Duration = Duration::from_secs(60);

/// Arguments of `plimsoll explore`.
#[derive(Debug, Args)]

pub struct ExploreArgs {
    /// Maximum runs across all shards
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    runs: Option<u64>,
    /// Start no run after this time [default: 1m, or unlimited with --runs]
    #[arg(long, value_name = "TIME", value_parser = parse_time_limit)]
    time_budget: Option<Duration>,
    /// Parallel runs [default: the number of cores]
    #[arg(long, value_name = "N", value_parser = count_up_to(1000))]
    jobs: Option<usize>,
    /// How to schedule faults: at random times (uniform), on cluster events (triggered), also by
    /// mutating schedules that reached new states (guided), or every combination of up to three
    /// kills and network partitions (systematic)
    #[arg(long, value_name = "STRATEGY", default_value = "triggered",
        value_parser = PossibleValuesParser::new(Strategy::NAMES).try_map(|name| name.parse::<Strategy>()))]
    search: Strategy,
    /// Print a hash of all histories, to check that simulation is deterministic
    #[arg(long)]
    digest: bool,
    /// Run only shard I of N, such as 1/4; requires --seed
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,
}

impl ExploreArgs {
    pub fn run(self, options: &OptionArgs<'_>) -> anyhow::Result<Exit> {
        let search = Search::new(&options.overrides()?, self.search)?;
        let options = SearchOptions {
            runs: self.runs,
            time_budget: self
                .time_budget
                .or(self.runs.is_none().then_some(TIME_BUDGET_DEFAULT)),
            jobs: self.jobs.unwrap_or_else(|| default_jobs(true)),
            shard: self.shard.unwrap_or_default(),
            show_progress: true,
            digest: self.digest,
        };

        super::index::indexed(&search.spec.options().out, || {
            explore::run(&search, &options)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> anyhow::Result<(ExploreArgs, String)> {
        crate::cli::args::tests::parse_with("explore", line, |args, options| {
            Ok((args, options.overrides()?.flags()))
        })
    }

    #[test]
    fn separates_search_options_from_test_options() {
        let line = "--acks 1 --runs 9 --shard=2/3 --time-budget 15m --jobs 2 --seed 5";
        let (args, flags) = parse(line).expect(line);
        assert_eq!(
            (args.runs, args.jobs, args.shard),
            (Some(9), Some(2), "2/3".parse().ok())
        );
        assert_eq!(args.time_budget, Some(Duration::from_secs(900)));
        assert_eq!(flags, " --acks 1 --seed 5");
    }

    #[test]
    fn rejects_invalid_options() {
        for line in [
            "--runs 0",
            "--runs",
            "--shard 5/4",
            "--shard 3",
            "--jobs none",
            "--time-budget 0",
        ] {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
