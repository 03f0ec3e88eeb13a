//! Finds or builds an executable that a system description names.

use std::cmp::Reverse;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::Context;

use crate::{GoModule, cache};

/// Specifies how to locate a required executable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProgramSource {
    /// The executable's file name.
    pub file: String,
    /// The Debian package that provides it.
    pub package: String,
    /// Directories to search before `PATH`. One component of each may be `*`.
    pub places: Vec<String>,
    /// The argument that prints the version.
    pub version: Option<String>,
    /// The module to build the executable from, instead of searching for it.
    pub go: Option<GoModule>,
}

impl ProgramSource {
    pub(crate) fn find(&self) -> anyhow::Result<PathBuf> {
        if let Some(module) = &self.go {
            return module.install(&self.file);
        }
        let path = std::env::var_os("PATH").unwrap_or_default();
        let places = self
            .places
            .iter()
            .flat_map(|pattern| expand_wildcard(pattern));
        let mut all = places.chain(std::env::split_paths(&path));
        let found = all.find_map(|dir| {
            let file = std::path::absolute(dir.join(&self.file)).ok()?;
            is_executable(&file).then_some(file)
        });
        found.with_context(|| {
            let (file, package) = (&self.file, &self.package);
            format!("{file}: not found; install the package {package} (Debian) or its equivalent")
        })
    }
}

/// Returns whether `program` can be started. It is a path, or else a name to search for on `PATH`.
pub fn can_start(program: &str) -> bool {
    locate(program).is_some()
}

/// Returns what `ask` finds out about `program`. It is called again only if that names another file, or the
/// file has changed.
pub(crate) fn ask_once(
    program: &str,
    question: &str,
    ask: impl FnOnce() -> anyhow::Result<String>,
) -> anyhow::Result<String> {
    let identity = locate(program).and_then(|file| {
        let metadata = file.metadata().ok()?;
        Some((file, metadata.ino(), metadata.modified().ok()?))
    });
    match identity {
        Some(identity) => cache::remember((identity, question), ask),
        None => ask(),
    }
}

fn locate(program: &str) -> Option<PathBuf> {
    if program.contains('/') {
        return Some(PathBuf::from(program)).filter(|file| is_executable(file));
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut files = std::env::split_paths(&path).map(|dir| dir.join(program));
    files.find(|file| is_executable(file))
}

fn is_executable(file: &Path) -> bool {
    let metadata = file.metadata();
    metadata.is_ok_and(|metadata| metadata.is_file() && metadata.permissions().mode() & 0o111 != 0)
}

/// Expands a `*` in `pattern` to the matching directories, highest version first.
fn expand_wildcard(pattern: &str) -> Vec<PathBuf> {
    let Some((before, after)) = pattern.split_once('*') else {
        return vec![PathBuf::from(pattern)];
    };
    let entries = std::fs::read_dir(before).into_iter().flatten().flatten();
    let mut names: Vec<String> = entries
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect();
    let version = |name: &String| -> Vec<u32> {
        let parts = name.split('.').map(|part| part.parse().unwrap_or(0));
        parts.collect()
    };
    names.sort_by_key(|name| Reverse(version(name)));
    names
        .iter()
        .map(|name| PathBuf::from(format!("{before}{name}{after}")))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_program_error_names_its_package() {
        let source = ProgramSource {
            file: "no-such-program".to_owned(),
            package: "such-a-package".to_owned(),
            places: vec!["/nowhere/*/bin".to_owned()],
            version: None,
            go: None,
        };
        let error = source.find().expect_err("absent").to_string();
        assert!(error.contains("no-such-program: not found"), "{error}");
        assert!(error.contains("such-a-package"), "{error}");
    }

    #[test]
    fn wildcard_prefers_the_highest_version() {
        let dir = tempfile::tempdir().expect("create a directory");
        for version in ["9.6", "15", "10", "notes"] {
            std::fs::create_dir_all(dir.path().join(version).join("bin"))
                .expect("create a directory");
        }
        let pattern = format!("{}/*/bin", dir.path().display());
        let newest = dir.path().join("15/bin");
        assert_eq!(expand_wildcard(&pattern).first(), Some(&newest));
    }
}
