//! Merges the shards of a campaign into the result that a single machine would have produced.

use std::path::{Path, PathBuf};

use anyhow::bail;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::{UsageError, unreadable, usage_error};
use plimsoll_spec::options::Format;

use plimsoll_compare::CompareManifest;
use plimsoll_driver::Manifest;
use plimsoll_soak::SoakManifest;

/// Merges the shards at or directly inside `dirs`, and writes the result under `out`.
///
/// # Errors
/// If there are no shards, they belong to different campaigns, or I/O fails.
pub fn run(dirs: &[PathBuf], out: &Path, format: Format) -> anyhow::Result<Exit> {
    let mut paths = Vec::new();
    for dir in dirs {
        paths.extend(find_shards(dir)?);
    }
    let Some(first) = paths.first() else {
        bail!(usage_error(
            "no shards found; pass the --out directories of `soak` or `compare`"
        ));
    };
    if let Some(other) = paths
        .iter()
        .find(|path| command_of(path) != command_of(first))
    {
        bail!(UsageError(format!(
            "{} is from `{}` but {} is from `{}`; merge them separately",
            first.display(),
            command_of(first),
            other.display(),
            command_of(other)
        )));
    }
    if SoakManifest::exists(first) {
        plimsoll_soak::merge(&paths, out, format)
    } else {
        plimsoll_compare::merge(&paths, out, format)
    }
}

fn is_shard(path: &Path) -> bool {
    SoakManifest::exists(path) || CompareManifest::exists(path)
}

fn command_of(shard: &Path) -> &'static str {
    if SoakManifest::exists(shard) {
        SoakManifest::COMMAND
    } else {
        CompareManifest::COMMAND
    }
}

fn find_shards(path: &Path) -> Result<Vec<PathBuf>, UsageError> {
    if is_shard(path) {
        return Ok(vec![path.to_owned()]);
    }
    let entries = std::fs::read_dir(path).map_err(|error| unreadable("", path, &error))?;
    let mut shards = Vec::from_iter(entries.flatten().map(|entry| entry.path()));
    // `latest` is a link to another entry, or a copy of it if a transfer followed links.
    shards.retain(|path| !path.ends_with("latest") && is_shard(path));
    shards.sort();
    if shards.is_empty() {
        say!("merge: no shards in {}", path.display());
    }
    Ok(shards)
}
