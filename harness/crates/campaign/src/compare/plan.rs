//! Orders the runs of a comparison and describes their progress.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Instant;

use plimsoll_report::numbers::duration_ms;
use plimsoll_report::text::join;
use plimsoll_run::child_spec;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Setting;

use super::comparison::Comparison;
use super::manifest::{CompareManifest, RunRecord, Trial};
use super::result::Cell;
use crate::audit::executor::Strategy;
use crate::audit::subject::for_incident;
use crate::engine::{Manifest, Progress, read_log};

/// A comparison in progress.
pub struct ComparePlan<'a> {
    pub comparison: &'a Comparison,
    pub runs_dir: PathBuf,
    /// The time after which no run starts.
    pub deadline: Option<Instant>,
}

impl Strategy for ComparePlan<'_> {
    type Trial = Trial;
    type Manifest = CompareManifest;

    /// Every cell gets a seed before any gets the next, so that a partial comparison is still fair.
    fn missing(&self, records: &[RunRecord]) -> Vec<Trial> {
        let comparison = self.comparison;
        let mut trials = Vec::new();
        if self.deadline.is_some_and(|it| Instant::now() >= it) {
            return trials;
        }
        for &seed in &comparison.seeds {
            for incident in &comparison.incidents {
                trials.extend(
                    (0..comparison.configurations.len()).map(|configuration| Trial {
                        configuration,
                        incident: incident.clone(),
                        seed,
                    }),
                );
            }
        }
        let done = BTreeSet::from_iter(records.iter().map(|it| &it.trial));
        trials.retain(|it| !done.contains(it));
        trials
    }

    fn resolve(&self, trial: &Trial, _: &[RunRecord]) -> anyhow::Result<RunSpec> {
        let setup = &self.comparison.configurations[trial.configuration].setup;
        let test = match &trial.incident {
            Some(incident) => for_incident(setup, incident, None)?,
            None => setup.clone(),
        };
        child_spec(&test.with(Setting::Seed(trial.seed)), &self.runs_dir)
    }

    /// A series cannot stop at a deadline, and only an incident is known to leave its cluster healthy.
    fn may_share(&self, first: &Trial, next: &Trial) -> bool {
        self.deadline.is_none() && first.incident.is_some() && first.seed == next.seed
    }

    fn progress(&self, records: &[RunRecord], _: &[Trial]) -> String {
        let last = records.last().map(|it| describe(self.comparison, it));
        let total = self.comparison.run_count();
        format!("[{}/{total}] {}", records.len(), last.unwrap_or_default())
    }
}

fn describe(comparison: &Comparison, record: &RunRecord) -> String {
    let (trial, time) = (&record.trial, duration_ms(record.wall_ms as f64));
    let label = comparison
        .configurations
        .get(trial.configuration)
        .map(|it| &it.label);
    let name = join(trial.incident.iter().chain(label), " with ");
    let cell = Cell::new("", None, &[record]);
    format!("{name}: {cell} (seed {}, {time})", trial.seed)
}

/// Returns the progress of the comparison in `dir`.
pub fn progress(dir: &Path) -> anyhow::Result<Progress> {
    let manifest = CompareManifest::read(dir)?;
    let comparison = Comparison::new(&manifest)?;
    let records = read_log::<CompareManifest>(dir)?;
    let is_running = CompareManifest::is_running(dir);
    let state = if is_running { "running" } else { "not running" };
    let line = |(record, nth)| format!("{nth:5}  {}", describe(&comparison, record));
    let incomplete = manifest.header.incomplete_shards.iter();
    Ok(Progress {
        headline: format!(
            "comparison of {comparison}{}, {state}: {} of {} runs done{}",
            manifest.header.shard.label_suffix(),
            records.len(),
            comparison.run_count(),
            String::from_iter(incomplete.map(|message| format!(". {message}")))
        ),
        runs: records.iter().zip(1..).map(line).collect(),
        is_running,
    })
}
