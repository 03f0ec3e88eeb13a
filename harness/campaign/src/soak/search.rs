//! Chooses the jobs of a soak that generates its scenarios: a new scenario, or the triage of a finding.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use plimsoll_run::{
    APP_RATE_MAX, consumer_features, needs_reference, pace, read_reference, record_reference,
};
use plimsoll_spec::options::{Key, Overrides, Setting};

use super::findings::TriageJob;
use super::generate::{CORPUS_FILE, Generator};
use super::job::Job;
use super::ledger::Ledger;
use super::manifest::SoakDir;
use super::record::RunStatus;
use super::run_order::RunOrder;

/// Triage starts only while it has had less than one part in this many of the soak's time.
const TRIAGE_SHARE: u64 = 10;
/// A finding is shrunk for a tenth of the soak's time, within these limits.
const SHRINK_MS: (u64, u64) = (120_000, 900_000);
/// A simulation is hundreds of times faster.
const SIMULATED_SHRINK: Duration = Duration::from_secs(20);

pub struct Search<'a> {
    dir: &'a SoakDir,
    given: &'a Overrides,
    generator: Generator,
    order: RunOrder,
    /// The findings whose triage has started.
    triaged: BTreeSet<String>,
    pub is_triaging: bool,
}

/// Returns the file that carries the corpus between the soaks of a results directory.
pub fn corpus_file(dir: &SoakDir) -> PathBuf {
    dir.path().with_file_name(CORPUS_FILE)
}

/// Returns the options of every run. For an application, this first records its reference.
pub fn run_options(dir: &SoakDir, interrupted: &AtomicBool) -> anyhow::Result<Overrides> {
    let mut given = dir.manifest.options.clone();
    if needs_reference(plimsoll_clusters::resolve(&given)?.options()) {
        let seeded = given.with(Setting::Seed(dir.manifest.seed));
        given = record_reference(&seeded, &dir.path().join("reference"), interrupted)?
            .without(&[Key::Seed]);
    }
    if let Some(reference) =
        read_reference(&given.options())?.filter(|_| !given.contains(Key::Rate))
    {
        given.set(Setting::Rate(pace(&reference, Some(90)).min(APP_RATE_MAX)));
    }
    Ok(given)
}

impl<'a> Search<'a> {
    pub fn new(dir: &'a SoakDir, given: &'a Overrides) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir.path().join(super::retention::SCENARIOS))?;
        let generator = Generator::new(given, dir.manifest.header.shard)?;
        let library = generator.library_options().and_then(consumer_features);
        Ok(Self {
            dir,
            given,
            order: RunOrder::new(dir.manifest.seed, std::iter::empty()),
            generator: generator.for_library(library),
            triaged: BTreeSet::new(),
            is_triaging: false,
        })
    }

    /// Returns the job for `run`, unless the system has refused every theme.
    pub fn job(&mut self, run: u64, ledger: &mut Ledger) -> Option<Job<'a>> {
        let mut rng = self.order.scenario_rng(run, ledger.refused);
        let plan = self.generator.plan(&ledger.experience, &mut rng)?;
        let labels = plan.episodes.iter().map(|it| it.label.clone());
        ledger
            .experience
            .count_run(&plan.theme, labels.chain(plan.needs()));
        Some(Job::for_plan(
            run,
            self.given,
            plan,
            self.order.run_seed(run),
        ))
    }

    /// Returns the triage of the most serious new finding, if it is time for one. Once the last run has
    /// started, it always is.
    pub fn triage(
        &mut self,
        ledger: &Ledger,
        elapsed_ms: u64,
        has_runs_left: bool,
    ) -> Option<TriageJob<'a>> {
        let manifest = &self.dir.manifest;
        let share_ms = elapsed_ms.saturating_mul(manifest.jobs as u64) / TRIAGE_SHARE;
        // The first run of a theme is more likely to find something than any later one.
        let is_early = !self.generator.has_tried_all(&ledger.experience)
            && elapsed_ms < manifest.time_limit_ms / 2;
        if self.is_triaging || has_runs_left && (is_early || ledger.triage_ms > share_ms) {
            return None;
        }
        let pending = ledger.findings.0.iter().filter(|it| {
            let is_new =
                !manifest.known.contains(&it.signature) && !self.triaged.contains(&it.signature);
            let is_explained =
                it.is_recognized() || it.is_by_design() && !manifest.is_simulated_search();
            is_new && !is_explained && it.triage.is_none() && it.first.plan.is_some()
        });
        let finding = pending.min_by_key(|it| it.first.status != RunStatus::Invalid)?;
        let budget = match manifest.is_simulated_search() {
            true => SIMULATED_SHRINK,
            false => {
                Duration::from_millis((manifest.time_limit_ms / 10).clamp(SHRINK_MS.0, SHRINK_MS.1))
            }
        };
        let remaining = Duration::from_millis(manifest.time_limit_ms.saturating_sub(elapsed_ms));
        say!("soak: shrinking {}", finding.signature);
        self.triaged.insert(finding.signature.clone());
        self.is_triaging = true;
        TriageJob::new(
            finding,
            self.given,
            budget,
            remaining,
            ledger.violations_count > 0,
        )
    }
}
