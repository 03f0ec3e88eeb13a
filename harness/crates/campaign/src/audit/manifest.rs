//! The stored form of an audit: `audit-plan.json`, `trials.jsonl` and the `runs` directory.

use std::path::{Path, PathBuf};

use plimsoll_checkers::Coverage;
use plimsoll_spec::options::Overrides;
use serde::{Deserialize, Serialize};

use super::baseline::Baseline;
use super::catalog;
use super::gate::{Status, Summary, Thresholds};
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
    /// Whether only the audit's defaults give the cluster sites, so that its report is not about them.
    #[serde(default)]
    pub has_default_racks: bool,
    pub incidents: Vec<String>,
    /// Whether the user named the incidents, so that one that does not apply prevents a pass.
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
    /// Returns the default incidents that the user left out.
    pub fn skipped(&self) -> Vec<&'static str> {
        let mut names = catalog::defaults(&self.overrides.options());
        names.retain(|name| !self.incidents.iter().any(|it| it == name));
        names
    }

    /// Returns how the incident with this `summary` counts toward a pass.
    pub fn coverage(&self, summary: &Summary) -> Coverage {
        let missing = match summary.status {
            Status::NotApplicable if !self.are_required => return Coverage::NotApplicable,
            Status::NotApplicable | Status::Inconclusive => summary.explanation(),
            // A baseline can accept the failure, but not what the other trials would have shown.
            Status::Failed if summary.trials < self.trials => "not every trial has run".to_owned(),
            Status::Survived | Status::Failed => return Coverage::Exercised,
        };
        Coverage::Untested(missing.into())
    }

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
