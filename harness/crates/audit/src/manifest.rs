//! The stored form of an audit: `audit-plan.json`, `runs.jsonl` and the `runs` directory.

use std::path::PathBuf;

use plimsoll_checkers::{Coverage, Reason, Validity};
use plimsoll_clusters::copy::SettingsFile;
use plimsoll_run::FinishedRun;
use plimsoll_spec::options::{Key, Overrides, Setting, shell_quote};
use serde::{Deserialize, Serialize};

use super::baseline::Baseline;
use super::catalog;
use super::defaults::incident_defaults;
use super::run_key::{AuditRecord, RunKey};
use super::summary::IncidentSummary;
use super::thresholds::Thresholds;
use plimsoll_driver::{CampaignDir, Header, Identity, Manifest, Resumable, index_entry};

const NO_OFFSETS_TOPIC: &str = "no consumer group can work on this cluster, because the default \
    offsets.topic.replication.factor needs three brokers; set it to the number of brokers";
const INDISPENSABLE_BROKER: &str = "fewer than three brokers are controllers, so nothing can \
    replace one of those, but the copy has its controllers on nodes of their own; use three controllers";

pub(crate) type AuditDir = CampaignDir<AuditManifest>;

/// The contents of `audit-plan.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AuditManifest {
    #[serde(flatten)]
    pub(crate) header: Header,
    /// The options that describe the setup.
    #[serde(rename = "options")]
    pub(crate) overrides: Overrides,
    /// Whether only the audit's defaults give the cluster sites, so that its report is not about them.
    pub(crate) has_default_racks: bool,
    pub(crate) incidents: Vec<String>,
    /// Whether the user named the incidents. An incident that does not apply then prevents a pass.
    pub(crate) are_required: bool,
    /// The seed of each incident's first run.
    pub(crate) seed: u64,
    pub(crate) runs: usize,
    pub(crate) thresholds: Thresholds,
    /// A copy, so that the audit can be resumed after the original is gone.
    pub(crate) baseline: Option<Baseline>,
    /// The path that it was copied from.
    pub(crate) baseline_path: Option<PathBuf>,
    pub(crate) reruns: bool,
    pub(crate) notes: Vec<String>,
    /// What the report needs of the file that the setup is a copy of, which may be gone by then.
    pub(crate) settings_file: Option<SettingsFile>,
}

