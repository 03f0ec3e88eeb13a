//! `plimsoll-bench zoo`: measures how quickly each known bug is found, and verifies that the correct
//! broker produces no violations.

mod detection;
mod false_positives;
mod runner;
mod table;

use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Args;
use plimsoll_broker::core::bugs::{Bug, BugInfo};
use plimsoll_engine::duration::{Duration, parse_duration};
use plimsoll_engine::exit::Exit;

use self::runner::Runner;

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
    /// Also write the tables into this Markdown file, between their marker comments
    #[arg(long, value_name = "FILE.md")]
    into: Option<PathBuf>,
}

impl ZooArgs {
    /// Returns the marker names of the requested tables, in output order.
    fn table_names(&self) -> impl Iterator<Item = &'static str> {
        let tables = [
            ("zoo", self.searches),
            ("zoo on processes", self.real),
            ("clean", self.clean),
            ("clean on processes", self.clean_real),
        ];
        tables
            .into_iter()
            .filter_map(|(name, count)| (count > 0).then_some(name))
    }

    fn bugs(&self) -> Vec<BugInfo> {
        let is_selected = |bug: &Bug| self.bug.is_empty() || self.bug.contains(bug);
        Bug::ALL
            .into_iter()
            .filter(is_selected)
            .map(Bug::info)
            .collect()
    }
}

/// Runs the requested measurements and prints their tables. Real runs are stored in `dir`.
pub fn run(args: &ZooArgs, dir: &Path) -> anyhow::Result<Exit> {
    // Report a missing marker before spending minutes on measurements.
    if let Some(file) = &args.into {
        for name in args.table_names() {
            table::split_at_markers(file, name)?;
        }
    }
    let runner = Runner::new(dir)?;
    let mut tables = Vec::new();
    if args.searches > 0 {
        tables.push(simulated_table(args, &runner)?);
    }
    if args.real > 0 {
        tables.push(table::detection(&detection::real(
            &runner,
            &args.bugs(),
            args.real,
        )?));
    }
    let mut counts = Vec::new();
    if args.clean > 0 {
        counts.push(false_positives::simulated(&runner, args.clean)?);
    }
    if args.clean_real > 0 {
        counts.push(false_positives::real(&runner, args.clean_real)?);
    }
    tables.extend(counts.iter().map(|rows| table::false_positives(rows)));

    let interrupted = runner.is_interrupted();
    for (name, table) in args.table_names().zip(&tables) {
        writeln!(std::io::stdout(), "{table}")?;
        if let Some(file) = args.into.as_ref().filter(|_| !interrupted) {
            table::insert(file, name, table)?;
        }
    }
    Ok(false_positives::exit(&counts.concat()).unless_interrupted(interrupted))
}

fn simulated_table(args: &ZooArgs, runner: &Runner) -> anyhow::Result<String> {
    let limit = std::time::Duration::from_millis(args.search_limit.ms);
    let results = detection::simulated(runner, &args.bugs(), args.searches, limit)?;
    Ok(table::detection(&results))
}
