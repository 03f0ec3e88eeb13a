//! Reconstructs the starting point of a reduction from a run directory.

use std::path::Path;

use plimsoll_checkers::history::History;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_plan::run::{self, ResolvedPlan, ResolvedSystem, simulated};
use plimsoll_plan::settings::{Options, Overrides};
use plimsoll_plan::test_config::TestConfig;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::case::Case;
use super::target::Target;

const CANNOT_SIMULATE: &str = "only the built-in broker and client can be simulated; add --real 3";

/// A function that loads the original run's history.
pub type HistoryReader<'a> = dyn Fn() -> anyhow::Result<History> + 'a;

/// The relevant fields of `test.json`.
#[derive(Default, Deserialize)]
pub struct StoredRun {
    #[serde(rename = "words")]
    overrides: Overrides,
    seed: u64,
    /// Absent in runs of earlier versions.
    resolved: Option<ResolvedPlan>,
}

impl StoredRun {
    /// Reads the run in `dir` and selects the anomaly to preserve.
    pub fn read(dir: &Path, anomaly: Option<&str>) -> Result<(Self, Target), UsageError> {
        let run = read_json(&dir.join("test.json"))?;
        let target = Target::choose(&read_json(&dir.join("verdict.json"))?, anomaly)
            .map_err(|reason| UsageError(format!("{}: {reason}", dir.display())))?;
        Ok((run, target))
    }

    /// Returns the run with an explicit fault schedule, and the system to run it on.
    pub fn to_case(
        &self,
        read_history: &HistoryReader<'_>,
        simulate: bool,
    ) -> anyhow::Result<(Case, ResolvedSystem)> {
        let mut overrides = self.overrides.clone();
        let mut config = TestConfig::resolve(&overrides)?;
        if simulate {
            overrides = overrides
                .without(&["where", "fabric", "cut-with"])
                .with("simulate", true);
            // The original error would refer to options that `shrink` does not take.
            config = TestConfig::resolve(&overrides).map_err(|_| usage_error(CANNOT_SIMULATE))?;
        }
        if let Some(name) = config.find_fault(plimsoll_nemesis::faults::FaultKind::is_operation) {
            return Err(UsageError(format!("this run has the operation {name}, and shrink handles only faults; remove steps from the scenario instead")).into());
        }
        let system = run::find(&config.options)?;
        let faults = simulated::fault_schedule(&config, &system, self.seed);
        if let Some(scenario) = &config.scenario {
            overrides = scenario.options.iter().chain(overrides.iter()).collect();
        }
        let mut case = Case {
            options: Options {
                simulate,
                ..config.options
            },
            faults,
            seed: self.seed,
            overrides,
        };
        if let Some(resolved) = &self.resolved {
            case.adopt(resolved);
        }
        if config
            .scenario
            .is_some_and(|scenario| !scenario.steps.is_empty())
        {
            let history = read_history()?;
            (case.faults, case.options.time_limit.ms) =
                plimsoll_plan::scenario::timed_faults(&history);
        }
        Ok((case.without_impossible_faults(), system))
    }
}

fn read_json<T: DeserializeOwned>(file: &Path) -> Result<T, UsageError> {
    let unusable = |reason: String| {
        UsageError(format!(
            "{}: {reason}; pass the directory of a completed run",
            file.display()
        ))
    };
    let text = std::fs::read(file).map_err(|error| unusable(error.to_string()))?;
    serde_json::from_slice(&text).map_err(|error| unusable(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uses_the_limits_and_faults_that_the_run_resolved() {
        let mut run = StoredRun {
            seed: 7,
            ..StoredRun::default()
        };
        let mut fault = run
            .to_case(&|| anyhow::bail!("no history"), true)
            .expect("defaults")
            .0
            .faults
            .remove(0);
        (fault.at_ms, fault.lasts_ms) = (100_000, 14_000);
        run.resolved = Some(ResolvedPlan {
            cluster: None,
            time_limit_ms: 132_000,
            nodes: 3,
            replication_factor: 3,
            min_insync: 1,
            faults: Some(vec![fault.clone()]),
        });
        let (case, _) = run
            .to_case(&|| anyhow::bail!("no history"), true)
            .expect("defaults");
        assert_eq!(
            (case.options.time_limit.ms, case.options.min_insync()),
            (132_000, 1)
        );
        assert_eq!(case.faults, [fault]);
    }

    #[test]
    fn suggests_real_processes_if_the_run_cannot_be_simulated() {
        for option in [("system", "kafka:4.1.0"), ("client", "java")] {
            let run = StoredRun {
                overrides: Overrides::from_iter([option, ("where", "lab")]),
                ..StoredRun::default()
            };
            let error = run
                .to_case(&|| anyhow::bail!("no history"), true)
                .expect_err(option.1)
                .to_string();
            assert!(error.contains("add --real 3"), "{error}");
            assert!(!error.contains("remove"), "{error}");
        }
    }
}
