//! The stored form of a comparison: `plan.json`, `runs.jsonl` and the `runs` directory.

use std::path::{Path, PathBuf};

use plimsoll_spec::Invocation;
use plimsoll_spec::options::{Key, Matrix};
use serde::{Deserialize, Serialize};

use super::run_verdict::RunVerdict;
use crate::engine::{CampaignDir, Header, Identity, Manifest, Resumable, run_limit_identity};
use crate::shard::Shard;

pub type CompareDir = CampaignDir<CompareManifest>;

/// The contents of `plan.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CompareManifest {
    #[serde(flatten)]
    pub header: Header,
    #[serde(rename = "options")]
    pub matrix: Matrix,
    /// Runs per cell, across all shards.
    pub runs: usize,
}

/// One line of `runs.jsonl`. Runs without a verdict are not logged, so resuming retries them.
#[derive(Serialize, Deserialize)]
pub struct RunRecord {
    pub cell: usize,
    /// The cell's label.
    pub settings: String,
    /// The index of `seed` among the shard's seeds.
    pub run: usize,
    pub seed: u64,
    pub run_dir: Option<String>,
    pub verdict: RunVerdict,
}

impl CompareManifest {
    pub fn new(matrix: Matrix, runs: usize, shard: Shard) -> Self {
        Self {
            header: Header::new(shard),
            matrix,
            runs,
        }
    }

    /// Returns the shell command that repeats the comparison.
    pub fn replay_command(&self) -> String {
        Invocation::current().command("compare") + " " + &self.arguments()
    }

    /// Returns the quoted arguments of [`Self::replay_command`].
    pub fn arguments(&self) -> String {
        let mut args = format!("{} --runs {}", self.matrix.flags(), self.runs);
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

    fn identity(&self, _: &Path) -> anyhow::Result<Identity> {
        let matrix = self.matrix.clone().without(&[Key::Format]);
        Ok(vec![
            ("set of options", matrix.flags()),
            run_limit_identity(Some(self.runs as u64)),
        ])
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
        fs::write(out.path().join("plan.json"), plan)?;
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
