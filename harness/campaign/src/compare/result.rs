//! The result of a comparison, from which all of its reports are rendered.

use plimsoll_engine::exit::Exit;
use serde::Deserialize;

use super::advice;
use super::cells::Cell;
use super::manifest::CompareManifest;
use super::schedule::StopReason;
use super::scheduler::CompareScheduler;
use super::statistics::CellSummary;

/// The cell summaries and the conclusions that follow from them.
pub struct ComparisonResult {
    pub manifest: CompareManifest,
    pub axes: Vec<String>,
    pub cells: Vec<CellSummary>,
    pub recommendation: String,
    pub pairs: Vec<advice::Pair>,
    pub questions: Vec<(&'static str, String)>,
    pub failures: Vec<String>,
    /// The command that repeats the comparison.
    pub replay: String,
}

impl ComparisonResult {
    pub fn new(state: CompareScheduler<'_>, interrupted: bool) -> Self {
        let (comparison, manifest) = (state.comparison, &state.dir.manifest);
        let summarize = |(index, cell): (usize, &Cell)| {
            let verdicts = state.schedule.verdicts(index);
            let runs = Vec::from_iter(verdicts.values());
            let run_dir = |run: &usize| state.run_dirs.get(&(index, *run)).cloned();
            let is_partial = interrupted && runs.len() < comparison.seeds.len();
            CellSummary {
                failed_runs: state.failed_runs[index],
                stopped: match state.schedule.stopped(index) {
                    StopReason::Runs if is_partial => StopReason::Interrupted,
                    reason => reason,
                },
                run_dirs: verdicts.keys().map(run_dir).collect(),
                ..CellSummary::new(cell, &comparison.axes, &runs)
            }
        };
        let cells = Vec::from_iter(comparison.cells.iter().enumerate().map(summarize));
        let mut sentences = manifest.header.incomplete_shards.clone();
        sentences.extend(interrupted.then(|| "The comparison was interrupted".to_owned()));
        sentences.push(advice::recommendation(&cells));
        Self {
            recommendation: sentences.join(". "),
            pairs: advice::pairs(&cells, &comparison.axes),
            questions: advice::questions(&cells),
            axes: comparison.axes.clone(),
            replay: manifest.replay_command(),
            manifest: manifest.clone(),
            cells,
            failures: state.failures,
        }
    }

    /// Returns the exit code.
    pub fn exit(&self) -> Exit {
        let cells = self.cells.iter();
        let counts = cells.map(|cell| RunCounts {
            runs: cell.runs,
            invalid: cell.invalid,
            unknown: cell.unknown,
            failed_runs: cell.failed_runs,
        });
        exit(&Vec::from_iter(counts), &self.failures, &self.manifest)
    }
}

/// The part of `compare.json` that merging and the results index read.
#[derive(Default, Deserialize)]
pub struct StoredResult {
    pub recommendation: String,
    pub failures: Vec<String>,
    pub cells: Vec<RunCounts>,
}

/// The runs of one configuration, by verdict.
#[derive(Deserialize)]
pub struct RunCounts {
    runs: u64,
    invalid: u64,
    unknown: u64,
    pub failed_runs: u64,
}

/// Returns a comparison's exit code. A violation takes precedence, and permitted loss is not a failure.
pub fn exit(cells: &[RunCounts], failures: &[String], manifest: &CompareManifest) -> Exit {
    if cells.iter().any(|cell| cell.invalid > 0) {
        Exit::Violation
    } else if !failures.is_empty() {
        Exit::HarnessFailure
    } else if cells.iter().any(|cell| cell.unknown > 0 || cell.runs == 0) {
        Exit::Unknown
    } else {
        Exit::Valid.unless_incomplete(&manifest.header.incomplete_shards)
    }
}
