//! Chooses the jobs of a soak that generates its scenarios: a new scenario, or the triage of a finding.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use plimsoll_run::{
    APP_RATE_MAX, needs_control_runs, pace, read_control_runs, record_control_runs,
};
use plimsoll_spec::options::{Key, Overrides, Setting};

use super::findings::{TriageJob, TriageStage};
use super::generate::{CORPUS_FILE, Generator};
use super::job::Job;
use super::ledger::Ledger;
use super::manifest::SoakDir;
use super::record::RunStatus;
use super::run_order::RunOrder;

/// Triage gets one part in this many of the soak's time. A run spends about 75% of its time in its
/// scenario, so this leaves 70% for the scenarios of the search.
const TRIAGE_SHARE: u64 = 16;
/// One run in this many is long, if the subject also has tiny runs.
const LONG_EVERY: u64 = 20;
const SHRINK_MAX: Duration = Duration::from_secs(900);
/// A simulation is hundreds of times faster. After the last run, no search competes for the time, so a
/// violation is exempt. Its shrunk scenario and hit rate then do not depend on the machine's speed.
const SIMULATED_SHRINK: Duration = Duration::from_secs(20);

pub(crate) struct Search<'a> {
    dir: &'a SoakDir,
    given: &'a Overrides,
    generator: Generator,
    order: RunOrder,
    /// Each stage of triage has at most one job at a time.
    pub running_stages: BTreeSet<TriageStage>,
    /// The runs in progress that moved from the built-in broker to Apache Kafka.
    pub runs_on_kafka: BTreeSet<u64>,
}

/// Returns the file that carries the corpus between the soaks of a results directory.
pub(crate) fn corpus_file(dir: &SoakDir) -> PathBuf {
    dir.path().with_file_name(CORPUS_FILE)
}

/// Returns the options of every run. For an application, this first records its control runs.
pub(crate) fn run_options(dir: &SoakDir, interrupted: &AtomicBool) -> anyhow::Result<Overrides> {
    let mut given = dir.manifest.options.clone();
    if needs_control_runs(plimsoll_clusters::resolve(&given)?.options()) {
        let seeded = given.with(Setting::Seed(dir.manifest.seed));
        given = record_control_runs(&seeded, &dir.path().join("control-runs"), interrupted)?
            .without(&[Key::Seed]);
    }
    if let Some(control_runs) = read_control_runs(&given.options())?
        && !given.contains(Key::Rate)
    {
        given.set(Setting::Rate(
            pace(&control_runs, Some(90)).min(APP_RATE_MAX),
        ));
    }
    Ok(given)
}

