//! The comparison's strategy: the order of its runs, their options and their descriptions.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::anyhow;
use plimsoll_console::numbers::duration_ms;
use plimsoll_console::text::join;
use plimsoll_run::child_spec;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Setting;

use super::comparison::Comparison;
use super::manifest::{CompareManifest, CompareRecord, RunKey};
use super::result::ConfigurationResult;
use super::speed::Speed;
use plimsoll_audit::catalog::for_incident;
use plimsoll_driver::RunPlan;
use plimsoll_driver::progress::{LogSummary, PlanProgress, numbered_lines};

/// A comparison in progress.
pub(crate) struct ComparePlan<'a> {
    pub comparison: &'a Comparison,
    pub runs_dir: PathBuf,
    /// The file with the scenario of the load runs.
    pub load_scenario: PathBuf,
}

impl RunPlan for ComparePlan<'_> {
    type Key = RunKey;

    /// Every configuration and incident gets a seed before any gets the next, so that a partial
    /// comparison is still fair. The load runs come last.
    fn missing(&self, records: &[CompareRecord]) -> Vec<RunKey> {
        let comparison = self.comparison;
        let mut runs = Vec::new();

        for &seed in &comparison.seeds {
            for incident in &comparison.incidents {
                runs.extend(
                    (0..comparison.configurations.len()).map(|configuration| RunKey {
                        configuration,
                        incident: incident.clone(),
                        seed,
                        load_pass: None,
                    }),
                );
            }
        }
        runs.extend(comparison.load_runs());
        let done = BTreeSet::from_iter(records.iter().map(|record| &record.key));
        runs.retain(|key| !done.contains(key));
        runs
    }

    fn resolve(&self, key: &RunKey, _: &[CompareRecord]) -> anyhow::Result<RunSpec> {
        let configuration = &self.comparison.configurations[key.configuration];
        let test = if key.is_load() {
            let options = configuration.load.as_ref();
            let options = options.map_err(|reason| anyhow!("{reason:#}"))?;
            let scenario = Setting::Scenario(self.load_scenario.clone());
            options.clone().with(scenario)
        } else if let Some(incident) = &key.incident {
            for_incident(&configuration.setup, incident, None)?
        } else {
            configuration.setup.clone()
        };
        child_spec(&test.with(Setting::Seed(key.seed)), &self.runs_dir)
    }

    /// Of the runs with faults, only an incident is known to leave its cluster healthy.
    fn may_share(&self, first: &RunKey, next: &RunKey) -> bool {
        if first.is_load() || next.is_load() {
            return first.is_load() && next.is_load();
        }
        first.incident.is_some() && first.seed == next.seed
    }

    fn runs_alone(&self, key: &RunKey) -> bool {
        key.is_load() && !self.comparison.load_plan.has_virtual_time
    }

    fn progress(&self) -> &dyn PlanProgress<RunKey> {
        self.comparison
    }
}

impl PlanProgress<RunKey> for Comparison {
    fn planned_count(&self) -> usize {
        self.run_count()
    }

    fn name(&self, key: &RunKey) -> String {
        let configuration = self.configurations.get(key.configuration);
        let label = configuration.map(|configuration| configuration.label.as_str());
        let kind = key
            .incident
            .as_deref()
            .or(key.is_load().then_some("load run"));
        join(kind.into_iter().chain(label), " with ")
    }

    fn describe(&self, record: &CompareRecord) -> String {
        let key = &record.key;
        let time = duration_ms(record.wall_ms as f64);
        let name = self.name(key);
        let result = if key.is_load() {
            let speed = Speed::new(&[record], 1).to_string();
            join([record.result().to_string(), speed], "; ")
        } else {
            ConfigurationResult::new("", None, &[record]).to_string()
        };
        format!("{name}: {result} (seed {}, {time})", key.seed)
    }
}

/// Describes the run log of a comparison.
///
/// # Errors
/// If the manifest does not describe a valid comparison.
pub fn summarize_log(
    manifest: &CompareManifest,
    records: &[CompareRecord],
) -> anyhow::Result<LogSummary> {
    let comparison = Comparison::new(manifest)?;
    let mut sentences = vec![format!(
        "{} of {} runs done",
        records.len(),
        comparison.run_count()
    )];
    sentences.extend_from_slice(&manifest.header.incomplete_shards);
    Ok(LogSummary {
        name: format!("comparison of {comparison}"),
        totals: sentences.join(". "),
        runs: numbered_lines(&comparison, records),
    })
}
