//! Checks that the golden histories and their verdict files come in pairs.

use std::path::{Path, PathBuf};

fn dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden")
}

/// Returns the paths of all histories: logs first, then the directories of the other models.
fn histories() -> Vec<PathBuf> {
    let entries = |parent: &Path| -> Vec<PathBuf> {
        let entries = std::fs::read_dir(parent).unwrap();
        let mut paths: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
        paths.sort();
        paths
    };
    let (dirs, mut files): (Vec<PathBuf>, Vec<PathBuf>) =
        entries(&dir()).into_iter().partition(|path| path.is_dir());
    files.extend(dirs.iter().flat_map(|dir| entries(dir)));
    files.retain(|path| path.extension().is_some_and(|end| end == "jsonl"));
    files
}

#[test]
fn every_history_has_a_verdict_and_every_verdict_a_history() {
    let verdicts = |parent: &Path| -> usize {
        let entries = std::fs::read_dir(parent).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name());
        names
            .filter(|name| name.to_string_lossy().ends_with(".verdict.json"))
            .count()
    };
    let all = histories();
    assert!(all.len() >= 250, "only {} histories", all.len());
    let dirs: std::collections::BTreeSet<&Path> =
        all.iter().map(|path| path.parent().unwrap()).collect();
    let counted: usize = dirs.into_iter().map(verdicts).sum();
    assert_eq!(all.len(), counted);
    for path in all {
        assert!(
            path.with_extension("verdict.json").is_file(),
            "{}",
            path.display()
        );
    }
}
