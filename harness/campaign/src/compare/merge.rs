//! Builds one comparison from the runs of its shards.

use std::path::{Path, PathBuf};

use anyhow::Context;
use plimsoll_engine::exit::Exit;
use plimsoll_spec::options::Format;
use serde::Deserialize;

use super::cells::Comparison;
use super::manifest::{CompareDir, CompareManifest};
use super::output::publish;
use super::result::ComparisonResult;
use super::schedule::{Limits, StopReason};
use super::scheduler::CompareScheduler;
use crate::engine::Shards;

/// The failed runs in a shard's `compare.json`, which the run log does not contain.
#[derive(Default, Deserialize)]
struct ShardReport {
    failures: Vec<String>,
    cells: Vec<ShardCell>,
}

#[derive(Deserialize)]
struct ShardCell {
    /// Absent in the reports of earlier versions.
    #[serde(default)]
    failed_runs: u64,
}

/// Merges the shards at `paths` into a new directory in `out`.
pub fn merge(paths: &[PathBuf], out: &Path, format: Format) -> anyhow::Result<Exit> {
    let shards = Shards::<CompareManifest>::load(paths)?;
    let comparison = Comparison::new(&shards.merged)?;
    let dir = CompareDir::create(
        &shards.merged.header.unused_dir(out, "compare"),
        shards.merged.clone(),
    )?;
    let mut records = Vec::new();
    for mut record in shards.records(dir.path())? {
        // A seed is absent if `--runs` was lowered on resume.
        if let Ok(run) = comparison.seeds.binary_search(&record.seed) {
            record.run = run;
            records.push(record);
        }
    }
    records.sort_by_key(|record| (record.run, record.cell));
    dir.append(&records)?;
    let mut state = CompareScheduler::load(&comparison, &dir, Limits::default())?;
    state.schedule.stop(StopReason::Shards);
    for part in &shards.parts {
        let report = read_report(&part.path)?;
        state.failures.extend(report.failures);
        for (total, cell) in state.failed_runs.iter_mut().zip(report.cells) {
            *total += cell.failed_runs;
        }
    }
    let result = ComparisonResult::new(state, false);
    publish(&dir, &result, format)?;
    Ok(result.exit())
}

fn read_report(dir: &Path) -> anyhow::Result<ShardReport> {
    let file = dir.join("compare.json");
    let context = || format!("reading {}", file.display());
    match std::fs::read(&file) {
        // A shard that was killed has no report.
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(ShardReport::default()),
        read => serde_json::from_slice(&read.with_context(context)?).with_context(context),
    }
}