impl AuditManifest {
    /// Returns the default incidents that the user left out.
    pub(crate) fn skipped(&self) -> Vec<&'static str> {
        let mut names = catalog::default_incidents(&self.overrides.options());
        names.retain(|name| !self.incidents.iter().any(|incident| incident == name));
        names
    }

    /// Returns how the incident with this `summary` counts toward a pass.
    pub(crate) fn coverage(&self, summary: &IncidentSummary) -> Coverage {
        let missing = match summary.valid {
            None if !self.are_required => return Coverage::NotApplicable,
            None | Some(Validity::Unknown) => Reason::quoted(summary.reasons()),
            // A baseline may accept this failure, but the missing runs could have shown a worse
            // one.
            Some(Validity::Invalid) if summary.runs < self.runs => Reason::RunsMissing,
            Some(Validity::Valid | Validity::Invalid) => return Coverage::Exercised,
        };
        Coverage::NotTested(missing.into())
    }

    /// Returns whether `run` failed only at irregularities of its input that the user did not ask for. Most
    /// applications cannot handle all of them, and most topics never have them.
    pub(crate) fn depends_on_input(&self, run: &FinishedRun) -> bool {
        let is_asked_for = self.are_required || self.overrides.contains(Key::InputHas);
        let mut causes = run.pipeline.input_causes.iter().peekable();
        !is_asked_for
            && causes.peek().is_some()
            && causes.all(|cause| cause.kind.irregularity().is_some())
    }

    /// Returns why `incident` would be milder in the copy than in the cluster that a file describes.
    pub(crate) fn why_not_copied(&self, incident: &str) -> Option<String> {
        let file = self.settings_file.as_ref()?;
        if file.has_indispensable_broker && incident == catalog::CONTROLLER_LOSS {
            return Some(INDISPENSABLE_BROKER.to_owned());
        }
        if file.lacks_offsets_topic && incident == catalog::COORDINATOR_LOSS {
            return Some(NO_OFFSETS_TOPIC.to_owned());
        }
        let storage = file.ephemeral_storage()?;
        let replaces_pods = ["rolling-restart", catalog::POWER_OUTAGE].contains(&incident);
        replaces_pods.then(|| {
            format!("{storage}, so a pod that is replaced loses its data, but the nodes of the copy keep theirs")
        })
    }

    /// Returns whether `run` was planned from the start, unlike a rerun.
    pub(crate) fn plans(&self, key: &RunKey) -> bool {
        key.changes.is_empty() && key.number < self.runs && self.incidents.contains(&key.incident)
    }

    /// Returns the seed of the run with this `key`.
    pub(crate) fn seed_of(&self, key: &RunKey) -> u64 {
        self.seed.wrapping_add(key.number as u64)
    }

    /// Returns the command that repeats the audit.
    pub(crate) fn replay(&self) -> String {
        let mut command = self.command(self.seed);
        let skipped = self.skipped();
        if self.are_required {
            command += &format!(" --incident {}", self.incidents.join(","));
        } else if !skipped.is_empty() {
            command += &format!(" --skip {}", skipped.join(","));
        }
        if self.runs > 1 {
            command += &format!(" --runs {}", self.runs);
        }
        if let Some(path) = &self.baseline_path {
            command += &format!(" --baseline {}", shell_quote(&path.to_string_lossy()));
        }
        if !self.reruns {
            command += " --no-reruns";
        }
        command
    }

    /// Returns the command of an audit that has only the run with this `key`.
    pub(crate) fn replay_run(&self, key: &RunKey) -> String {
        let command = self.command(self.seed_of(key));
        format!("{command} --no-reruns --incident {}", key.incident)
    }

    /// Returns the options without those that every audit of this setup adds itself.
    fn own_overrides(&self) -> Overrides {
        let mut defaults = incident_defaults(&self.overrides.options());
        // Keep a `sites` option that the user gave, even if it equals the default, because it makes
        // the report cover the sites.
        defaults.retain(|setting| self.has_default_racks || setting.key() != Key::Sites);
        let settings = self.overrides.iter();
        settings
            .filter(|setting| !defaults.contains(setting))
            .cloned()
            .collect()
    }

    /// Returns the command of an audit with the same setup and limits.
    fn command(&self, seed: u64) -> String {
        let overrides = self.own_overrides().with(Setting::Seed(seed));
        let mut command = match &self.settings_file {
            Some(file) => file.audit_command(seed),
            None => overrides.command_line("audit"),
        };
        let limits = &self.thresholds;
        // Omit `--max-lost` if the other options imply its value: the default, or no limit for
        // at-most-once delivery.
        let implied = [catalog::default_max_lost(&overrides.options()), u64::MAX];
        if !implied.contains(&limits.max_lost) {
            command += &format!(" --max-lost {}", limits.max_lost);
        }
        if let Some(count) = limits.max_duplicates {
            command += &format!(" --max-duplicates {count}");
        }
        if let Some(ms) = limits.max_downtime_ms {
            command += &format!(" --max-downtime {ms}ms");
        }
        command
    }
}

impl Manifest for AuditManifest {
    const COMMAND: &str = "audit";

    fn header(&self) -> &Header {
        &self.header
    }

    fn systems(&self) -> Vec<Option<String>> {
        vec![self.overrides.get(Key::System).map(Setting::text)]
    }

    fn settings(&self) -> String {
        index_entry::settings(&self.overrides.clone().with(Setting::Seed(self.seed)))
    }
}

impl Resumable for AuditManifest {
    type Record = AuditRecord;

    fn header_mut(&mut self) -> &mut Header {
        &mut self.header
    }

    fn run_dir(record: &mut AuditRecord) -> Option<&mut String> {
        record.run_dir.as_mut()
    }

    fn identity(&self) -> Identity {
        vec![("set of options", self.overrides.flags())]
    }
}
