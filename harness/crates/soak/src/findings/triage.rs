//! Runs one stage of a finding's triage on the system itself.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use plimsoll_checkers::Property;
use plimsoll_console::progress::Activity;
use plimsoll_nemesis::schedule::script::Step;
use plimsoll_spec::options::{Key, Overrides, Setting};

use plimsoll_spec::system_before_upgrade;

use super::FindingGroup;
use super::minimize::{Attempt, CandidateRuns, Effort};
use super::replay::replay;
use crate::evidence::{Hit, Replay, Triage};
use crate::install::Installer;
use crate::plan::{Plan, ScenarioPart};
use crate::record::TriageRecord;
use crate::retention::{self, RUNNING, SCENARIOS};
use crate::runner::Runner;
use crate::signature::Signature;
use crate::soak_run::{SoakRun, ViolationSteps};
use plimsoll_driver::millis;
use plimsoll_shrink::cut_after;

const CANDIDATE: &str = "candidate.toml";

/// The stages are separate jobs, so that shrinking one finding never delays the examination of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TriageStage {
    /// The few runs that repeat a finding, replay it, and try it without faults.
    Examine,
    Shrink,
}

impl FindingGroup {
    /// Returns the stage that its triage needs next.
    pub(super) fn next_stage(&self) -> Option<TriageStage> {
        let is_generated = self.first.plan.is_some();
        match &self.triage {
            None if is_generated => Some(TriageStage::Examine),
            Some(triage) if is_generated && triage.awaits_shrinking => Some(TriageStage::Shrink),
            _ => None,
        }
    }

    fn violation_steps(&self) -> ViolationSteps {
        let steps = self.first.violation_steps.get(&self.signature);
        steps.copied().unwrap_or_default()
    }

    /// Returns the generated scenario without the faults that followed the violation.
    fn steps_until_violation(&self) -> Option<Vec<Step>> {
        let steps = Vec::from_iter(self.first.plan.as_ref()?.steps().cloned());
        Some(match self.violation_steps().proven {
            Some(index) => cut_after(&steps, index),
            None => steps,
        })
    }

    /// Returns what the first run shows by itself.
    fn initial_triage(&self, given: &Overrides) -> Option<Triage> {
        let plan = self.first.plan.as_ref()?;
        let mut settings = plan.settings.clone();
        let options = settings.clone().with_all(given).options();
        let steps = Vec::from_iter(plan.steps().cloned());
        // A scenario that loses its upgrade must still start on the older version.
        if let Some(system) = system_before_upgrade(&options, &steps) {
            settings.set(system);
        }
        Some(Triage {
            steps: self.steps_until_violation()?,
            settings,
            first_seed: self.first.seed,
            seed: self.first.seed,
            original_steps: steps.len(),
            is_tiny: plan.is_tiny,
            ..Triage::new(self.signature)
        })
    }
}

pub struct TriageJob<'a> {
    pub(super) stage: TriageStage,
    /// What is known before this stage.
    earlier: Triage,
    title: String,
    /// The scenario of the finding's first run.
    plan: Plan,
    suspect_step: Option<usize>,
    suspects_client: bool,
    given: &'a Overrides,
    /// When the last run may start.
    deadline: Instant,
    /// The time that its replays spent on downloads and compilation, which no budget includes.
    install_ms: AtomicU64,
    /// The index of the finding's first run.
    run: u64,
    has_soak_failed: bool,
    /// The first new violation among this job's runs, unless the soak had already failed.
    violation: OnceLock<Box<SoakRun>>,
}

