//! The stored form of a comparison: `plan.json`, `runs.jsonl` and the `runs` directory.

use std::path::{Path, PathBuf};

use plimsoll_report::text::join;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::{Key, Matrix};
use serde::{Deserialize, Serialize};

use crate::audit::trial::TrialRecord;
use crate::engine::{CampaignDir, Header, Identity, Manifest, Resumable};

pub type CompareDir = CampaignDir<CompareManifest>;

/// The contents of `plan.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CompareManifest {
    #[serde(flatten)]
    pub header: Header,
    #[serde(rename = "options")]
    pub matrix: Matrix,
    /// Whether the systems are compose files that all have racks or a mirror. A merge may not have those files.
    #[serde(default)]
    pub varies_compose_sites: bool,
    /// The incidents that the user named.
    #[serde(default)]
    pub incidents: Vec<String>,
    /// The value of `--runs`, across all shards.
    pub runs: Option<usize>,
}

/// The identity of a run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Trial {
    /// Counts from 0.
    pub configuration: usize,
    /// `None` if the options choose the faults.
    pub incident: Option<String>,
    pub seed: u64,
}

/// One line of `runs.jsonl`.
pub type RunRecord = TrialRecord<Trial>;

impl CompareManifest {
    /// Returns the shell command that repeats the comparison.
    pub fn replay_command(&self) -> String {
        join(
            [Invocation::current().command("compare"), self.arguments()],
            " ",
        )
    }

    /// Returns the quoted arguments of [`Self::replay_command`].
    pub fn arguments(&self) -> String {
        let mut args = self.matrix.flags();
        if !self.incidents.is_empty() {
            args += &format!(" --incident {}", self.incidents.join(","));
        }
        args.extend(self.runs.map(|runs| format!(" --runs {runs}")));
        if !self.header.shard.is_whole() {
            args += &format!(" --shard {}", self.header.shard);
        }
        args.trim_start().to_owned()
    }
}

impl Manifest for CompareManifest {
    const COMMAND: &str = "compare";

    fn file(path: &Path) -> PathBuf {
        path.join("plan.json")
    }

    fn header_mut(&mut self) -> &mut Header {
        &mut self.header
    }

    fn identity(&self) -> Identity {
        let matrix = self.matrix.clone().without(&[Key::Format]);
        vec![
            ("set of options", matrix.flags()),
            ("set of incidents", self.incidents.join(",")),
            (
                "value of --runs",
                self.runs
                    .map_or("the default".to_owned(), |it| it.to_string()),
            ),
        ]
    }
}

impl Resumable for CompareManifest {
    const LOG: &str = "runs.jsonl";
    type Record = RunRecord;

    fn run_dir(record: &mut RunRecord) -> &mut Option<String> {
        &mut record.run_dir
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn resumes_a_stored_plan_and_removes_only_unfinished_runs() -> anyhow::Result<()> {
        let out = tempfile::tempdir()?;
        let plan = r#"{"plimsoll": "0.1.0", "started_utc": "2026-01-01T00:00:00Z", "runs": 4,
            "shard": "1/2", "finished": false, "options": ["acks=1", "acks=all", "scenario=a b"]}"#;
        let version = Header::new(Default::default()).version;
        fs::write(
            out.path().join("plan.json"),
            plan.replace("0.1.0", &version),
        )?;
        let dir = CompareDir::resume(out.path(), |_| {})?;
        assert_eq!(
            dir.manifest.replay_command(),
            "plimsoll compare --acks 1 --acks all --scenario 'a b' --runs 4 --shard 1/2"
        );
        let [partial, complete, foreign] =
            ["20260101T000000Z-log-1", "20260101T000000Z-log-2", "mine"]
                .map(|name| dir.runs_dir().join(name));
        fs::create_dir_all(&foreign)?;
        fs::create_dir_all(&partial)?;
        fs::create_dir_all(&complete)?;
        fs::write(complete.join("verdict.json"), "{}")?;
        dir.remove_unfinished_runs();
        assert!(!partial.exists() && complete.exists() && foreign.exists());
        Ok(())
    }
}
