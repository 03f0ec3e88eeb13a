//! `plimsoll compare`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use plimsoll_campaign::Shard;
use plimsoll_campaign::compare::{self, CompareOptions, Limits, RUNS_DEFAULT};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::UsageError;

use super::args::OptionArgs;
use super::values::{count_up_to, parse_budget, parse_fraction};

const MIN_RUNS_DEFAULT: usize = 3;

/// Arguments of `plimsoll compare`.
#[derive(Debug, Args)]

pub struct CompareArgs {
    /// Maximum runs per configuration; all configurations use the same seeds [default: 3]
    #[arg(long, value_name = "N", value_parser = count_up_to(1000))]
    runs: Option<usize>,
    /// Stop a configuration once its 95% intervals for loss and outage are this narrow, such as 2%
    #[arg(long, value_name = "FRACTION", value_parser = parse_fraction)]
    precision: Option<f64>,
    /// Minimum runs per configuration before --precision applies [default: 3]
    #[arg(long, value_name = "N", value_parser = count_up_to(1000))]
    min_runs: Option<usize>,
    /// Start no run after this time, such as 15m
    #[arg(long, value_name = "TIME", value_parser = parse_budget)]
    time_budget: Option<Duration>,
    /// Parallel runs [default: half of the cores, or all with --simulate]
    #[arg(long, value_name = "N", value_parser = count_up_to(1000))]
    jobs: Option<usize>,
    /// Run only shard I of N, such as 1/4
    #[arg(long, value_name = "I/N")]
    shard: Option<Shard>,
    /// Continue an interrupted comparison with its original test options
    #[arg(long, value_name = "DIR", conflicts_with = "shard")]
    resume: Option<PathBuf>,
    /// Directory for the comparison [default: results/TIMESTAMP-compare]
    #[arg(long = "out", value_name = "DIR", conflicts_with = "resume")]
    dir: Option<PathBuf>,
}

impl CompareArgs {
    pub fn run(self, options: &OptionArgs<'_>) -> anyhow::Result<Exit> {
        let options = self.resolve(options)?;
        let dir = options.resume.as_deref().or(options.out.as_deref());
        super::index::indexed_at(dir, &options.matrix.last().options().out, || {
            compare::run(&options)
        })
    }

    fn resolve(self, options: &OptionArgs<'_>) -> Result<CompareOptions, UsageError> {
        let matrix = match self.resume {
            Some(_) => options.only(&[], "--resume").map(|_| Default::default())?,
            None => options.matrix()?,
        };
        // A resumed comparison defaults to its stored number of runs.
        let runs = self.runs.or(self.resume.is_none().then_some(RUNS_DEFAULT));
        if let Some((min, max)) = self.min_runs.zip(runs).filter(|(min, max)| min > max) {
            return Err(UsageError(format!(
                "--min-runs {min} exceeds --runs {max}; increase --runs"
            )));
        }
        Ok(CompareOptions {
            out: self.dir,
            matrix,
            runs,
            limits: Limits {
                min_runs: self.min_runs.unwrap_or(MIN_RUNS_DEFAULT),
                precision: self.precision,
                budget: self.time_budget,
            },
            jobs: self.jobs,
            shard: self.shard.unwrap_or_default(),
            resume: self.resume,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> anyhow::Result<CompareOptions> {
        crate::cli::args::tests::parse_with("compare", line, CompareArgs::resolve)
    }

    #[test]
    fn separates_comparison_options_from_test_options() {
        let line =
            "--acks 1 --runs 9 --precision=2% --time-budget 15m --out here --min-runs 4 --acks all";
        let options = parse(line).expect(line);
        assert_eq!((options.runs, options.limits.min_runs), (Some(9), 4));
        assert_eq!(options.limits.precision, Some(0.02));
        assert_eq!(options.limits.budget, Some(Duration::from_secs(900)));
        assert_eq!(options.out, Some("here".into()));
        assert_eq!(options.matrix.flags(), " --acks 1 --acks all");
    }

    #[test]
    fn rejects_invalid_options() {
        for line in [
            "--runs 0",
            "--runs nine",
            "--jobs",
            "--precision 0",
            "--precision 200%",
            "--precision NaN",
            "--time-budget soon",
            "--min-runs 5 --runs 2",
            "--min-runs 5",
            "--shard 5/4",
            "--resume a --out b",
            "--resume a --shard 1/2",
        ] {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
