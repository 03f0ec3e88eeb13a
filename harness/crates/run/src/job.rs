//! The file through which tests cross a process boundary.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;
use plimsoll_clusters::{BrokerLoan, random_seed};
use plimsoll_spec::{Invocation, RunSpec};
use plimsoll_systems::client_library::SharedAddress;
use serde::{Deserialize, Serialize};

use crate::deadline::Deadline;

/// The hidden subcommand that runs a job file.
pub const JOB_COMMAND: &str = "run-job";
/// Holds the options that the job file redacts, because a crash can leave that file in the results.
const SECRETS_VARIABLE: &str = "PLIMSOLL_JOB_SECRETS";

/// Tests that run in order on one cluster, for as long as it stays healthy.
#[derive(Debug, Serialize, Deserialize)]
pub struct Job {
    /// Each test must be able to [share the cluster](crate::can_share_cluster) of the first.
    pub tests: Vec<RunSpec>,
    /// The end of the time budget, if the tests have one.
    pub deadline: Option<Deadline>,
    /// The command that the user ran.
    pub invocation: Invocation,
    /// Replaces the command that a report suggests for repeating its run.
    pub replay: Option<String>,
    /// A shell script that runs after each workload, with the bootstrap servers and the topic as its
    /// arguments. The job is refused unless its cluster is disposable.
    pub follow_up: Option<String>,
    /// The broker that the job's only test uses instead of starting one.
    pub loan: Option<BrokerLoan>,
    /// The address of a shared adapter process that runs the library's clients. It is not used if
    /// any test needs its clients in processes of their own.
    pub shared_adapter: Option<SharedAddress>,
    /// The file that receives one [`RunResult`](crate::RunResult) per line.
    pub(crate) results: Option<PathBuf>,
}

impl Job {
    /// Returns a job that runs `tests`.
    pub fn new(tests: Vec<RunSpec>) -> Self {
        Self {
            tests,
            deadline: None,
            invocation: Invocation::current(),
            replay: None,
            follow_up: None,
            loan: None,
            shared_adapter: None,
            results: None,
        }
    }

    /// Reads a job file, and its secrets from the environment.
    ///
    /// # Errors
    /// If it is unreadable, or names a custom fault that is not registered.
    pub fn read(file: &Path) -> anyhow::Result<Self> {
        let read = || {
            let mut job: Self = serde_json::from_slice(&fs::read(file)?)?;
            let secrets = std::env::var(SECRETS_VARIABLE).unwrap_or("[]".to_owned());
            let secrets: Vec<Vec<(String, String)>> = serde_json::from_str(&secrets)?;
            for (spec, options) in job.tests.iter_mut().zip(secrets) {
                for (name, value) in options {
                    spec.restore_secret(&name, &value)?;
                }
            }
            anyhow::Ok(job)
        };
        read().with_context(|| format!("reading the job {}", file.display()))
    }

    /// Returns the environment variable that the reader of the job file needs.
    pub(crate) fn secrets_variable(&self) -> (OsString, OsString) {
        let secrets = Vec::from_iter(self.tests.iter().map(RunSpec::secret_options));
        (
            SECRETS_VARIABLE.into(),
            serde_json::json!(secrets).to_string().into(),
        )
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_in_the_environment_and_not_in_the_file() {
        let given = "app=PASSWORD=hunter2".parse().unwrap();
        let job = Job::new(vec![plimsoll_clusters::resolve(&given).unwrap()]);
        assert!(!serde_json::to_string(&job).unwrap().contains("hunter2"));
        assert!(
            job.secrets_variable()
                .1
                .to_string_lossy()
                .contains("hunter2")
        );
    }
}
