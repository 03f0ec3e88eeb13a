//! The stored form of an audit: `audit-plan.json`, `trials.jsonl` and the `runs` directory.

use std::path::{Path, PathBuf};

use plimsoll_spec::options::Overrides;
use serde::{Deserialize, Serialize};

use super::baseline::Baseline;
use super::gate::Thresholds;
use super::trial::{Trial, TrialRecord};
use crate::engine::{CampaignDir, Header, Identity, Manifest, Resumable};

pub type AuditDir = CampaignDir<AuditManifest>;

/// The contents of `audit-plan.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AuditManifest {
    #[serde(flatten)]
    pub header: Header,
    /// The options that describe the setup.
    #[serde(rename = "options")]
    pub overrides: Overrides,
    pub incidents: Vec<String>,
    /// Whether the user named the incidents, so that one that does not apply is an error.
    pub are_required: bool,
    /// The seed of each incident's first trial.
    pub seed: u64,
    pub trials: usize,
    pub thresholds: Thresholds,
    /// A copy, so that the audit can be resumed after the original is gone.
    pub baseline: Option<Baseline>,
    /// The path that it was copied from.
    pub baseline_path: Option<PathBuf>,
    pub reruns: bool,
    pub notes: Vec<String>,
}

impl AuditManifest {
    /// Returns whether `trial` was planned from the start, unlike a rerun.
    pub fn plans(&self, trial: &Trial) -> bool {
        trial.changes.is_empty()
            && trial.number < self.trials
            && self.incidents.contains(&trial.incident)
    }
}

impl Manifest for AuditManifest {
    const COMMAND: &str = "audit";

    fn file(path: &Path) -> PathBuf {
        path.join("audit-plan.json")
    }

    fn header_mut(&mut self) -> &mut Header {
        &mut self.header
    }

    fn identity(&self) -> Identity {
        vec![("set of options", self.overrides.flags())]
    }
}

impl Resumable for AuditManifest {
    const LOG: &str = "trials.jsonl";
    type Record = TrialRecord;

    fn run_dir(record: &mut TrialRecord) -> &mut Option<String> {
        &mut record.run_dir
    }
}
