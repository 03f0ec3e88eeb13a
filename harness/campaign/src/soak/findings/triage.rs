//! Shrinks the generated scenario of a finding on the system itself, and measures how often it hits.

use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use plimsoll_nemesis::schedule::script::Step;
use plimsoll_spec::options::{Overrides, Setting};
use plimsoll_spec::scenario::{Scenario, step_table};

use super::Finding;
use super::minimize::{Effort, Reproducer, Trials};
use super::replay::replay;
use super::signature::{NO_RECOVERY, anomaly, is_same_bug};
use crate::engine::millis;
use crate::soak::evidence::Triage;
use crate::soak::install::Installer;
use crate::soak::plan::Plan;
use crate::soak::record::{Record, RunStatus};
use crate::soak::retention::{self, RUNNING, SCENARIOS};
use crate::soak::runner::Runner;

const CANDIDATE: &str = "candidate.toml";

pub struct TriageJob<'a> {
    signature: String,
    plan: Plan,
    seed: u64,
    suspect_step: Option<usize>,
    suspects_client: bool,
    given: &'a Overrides,
    /// When the last candidate, and the last trial, may start.
    deadlines: (Instant, Instant),
    /// The time that its replays spent on downloads and compilation, which no budget includes.
    install_ms: AtomicU64,
    /// The index of the finding's first run.
    run: u64,
    /// The first new violation among this job's runs. Absent if the soak has already failed.
    violation: Option<OnceLock<Box<Record>>>,
}

impl<'a> TriageJob<'a> {
    /// Returns a job that shrinks for `budget`, and starts no run after `remaining`.
    pub fn new(
        finding: &Finding,
        given: &'a Overrides,
        budget: Duration,
        remaining: Duration,
        has_soak_failed: bool,
    ) -> Option<Self> {
        let now = Instant::now();
        Some(Self {
            signature: finding.signature.clone(),
            plan: finding.first.plan.clone()?,
            seed: finding.first.seed,
            suspect_step: finding.first.suspect_step,
            suspects_client: finding.suspects_client(),
            given,
            deadlines: (now + budget.min(remaining / 2), now + remaining),
            install_ms: AtomicU64::new(0),
            run: finding.first.run,
            violation: (!has_soak_failed).then(OnceLock::new),
        })
    }

    /// Returns the time by which the soak's clock must be set back.
    pub fn install_time(&self) -> Duration {
        Duration::from_millis(self.install_ms.load(Ordering::Relaxed))
    }

    fn exclude(&self, time: Duration) {
        self.install_ms.fetch_add(millis(time), Ordering::Relaxed);
    }

    fn has_time_left(&self) -> bool {
        Instant::now() < self.deadlines.1 + self.install_time()
    }

    /// Returns a run that the soak must count, because it would otherwise pass despite a violation.
    pub fn into_violation(self) -> Option<Record> {
        self.violation?.into_inner().map(|it| *it)
    }

    /// Keeps the run in `scratch` if it has the first violation that is not known.
    fn keep_violation(
        &self,
        record: &Record,
        seed: u64,
        scratch: &Path,
        runner: &Runner<'_>,
    ) -> anyhow::Result<()> {
        let (dir, known) = (runner.dir.path(), &runner.dir.manifest.known);
        let is_new = record.status == RunStatus::Invalid
            && record.signatures.iter().any(|it| !known.contains(it));
        let Some(slot) = self
            .violation
            .as_ref()
            .filter(|it| is_new && it.get().is_none())
        else {
            return Ok(());
        };
        let label = format!("shrinking-{seed}");
        let file = dir.join(SCENARIOS).join(format!("{label}.toml"));
        std::fs::rename(scratch.join(CANDIDATE), &file)?;
        let violation = Record {
            run: self.run,
            cell: self.plan.theme.clone(),
            seed,
            replay: self
                .given
                .clone()
                .with(Setting::Scenario(file))
                .replay_command(seed),
            dir: retention::keep(dir, scratch, &label)?,
            // Its time counts as triage.
            scenario_ms: None,
            ..record.clone()
        };
        slot.get_or_init(|| Box::new(violation));
        Ok(())
    }

