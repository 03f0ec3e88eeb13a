//! Repeats the search for each bug from different seeds, and records what each search costs.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use nix::time::{ClockId, clock_gettime};
use plimsoll_broker::core::bugs::BugInfo;
use plimsoll_checkers::quantile;
use plimsoll_driver::{Pool, SimulatedTest};

use super::runner::{Runner, prepare_search};

/// Distance between the first seeds of simulated searches, so that they never share a seed.
const SEED_STRIDE: u64 = 10_000_000;
/// Maximum number of runs in a search on real processes.
const MAX_REAL_RUNS: u64 = 5;

/// The outcome and cost of one search.
#[derive(Debug, Default)]
pub struct SearchResult {
    /// The violations that ended the search. Empty if it missed the bug.
    anomalies: Vec<String>,
    pub runs: u64,
    /// CPU time of a simulated search, or wall-clock time of a real one.
    pub time: Duration,
}

/// All completed searches for one bug.
#[derive(Debug)]
pub struct BugResults {
    pub name: &'static str,
    pub searches: Vec<SearchResult>,
}

impl BugResults {
    /// Returns the `q`-quantile of `cost`. A search that missed the bug has an infinite cost, and the
    /// result is `None` if the quantile falls on one.
    pub fn quantile(&self, q: f64, cost: fn(&SearchResult) -> f64) -> Option<f64> {
        let mut costs: Vec<f64> = self.successes().map(cost).collect();
        costs.sort_by(f64::total_cmp);
        costs.resize(self.searches.len(), f64::INFINITY);
        quantile(&costs, q).filter(|cost| cost.is_finite())
    }

    /// Returns the searches that found the bug.
    pub fn successes(&self) -> impl Iterator<Item = &SearchResult> {
        self.searches
            .iter()
            .filter(|search| !search.anomalies.is_empty())
    }

    /// Returns the anomalies that the bug caused, most frequent first.
    pub fn anomalies(&self) -> Vec<&str> {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for name in self.searches.iter().flat_map(|search| &search.anomalies) {
            *counts.entry(name).or_default() += 1;
        }
        let mut names: Vec<&str> = counts.keys().copied().collect();
        names.sort_by_key(|name| std::cmp::Reverse(counts[name]));
        names
    }

    fn print_progress(&self) {
        let (found, total) = (self.successes().count(), self.searches.len());
        if total > 0 {
            say!("zoo: {}: found by {found} of {total} searches", self.name);
        }
    }
}

/// Runs `count` simulated searches for each detectable bug, in parallel.
pub fn simulated(
    runner: &Runner,
    bugs: &[BugInfo],
    count: u64,
    limit: Duration,
) -> anyhow::Result<Vec<BugResults>> {
    let first_seeds: Vec<u64> = (0..count).map(|index| 1 + index * SEED_STRIDE).collect();
    let mut all = Vec::new();
    for bug in bugs {
        let Some(with_bug) = bug.search() else {
            continue;
        };
        let test = prepare_search(&with_bug)?;
        let search = |seed: &u64| search_simulated(runner, &test, *seed, limit);
        let searches = runner.pool(true).map(&first_seeds, &search)?;
        let results = BugResults {
            name: bug.name,
            searches,
        };
        results.print_progress();
        all.push(results);
    }
    Ok(all)
}

fn search_simulated(
    runner: &Runner,
    test: &SimulatedTest,
    first_seed: u64,
    limit: Duration,
) -> anyhow::Result<SearchResult> {
    let cpu_time = || clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map(Duration::from);
    let (start, mut result) = (cpu_time()?, SearchResult::default());
    while result.anomalies.is_empty() && result.time < limit && !runner.is_interrupted() {
        let run = test.run(first_seed + result.runs, &runner.interrupted)?;
        result.anomalies = run
            .summary
            .violations
            .keys()
            .map(ToString::to_string)
            .collect();
        result.runs += 1;
        result.time = cpu_time()? - start;
    }
    Ok(result)
}

/// Runs `count` searches for each bug that reproduces on real processes, one at a time.
pub fn real(runner: &Runner, bugs: &[BugInfo], count: u64) -> anyhow::Result<Vec<BugResults>> {
    let first_seeds: Vec<u64> = (0..count).map(|index| 1 + index * MAX_REAL_RUNS).collect();
    let mut all = Vec::new();
    for bug in bugs {
        let Some(options) = bug.test_options else {
            continue;
        };
        let with_bug = format!("--bug {} {options}", bug.name);
        let searches = Pool::new(1, &runner.interrupted).map(&first_seeds, &|&seed| {
            Ok(search_real(runner, &with_bug, seed))
        })?;
        let results = BugResults {
            name: bug.name,
            searches,
        };
        results.print_progress();
        all.push(results);
    }
    Ok(all)
}

fn search_real(runner: &Runner, options: &str, first_seed: u64) -> SearchResult {
    let start = Instant::now();
    let mut result = SearchResult::default();
    while result.anomalies.is_empty() && result.runs < MAX_REAL_RUNS && !runner.is_interrupted() {
        let seed = first_seed + result.runs;
        match runner.run_real(options, seed) {
            Ok(verdict) => {
                result.anomalies = verdict.violations.iter().map(ToString::to_string).collect()
            }
            Err(error) => say!("zoo: {options} --seed {seed}: {error:#}"),
        }
        result.runs += 1;
    }
    result.time = start.elapsed();
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_that_missed_the_bug_ranks_last() {
        let search = |(runs, found): (u64, bool)| SearchResult {
            anomalies: found.then(|| "lost-write".to_owned()).into_iter().collect(),
            runs,
            time: Duration::from_secs(runs),
        };
        let results = BugResults {
            name: "truncate-to-hw",
            searches: [(5, true), (1, true), (2, false), (3, true)]
                .map(search)
                .into(),
        };
        let runs = |search: &SearchResult| search.runs as f64;
        assert_eq!(results.quantile(0.5, runs), Some(3.0));
        assert_eq!(results.quantile(0.9, runs), None);
        assert_eq!(results.anomalies(), ["lost-write"]);
    }
}
