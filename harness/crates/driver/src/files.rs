//! Reads the files and directories of stored results.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use serde::de::DeserializeOwned;

/// Lists the paths in `dir`. A directory that cannot be read counts as empty.
pub fn entries(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
}

/// Reads a small regular file.
///
/// # Errors
/// If the file is missing, unreadable or not a regular file.
pub fn read_text(file: &Path) -> anyhow::Result<String> {
    plimsoll_broker::small_file::read(file).with_context(|| format!("reading {}", file.display()))
}

/// Parses `file`, or returns `None` if it does not exist.
///
/// # Errors
/// If the file is unreadable or malformed.
pub fn read_json<T: DeserializeOwned>(file: &Path) -> anyhow::Result<Option<T>> {
    if !file.exists() {
        return Ok(None);
    }
    // Opening a FIFO would block.
    ensure!(file.is_file(), "{} is not a regular file", file.display());
    Ok(Some(serde_json::from_slice(&fs::read(file)?)?))
}

/// Checks that `out` is writable without creating it, so that a long search cannot lose its result.
///
/// # Errors
/// If it is not.
pub fn check_writable(out: &Path) -> anyhow::Result<()> {
    let nearest = out.ancestors().find(|dir| dir.exists());
    let probe = nearest
        .unwrap_or(Path::new("."))
        .join(format!(".plimsoll-{}", std::process::id()));
    fs::write(&probe, "").with_context(|| format!("--out {} is not writable", out.display()))?;
    // Shards in containers can share a volume and a process ID, so another shard may have removed
    // the file already.
    let _ = fs::remove_file(&probe);
    Ok(())
}