    pub fn execute(&self, runner: &Runner<'_>) -> Record {
        let start = Instant::now();
        let mut triage = self.unchanged();
        // What was achieved before an error is kept.
        let error = self.improve(&mut triage, runner).err();
        retention::remove(&runner.dir.path().join(RUNNING).join("triage"));
        Record {
            triage: Some(triage),
            finding: error.map_or_else(String::new, |it| format!("{it:#}")),
            wall_ms: millis(start.elapsed().saturating_sub(self.install_time())),
            ..Record::default()
        }
    }

    fn unchanged(&self) -> Triage {
        let steps = Vec::from_iter(self.plan.steps().map(step_table));
        Triage {
            signature: self.signature.clone(),
            original_steps: steps.len(),
            steps,
            settings: self.plan.settings.clone(),
            seed: self.seed,
            ..Triage::default()
        }
    }

    fn improve(&self, triage: &mut Triage, runner: &Runner<'_>) -> anyhow::Result<()> {
        let effort = match runner.dir.manifest.is_simulated_search() {
            true => Effort::SIMULATED,
            false => Effort::REAL,
        };
        let mut found = Reproducer::new(self.plan.steps().cloned().collect(), self.seed);
        let trials = JobTrials { job: self, runner };
        let result = found.minimize(self.suspect_step, effort, &trials);
        triage.steps = found.steps.iter().map(step_table).collect();
        (triage.seed, triage.trials, triage.hits) = (found.seed, found.trials, found.hits);
        result?;
        if self.suspects_client {
            let mut installer = Installer::default();
            let install = |options: &Overrides| self.exclude(installer.install(options));
            triage.replays = replay(triage, self.given, runner, &|| trials.may_run(), install)?;
        }
        Ok(())
    }

    /// Returns whether a run shows the finding, or `None` if it has no verdict.
    fn hits(&self, steps: &[Step], seed: u64, runner: &Runner<'_>) -> anyhow::Result<Option<bool>> {
        let scratch = runner.dir.path().join(RUNNING).join("triage");
        retention::remove(&scratch);
        std::fs::create_dir_all(&scratch)?;
        let scenario = Scenario {
            options: self.plan.settings.clone(),
            steps: steps.to_vec(),
            ..Scenario::default()
        };
        let file = scratch.join(CANDIDATE);
        std::fs::write(&file, scenario.to_toml())?;
        let overrides = self.given.clone().with(Setting::Scenario(file));
        let is_stall = |it: &Record| {
            !it.status.is_conclusive() && NO_RECOVERY.contains(&anomaly(&self.signature))
        };
        let record = runner.simulate(&overrides, seed).filter(|it| !is_stall(it));
        let record = record.unwrap_or_else(|| runner.run(&overrides, seed, &scratch));
        self.keep_violation(&record, seed, &scratch, runner)?;
        let is_hit = record
            .signatures
            .iter()
            .any(|it| is_same_bug(it, &self.signature));
        Ok(record.status.has_verdict().then_some(is_hit))
    }
}

/// Runs the candidates of a job until its deadlines.
struct JobTrials<'a> {
    job: &'a TriageJob<'a>,
    runner: &'a Runner<'a>,
}

impl Trials for JobTrials<'_> {
    fn hits(&self, steps: &[Step], seed: u64) -> anyhow::Result<Option<bool>> {
        self.job.hits(steps, seed, self.runner)
    }

    fn may_shrink(&self) -> bool {
        self.may_run() && Instant::now() < self.job.deadlines.0
    }

    fn may_run(&self) -> bool {
        self.job.has_time_left() && !self.runner.interrupted.load(Ordering::Relaxed)
    }

    fn report(&self, steps: usize) {
        if !self.runner.dir.manifest.is_simulated_search() {
            let (signature, all) = (&self.job.signature, self.job.plan.steps().count());
            say!("soak: {signature} still occurs with {steps} of {all} steps");
        }
    }
}

#[cfg(test)]
#[test]
fn an_installation_postpones_the_last_trial() {
    let plan = Plan {
        theme: String::new(),
        settings: Overrides::default(),
        episodes: Vec::new(),
    };
    let finding = Finding {
        signature: String::new(),
        signatures: [].into(),
        runs: 1,
        first: Record {
            plan: Some(plan),
            ..Record::default()
        },
        triage: None,
    };
    let given = Overrides::default();
    let job = TriageJob::new(&finding, &given, Duration::ZERO, Duration::ZERO, false).unwrap();
    assert!(!job.has_time_left());
    job.exclude(Duration::from_secs(200));
    assert!(job.has_time_left());
}
