//! Merges the shards of a campaign into the result that a single machine would have produced.

use std::path::{Path, PathBuf};

use anyhow::bail;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_spec::options::Format;

use crate::driver::Manifest;
use crate::{compare, soak};

type MergeFn = fn(&[PathBuf], &Path, Format) -> anyhow::Result<Exit>;

/// Returns the command that produced `path`, and the function that merges its shards.
fn detect(path: &Path) -> Option<(&'static str, MergeFn)> {
    fn probe<M: Manifest>(path: &Path, merge: MergeFn) -> Option<(&'static str, MergeFn)> {
        M::exists(path).then_some((M::COMMAND, merge))
    }
    probe::<soak::SoakManifest>(path, soak::merge)
        .or_else(|| probe::<compare::CompareManifest>(path, compare::merge))
}

/// Merges the shards at or directly inside `dirs`, and writes the result under `out`.
///
/// # Errors
/// If there are no shards, they belong to different campaigns, or I/O fails.
pub fn run(dirs: &[PathBuf], out: &Path, format: Format) -> anyhow::Result<Exit> {
    let mut paths = Vec::new();
    for dir in dirs {
        paths.extend(find_shards(dir)?);
    }
    let mut kinds = paths
        .iter()
        .filter_map(|path| Some((path.display(), detect(path)?)));
    let Some((first, (command, merge))) = kinds.next() else {
        bail!(usage_error(
            "no shards found; pass the --out directories of `soak` or `compare`"
        ));
    };
    if let Some((second, (other, _))) = kinds.find(|(_, (other, _))| *other != command) {
        bail!(UsageError(format!(
            "{first} is from `{command}` but {second} is from `{other}`; merge them separately"
        )));
    }
    merge(&paths, out, format)
}

fn find_shards(path: &Path) -> Result<Vec<PathBuf>, UsageError> {
    if detect(path).is_some() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = std::fs::read_dir(path)
        .map_err(|error| UsageError(format!("cannot read {}: {error}", path.display())))?;
    let mut shards = Vec::from_iter(entries.flatten().map(|entry| entry.path()));
    // `latest` is a link to another entry, or a copy of it if a transfer followed links.
    shards.retain(|path| !path.ends_with("latest") && detect(path).is_some());
    shards.sort();
    if shards.is_empty() {
        say!("merge: no shards in {}", path.display());
    }
    Ok(shards)
}
