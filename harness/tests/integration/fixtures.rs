//! Paths of test data and scripts.

use std::path::{Path, PathBuf};

/// Resolves a path relative to `harness/tests`.
pub fn fixture_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests")
        .join(name)
}

/// Resolves a path relative to the root of the repository.
pub fn repository_path(path: impl AsRef<Path>) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// Returns the path of one of the checkers' golden histories.
pub fn golden(name: &str) -> PathBuf {
    fixture_path(&format!("../../checkers/tests/golden/{name}.jsonl"))
}