impl<'a> TriageJob<'a> {
    /// Returns the next stage of `finding`, which starts no run after `budget`.
    pub(super) fn new(
        finding: &FindingGroup,
        given: &'a Overrides,
        budget: Duration,
        has_soak_failed: bool,
    ) -> Option<Self> {
        let earlier = finding.triage.clone();
        Some(Self {
            stage: finding.next_stage()?,
            earlier: earlier.or_else(|| finding.initial_triage(given))?,
            title: finding.title(),
            plan: finding.first.plan.clone()?,
            suspect_step: finding.violation_steps().suspect,
            suspects_client: finding.suspects_client(),
            given,
            deadline: Instant::now() + budget,
            install_ms: AtomicU64::new(0),
            run: finding.first.run,
            has_soak_failed,
            violation: OnceLock::new(),
        })
    }

    /// Returns whether its runs are tiny.
    pub fn is_tiny(&self) -> bool {
        self.plan.is_tiny
    }

    pub(super) fn signature(&self) -> &Signature {
        &self.earlier.signature
    }

    /// Returns the user's options, with the system that the finding's scenario names. The user's
    /// options override a scenario's, so they would otherwise replace its version.
    fn given(&self) -> Overrides {
        let mut given = self.given.clone();
        if let Some(system) = self.earlier.settings.get(Key::System) {
            given.set(system.clone());
        }
        given
    }

    /// Returns the time by which the soak's clock must be set back.
    pub fn install_time(&self) -> Duration {
        Duration::from_millis(self.install_ms.load(Ordering::Relaxed))
    }

    fn exclude(&self, time: Duration) {
        self.install_ms.fetch_add(millis(time), Ordering::Relaxed);
    }

    fn has_time_left(&self) -> bool {
        Instant::now() < self.deadline + self.install_time()
    }

    /// Returns a run that the soak must count, because it would otherwise pass despite a violation.
    pub fn into_violation(self) -> Option<SoakRun> {
        self.violation.into_inner().map(|record| *record)
    }

    /// Repeats or shrinks the finding. The strategy fills in the place of the result in the soak.
    pub fn execute(&self, runner: &Runner<'_>) -> TriageRecord {
        let verb = match self.stage {
            TriageStage::Examine => "repeating",
            TriageStage::Shrink => "shrinking",
        };
        say!("soak: {verb} the finding \"{}\"", self.title);
        let _activity = Activity::start(&format!("{verb} a finding"));
        let start = Instant::now();
        let mut triage = self.earlier.clone();
        // What was achieved before an error is kept.
        let error = self.improve(&mut triage, runner).err();
        retention::remove(&self.scratch_dir(runner));
        TriageRecord {
            nth: 0,
            reason: error.map(|error| format!("{error:#}")),
            wall_ms: millis(start.elapsed().saturating_sub(self.install_time())),
            at_ms: 0,
            triage: self.conclude(triage),
        }
    }

    /// Returns a name for its files that no other job has. One run can have several findings.
    fn id(&self) -> String {
        let key = format!("{} {:?}", self.signature(), self.stage);
        format!("{}-{:08x}", self.run, crc32c::crc32c(key.as_bytes()))
    }

    fn scratch_dir(&self, runner: &Runner<'_>) -> PathBuf {
        runner
            .dir
            .path()
            .join(RUNNING)
            .join(format!("triage-{}", self.id()))
    }

    fn improve(&self, triage: &mut Triage, runner: &Runner<'_>) -> anyhow::Result<()> {
        let runs = JobRuns { job: self, runner };
        match self.stage {
            TriageStage::Examine => triage.examine(self.suspect_step, &runs),
            TriageStage::Shrink => triage.shrink(&runs),
        }
    }

    /// Decides whether another stage follows this one.
    fn conclude(&self, triage: Triage) -> Triage {
        Triage {
            awaits_shrinking: self.stage == TriageStage::Examine && triage.hits > 0,
            ..triage
        }
    }
}

/// Runs the candidates of a job until its deadline.
struct JobRuns<'a> {
    job: &'a TriageJob<'a>,
    runner: &'a Runner<'a>,
}

