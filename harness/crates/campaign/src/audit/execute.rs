//! Turns the trials of an audit into tests.

use plimsoll_clusters::capabilities;
use plimsoll_engine::system::Sites;
use plimsoll_engine::usage::unsupported;
use plimsoll_run::child_spec;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Key, Overrides, Setting};

use super::change::{self, Change, Scope};
use super::executor::Strategy;
use super::manifest::{AuditDir, AuditManifest};
use super::placement::{SiteFacts, controllers};
use super::trial::{Measurements, Outcome, Trial, TrialRecord};
use super::{luck, progress, result, subject};

/// An audit in progress.
pub struct AuditPlan<'a> {
    pub dir: &'a AuditDir,
    /// The manifest's options, and an application's reference.
    pub setup: Overrides,
    /// The number of trials that run at once.
    pub jobs: usize,
}

impl Strategy for AuditPlan<'_> {
    type Trial = Trial;
    type Manifest = AuditManifest;

    fn missing(&self, records: &[TrialRecord]) -> Vec<Trial> {
        result::evaluate(&self.dir.manifest, records).1
    }

    fn may_share(&self, first: &Trial, next: &Trial) -> bool {
        first.changes == next.changes
    }

    fn check(&self, trial: &Trial, mut run: Measurements) -> Outcome {
        luck::require_acks_all(&trial.incident, &mut run);
        luck::require_visible_loss(&self.setup, &mut run);
        check_changes(trial, run)
    }

    fn progress(&self, records: &[TrialRecord], planned: &[Trial]) -> String {
        progress::line(&self.dir.manifest, records, planned, self.jobs)
    }

    fn resolve(&self, trial: &Trial, records: &[TrialRecord]) -> anyhow::Result<RunSpec> {
        let manifest = &self.dir.manifest;
        let unchanged = || records.iter().filter(|it| it.trial.changes.is_empty());
        let known = unchanged().find_map(TrialRecord::measurements);
        let setup = match known.filter(|_| !trial.changes.is_empty()) {
            Some(known) => self.changed_setup(trial, known)?,
            None => self.setup.clone(),
        };
        let facts = known
            .filter(|_| trial.changes.is_empty())
            .map(|it| &it.facts);
        let test = subject::for_incident(&setup, &trial.incident, facts)?;
        let seed = manifest.seed.wrapping_add(trial.number as u64);
        child_spec(&test.with(Setting::Seed(seed)), &self.dir.runs_dir())
    }
}

impl AuditPlan<'_> {
    /// Applies the trial's changes. Those of a compose cluster go into a file in the audit's directory.
    fn changed_setup(&self, trial: &Trial, known: &Measurements) -> anyhow::Result<Overrides> {
        let (setup, changes) = (&self.setup, &trial.changes);
        let options = setup.options();
        let mut changed = change::apply(changes, setup, &known.facts);
        let name = Vec::from_iter(changes.iter().map(ToString::to_string)).join("+");
        let mut files = Vec::new();
        if capabilities(&options).is_discovered
            && changes.iter().any(|it| it.scope(setup) == Scope::Broker)
        {
            let text = change::compose_override(changes, setup, &known.services);
            let text = text.ok_or_else(|| {
                unsupported("the containers do not take their settings from KAFKA_ variables")
            })?;
            files.push(self.write_override(&name, &text)?);
        }
        if changes.contains(&Change::SpreadControllers)
            && let Some(SiteFacts { nodes, .. }) = SiteFacts::of(known)
        {
            if let Some(sites) = controllers::sites_option(&nodes) {
                changed = with_sites(changed, sites, known);
            } else if let Some(text) = controllers::compose_override(&nodes) {
                files.push(self.write_override("sites", &text)?);
            }
        }
        if files.is_empty() {
            return Ok(changed);
        }
        let files = Vec::from_iter(options.compose_override.into_iter().chain(files));
        Ok(changed.with(Setting::ComposeOverride(files.join(","))))
    }

    /// Returns the path of the new file.
    fn write_override(&self, name: &str, text: &str) -> anyhow::Result<String> {
        let name = format!("{name:.200}.override.yml").replace(' ', "-");
        self.dir.write(&name, text)?;
        Ok(self.dir.path().join(name).display().to_string())
    }
}

/// Replaces the nodes of `setup`. A list of sites must not also change the replication factor.
fn with_sites(setup: Overrides, sites: Sites, known: &Measurements) -> Overrides {
    let mut setup = setup.without(&[Key::Nodes, Key::Controllers]);
    if !setup.iter().any(|it| it.sets(Key::ReplicationFactor)) {
        setup.set(Setting::ReplicationFactor(known.facts.replication_factor));
    }
    setup.with(Setting::Sites(sites))
}

/// A rerun verifies nothing unless the cluster reports the new values.
fn check_changes(trial: &Trial, run: Measurements) -> Outcome {
    let is_ignored = |change: &&Change| match change {
        Change::Idempotence if !run.tests_producer => false,
        Change::SpreadControllers => {
            SiteFacts::of(&run).is_none_or(|it| !controllers::are_spread(&it.nodes))
        }
        _ => !change.is_in_effect(&run.facts),
    };
    match trial.changes.iter().find(is_ignored) {
        Some(change) => Outcome::Unsupported(format!("the cluster ignored {change}")),
        None => Outcome::Measured(Box::new(run)),
    }
}
