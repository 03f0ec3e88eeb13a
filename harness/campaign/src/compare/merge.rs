//! Builds one comparison from the runs of its shards.

use std::path::{Path, PathBuf};

use anyhow::Context;
use plimsoll_engine::exit::Exit;
use plimsoll_spec::options::Format;

use super::cells::Comparison;
use super::manifest::{CompareDir, CompareManifest};
use super::output::publish;
use super::result::{ComparisonResult, StoredResult};
use super::schedule::{Limits, StopReason};
use super::scheduler::CompareScheduler;
use crate::engine::Shards;
use crate::index::fields::read_json;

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
        // The run log does not contain the failed runs. A shard that was killed has no report.
        let file = part.path.join("compare.json");
        let report = read_json(&file).with_context(|| format!("reading {}", file.display()))?;
        let report: StoredResult = report.unwrap_or_default();
        state.failures.extend(report.failures);
        for (total, cell) in state.failed_runs.iter_mut().zip(report.cells) {
            *total += cell.failed_runs;
        }
    }
    let result = ComparisonResult::new(state, false);
    publish(&dir, &result, format)?;
    Ok(result.exit())
}
