//! The file through which tests cross a process boundary.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;
use plimsoll_clusters::random_seed;
use plimsoll_spec::{Invocation, RunSpec};
use serde::{Deserialize, Serialize};

/// The hidden subcommand that runs a job file.
pub const JOB_COMMAND: &str = "run-job";

/// Tests that run in order on one cluster, for as long as it stays healthy.
#[derive(Debug, Serialize, Deserialize)]
pub struct Job {
    /// Each test must be able to [share the cluster](crate::can_share_cluster) of the first.
    pub tests: Vec<RunSpec>,
    /// The command that the user ran.
    pub invocation: Invocation,
    /// Replaces the command that a report suggests for repeating its run.
    pub replay: Option<String>,
    /// The file that receives one [`RunResult`](crate::RunResult) per line.
    pub(crate) results: Option<PathBuf>,
}

impl Job {
    /// Returns a job that runs `tests`.
    pub fn new(tests: Vec<RunSpec>) -> Self {
        Self {
            tests,
            invocation: Invocation::current(),
            replay: None,
            results: None,
        }
    }

    /// Reads a job file.
    ///
    /// # Errors
    /// If it is unreadable, or names a custom fault that is not registered.
    pub fn read(file: &Path) -> anyhow::Result<Self> {
        let read = || anyhow::Ok(serde_json::from_slice(&fs::read(file)?)?);
        read().with_context(|| format!("reading the job {}", file.display()))
    }

    pub(crate) fn first(&self) -> anyhow::Result<&RunSpec> {
        self.tests.first().context("the job has no test")
    }

    /// Returns an unused name in the results directory, which is the one place known to be writable.
    pub(crate) fn new_file(&self, prefix: &str, extension: &str) -> anyhow::Result<TemporaryFile> {
        let out = &self.first()?.options().out;
        fs::create_dir_all(out)
            .with_context(|| format!("creating the run directory in {}", out.display()))?;
        Ok(TemporaryFile(out.join(format!(
            "{prefix}-{}-{}.{extension}",
            std::process::id(),
            random_seed()
        ))))
    }

    pub(crate) fn write(&self) -> anyhow::Result<TemporaryFile> {
        let file = self.new_file(".job", "json")?;
        fs::write(&file.0, serde_json::to_vec(self)?)
            .with_context(|| format!("writing {}", file.0.display()))?;
        Ok(file)
    }
}

/// A path that is removed on drop.
#[derive(Debug)]
pub(crate) struct TemporaryFile(pub PathBuf);

impl Drop for TemporaryFile {
    fn drop(&mut self) {
        // The process that used it may have removed it already.
        let _ = fs::remove_file(&self.0);
    }
}