impl JobRuns<'_> {
    /// Keeps the run of `candidate` in `scratch` if it has the first violation that is neither known
    /// nor the job's own.
    fn keep_violation(
        &self,
        mut record: SoakRun,
        candidate: &Triage,
        seed: u64,
        scratch: &Path,
    ) -> anyhow::Result<()> {
        let Self { job, runner } = *self;
        record.apply_known(&runner.dir.manifest);
        let is_other = |signature: &Signature| {
            !record.known.contains_key(signature) && !signature.is_same_bug(job.signature())
        };
        let is_new = record.has_new_violation() && record.bugs().into_iter().any(is_other);
        if !is_new || job.has_soak_failed || job.violation.get().is_some() {
            return Ok(());
        }
        let dir = runner.dir.path();
        let label = format!("shrinking-{seed}-{}", job.id());
        let file = dir.join(SCENARIOS).join(format!("{label}.toml"));
        std::fs::rename(scratch.join(CANDIDATE), &file)?;
        let mut plan = job.plan.clone();
        plan.settings.clone_from(&candidate.settings);
        plan.parts = vec![ScenarioPart {
            label: "shrunk".to_owned(),
            needs: job
                .plan
                .parts
                .iter()
                .flat_map(|part| part.needs.clone())
                .collect(),
            steps: candidate.steps.clone(),
        }];
        let violation = SoakRun {
            run: job.run,
            configuration: plan.profile.clone(),
            is_tiny: plan.is_tiny,
            plan: Some(plan),
            seed,
            replay: job
                .given()
                .with(Setting::Scenario(file))
                .replay_command(seed),
            dir: retention::keep(dir, scratch, &label)?,
            // Its time counts as triage.
            scenario_ms: None,
            ..record
        };
        job.violation.get_or_init(|| Box::new(violation));
        Ok(())
    }
}

