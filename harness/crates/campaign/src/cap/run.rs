//! Runs the rows, as child processes or in simulation.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use anyhow::Context;
use plimsoll_clusters::capabilities;
use plimsoll_engine::run_dir::replace;

use plimsoll_spec::options::{Overrides, PER_RUN_OPTIONS, Setting};

use super::figures::{Figures, RowVerdict};
use super::options::CapOptions;
use super::rows::Row;
use crate::driver::progress::ListProgress;
use crate::driver::{Pool, SimulatedTest, run_child};

/// A completed row.
pub(crate) struct RowResult {
    pub row: Row,
    /// The measurements, or the reason that there are none.
    pub figures: Result<Figures, String>,
    /// The name of the run's directory in `runs/`. Simulated runs have none.
    pub run: Option<String>,
}

/// Runs each row under the network partitions in `cuts.toml`. Interrupted rows are omitted.
pub(crate) fn run_partitions(
    options: &CapOptions,
    rows: &[Row],
    dir: &Path,
    interrupted: &AtomicBool,
) -> anyhow::Result<Vec<RowResult>> {
    let scenario = dir.join("cuts.toml");
    replace(&scenario, include_bytes!("cuts.toml"))?;
    let progress = ListProgress::new("cap", rows.len());
    Pool::new(options.jobs, interrupted).map(rows, &|row| {
        let verdict = progress.track(&row.label, || run_row(options, row, &scenario, interrupted));
        let run = verdict.as_ref().ok().and_then(run_dir_name);
        let figures = verdict.and_then(|verdict| Figures::from_verdict(&verdict));
        Ok(RowResult {
            row: row.clone(),
            figures: figures.map_err(|error| first_line(&error)),
            run,
        })
    })
}

/// Runs one row under `scenario`. A real run is stored in `runs/` next to the scenario file.
pub(crate) fn run_row(
    options: &CapOptions,
    row: &Row,
    scenario: &Path,
    interrupted: &AtomicBool,
) -> anyhow::Result<RowVerdict> {
    let overrides = overrides(options, row, &std::path::absolute(scenario)?);
    if !capabilities(&options.test).has_virtual_time {
        let child = run_child(&overrides, &scenario.with_file_name("runs"), interrupted);
        return child.verdict;
    }
    let test = SimulatedTest::new(&overrides)?;
    let simulation = test.simulation(options.seed())?;
    let json = serde_json::to_vec(&simulation.run_key_value(interrupted)?)?;
    // Read it back exactly like the verdict of a child process.
    let mut verdict: RowVerdict = serde_json::from_slice(&json).context("reading the verdict")?;
    verdict.detail.changed_timers = simulation.changed_timers();
    Ok(verdict)
}

/// Returns the command that repeats a row from within the output directory.
pub(crate) fn command(options: &CapOptions, row: &Row, scenario: &str) -> String {
    overrides(options, row, Path::new(scenario)).command_line("test")
}

fn overrides(options: &CapOptions, row: &Row, scenario: &Path) -> Overrides {
    Overrides::from_iter([
        Setting::Scenario(scenario.to_owned()),
        Setting::Seed(options.seed()),
    ])
    .with_all(&row.overrides)
    .with_all(&options.shared.clone().without(&PER_RUN_OPTIONS))
}

fn run_dir_name(verdict: &RowVerdict) -> Option<String> {
    let name = Path::new(verdict.run.as_ref()?).file_name()?;
    Some(name.to_str()?.to_owned())
}

/// Formats an error without the log excerpts that may follow its first line.
fn first_line(error: &anyhow::Error) -> String {
    let text = format!("{error:#}");
    let first = text.lines().next().unwrap_or_default();
    first.trim_end_matches(':').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_reason_omits_node_logs() {
        let error = anyhow::anyhow!("n2 refused; the end of broker.log:\nFATAL: no space");
        assert_eq!(
            first_line(&error.context("startup")),
            "startup: n2 refused; the end of broker.log"
        );
    }
}
