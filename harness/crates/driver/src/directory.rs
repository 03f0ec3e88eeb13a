//! The directory of a resumable campaign: a manifest, a lock file and a run log.
//!
//! The log has one JSON line per completed run, synced before the next is written. A crash can
//! leave at most a partial last line, which is removed on resume so that its run is repeated.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use plimsoll_console::secret;
use plimsoll_engine::run_dir::{point_latest, replace};
use plimsoll_engine::usage::UsageError;
use plimsoll_report::index;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::shell_quote;

use serde::de::DeserializeOwned;

use super::files::entries;
use super::manifest::Resumable;

/// The file name of the run log.
pub const LOG_FILE: &str = "runs.jsonl";

/// A campaign directory, locked until this value is dropped or the process exits.
#[derive(Debug)]
pub struct CampaignDir<M> {
    /// The parameters of the campaign.
    pub manifest: M,
    path: PathBuf,
    log: File,
    _lock: File,
}

impl<M: Resumable> CampaignDir<M> {
    /// Starts a campaign in `path`, which is in a results directory and must not contain one already.
    ///
    /// # Errors
    /// If the directory is in use, already has a campaign or is not writable.
    pub fn create(path: &Path, manifest: M) -> anyhow::Result<Self> {
        ensure!(
            !M::exists(path),
            "{0} already contains results; use --resume {0} or a different --out",
            path.display()
        );
        fs::create_dir_all(path).with_context(|| format!("creating {}", path.display()))?;
        if let Some(out) = path.parent() {
            point_latest(path);
            index::create_if_missing(out);
        }
        Self::open(path, manifest)
    }

    /// Reopens a campaign as unfinished, with `update` applied to its manifest. The runs that were in
    /// progress are removed.
    ///
    /// # Errors
    /// If there is no campaign, another process runs it, or another version started it.
    pub fn resume(path: &Path, update: impl FnOnce(&mut M)) -> anyhow::Result<Self> {
        ensure!(
            M::exists(path),
            UsageError(format!(
                "--resume: {} does not exist; pass a directory created by `plimsoll {}`",
                M::file(path).display(),
                M::COMMAND
            ))
        );
        // Resolve `latest` now, because another run may change it.
        let is_link = path.components().as_path().is_symlink();
        let target = if is_link {
            path.canonicalize().ok()
        } else {
            None
        };
        let path = target.as_deref().unwrap_or(path);
        let mut manifest = M::read(path)?;
        manifest.header().check_version(path)?;
        for (name, value) in manifest.identity() {
            secret::refuse_hidden(&format!("--resume: the stored {name}"), &value)
                .map_err(UsageError)?;
        }
        manifest.header_mut().finished = false;
        // A resumed merge executes the runs of its missing shards.
        manifest.header_mut().incomplete_shards.clear();
        update(&mut manifest);
        let dir = Self::open(path, manifest)?;
        dir.remove_unfinished_runs();
        Ok(dir)
    }

    fn open(path: &Path, manifest: M) -> anyhow::Result<Self> {
        let lock = open_append(&M::lock_file(path))?;
        ensure!(
            lock.try_lock().is_ok(),
            "{} is in use by another `plimsoll {}`",
            path.display(),
            M::COMMAND
        );
        let log_path = path.join(LOG_FILE);
        let log = open_append(&log_path)?;
        log.set_len(read_complete_lines(&log_path)?.len() as u64)
            .with_context(|| format!("truncating {}", log_path.display()))?;
        manifest.write(path)?;
        Ok(Self {
            manifest,
            path: path.to_owned(),
            log,
            _lock: lock,
        })
    }

    /// Returns the location of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the parent of the run directories.
    pub fn runs_dir(&self) -> PathBuf {
        self.path().join("runs")
    }

    /// Removes the run directories that have no verdict.
    pub(super) fn remove_unfinished_runs(&self) {
        for run in entries(&self.runs_dir()) {
            let name = run.file_name().unwrap_or_default().to_string_lossy();
            let is_run = run.is_dir() && !run.is_symlink() && has_timestamp(&name);
            if is_run && !run.join("verdict.json").exists() {
                // A leftover directory only wastes space.
                let _ = fs::remove_dir_all(&run);
            }
        }
    }

    /// Returns the completed runs.
    ///
    /// # Errors
    /// If the run log cannot be read or parsed.
    pub fn records(&self) -> anyhow::Result<Vec<M::Record>> {
        read_log::<M>(&self.path)
    }

    /// Appends `records` to the run log and syncs it.
    ///
    /// # Errors
    /// If the run log cannot be written.
    pub fn append(&self, records: &[M::Record]) -> anyhow::Result<()> {
        let mut lines = Vec::new();
        for record in records {
            serde_json::to_writer(&mut lines, record)?;
            lines.push(b'\n');
        }
        (&self.log)
            .write_all(&lines)
            .and_then(|()| self.log.sync_data())
            .with_context(|| format!("writing {}", self.path.join(LOG_FILE).display()))
    }

