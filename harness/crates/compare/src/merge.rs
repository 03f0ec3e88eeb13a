//! Builds one comparison from the runs of its shards.

use std::path::{Path, PathBuf};

use anyhow::Context;
use plimsoll_engine::exit::Exit;
use plimsoll_spec::options::Format;

use super::comparison::Comparison;
use super::manifest::{CompareDir, CompareManifest};
use super::output::publish;
use super::result::{ComparisonResult, StoredResult};
use plimsoll_driver::Shards;
use plimsoll_driver::read_json;

/// Merges the shards at `paths` into a new directory in `out`.
///
/// # Errors
/// If the shards do not belong together, or I/O fails.
pub fn merge(paths: &[PathBuf], out: &Path, format: Format) -> anyhow::Result<Exit> {
    let shards = Shards::<CompareManifest>::load(paths)?;
    let comparison = Comparison::new(&shards.merged)?;
    let dir = CompareDir::create(
        &shards.merged.header.unused_dir(out, "compare"),
        shards.merged.clone(),
    )?;
    let records = shards.records(dir.path())?;
    dir.append(&records)?;
    let mut failures = Vec::new();
    for part in &shards.parts {
        // The run log does not contain the failed runs. A shard that was killed has no report.
        let file = part.path.join("compare.json");
        let report = read_json(&file).with_context(|| format!("reading {}", file.display()))?;
        let report: StoredResult = report.unwrap_or_default();
        failures.extend(report.failures);
    }
    let result = ComparisonResult::new(&comparison, &dir.manifest, &records, failures, false);
    publish(&dir, &result, format)?;
    Ok(result.exit)
}
