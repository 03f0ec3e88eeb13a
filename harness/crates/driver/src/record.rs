//! What the log of an audit or a comparison keeps of one run.

use plimsoll_report::figures::DowntimeFigure;
use plimsoll_report::{Effect, Outcome};
use plimsoll_run::{FinishedRun, RunResult};
use serde::{Deserialize, Serialize};

/// One line of the log. `K` is the identity of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RunRecord<K> {
    /// Which run of the plan this is.
    #[serde(flatten)]
    pub key: K,
    /// Relative to the campaign's directory.
    pub run_dir: Option<String>,
    /// The time since the previous run ended, which includes starting a cluster.
    pub wall_ms: u64,
    /// Its measurements, or why it has none.
    pub outcome: RunResult,
}

impl<K> RunRecord<K> {
    /// Returns the measurements, if the run reached a verdict.
    pub fn finished(&self) -> Option<&FinishedRun> {
        match &self.outcome {
            RunResult::Finished(run) => Some(run),
            _ => None,
        }
    }

    /// Returns the result of the run.
    pub fn result(&self) -> Outcome {
        match &self.outcome {
            RunResult::Finished(run) => run.result,
            RunResult::NotApplicable(..) => Outcome::NotApplicable,
            RunResult::Unsupported(..) => Outcome::Inconclusive,
            RunResult::Usage(..) | RunResult::Failed(..) => Outcome::HarnessFailed,
        }
    }

    /// Returns the path of the run's report, relative to the campaign's directory.
    pub fn report(&self) -> Option<String> {
        Some(format!("{}/report.html", self.run_dir.as_ref()?))
    }

    /// Returns whether another run would be refused for the same reason.
    pub fn is_refused(&self) -> bool {
        matches!(
            self.outcome,
            RunResult::NotApplicable(..) | RunResult::Unsupported(..)
        )
    }
}

/// Returns what the log keeps of `run`, as an audit or a comparison reads it.
pub fn for_log(mut run: FinishedRun) -> FinishedRun {
    // The verdict and the examples can be large, and the run's directory has them.
    (run.verdict, run.examples, run.narrative) = Default::default();
    // The campaign's directory may move. A record has a relative path instead.
    run.dir.clear();
    // Latency during an incident mostly reflects the length of the fault, so keep that of the
    // healthy cluster.
    if run.has_scenario && run.unacknowledged.is_none() {
        run.summary.totals.latency_ms = run.scenario.healthy_latency_ms;
    }
    // The cluster did not recover, so the final read could not check for loss. The outage is
    // certain, so report that.
    if run.scenario.fatal_exit.is_some() {
        run.result = Outcome::Permitted(Effect::Outage);
        run.figures.write_downtime = Some(DowntimeFigure::UNTIL_HEALED);
        run.figures.read_downtime = Some(DowntimeFigure::UNTIL_HEALED);
    }
    run
}
