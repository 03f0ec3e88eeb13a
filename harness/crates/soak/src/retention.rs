//! Keeps the directories of failing runs within a disk limit.
//!
//! A run writes to `running/` and moves to `kept/` if it fails. When the soak's directory grows too
//! large, the oldest kept runs are *thinned*: their least useful files are deleted.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::{fs, io};

use plimsoll_engine::run_dir::MANIFEST;
use plimsoll_spec::options::CONFIG_FILE;

use plimsoll_driver::entries;

pub(crate) const RUNNING: &str = "running";
/// Has the generated scenarios of the runs in progress and of those that were kept.
pub(crate) const SCENARIOS: &str = "scenarios";
const KEPT: &str = "kept";
/// The unit of `st_blocks`.
const BLOCK_BYTES: u64 = 512;
/// The marker file in a thinned run directory.
const THINNED: &str = "THINNED";

/// The thinning steps, each with a description and the files that it preserves.
const STEPS: [(&str, &[&str]); 3] = [
    (
        "thinned to its verdict and history to stay within --max-disk",
        &[
            "test.json",
            CONFIG_FILE,
            "verdict.json",
            "history.jsonl",
            "history.jsonl.zst",
            MANIFEST,
        ],
    ),
    (
        "thinned to its verdict to stay within --max-disk",
        &["test.json", CONFIG_FILE, "verdict.json", MANIFEST],
    ),
    (
        "thinned to its settings to stay within --max-disk",
        &["test.json", CONFIG_FILE, MANIFEST],
    ),
];

/// Removes unfinished runs and creates the subdirectories.
pub(crate) fn reset(soak_dir: &Path) -> io::Result<()> {
    remove(&soak_dir.join(RUNNING));
    fs::create_dir_all(soak_dir.join(RUNNING))?;
    fs::create_dir_all(soak_dir.join(KEPT))
}

/// Moves the run directory in `scratch`, and the log of a child that crashed or hung, to `kept/`.
/// Returns the relative path, if there was anything to move.
pub(crate) fn keep(soak_dir: &Path, scratch: &Path, label: &str) -> io::Result<Option<String>> {
    let destination = format!("{KEPT}/{label}");
    let kept = soak_dir.join(&destination);
    remove(&kept);
    if let Some(run) = entries(scratch).find(|path| path.is_dir() && !path.is_symlink()) {
        fs::rename(run, &kept)?;
    }
    for log in
        entries(scratch).filter(|path| path.extension().is_some_and(|extension| extension == "log"))
    {
        fs::create_dir_all(&kept)?;
        fs::rename(&log, kept.join(log.file_name().unwrap_or_default()))?;
    }
    Ok(kept.exists().then_some(destination))
}

/// Returns the size of the soak's directory in bytes, excluding runs in progress.
pub(crate) fn disk_usage(soak_dir: &Path) -> u64 {
    entries(soak_dir)
        .filter(|path| !path.ends_with(RUNNING))
        .map(|path| size(&path))
        .sum()
}

/// Thins kept runs, oldest first, until the directory fits in `max_bytes`. The newest run is never
/// thinned. Returns a message for each change.
pub(crate) fn thin(soak_dir: &Path, max_bytes: u64) -> io::Result<Vec<String>> {
    let mut total = disk_usage(soak_dir);
    let mut messages = Vec::new();
    let mut runs = Vec::from_iter(entries(&soak_dir.join(KEPT)));
    runs.sort();
    runs.pop();
    for (description, preserved) in STEPS {
        for run in &runs {
            if total <= max_bytes {
                return Ok(messages);
            }
            let mut excess = Vec::from_iter(entries(run));
            excess.retain(|path| {
                !path.ends_with(THINNED) && !preserved.iter().any(|name| path.ends_with(name))
            });
            if excess.is_empty() {
                continue;
            }
            let before = size(run);
            for path in &excess {
                remove(path);
            }
            fs::write(run.join(THINNED), format!("This run was {description}.\n"))?;
            total = total.saturating_sub(before.saturating_sub(size(run)));
            let name = run.file_name().unwrap_or_default().to_string_lossy();
            messages.push(format!("{name} was {description}"));
        }
    }
    Ok(messages)
}

/// Returns the number of kept runs, and how many of them are thinned.
pub(crate) fn kept_and_thinned(soak_dir: &Path) -> (usize, usize) {
    let runs = Vec::from_iter(entries(&soak_dir.join(KEPT)));
    let thinned = runs.iter().filter(|run| run.join(THINNED).exists()).count();
    (runs.len(), thinned)
}

/// Removes a file or directory on a best-effort basis. Retries for a second, because the processes
/// of a killed run may still be writing to it.
pub(crate) fn remove(path: &Path) {
    for _ in 0..20 {
        let result = match fs::symlink_metadata(path) {
            Err(_) => return,
            Ok(meta) if meta.is_dir() => fs::remove_dir_all(path),
            Ok(_) => fs::remove_file(path),
        };
        if result.is_ok() {
            return;
        }
        std::thread::sleep(std::time::Duration::from_millis(50));
    }
}

fn size(path: &Path) -> u64 {
    match fs::symlink_metadata(path) {
        Ok(metadata) if metadata.is_dir() => entries(path).map(|entry| size(&entry)).sum(),
        // Kafka's index files are sparse, with a length of 10 MB each.
        metadata => metadata.map_or(0, |file| file.len().min(file.blocks() * BLOCK_BYTES)),
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    fn keep_run(dir: &Path, name: &str) -> io::Result<PathBuf> {
        let scratch = dir.join(RUNNING).join(name);
        let run = scratch.join("20260101T000000Z-log-7");
        fs::create_dir_all(run.join("nodes/n1"))?;
        for (file, size) in [
            ("test.json", 100),
            ("verdict.json", 1_000),
            ("history.jsonl.zst", 10_000),
            ("nodes/n1/broker.log", 100_000),
        ] {
            fs::write(run.join(file), vec![b'x'; size])?;
        }
        Ok(dir.join(keep(dir, &scratch, name)?.expect("a run directory")))
    }

    #[test]
    fn thins_the_oldest_runs_first_and_spares_the_newest() -> io::Result<()> {
        let out = tempfile::tempdir()?;
        let dir = out.path();
        reset(dir)?;
        let first = keep_run(dir, "1")?;
        keep_run(dir, "2")?;
        let last = keep_run(dir, "3")?;
        assert_eq!(thin(dir, 240_000)?, [format!("1 was {}", STEPS[0].0)]);
        assert!(first.join("history.jsonl.zst").exists() && !first.join("nodes").exists());
        thin(dir, 112_000)?;
        assert!(!first.join("history.jsonl.zst").exists() && first.join("test.json").exists());
        assert!(last.join("nodes/n1/broker.log").exists());
        assert_eq!(kept_and_thinned(dir), (3, 2));
        assert!(disk_usage(dir) <= 112_000 && thin(dir, 112_000)?.is_empty());
        Ok(())
    }

    #[test]
    fn holes_in_sparse_files_take_no_space() -> io::Result<()> {
        let out = tempfile::tempdir()?;
        fs::File::create(out.path().join("0.index"))?.set_len(10 << 20)?;
        assert!(size(out.path()) < 1 << 20);
        Ok(())
    }

    #[test]
    fn reset_removes_unfinished_runs() -> io::Result<()> {
        let out = tempfile::tempdir()?;
        let run = out.path().join("running/run-9");
        fs::create_dir_all(run.join("nodes"))?;
        reset(out.path())?;
        assert!(!run.exists());
        Ok(())
    }
}
