//! The cache of downloaded and compiled dependencies.
//!
//! An entry is renamed into place when complete, so concurrent or killed runs cannot corrupt it.

use std::fs;
use std::hash::{BuildHasher, DefaultHasher, Hash, Hasher, RandomState};
use std::path::{Path, PathBuf};

use anyhow::Context;

/// Returns `$PLIMSOLL_CACHE`, or `plimsoll` in the user's cache directory.
///
/// # Errors
/// If none of `PLIMSOLL_CACHE`, `XDG_CACHE_HOME` and `HOME` is set, or a relative path cannot be
/// resolved.
pub(crate) fn cache_dir() -> anyhow::Result<PathBuf> {
    let env_path = |name: &str| {
        std::env::var_os(name)
            .filter(|value| !value.is_empty())
            .map(PathBuf::from)
    };
    if let Some(dir) = env_path("PLIMSOLL_CACHE") {
        return Ok(std::path::absolute(dir)?);
    }
    let base =
        env_path("XDG_CACHE_HOME").or_else(|| env_path("HOME").map(|home| home.join(".cache")));
    let base = base
        .context("cannot locate a cache directory because HOME is not set; set PLIMSOLL_CACHE")?;
    Ok(std::path::absolute(base)?.join("plimsoll"))
}

/// Returns an entry name that changes with `inputs`.
pub fn name(prefix: &str, inputs: impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    inputs.hash(&mut hasher);
    format!("{prefix}-{:016x}", hasher.finish())
}

/// Returns the directory of an entry. If it is missing, `build` fills an empty directory first.
pub fn entry(
    name: &str,
    build: impl FnOnce(&Path) -> anyhow::Result<()>,
) -> anyhow::Result<PathBuf> {
    let cache = cache_dir()?;
    let dir = cache.join(name);
    if dir.is_dir() {
        tracing::debug!("using cached {}", dir.display());
        return Ok(dir);
    }
    // A process ID would not be unique across threads and PID namespaces.
    let temporary = cache.join(format!(".{name}-{:x}", RandomState::new().hash_one(name)));
    fs::create_dir_all(&temporary)
        .with_context(|| format!("creating the cache directory {}", cache.display()))?;
    let built = build(&temporary).and_then(|()| match fs::rename(&temporary, &dir) {
        // A concurrent run has created an equivalent entry.
        Err(_) if dir.is_dir() => Ok(()),
        renamed => renamed.with_context(|| format!("creating {}", dir.display())),
    });
    let _ = fs::remove_dir_all(&temporary);
    built.map(|()| dir)
}
