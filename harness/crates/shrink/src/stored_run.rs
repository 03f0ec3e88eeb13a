//! Reconstructs the starting point of a reduction from a run directory.

use std::path::Path;

use anyhow::Context;
use plimsoll_clusters::{ResolvedSystem, resolve};
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_run::ResolvedRun;
use plimsoll_run::simulated::Simulation;
use plimsoll_spec::options::{Key, Options, Overrides, Setting};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::case::Case;
use super::target::Target;
use plimsoll_driver::read_json;

const CANNOT_SIMULATE: &str = "only the built-in broker and client can be simulated; add --real";

/// The relevant fields of `test.json`.
#[derive(Deserialize)]
pub struct StoredRun {
    options: Overrides,
    seed: u64,
    resolved: ResolvedRun,
}

impl StoredRun {
    /// Reads the run in `dir` and selects the anomaly to preserve.
    pub fn read(dir: &Path, anomaly: Option<&str>) -> Result<(Self, Target), UsageError> {
        let run = read(&dir.join("test.json"))?;
        let target = Target::choose(&read(&dir.join("verdict.json"))?, anomaly)
            .map_err(|reason| UsageError(format!("{}: {reason}", dir.display())))?;
        Ok((run, target))
    }

    /// Returns the run with explicit steps, and the system to run it on.
    pub fn to_case(&self, simulate: bool) -> anyhow::Result<(Case, ResolvedSystem)> {
        let mut overrides = self.options.clone();
        if overrides.iter().any(Setting::is_custom) {
            return Err(usage_error(
                "this run has a system or workload of its own, which shrink cannot start",
            )
            .into());
        }
        overrides.iter().try_for_each(Setting::refuse_redacted)?;
        let mut spec = resolve(&overrides)?;
        if simulate {
            overrides = overrides
                .without(&[Key::Isolation])
                .with(Setting::Simulate(true));
            // The original error would refer to options that `shrink` does not take.
            spec = resolve(&overrides).map_err(|_| usage_error(CANNOT_SIMULATE))?;
        }
        let system = ResolvedSystem::find(spec.options(), None)?;
        if let Some(scenario) = spec.scenario() {
            overrides = scenario.options.clone().with_all(&overrides);
        }
        let steps = match &self.resolved.steps {
            Some(steps) => steps.clone(),
            None => Simulation::new(&spec, &system, self.seed)?.steps(),
        };
        let mut case = Case {
            options: Options {
                simulate,
                ..spec.options().clone()
            },
            steps,
            seed: self.seed,
            overrides,
        };
        case.adopt(&self.resolved);
        Ok((case.without_impossible_faults(), system))
    }
}

fn read<T: DeserializeOwned>(file: &Path) -> Result<T, UsageError> {
    let missing = "there is no such file; pass the directory of a completed run";
    let read = read_json(file).and_then(|value| value.context(missing));
    read.map_err(|error| UsageError(format!("{}: {error}", file.display())))
}

#[cfg(test)]
mod tests {
    use plimsoll_nemesis::schedule::script::Action;
    use plimsoll_run::ClusterFacts;

    use super::*;

    fn stored(options: &str) -> StoredRun {
        let cluster = ClusterFacts {
            brokers: 3,
            replication_factor: 3,
            min_insync: 1,
            ..ClusterFacts::default()
        };
        StoredRun {
            options: options.parse().unwrap(),
            seed: 7,
            resolved: ResolvedRun {
                time_limit_ms: 132_000,
                cluster,
                steps: None,
            },
        }
    }

    fn simulated(run: &StoredRun) -> anyhow::Result<Case> {
        Ok(run.to_case(true)?.0)
    }

    #[test]
    fn uses_the_limits_and_faults_that_the_run_resolved() {
        let mut run = stored("");
        let mut steps = simulated(&run).expect("defaults").steps[..3].to_vec();
        steps[0].action = Action::At(100_000);
        run.resolved.steps = Some(steps.clone());
        let case = simulated(&run).expect("defaults");
        assert_eq!(
            (case.options.time_limit.ms, case.options.min_insync()),
            (132_000, 1)
        );
        assert_eq!(case.steps, steps);
    }

    #[test]
    fn names_a_stored_option_that_this_version_lacks() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(
            dir.path().join("test.json"),
            r#"{"options":["fabric=switch"]}"#,
        )
        .unwrap();
        let error = StoredRun::read(dir.path(), None).err().unwrap().0;
        assert!(
            error.contains("unknown option `fabric`")
                && error.contains("use the plimsoll that stored it")
                && !error.contains("completed run"),
            "{error}"
        );
    }

    #[test]
    fn suggests_real_processes_if_the_run_cannot_be_simulated() {
        for options in ["system=kafka:4.1.0 isolation=namespaces", "client=java"] {
            let error = simulated(&stored(options)).expect_err(options).to_string();
            assert!(
                error.contains("add --real") && !error.contains("remove"),
                "{error}"
            );
        }
    }
}
