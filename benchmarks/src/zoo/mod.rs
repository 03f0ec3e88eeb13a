//! `plimsoll-bench zoo`: measures how quickly each known bug is found, and verifies that the correct
//! broker produces no violations.

mod detection;
mod false_positives;
mod runner;
mod table;

use std::path::Path;

use clap::Args;
use plimsoll_broker::core::bugs::{Bug, BugInfo};
use plimsoll_engine::duration::{Duration, parse_duration};
use plimsoll_engine::exit::Exit;

use self::runner::Runner;
use crate::results::Results;

/// Arguments of `plimsoll-bench zoo`.
#[derive(Debug, Args)]
pub struct ZooArgs {
    /// Measure only this bug; may be repeated
    #[arg(long, value_name = "NAME")]
    bug: Vec<Bug>,
    /// Number of simulated searches per bug, each with a different first seed
    #[arg(long, value_name = "N", default_value_t = 20)]
    searches: u64,
    /// Time limit for each simulated search
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    search_limit: Duration,
    /// Number of searches on real processes, for each bug that reproduces there
    #[arg(long, value_name = "N", default_value_t = 0)]
    real: u64,
    /// Number of simulated runs of the correct broker
    #[arg(long, value_name = "N", default_value_t = 0)]
    clean: u64,
    /// Number of runs of the correct broker on real processes
    #[arg(long, value_name = "N", default_value_t = 0)]
    clean_real: u64,
}

impl ZooArgs {
    fn bugs(&self) -> Vec<BugInfo> {
        let is_selected = |bug: &Bug| self.bug.is_empty() || self.bug.contains(bug);
        Bug::ALL
            .into_iter()
            .filter(is_selected)
            .map(Bug::info)
            .collect()
    }
}

/// Runs the requested measurements and publishes their results. Real runs are stored in `dir`.
pub fn run(args: &ZooArgs, dir: &Path) -> anyhow::Result<Exit> {
    let runner = Runner::new(dir)?;
    if args.searches > 0 {
        let limit = std::time::Duration::from_millis(args.search_limit.ms);
        let results = detection::simulated(&runner, &args.bugs(), args.searches, limit)?;
        publish(&table::detection("simulated", &results), &runner)?;
    }
    if args.real > 0 {
        let results = detection::real(&runner, &args.bugs(), args.real)?;
        publish(&table::detection("real", &results), &runner)?;
    }
    let mut counts = Vec::new();
    if args.clean > 0 {
        counts.extend(false_positives::simulated(&runner, args.clean)?);
    }
    if args.clean_real > 0 {
        counts.extend(false_positives::real(&runner, args.clean_real)?);
    }
    if !counts.is_empty() {
        publish(&table::false_positives(&counts), &runner)?;
    }
    Ok(false_positives::exit(&counts).unless_interrupted(runner.is_interrupted()))
}

/// An interrupted search looks like a miss, so such results are only printed.
fn publish<const N: usize>(results: &Results<N>, runner: &Runner) -> anyhow::Result<()> {
    if runner.is_interrupted() {
        results.print();
        return Ok(());
    }
    results.publish()
}
