//! The stored form of a comparison: `compare-plan.json`, `runs.jsonl` and the `runs` directory.

use plimsoll_console::text::join;
use plimsoll_spec::Invocation;
use plimsoll_spec::options::{Key, Matrix};
use serde::{Deserialize, Serialize};

use plimsoll_driver::record::RunRecord;
use plimsoll_driver::{CampaignDir, Header, Identity, Manifest, Resumable};

pub(crate) type CompareDir = CampaignDir<CompareManifest>;

/// The contents of `compare-plan.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CompareManifest {
    #[serde(flatten)]
    pub(crate) header: Header,
    #[serde(rename = "options")]
    pub(crate) matrix: Matrix,
    /// Whether the systems are compose files that all have racks or a mirror. It is stored because
    /// `merge` may run on a machine without those files.
    pub(crate) varies_compose_sites: bool,
    /// The incidents that the user named.
    pub(crate) incidents: Vec<String>,
    /// The value of `--runs`, across all shards.
    pub(crate) runs: Option<usize>,
}

/// The identity of a run.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RunKey {
    /// Counts from 0.
    pub(crate) configuration: usize,
    /// `None` if the options choose the faults, and for a load run.
    pub(crate) incident: Option<String>,
    pub(crate) seed: u64,
    /// Present for a load run. Counts from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) load_pass: Option<usize>,
}

impl RunKey {
    /// Returns whether the run measures speed instead of injecting faults.
    pub(crate) fn is_load(&self) -> bool {
        self.load_pass.is_some()
    }
}

/// One line of `runs.jsonl`.
pub(crate) type CompareRecord = RunRecord<RunKey>;

impl CompareManifest {
    /// Returns the shell command that repeats the comparison.
    pub(crate) fn replay_command(&self) -> String {
        join(
            [Invocation::current().command("compare"), self.arguments()],
            " ",
        )
    }

    /// Returns the quoted arguments of [`Self::replay_command`].
    pub(crate) fn arguments(&self) -> String {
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

    fn header(&self) -> &Header {
        &self.header
    }

    fn systems(&self) -> Vec<Option<String>> {
        let systems = self.matrix.values(Key::System);
        let systems = Vec::from_iter(systems.map(|system| Some(system.text())));
        if systems.is_empty() {
            vec![None]
        } else {
            systems
        }
    }

    fn settings(&self) -> String {
        let shown = Self {
            matrix: self.matrix.clone().without(&[Key::System, Key::Format]),
            ..self.clone()
        };
        shown.arguments()
    }
}

impl Resumable for CompareManifest {
    type Record = CompareRecord;

    fn header_mut(&mut self) -> &mut Header {
        &mut self.header
    }

    fn run_dir(record: &mut CompareRecord) -> Option<&mut String> {
        record.run_dir.as_mut()
    }

    fn identity(&self) -> Identity {
        let matrix = self.matrix.clone().without(&[Key::Format]);
        vec![
            ("set of options", matrix.flags()),
            ("set of incidents", self.incidents.join(",")),
            (
                "value of --runs",
                self.runs
                    .map_or("the default".to_owned(), |runs| runs.to_string()),
            ),
        ]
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
            "varies_compose_sites": false, "incidents": [], "shard": "1/2", "finished": false, "options": ["acks=1", "acks=all", "scenario=a b"]}"#;
        let version = Header::new(Default::default()).version;
        fs::write(
            out.path().join("compare-plan.json"),
            plan.replace("0.1.0", &version),
        )?;

        let [partial, complete, foreign] =
            ["20260101T000000Z-log-1", "20260101T000000Z-log-2", "mine"]
                .map(|name| out.path().join("runs").join(name));
        fs::create_dir_all(&foreign)?;
        fs::create_dir_all(&partial)?;
        fs::create_dir_all(&complete)?;
        fs::write(complete.join("verdict.json"), "{}")?;
        let dir = CompareDir::resume(out.path(), |_| {})?;
        assert_eq!(
            dir.manifest.replay_command(),
            "plimsoll compare --acks 1 --acks all --scenario 'a b' --runs 4 --shard 1/2"
        );
        assert!(!partial.exists() && complete.exists() && foreign.exists());
        Ok(())
    }
}
