//! Expands the file and directory arguments into a list of histories.

use std::io;
use std::path::{Path, PathBuf};

use plimsoll_engine::usage::UsageError;

use super::error;
use super::load::{NO_HISTORY, looks_like_history, run_history};

/// Maximum search depth. Jepsen's store needs two levels: `TEST/RUN`.
const DEPTH: usize = 4;

/// Returns the histories in `paths`. The contents of a directory are sorted by name.
pub(super) fn expand(paths: &[PathBuf]) -> Result<Vec<PathBuf>, UsageError> {
    let mut histories = Vec::new();
    if paths.iter().filter(|path| path.as_os_str() == "-").count() > 1 {
        let reason = "standard input (-) can be read only once";
        return Err(UsageError(reason.to_owned()));
    }
    for path in paths {
        if !path.is_dir() || run_history(path).is_some() {
            histories.push(path.clone());
            continue;
        }
        let before = histories.len();
        let unreadable = error::unreadable(path);
        let entries = sorted_entries(path).map_err(unreadable)?;
        collect_histories(entries, DEPTH, &mut histories);
        if histories.len() == before {
            return Err(unreadable(io::Error::other(NO_HISTORY)));
        }
    }
    Ok(histories)
}

fn sorted_entries(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = std::fs::read_dir(dir)?.map(|entry| Ok(entry?.path()));
    let mut paths = entries.collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

fn collect_histories(entries: Vec<PathBuf>, depth: usize, histories: &mut Vec<PathBuf>) {
    for path in entries {
        // Symbolic links such as `latest` would produce duplicates.
        let is_dir = path.is_dir() && !path.is_symlink();
        if looks_like_history(&path) || (is_dir && run_history(&path).is_some()) {
            histories.push(path);
        } else if is_dir && depth > 1 {
            match sorted_entries(&path) {
                Ok(entries) => collect_histories(entries, depth - 1, histories),
                // The directory may contain histories, so it must be reported as unreadable.
                Err(_) => histories.push(path),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_expand_to_their_histories() {
        let root = tempfile::tempdir().expect("a directory");
        let at = |name: &str| root.path().join(name);
        let op = "{:process 0, :type :invoke, :f :read}";
        for (name, text) in [
            ("store/etcd/1/history.edn", op),
            ("store/etcd/1/history.txt", ""),
            ("store/etcd/1/jepsen.log", ""),
            ("store/etcd/1/n1/db.log", "up"),
            ("store/etcd/2/history.txt", ""),
            ("store/etcd/3/test.edn", op),
            ("store/README.md", "# Histories"),
            ("many/a.jsonl.gz", ""),
            ("many/history.edn", op),
            ("many/b.txt", op),
            ("many/notes.txt", "Do not forget the milk."),
        ] {
            std::fs::create_dir_all(at(name).parent().expect("a directory"))
                .expect("a new directory");
            std::fs::write(at(name), text).expect("a writable file");
        }
        std::os::unix::fs::symlink("1", at("store/etcd/latest")).expect("a link");
        std::fs::create_dir(at("none")).expect("a new directory");
        let all = expand(&[at("store")]).expect("histories");
        assert_eq!(all, [at("store/etcd/1"), at("store/etcd/2")]);
        let latest = at("store/etcd/latest");
        let one = expand(std::slice::from_ref(&latest)).expect("one");
        assert_eq!(one, [latest]);
        let many = expand(&[at("many")]).expect("histories");
        assert_eq!(
            many,
            [
                at("many/a.jsonl.gz"),
                at("many/b.txt"),
                at("many/history.edn")
            ]
        );
        let error = expand(&[at("none")]).expect_err("an empty directory");
        assert!(error.to_string().contains("history.edn"), "{error}");
    }
}
