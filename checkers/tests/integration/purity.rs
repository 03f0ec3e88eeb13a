//! Scans the sources of all checkers for I/O and nondeterminism.

use std::path::{Path, PathBuf};

/// Identifiers that could make a verdict depend on something other than the history.
const FORBIDDEN: [&str; 15] = [
    "HashMap",
    "HashSet",
    "std::fs",
    "std::io",
    "std::net",
    "std::thread",
    "std::time",
    "std::env",
    "std::process",
    "std::sync",
    "Instant",
    "SystemTime",
    "tokio",
    "rand::",
    "println!",
];

fn sources(dir: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(dir).expect("a source directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            sources(&path, found);
        } else if path.extension().is_some_and(|end| end == "rs") {
            found.push(path);
        }
    }
}

/// Returns the sources of this crate and of the crates in its directory.
fn all_sources() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut paths = Vec::new();
    sources(&root.join("src"), &mut paths);
    for entry in std::fs::read_dir(root).unwrap() {
        let dir = entry.unwrap().path();
        if dir.join("Cargo.toml").exists() {
            sources(&dir.join("src"), &mut paths);
        }
    }
    paths
}

#[test]
fn sources_use_no_io_clocks_threads_hash_maps_or_randomness() {
    let paths = all_sources();
    assert!(paths.len() > 300);
    let mut violations = Vec::new();
    for path in paths {
        let text = std::fs::read_to_string(&path).unwrap();
        for word in FORBIDDEN.iter().filter(|word| text.contains(**word)) {
            violations.push(format!("{}: {word}", path.display()));
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn every_source_file_has_module_docs() {
    let paths = all_sources();
    for path in paths {
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.starts_with("//! "), "{}", path.display());
    }
}