impl CandidateRuns for JobRuns<'_> {
    fn effort(&self) -> Effort {
        if self.runner.dir.manifest.is_simulated_search() {
            Effort::Simulated
        } else if self.job.is_tiny() {
            Effort::Tiny
        } else {
            Effort::Cluster
        }
    }

    fn run(&self, candidate: &Triage, seed: u64) -> anyhow::Result<Attempt> {
        let Self { job, runner } = *self;
        let signature = job.signature();
        let scratch = job.scratch_dir(runner);
        retention::remove(&scratch);
        std::fs::create_dir_all(&scratch)?;
        let file = scratch.join(CANDIDATE);
        std::fs::write(&file, candidate.scenario_file())?;
        let overrides = job.given().with(Setting::Scenario(file));
        // A run simulated in memory gets no signatures for a stall, so an inconclusive one is
        // repeated in a child process.
        let is_about_stall = signature.anomaly.has(Property::NoRecovery);
        let record = match runner.simulate(&overrides, seed) {
            Some(record) if record.is_conclusive() || !is_about_stall => record,
            _ => runner.run(&overrides, seed, &scratch),
        };
        let mut signatures = record.signatures.iter();
        let attempt = match signatures.find(|found| found.is_same_bug(signature)) {
            Some(found) => Attempt::Hit(Hit {
                signature: *found,
                faults: record.injected.clone(),
            }),
            None if record.is_conclusive() => Attempt::Miss,
            None => Attempt::Inconclusive,
        };
        self.keep_violation(record, candidate, seed, &scratch)?;
        Ok(attempt)
    }

    fn replay(&self, found: &Triage) -> anyhow::Result<Vec<Replay>> {
        let job = self.job;
        if !job.suspects_client {
            return Ok(Vec::new());
        }
        let mut installer = Installer::default();
        let install = |options: &Overrides| job.exclude(installer.install(options));
        replay(
            found,
            &job.given(),
            self.runner,
            &job.scratch_dir(self.runner),
            &|| self.may_run(),
            install,
        )
    }

    fn may_run(&self) -> bool {
        self.job.has_time_left() && !self.runner.interrupted.load(Ordering::Relaxed)
    }

    fn report(&self, steps: usize) {
        if self.effort() == Effort::Cluster {
            let title = &self.job.title;
            let all = self.job.earlier.original_steps;
            say!("soak: the finding \"{title}\" still occurs with {steps} of its {all} steps");
        }
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::scenario::Scenario;

    use super::TriageStage::{Examine, Shrink};
    use super::*;
    use crate::signature::tests::sig;

    fn signature_of(anomaly: &str) -> Signature {
        sig(&format!("{anomaly}.log.unclassified"))
    }

    /// Returns a finding of a run that violated `early` before its only fault, and `late` after it.
    fn finding(anomaly: &str) -> FindingGroup {
        let text =
            "title = 't'\nsteps = [{sleep='9s'}, {inject='kill'}, {heal='all'}, {wait='writes'}]";
        let plan = Plan {
            profile: String::new(),
            is_tiny: false,
            settings: Overrides::default(),
            parts: vec![ScenarioPart {
                steps: Scenario::parse("t", text).unwrap().steps,
                ..ScenarioPart::default()
            }],
        };
        let steps = [("early", Some(0)), ("late", Some(3))].map(|(name, step)| {
            let (suspect, proven) = (step, step);
            (signature_of(name), ViolationSteps { suspect, proven })
        });
        let first = SoakRun {
            plan: Some(plan),
            violation_steps: steps.into(),
            ..SoakRun::default()
        };
        FindingGroup::of_run(&signature_of(anomaly), &first.into())
    }

    #[test]
    fn a_job_starts_from_the_violation_of_its_own_signature() {
        let given = Overrides::default();
        for (signature, expected) in [
            ("early", (Some(0), 3)),
            ("late", (Some(3), 4)),
            ("unlocated", (None, 4)),
        ] {
            let job = TriageJob::new(&finding(signature), &given, Duration::ZERO, false).unwrap();
            assert_eq!((job.suspect_step, job.earlier.steps.len()), expected);
        }
    }

    #[test]
    fn a_scenario_that_loses_its_upgrade_starts_on_the_same_version() {
        use plimsoll_systems::{DEFAULT_VERSION, PREVIOUS_VERSION};

        let given: Overrides = "system=kafka".parse().unwrap();
        for (step, version) in [
            ("{operation='upgrade', target='n1'}", PREVIOUS_VERSION),
            ("{inject='pause'}", DEFAULT_VERSION),
        ] {
            let text = format!("title = 't'\nsteps = [{step}]");
            let mut finding = finding("early");
            let first = std::sync::Arc::make_mut(&mut finding.first);
            let part = &mut first.plan.as_mut().unwrap().parts[0];
            part.steps
                .extend(Scenario::parse("t", &text).unwrap().steps);
            let job = TriageJob::new(&finding, &given, Duration::ZERO, false).unwrap();
            assert_eq!(job.earlier.steps.len(), 3);
            assert_eq!(job.given().options().system.kafka_version(), version);
        }
    }

    #[test]
    fn only_a_finding_that_recurred_is_shrunk_and_only_once() {
        let given = Overrides::default();
        for (hits, expected) in [(0, vec![Examine]), (1, vec![Examine, Shrink])] {
            let (mut finding, mut stages) = (finding("late"), Vec::new());
            while let Some(job) = TriageJob::new(&finding, &given, Duration::ZERO, false) {
                let triage = job.conclude(Triage {
                    hits,
                    ..Triage::default()
                });
                finding.triage = Some(triage);
                stages.push(job.stage);
            }
            assert_eq!(stages, expected);
        }
    }

    #[test]
    fn an_installation_postpones_the_last_run() {
        let given = Overrides::default();
        let job = TriageJob::new(&finding("late"), &given, Duration::ZERO, false).unwrap();
        assert!(!job.has_time_left());
        job.exclude(Duration::from_secs(200));
        assert!(job.has_time_left());
    }
}