    /// Replaces the file `name` atomically.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        Ok(replace(&self.path.join(name), text.as_bytes())?)
    }
}

/// Returns the shell command that continues the campaign in `dir`.
pub fn resume_command<M: Resumable>(dir: &Path) -> String {
    let program = &Invocation::current().program;
    let dir = shell_quote(&dir.to_string_lossy());
    format!("{program} {} --resume {dir}", M::COMMAND)
}

/// Returns whether `name` starts like that of a run directory, as in `20260101T000000Z-`.
fn has_timestamp(name: &str) -> bool {
    let shape = name
        .chars()
        .map(|c| if c.is_ascii_digit() { '0' } else { c });
    String::from_iter(shape).starts_with("00000000T000000Z-")
}

fn open_append(path: &Path) -> anyhow::Result<File> {
    File::options()
        .create(true)
        .append(true)
        .open(path)
        .with_context(|| format!("opening {}", path.display()))
}

/// Reads the completed runs without locking, so the campaign may be running.
///
/// # Errors
/// If the run log cannot be read or parsed.
pub fn read_log<M: Resumable>(dir: &Path) -> anyhow::Result<Vec<M::Record>> {
    let path = dir.join(LOG_FILE);
    parse_log(&read_complete_lines(&path)?).with_context(|| format!("parsing {}", path.display()))
}

/// Parses JSON lines, skipping empty ones.
///
/// # Errors
/// If a line is not a record.
pub fn parse_log<R: DeserializeOwned>(bytes: &[u8]) -> anyhow::Result<Vec<R>> {
    let lines = bytes.split(|byte| *byte == b'\n').zip(1_u64..);
    lines
        .filter(|(line, _)| !line.is_empty())
        .map(|(line, number)| {
            serde_json::from_slice(line).with_context(|| format!("line {number}"))
        })
        .collect()
}

fn read_complete_lines(path: &Path) -> anyhow::Result<Vec<u8>> {
    let mut bytes = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        result => result.with_context(|| format!("reading {}", path.display()))?,
    };
    let last_newline = bytes.iter().rposition(|byte| *byte == b'\n');
    bytes.truncate(last_newline.map_or(0, |index| index + 1));
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::super::manifest::{Header, Identity, Manifest};
    use super::super::merge::Shards;
    use super::*;
    use crate::Shard;

    impl Manifest for Header {
        const COMMAND: &str = "sample";
        fn header(&self) -> &Header {
            self
        }
        fn systems(&self) -> Vec<Option<String>> {
            Vec::new()
        }
        fn settings(&self) -> String {
            String::new()
        }
    }

    impl Resumable for Header {
        type Record = Option<String>;
        fn header_mut(&mut self) -> &mut Header {
            self
        }
        fn identity(&self) -> Identity {
            Vec::new()
        }

        fn run_dir(record: &mut Self::Record) -> Option<&mut String> {
            record.as_mut()
        }
    }

    fn resume(path: &Path) -> anyhow::Result<CampaignDir<Header>> {
        CampaignDir::resume(path, |_| {})
    }

    #[test]
    fn resuming_removes_a_partial_last_line() -> anyhow::Result<()> {
        let out = tempfile::tempdir()?;
        Header {
            finished: true,
            ..Header::new(Shard::WHOLE)
        }
        .write(out.path())?;
        // The log ends in the middle of a UTF-8 sequence.
        fs::write(out.path().join(LOG_FILE), b"\"a\"\n\"\xc3")?;
        let dir = resume(out.path())?;
        dir.append(&[None])?;
        assert_eq!(dir.records()?, [Some("a".to_owned()), None]);
        assert!(!Header::read(out.path())?.finished);
        Ok(())
    }

    #[test]
    fn the_results_of_another_version_are_neither_resumed_nor_merged() -> anyhow::Result<()> {
        let out = tempfile::tempdir()?;
        let merge = || Shards::<Header>::load(&[out.path().to_owned()]).map(drop);
        let mut header = Header::new(Shard::WHOLE);
        header.write(out.path())?;
        merge().and(resume(out.path()))?;
        header.version = env!("CARGO_PKG_VERSION").to_owned();
        header.write(out.path())?;
        for result in [merge(), resume(out.path()).map(drop)] {
            assert!(result.is_err_and(|error| error.is::<UsageError>()));
        }
        Ok(())
    }

    #[test]
    fn a_directory_is_neither_shared_nor_overwritten() -> anyhow::Result<()> {
        let out = tempfile::tempdir()?;
        let path = out.path().join("campaign");
        fs::create_dir(&path)?;
        let create = || CampaignDir::create(&path, Header::new(Shard::WHOLE));
        assert!(resume(&path).is_err_and(|error| error.is::<UsageError>()));
        assert!(!Header::is_running(&path));
        let _dir = create()?;
        assert!(Header::is_running(&path));
        assert!(resume(&path).is_err_and(|error| error.to_string().contains("in use")));
        assert!(create().is_err_and(|error| error.to_string().contains("--resume")));
        Ok(())
    }
}
