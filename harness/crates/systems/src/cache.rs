//! The cache of downloaded and compiled dependencies.
//!
//! An entry is renamed into place when complete, so concurrent or killed runs cannot corrupt it.

use std::fs;
use std::hash::{BuildHasher, DefaultHasher, Hash, Hasher, RandomState};
use std::path::{Path, PathBuf};

use anyhow::Context;

/// The directory of [`remember`].
const ANSWERS: &str = "answers";
/// The most files in the `ANSWERS` directory. Without a limit, a soak would keep adding new ones.
const ANSWERS_MAX: u64 = 4096;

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
    format!("{prefix}-{:016x}", hash(inputs))
}

fn hash(inputs: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    inputs.hash(&mut hasher);
    hasher.finish()
}

/// Returns the last successful result of `ask` for this question, or else calls it.
///
/// This is for short texts that take a process to find out. `question` must have all that they depend on.
pub(crate) fn remember(
    question: impl Hash,
    ask: impl FnOnce() -> anyhow::Result<String>,
) -> anyhow::Result<String> {
    match cache_dir() {
        Ok(cache) => remember_in(&cache.join(ANSWERS), hash(question), ask),
        Err(_) => ask(),
    }
}

fn remember_in(
    dir: &Path,
    key: u64,
    ask: impl FnOnce() -> anyhow::Result<String>,
) -> anyhow::Result<String> {
    // A newer answer replaces the one in its file.
    let file = dir.join((key % ANSWERS_MAX).to_string());
    let heading = format!("{key:016x}\n");
    let stored = fs::read_to_string(&file).unwrap_or_default();
    if let Some(answer) = stored.strip_prefix(&heading) {
        return Ok(answer.to_owned());
    }
    let answer = ask()?;
    let temporary = dir.join(format!(".{:x}", RandomState::new().hash_one(key)));
    let written = fs::create_dir_all(dir)
        .and_then(|()| fs::write(&temporary, heading + &answer))
        .and_then(|()| fs::rename(&temporary, &file));
    // Without a writable cache, the next run asks again.
    if written.is_err() {
        let _ = fs::remove_file(&temporary);
    }
    Ok(answer)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remembers_only_a_success_and_only_for_its_question() {
        let dir = tempfile::tempdir().unwrap();
        let ask = |key, answer: Option<&str>| {
            let ask = || answer.map(str::to_owned).context("no answer");
            remember_in(dir.path(), key, ask).ok()
        };
        assert_eq!(ask(1, None), None);
        assert_eq!(ask(1, Some("first")).unwrap(), "first");
        assert_eq!(ask(1, Some("second")).unwrap(), "first");
        assert_eq!(ask(1 + ANSWERS_MAX, Some("other")).unwrap(), "other");
        assert_eq!(dir.path().read_dir().unwrap().count(), 1);
    }
}
