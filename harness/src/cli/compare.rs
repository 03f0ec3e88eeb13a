//! `plimsoll compare`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use plimsoll_clusters::announce_project;
use plimsoll_compare::CompareOptions;
use plimsoll_driver::Shard;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::options::Key;

use super::args::OptionArgs;
use super::names::NameParser;
use super::values::{count_up_to, parse_budget};

/// Arguments of `plimsoll compare`.
#[derive(Debug, Args)]
pub struct CompareArgs {
    /// Run these incidents [default: those in which the compared settings matter]
    ///
    /// `plimsoll list incidents` describes them.
    #[arg(long, value_name = "NAME,...", value_delimiter = ',', value_parser = NameParser::cluster_incident(), hide_possible_values = true, conflicts_with = "resume")]
    incident: Vec<String>,
    /// Number of runs for each configuration and incident [default: 1, or 3 with --faults or --scenario]
    ///
    /// Every configuration gets the same seeds.
    #[arg(long, value_name = "N", value_parser = count_up_to(1000))]
    runs: Option<usize>,
    /// Start no more runs after this much time, such as 15m
    #[arg(long, value_name = "TIME", value_parser = parse_budget)]
    time_budget: Option<Duration>,
    /// Number of runs at a time
    ///
    /// The default is half of the cores. It is all of them with --simulate, and for incidents on the
    /// built-in broker.
    #[arg(long, value_name = "N", value_parser = count_up_to(1000))]
    jobs: Option<usize>,
    /// Run only part I of N, such as 1/4, so that N machines can share the work. `plimsoll merge`
    /// combines their results
    #[arg(long, value_name = "I/N", hide_short_help = true)]
    shard: Option<Shard>,
    /// Continue the interrupted comparison in this directory, with its original test options
    #[arg(
        long,
        value_name = "DIR",
        conflicts_with = "shard",
        hide_short_help = true
    )]
    resume: Option<PathBuf>,
}

impl CompareArgs {
    pub fn run(self, options: &OptionArgs<'_>) -> anyhow::Result<Exit> {
        let options = self.resolve(options)?;
        for system in options.matrix.values(Key::System) {
            announce_project(options.matrix.last().with(system.clone()))?;
        }
        let dir = options.resume.as_deref();
        super::index::indexed_at(dir, &options.matrix.last().options().out, || {
            plimsoll_compare::run(&options)
        })
    }

    fn resolve(self, options: &OptionArgs<'_>) -> Result<CompareOptions, UsageError> {
        let matrix = match self.resume {
            Some(_) => options.only(&[], "--resume").map(|_| Default::default())?,
            None => options.matrix()?,
        };
        Ok(CompareOptions {
            matrix,
            incidents: self.incident,
            runs: self.runs,
            budget: self.time_budget,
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
            "--acks 1 --runs 9 --incident long-pause --time-budget 15m --out here --acks all";
        let options = parse(line).expect(line);
        assert_eq!(options.runs, Some(9));
        assert_eq!(options.incidents, ["long-pause"]);
        assert_eq!(options.budget, Some(Duration::from_secs(900)));
        assert_eq!(options.matrix.last().options().out, PathBuf::from("here"));
        let matrix = options.matrix.without(&[Key::Out]);
        assert_eq!(matrix.flags(), " --acks 1 --acks all");
    }

    #[test]
    fn commas_separate_values_unless_they_are_part_of_one() {
        for (line, flags) in [
            (
                "--min-insync 1,2,3",
                "--min-insync 1 --min-insync 2 --min-insync 3",
            ),
            ("--elr=false,true", "--elr=false --elr"),
            ("--set sites=1,3", "--set sites=1 --set sites=3"),
            (
                "--set sites=a=n1,b=n2 --set sites=a=n1+n2",
                "--set sites=a=n1,b=n2 --set sites=a=n1+n2",
            ),
            ("--system kafka,nats", "--system kafka --system nats"),
            ("--mode isr,raft", "--mode isr --mode raft"),
            ("--faults kill,pause", "--faults kill,pause"),
            ("--app a,b", "--app a,b"),
        ] {
            assert_eq!(parse(line).expect(line).matrix.flags().trim(), flags);
        }
        let quorum = parse("--mode quorum:W=1,R=3").unwrap();
        assert!(quorum.matrix.axes().is_empty());
    }

    #[test]
    fn rejects_invalid_options() {
        for line in [
            "--runs 0",
            "--runs nine",
            "--seed 1,2",
            "--min-insync 1,two",
            "--jobs",
            "--incident broker-crush",
            "--time-budget soon",
            "--shard 5/4",
            "--resume a --out b",
            "--resume a --shard 1/2",
        ] {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
