//! The audit's strategy: which runs it still lacks, and the options of each.

use std::path::Path;

use plimsoll_clusters::{CopyPlan, capabilities};
use plimsoll_engine::system::Sites;
use plimsoll_engine::usage::unsupported;
use plimsoll_run::{ClusterFacts, FinishedRun, RunResult, child_spec};
use plimsoll_spec::options::{Key, Overrides, Setting};
use plimsoll_spec::{RunSpec, scenario};

use super::catalog::{self, BROKER_CRASH, Catalog, ONE_BROKER};
use super::change::{self, Change};
use super::evaluate::evaluate;
use super::jobs::Sharing;
use super::manifest::AuditDir;
use super::not_tested::note_hidden_loss;
use super::placement::{SiteFacts, controllers};
use super::run_key::{AuditRecord, RunKey};
use plimsoll_driver::RunPlan;
use plimsoll_driver::progress::PlanProgress;

/// An audit in progress.
pub(crate) struct AuditPlan<'a> {
    pub dir: &'a AuditDir,
    /// The manifest's options, and an application's control runs.
    pub setup: Overrides,
    /// What is known of the cluster before its first run.
    expected: Option<ClusterFacts>,
    /// The incidents whose figures another cluster on this machine would change.
    solitary: Vec<&'a str>,
}

impl RunPlan for AuditPlan<'_> {
    type Key = RunKey;

    fn missing(&self, records: &[AuditRecord]) -> Vec<RunKey> {
        let mut missing = evaluate(&self.dir.manifest, None, records).missing;
        // Start with the runs that need the machine to themselves, while no other cluster has to
        // end first. Their reruns also go ahead of the other runs.
        missing.sort_by_key(|key| !self.runs_alone(key));
        missing
    }

    fn may_share(&self, first: &RunKey, next: &RunKey) -> bool {
        first.changes == next.changes && self.runs_alone(first) == self.runs_alone(next)
    }

    fn runs_alone(&self, key: &RunKey) -> bool {
        self.solitary.contains(&key.incident.as_str())
    }

    fn check(&self, key: &RunKey, mut run: FinishedRun) -> RunResult {
        note_hidden_loss(&self.setup, &key.incident, &mut run);
        check_changes(key, run)
    }

    fn progress(&self) -> &dyn PlanProgress<RunKey> {
        &self.dir.manifest
    }

    fn resolve(&self, key: &RunKey, records: &[AuditRecord]) -> anyhow::Result<RunSpec> {
        let manifest = &self.dir.manifest;
        if let Some(reason) = manifest.why_not_copied(&key.incident) {
            return Err(unsupported(reason));
        }
        let known = records
            .iter()
            .filter(|record| record.key.changes.is_empty())
            .find_map(AuditRecord::finished);
        let facts = known.map(|run| &run.facts).or(self.expected.as_ref());
        let test = match known {
            Some(known) if !key.changes.is_empty() => {
                catalog::for_incident(&self.changed_setup(key, known)?, &key.incident, None)?
            }
            _ => catalog::for_incident(&self.setup, &key.incident, facts)?,
        };
        let seed = manifest.seed_of(key);
        child_spec(&test.with(Setting::Seed(seed)), &self.dir.runs_dir())
    }
}

impl<'a> AuditPlan<'a> {
    /// Creates the plan. `copy` is that of a compose project.
    pub(crate) fn new(
        dir: &'a AuditDir,
        setup: Overrides,
        copy: Option<&CopyPlan>,
        sharing: &Sharing,
    ) -> Self {
        let has_one_broker = copy.is_some_and(|copy| copy.kafka_count() == 1);
        let expected = has_one_broker.then(|| ClusterFacts {
            brokers: 1,
            replication_factor: 1,
            ..ClusterFacts::default()
        });
        let options = setup.options();
        let is_solitary = |incident: &&str| {
            let measures_cost = *incident == BROKER_CRASH && dir.manifest.reruns;
            let scenario = scenario::find(Path::new(incident), &options);
            let awaits_restart = scenario.is_ok_and(|scenario| scenario.stops_all_nodes());
            sharing.is_crowded && (measures_cost || awaits_restart)
        };
        // The cost of a fix is measured even if this incident was not selected.
        let selected = dir.manifest.incidents.iter().map(String::as_str);
        let incidents = selected.chain([BROKER_CRASH]);
        Self {
            dir,
            solitary: incidents.filter(is_solitary).collect(),
            setup,
            expected,
        }
    }

    /// Says before the first run what a single broker rules out.
    pub(crate) fn announce_layout(&self) {
        if self.expected.is_some() && Catalog::of(&self.setup.options()).tests_settings {
            say!("{ONE_BROKER}");
        }
    }

    /// Applies the run's changes. Those of a compose cluster go into a file in the audit's directory.
    fn changed_setup(&self, key: &RunKey, known: &FinishedRun) -> anyhow::Result<Overrides> {
        let setup = &self.setup;
        let changes = &key.changes;
        let options = setup.options();
        let mut changed = change::apply(changes, setup, &known.facts);
        let name = Vec::from_iter(changes.iter().map(ToString::to_string)).join("+");
        let mut files = Vec::new();
        if capabilities(&options).is_discovered
            && changes
                .iter()
                .any(|change| change.scope(setup, &known.facts).is_in_compose_file())
        {
            let text = change::compose_override(changes, setup, known);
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
fn with_sites(setup: Overrides, sites: Sites, known: &FinishedRun) -> Overrides {
    let mut setup = setup.without(&[Key::Nodes, Key::Controllers]);
    if !setup
        .iter()
        .any(|setting| setting.sets(Key::ReplicationFactor))
    {
        setup.set(Setting::ReplicationFactor(known.facts.replication_factor));
    }
    setup.with(Setting::Sites(sites))
}

/// A rerun verifies nothing unless the cluster reports the new values.
fn check_changes(key: &RunKey, run: FinishedRun) -> RunResult {
    let is_ignored = |change: &&Change| match change {
        Change::Idempotence if !run.tests_producer => false,
        Change::SpreadControllers => {
            SiteFacts::of(&run).is_none_or(|sites| !controllers::are_spread(&sites.nodes))
        }
        _ => !change.is_in_effect(&run.facts),
    };
    match key.changes.iter().find(is_ignored) {
        Some(change) => RunResult::Unsupported(format!("the cluster ignored {change}"), Vec::new()),
        None => RunResult::Finished(Box::new(run)),
    }
}
