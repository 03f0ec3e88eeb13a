//! Runs the rows, as child processes or in simulation.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use anyhow::Context;
use plimsoll_clusters::capabilities;
use plimsoll_engine::run_dir::replace;
use plimsoll_report::text::sentence;
use plimsoll_report::{Outcome, RunMeta, RunReport};
use plimsoll_spec::options::{Overrides, PER_RUN_OPTIONS, Setting};

use super::classification::CapClass;
use super::conclusion::RunSummary;
use super::description::describe;
use super::figures::{Figures, RowVerdict};
use super::options::CapOptions;
use super::rows::{Row, wrappable};
use crate::driver::progress::ListProgress;
use crate::driver::{Pool, SimulatedTest, run_child};

/// A completed row.
pub(crate) struct RowResult {
    pub row: Row,
    /// The measurements, or the reason that there are none.
    pub figures: Result<Figures, String>,
    /// The name of the run's directory in `runs/`. Simulated runs have none.
    pub run: Option<String>,
    pub result: Outcome,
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
        match &figures.reason {
            Some(reason) if CapClass::classify(figures) != CapClass::Unknown => {
                format!("{} The run is inconclusive: {reason}.", describe(figures))
            }
            _ => describe(figures),
        }
    }

    pub(crate) fn summary(&self) -> RunSummary {
        RunSummary {
            name: wrappable(&self.row.label),
            result: self.result,
            valid: self.figures.as_ref().ok().map(|figures| figures.valid),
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
        let verdict = progress.track(&row.label, || run_row(options, row, &scenario, interrupted));
        let run = verdict.as_ref().ok().and_then(run_dir_name);
        let measured = verdict.and_then(|verdict| Ok((Figures::from_verdict(&verdict)?, verdict)));
        let (figures, result, system) = match measured {
            Ok((figures, verdict)) => (Ok(figures), verdict.detail.result, verdict.detail.system),
            Err(error) => (
                Err(first_line(&error)),
                Outcome::HarnessFailed,
                String::new(),
            ),
        };
        Ok(RowResult {
            row: row.clone(),
            figures,
            run,
            result,
            system,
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
        let mut verdict: RowVerdict = child.verdict?;
        verdict.detail.system = child
            .finished
            .map(|run| run.tested_system.name())
            .unwrap_or_default();
        return Ok(verdict);
    }
    let test = SimulatedTest::new(&overrides)?;
    let simulation = test.simulation(options.seed())?;
    let (history, verdict) = simulation.run_key_value(interrupted)?;
    let meta = RunMeta::from_history(&history, "");
    let system = meta.header.system.clone();
    let json = RunReport::new(&history, verdict.into(), meta).json();
    // Read it back exactly like the verdict of a child process.
    let mut verdict: RowVerdict = serde_json::from_str(&json).context("reading the verdict")?;
    verdict.detail.system = system;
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
