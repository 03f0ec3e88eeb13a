//! Builds one soak from the runs of its shards.

use std::path::{Path, PathBuf};

use plimsoll_engine::exit::Exit;
use plimsoll_spec::options::Format;

use super::conclusion::Phase;
use super::generate::CORPUS_FILE;
use super::manifest::{SoakManifest, Source};
use super::record::Record;
use super::retention::kept_and_thinned;
use super::strategy::SoakStrategy;
use plimsoll_driver::Shards;

/// Merges the shards at `paths` into a new directory in `out`.
///
/// # Errors
/// If the shards do not belong together, or I/O fails.
pub fn merge(paths: &[PathBuf], out: &Path, format: Format) -> anyhow::Result<Exit> {
    let shards = Shards::<SoakManifest>::load(paths)?;
    let parts = &shards.parts;
    let manifest = SoakManifest {
        jobs: parts.iter().map(|part| part.manifest.jobs).sum(),
        max_disk_bytes: parts.iter().map(|part| part.manifest.max_disk_bytes).sum(),
        ..shards.merged.clone()
    };
    let dir = manifest.create_dir(out)?;
    let mut records = shards.records(dir.path())?;
    records.sort_by_key(Record::at_ms);
    let mut nth = 1;
    for record in &mut records {
        nth = record.renumber(nth);
    }
    dir.append(&records)?;

    let suite = dir.manifest.to_suite()?;
    let mut strategy = SoakStrategy::load(&suite, &dir)?;
    for part in parts
        .iter()
        .filter(|part| part.manifest.source == Source::Generated)
    {
        let file = part.path.canonicalize()?.with_file_name(CORPUS_FILE);
        strategy
            .ledger
            .search_state
            .load(&file, &part.manifest.subject())?;
    }
    strategy.save(Phase::Finished)?;
    let mut summary = strategy.summary(Phase::Finished);
    summary.elapsed_ms = strategy.ledger.at_ms;
    for (kept, thinned) in parts.iter().map(|part| kept_and_thinned(&part.path)) {
        summary.kept += kept;
        summary.thinned += thinned;
    }
    summary.write(&dir)?;
    summary.print(format)
}