impl<'a> Search<'a> {
    pub(crate) fn new(dir: &'a SoakDir, given: &'a Overrides) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir.path().join(super::retention::SCENARIOS))?;
        let generator = Generator::new(given, dir.manifest.header.shard)?;
        Ok(Self {
            dir,
            given,
            order: RunOrder::new(dir.manifest.seed, std::iter::empty()),
            generator,
            running_stages: BTreeSet::new(),
            runs_on_kafka: BTreeSet::new(),
        })
    }

    /// Returns the job for `run`, unless the system has refused every profile.
    pub(crate) fn job(&mut self, run: u64, ledger: &mut Ledger) -> Option<Job<'a>> {
        let mut rng = self.order.scenario_rng(run, ledger.refused);
        let is_long_due = self.generator.has_long_plans() && (run + 1).is_multiple_of(LONG_EVERY);
        let plan = if self.generator.has_tiny_plans()
            && !is_long_due
            && let Some(plan) = self.generator.tiny_plan(&ledger.search_state, &mut rng)
        {
            plan
        } else if self.has_room_for_kafka() {
            self.generator.long_plan(&ledger.search_state, &mut rng)?
        } else {
            self.generator.light_plan(&ledger.search_state, &mut rng)?
        };
        if plan.settings.contains(Key::System) && !plan.is_tiny() {
            self.runs_on_kafka.insert(run);
        }
        let labels = plan.parts.iter().map(|part| part.label.clone());
        ledger
            .search_state
            .count_run(&plan.profile, labels.chain(plan.needs()));
        Some(Job::for_plan(
            run,
            self.given,
            plan,
            self.order.run_seed(run),
        ))
    }

    /// A library's soak has more jobs than the machine carries Kafka clusters beside that library, so
    /// only half of them may start one. Triage counts too, because it replays findings on Kafka.
    fn has_room_for_kafka(&self) -> bool {
        let clusters = self.runs_on_kafka.len() + self.running_stages.len();
        clusters < self.dir.manifest.jobs.div_ceil(2)
    }

    /// Returns the next stage of a triage, if it is time for one. Once the last run has started, it
    /// always is. Every finding is examined before any is shrunk, the most serious first.
    pub(crate) fn triage(
        &mut self,
        ledger: &Ledger,
        elapsed_ms: u64,
        has_runs_left: bool,
    ) -> Option<TriageJob<'a>> {
        let manifest = &self.dir.manifest;
        // The first run of a profile is more likely to find something than any later one.
        let is_early = !self.generator.has_tried_all(&ledger.search_state)
            && elapsed_ms < manifest.time_limit_ms / 2;
        if has_runs_left && is_early {
            return None;
        }
        let new = ledger.findings.iter().filter(|finding| {
            let is_explained = finding.is_recognized()
                || (finding.is_by_design() && !manifest.is_simulated_search());
            !is_explained && !manifest.known.contains(&finding.signature)
        });
        let (stage, finding) = new
            .filter_map(|finding| Some((finding.next_stage()?, finding)))
            .min_by_key(|(stage, finding)| (*stage, finding.first.status != RunStatus::Invalid))?;
        if self.running_stages.contains(&stage) {
            return None;
        }
        let clock = Clock {
            elapsed_ms,
            limit_ms: manifest.time_limit_ms,
            triage_ms: ledger.triage_ms,
            jobs: manifest.jobs as u64,
        };
        let mut budget = clock.budget(stage, has_runs_left)?;
        let may_finish = !has_runs_left && finding.first.status == RunStatus::Invalid;
        if stage == TriageStage::Shrink && manifest.is_simulated_search() && !may_finish {
            budget = budget.min(SIMULATED_SHRINK);
        }
        self.running_stages.insert(stage);
        TriageJob::new(finding, self.given, budget, ledger.violations_count > 0)
    }
}

/// How a soak has spent its time.
struct Clock {
    elapsed_ms: u64,
    limit_ms: u64,
    triage_ms: u64,
    jobs: u64,
}

impl Clock {
    /// Returns for how long a job of `stage` may start runs, or `None` if it must wait.
    ///
    /// An examination may spend the share of the whole soak in advance, and its few runs always finish.
    /// Shrinking waits until the search has caught up, and gets what is left.
    fn budget(&self, stage: TriageStage, has_runs_left: bool) -> Option<Duration> {
        let remaining = Duration::from_millis(self.limit_ms.saturating_sub(self.elapsed_ms));
        let left = if has_runs_left {
            self.unspent(self.limit_ms)?
        } else {
            Duration::MAX
        };
        if stage == TriageStage::Examine {
            return Some(remaining);
        }
        if has_runs_left && self.unspent(self.elapsed_ms).is_none() {
            return None;
        }
        Some(left.min(remaining).min(SHRINK_MAX))
    }

    /// Returns what is left of triage's share of the soak's first `period_ms`, or `None` if it has used more.
    fn unspent(&self, period_ms: u64) -> Option<Duration> {
        let share_ms = period_ms.saturating_mul(self.jobs) / TRIAGE_SHARE;
        share_ms
            .checked_sub(self.triage_ms)
            .map(Duration::from_millis)
    }
}

#[cfg(test)]
#[test]
fn triage_keeps_to_its_share_while_runs_are_left() {
    // The share is 300 s, of which 150 s have been earned.
    for (triage_s, has_runs_left, expected_s) in [
        (100, true, [Some(600), Some(200)]),
        (200, true, [Some(600), None]),
        (400, true, [None, None]),
        (400, false, [Some(600), Some(600)]),
    ] {
        let clock = Clock {
            elapsed_ms: 600_000,
            limit_ms: 1_200_000,
            triage_ms: triage_s * 1000,
            jobs: 4,
        };
        let budget = |stage| {
            clock
                .budget(stage, has_runs_left)
                .map(|time| time.as_secs())
        };
        let stages = [TriageStage::Examine, TriageStage::Shrink];
        assert_eq!(stages.map(budget), expected_s, "{triage_s}");
    }
}
