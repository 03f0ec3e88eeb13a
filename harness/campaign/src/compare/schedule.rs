//! Orders the runs of a comparison and decides when each cell stops.
//!
//! Every cell gets a seed before any cell gets the next, so that even an interrupted comparison
//! consists of paired runs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use plimsoll_engine::choice_enum;
use serde::Serialize;

use super::intervals::{lost_share, mean_outage};
use super::run_verdict::{RunVerdict, actual_time_limit_ms};

choice_enum! {
    /// The reason that a cell has no more runs.
    #[derive(Serialize)]
    #[serde(rename_all = "lowercase")]
    StopReason {
        /// It reached `--runs`.
        Runs = "runs",
        /// Its intervals were narrow enough.
        Precision = "precision",
        /// The time budget expired.
        Budget = "budget",
        /// Some shards stopped early or are missing.
        Shards = "shards",
        /// A signal ended the comparison.
        Interrupted = "interrupted",
    }
}

/// The conditions for stopping a comparison early.
#[derive(Clone, Copy, Debug, Default)]
pub struct Limits {
    /// The number of runs per cell before `precision` applies.
    pub min_runs: usize,
    /// The interval width at which a cell stops, as a fraction of writes and of the time limit.
    pub precision: Option<f64>,
    /// The time after which no run starts.
    pub budget: Option<Duration>,
}

/// The started and completed runs of every cell.
#[derive(Debug)]
pub struct Schedule {
    runs: usize,
    limits: Limits,
    cells: Vec<CellState>,
}

#[derive(Debug, Default)]
struct CellState {
    started: BTreeSet<usize>,
    verdicts: BTreeMap<usize, RunVerdict>,
    stopped: Option<StopReason>,
    time_limit_ms: f64,
}

impl Schedule {
    /// Creates a schedule with one cell per time limit, and at most `runs` runs per cell.
    pub fn new(runs: usize, limits: Limits, time_limits_ms: impl IntoIterator<Item = f64>) -> Self {
        let state = |time_limit_ms| CellState {
            time_limit_ms,
            ..CellState::default()
        };
        Self {
            runs,
            limits,
            cells: time_limits_ms.into_iter().map(state).collect(),
        }
    }

    /// Claims the next run and returns its cell index and run index.
    pub fn next(&mut self, elapsed: Duration) -> Option<(usize, usize)> {
        let runs = self.runs;
        if self.limits.budget.is_some_and(|budget| elapsed >= budget) {
            self.stop(StopReason::Budget);
        }
        let open = self.cells.iter_mut().enumerate();
        let open = open.filter(|(_, cell)| cell.is_open(runs));
        let (index, cell) = open.min_by_key(|(index, cell)| (cell.started.len(), *index))?;
        let run = (0..runs).find(|run| !cell.started.contains(run))?;
        cell.started.insert(run);
        Some((index, run))
    }

    /// Stops every cell that has runs left.
    pub fn stop(&mut self, reason: StopReason) {
        let runs = self.runs;
        for cell in self.cells.iter_mut().filter(|cell| cell.is_open(runs)) {
            cell.stopped = Some(reason);
        }
    }

    /// Records a verdict, and stops the cell if it has reached the target precision.
    pub fn finished(&mut self, cell: usize, run: usize, verdict: RunVerdict) {
        let (limits, cell) = (self.limits, &mut self.cells[cell]);
        cell.started.insert(run);
        cell.verdicts.insert(run, verdict);
        let enough = cell.verdicts.len() >= limits.min_runs;
        if let Some(precision) = limits.precision.filter(|_| enough)
            && cell.is_open(self.runs)
            && cell.width() <= precision
        {
            cell.stopped = Some(StopReason::Precision);
        }
    }

    /// Returns a cell's verdicts by run index.
    pub fn verdicts(&self, cell: usize) -> &BTreeMap<usize, RunVerdict> {
        &self.cells[cell].verdicts
    }

    pub fn stopped(&self, cell: usize) -> StopReason {
        self.cells[cell].stopped.unwrap_or(StopReason::Runs)
    }

    /// Returns the number of verdicts so far and the expected total.
    pub fn progress(&self) -> (usize, usize) {
        let done = self.cells.iter().map(|cell| cell.verdicts.len()).sum();
        let all = self.cells.iter().map(|cell| match cell.stopped {
            Some(_) => cell.started.len(),
            None => self.runs,
        });
        (done, all.sum())
    }
}

impl CellState {
    fn is_open(&self, runs: usize) -> bool {
        self.stopped.is_none() && (0..runs).any(|run| !self.started.contains(&run))
    }

    /// Returns the larger of the relative widths of the loss and outage intervals.
    fn width(&self) -> f64 {
        let verdicts: Vec<&RunVerdict> = self.verdicts.values().collect();
        let lost = lost_share(&verdicts).map_or(f64::INFINITY, |share| share.width());
        let limit_ms = actual_time_limit_ms(&verdicts).map_or(self.time_limit_ms, |ms| ms as f64);
        let outage = mean_outage(&verdicts, limit_ms);
        outage.map_or(lost, |outage| lost.max(outage.width() / limit_ms.max(1.0)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn schedule(runs: usize, precision: Option<f64>, budget: Option<u64>) -> Schedule {
        let limits = Limits {
            min_runs: 3,
            precision,
            budget: budget.map(Duration::from_secs),
        };
        Schedule::new(runs, limits, [10_000.0, 10_000.0])
    }

    fn verdict(lost: u64) -> RunVerdict {
        crate::compare::samples::run(lost, 1000)
    }

    fn drain(schedule: &mut Schedule) -> Vec<(usize, usize)> {
        std::iter::from_fn(|| schedule.next(Duration::ZERO)).collect()
    }

    #[test]
    fn every_cell_gets_the_first_seed_before_any_gets_the_second() {
        let mut schedule = schedule(2, None, None);
        assert_eq!(drain(&mut schedule), [(0, 0), (1, 0), (0, 1), (1, 1)]);
    }

    #[test]
    fn completed_runs_are_not_repeated() {
        let mut schedule = schedule(2, None, None);
        schedule.finished(0, 0, verdict(1));
        schedule.finished(1, 1, verdict(1));
        assert_eq!(drain(&mut schedule), [(0, 1), (1, 0)]);
    }

    #[test]
    fn only_cells_with_narrow_intervals_stop_early() {
        let mut schedule = schedule(9, Some(0.01), None);
        for run in 0..3 {
            schedule.finished(0, run, verdict(100));
            schedule.finished(1, run, verdict(0));
        }
        assert_eq!(schedule.stopped(0), StopReason::Precision);
        // Three runs without loss still give a wide interval.
        assert_eq!(
            drain(&mut schedule),
            [(1, 3), (1, 4), (1, 5), (1, 6), (1, 7), (1, 8)]
        );
    }

    #[test]
    fn the_budget_ends_all_cells_that_are_open() {
        let mut schedule = schedule(1, None, Some(60));
        assert_eq!(schedule.next(Duration::from_secs(59)), Some((0, 0)));
        assert_eq!(schedule.next(Duration::from_secs(60)), None);
        assert_eq!(
            (schedule.stopped(0), schedule.stopped(1)),
            (StopReason::Runs, StopReason::Budget)
        );
    }
}
