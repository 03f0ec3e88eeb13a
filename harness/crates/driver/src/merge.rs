//! Loads the shards of a campaign, checks that they belong together, and finds the missing ones.

use std::collections::BTreeSet;
use std::fs::canonicalize;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, ensure};
use plimsoll_engine::usage::UsageError;

use super::directory::read_log;
use super::manifest::{Header, Identity, Resumable};
use super::shard::Shard;

/// The maximum number of shards listed in a message.
const LISTED_MAX: usize = 10;

/// One shard on disk.
#[derive(Debug)]
pub struct StoredShard<M> {
    pub path: PathBuf,
    pub manifest: M,
    header: Header,
    identity: Identity,
}

/// The available shards of one campaign.
#[derive(Debug)]
pub struct Shards<M> {
    /// The shards in order. Never empty.
    pub parts: Vec<StoredShard<M>>,
    /// The first shard's manifest, with a header that describes the whole campaign.
    pub merged: M,
}

impl<M: Resumable> StoredShard<M> {
    fn new(path: &Path, manifest: M) -> anyhow::Result<Self> {
        let mut header = manifest.header().clone();
        header.finished &= !M::is_running(path);
        header.check_version(path)?;
        let mut identity = vec![("number of shards", header.shard.count.to_string())];
        identity.extend(manifest.identity());
        Ok(Self {
            path: path.to_owned(),
            manifest,
            header,
            identity,
        })
    }

    /// Describes the first parameter that differs from that of `first`.
    fn mismatch(&self, first: &Self) -> Option<String> {
        let mut pairs = first.identity.iter().zip(&self.identity);
        let ((name, expected), (_, actual)) = pairs.find(|(a, b)| a != b)?;
        let values = if expected.contains('\n') || actual.contains('\n') {
            String::new()
        } else {
            format!(" ({actual}, not {expected})")
        };
        Some(format!(
            "{} cannot be merged with {}: it has a different {name}{values}",
            self.path.display(),
            first.path.display()
        ))
    }

    fn duplicate(&self, other: &Self) -> Option<String> {
        let shard = self.header.shard;
        if shard != other.header.shard {
            return None;
        }
        Some(format!(
            "shard {shard} is in both {} and {}; omit one",
            self.path.display(),
            other.path.display()
        ))
    }
}

impl<M: Resumable> Shards<M> {
    /// Loads the shards at `paths`. Duplicate or mismatched shards are a usage error.
    ///
    /// # Errors
    /// If a manifest cannot be read, or the shards do not belong together.
    pub fn load(paths: &[PathBuf]) -> anyhow::Result<Self> {
        let parts = paths
            .iter()
            .map(|path| StoredShard::new(path, M::read(path)?));
        Self::combine(parts.collect::<anyhow::Result<_>>()?)
    }

    fn combine(mut parts: Vec<StoredShard<M>>) -> anyhow::Result<Self> {
        // Ignore the output of an earlier merge into the same directory.
        if parts.iter().any(|part| !part.header.shard.is_whole()) {
            parts.retain(|part| !part.header.merged);
        }
        parts.sort_by_key(|part| part.header.shard);
        let first = parts.first().context("there are no shards to merge")?;
        let neighbors = parts.iter().zip(&parts[1..]);
        let duplicates = neighbors.filter_map(|(part, next)| part.duplicate(next));
        let mismatches = parts.iter().filter_map(|part| part.mismatch(first));
        let errors = Vec::from_iter(duplicates.chain(mismatches));
        ensure!(errors.is_empty(), UsageError(errors.join("; ")));
        let mut merged = first.manifest.clone();
        merge_headers(
            merged.header_mut(),
            &Vec::from_iter(parts.iter().map(|part| &part.header)),
        );
        Ok(Self { parts, merged })
    }

    /// Returns the records of all shards. Run directories stay where they are, and their paths are
    /// made relative to `merged_dir`.
    ///
    /// # Errors
    /// If a run log cannot be read.
    pub fn records(&self, merged_dir: &Path) -> anyhow::Result<Vec<M::Record>> {
        let merged_dir = canonicalize(merged_dir)?;
        let mut records = Vec::new();
        for part in &self.parts {
            let shard_dir = canonicalize(&part.path)?;
            for mut record in read_log::<M>(&part.path)? {
                if let Some(run) = M::run_dir(&mut record) {
                    *run = relative_path(&merged_dir, &shard_dir.join(&*run))
                        .display()
                        .to_string();
                }
                records.push(record);
            }
        }
        Ok(records)
    }
}

