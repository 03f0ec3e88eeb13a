//! Runs the rows, as child processes or in simulation.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use anyhow::Context;
use plimsoll_clusters::capabilities;
use plimsoll_console::text::sentence;
use plimsoll_engine::run_dir::replace;
use plimsoll_report::{RunMeta, RunReport, RunSummary};
use plimsoll_spec::options::{Overrides, PER_RUN_OPTIONS, Setting};

use super::classification::CapClass;
use super::conclusion::NamedRun;
use super::description::describe;
use super::figures::{Behavior, RowRun};
use super::options::CapOptions;
use super::rows::{Row, wrappable};
use plimsoll_driver::progress::ListProgress;
use plimsoll_driver::{Pool, SimulatedTest, run_child};

/// A completed row.
pub(crate) struct RowResult {
    pub row: Row,
    /// The measurements, or the reason that there are none.
    pub figures: Result<Behavior, String>,
    /// The name of the run's directory in `runs/`. Simulated runs have none.
    pub run: Option<String>,
    /// The system's name and version. Empty if the run has no verdict.
    pub system: String,
}

impl RowResult {
    /// Says how the scheme behaved, or why that is not known.
    pub(crate) fn describe(&self) -> String {
        let figures = match &self.figures {
            Ok(figures) => figures,
            Err(reason) => return sentence(&format!("the harness failed: {reason}")),
        };
        match &figures.run.reason {
            Some(reason) if CapClass::classify(figures) != CapClass::Unknown => {
                format!("{} The run is inconclusive: {reason}.", describe(figures))
            }
            _ => describe(figures),
        }
    }

    pub(crate) fn summary(&self) -> RunSummary {
        match &self.figures {
            Ok(behavior) => behavior.run.clone(),
            Err(reason) => RunSummary::harness_failure(reason),
        }
    }

    pub(crate) fn named(&self) -> NamedRun {
        NamedRun {
            name: wrappable(&self.row.label),
            summary: self.summary(),
            description: self.describe(),
            system: self.system.clone(),
        }
    }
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
        let run = progress.track(&row.label, || run_row(options, row, &scenario, interrupted));
        Ok(RowResult {
            row: row.clone(),
            figures: run.as_ref().map(Behavior::new).map_err(first_line),
            run: run.as_ref().ok().and_then(run_dir_name),
            system: run.map(|run| run.system).unwrap_or_default(),
        })
    })
}

/// Runs one row under `scenario`. A real run is stored in `runs/` next to the scenario file.
pub(crate) fn run_row(
    options: &CapOptions,
    row: &Row,
    scenario: &Path,
    interrupted: &AtomicBool,
) -> anyhow::Result<RowRun> {
    let overrides = overrides(options, row, &std::path::absolute(scenario)?);
    if !capabilities(&options.test).has_virtual_time {
        let child = run_child(&overrides, &scenario.with_file_name("runs"), interrupted);
        let verdict = child.verdict?;
        let run = child.finished.context("the run has no summary")?;
        return Ok(RowRun {
            system: run.tested_system.name(),
            summary: run.summary,
            verdict,
        });
    }
    let test = SimulatedTest::new(&overrides)?;
    let simulation = test.simulation(options.seed())?;
    let (history, verdict) = simulation.run_key_value(interrupted)?;
    let meta = RunMeta::from_history(&history, "");
    let system = meta.header.system.clone();
    let report = RunReport::new(&history, verdict.into(), meta);
    Ok(RowRun {
        summary: report.summary().clone(),
        system,
        // Read it back exactly like the verdict of a child process.
        verdict: serde_json::from_str(&report.json()).context("reading the verdict")?,
    })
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

fn run_dir_name(run: &RowRun) -> Option<String> {
    let name = Path::new(run.verdict.run.as_ref()?).file_name()?;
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