/// Turns `merged`, a copy of one of `headers`, into the header of the whole campaign.
fn merge_headers(merged: &mut Header, headers: &[&Header]) {
    let count = merged.shard.count;
    let present = BTreeSet::from_iter(headers.iter().map(|header| header.shard));
    let missing = (1..=count)
        .map(|number| Shard { number, count })
        .filter(|shard| !present.contains(shard));
    let unfinished = headers
        .iter()
        .filter(|header| !header.finished)
        .map(|header| header.shard);
    merged.incomplete_shards = Vec::from_iter(describe(missing, "missing"));
    merged
        .incomplete_shards
        .extend(describe(unfinished, "not finished"));
    merged.finished = merged.incomplete_shards.is_empty();
    merged.shard = Shard::WHOLE;
    merged.merged = true;
    let start_times = headers.iter().map(|header| header.started_utc.clone());
    merged.started_utc = start_times.min().unwrap_or_default();
}

/// Returns a sentence such as "Shards 2/4, 3/4 are missing", or `None` if there are no shards.
fn describe(shards: impl Iterator<Item = Shard>, state: &str) -> Option<String> {
    let names = Vec::from_iter(shards.map(|shard| shard.to_string()));
    let listed = names[..names.len().min(LISTED_MAX)].join(", ");
    match names.len() {
        0 => None,
        1 => Some(format!("Shard {listed} is {state}")),
        2..=LISTED_MAX => Some(format!("Shards {listed} are {state}")),
        count => Some(format!(
            "Shards {listed} and {} more are {state}",
            count - LISTED_MAX
        )),
    }
}

/// Returns `path` relative to `base`. Both must be canonical.
fn relative_path(base: &Path, path: &Path) -> PathBuf {
    let pairs = base.components().zip(path.components());
    let shared = pairs.take_while(|(a, b)| a == b).count();
    let up = base.components().skip(shared);
    up.map(|_| Component::ParentDir)
        .chain(path.components().skip(shared))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(path: &str, shard: &str, seed: &str) -> StoredShard<Header> {
        let header = Header {
            finished: true,
            ..Header::new(shard.parse().expect(shard))
        };
        let mut part = StoredShard::new(Path::new(path), header).expect(path);
        part.identity.push(("seed", seed.to_owned()));
        part
    }

    #[test]
    fn sorts_shards_and_reports_incomplete_ones() {
        let mut parts = vec![
            part("c", "4/5", "7"),
            part("merged", "1/1", "7"),
            part("b", "2/5", "7"),
            part("a", "1/5", "7"),
        ];
        parts[0].header.finished = false;
        parts[1].header.merged = true;
        let shards = Shards::combine(parts).expect("matching shards");
        assert!(
            shards
                .parts
                .iter()
                .map(|part| &part.path)
                .eq(["a", "b", "c"].map(Path::new))
        );
        assert!(!shards.merged.finished);
        assert_eq!(
            shards.merged.incomplete_shards,
            ["Shards 3/5, 5/5 are missing", "Shard 4/5 is not finished"]
        );
    }

    #[test]
    fn rejects_mismatched_and_duplicate_shards() {
        for (shard, seed, suffix) in [
            ("2/2", "8", "with a: it has a different seed (8, not 7)"),
            ("1/1", "7", "number of shards (2, not 1)"),
            ("2/3", "7", "number of shards (3, not 2)"),
            ("1/2", "7", "shard 1/2 is in both a and b; omit one"),
            ("2/2", "x\ny", "a different seed"),
        ] {
            let error = Shards::combine(vec![part("a", "1/2", "7"), part("b", shard, seed)])
                .expect_err(suffix);
            assert!(
                error.is::<UsageError>() && error.to_string().ends_with(suffix),
                "{error}"
            );
        }
    }

    #[test]
    fn computes_relative_paths() {
        for (base, path, expected) in [
            ("/a/merged/x", "/a/one/7", "../../one/7"),
            ("/a", "/a/b", "b"),
        ] {
            assert_eq!(
                relative_path(base.as_ref(), path.as_ref()),
                Path::new(expected)
            );
        }
    }
}
