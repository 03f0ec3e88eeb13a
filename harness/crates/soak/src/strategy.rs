//! The soak's strategy. It interleaves runs with canaries and the triage of findings, and records each
//! result.

use std::time::{Duration, Instant};

use anyhow::Context;
use plimsoll_console::Screen;
use plimsoll_console::progress::Activity;
use plimsoll_report::document::Status;
use plimsoll_report::render::paint;

use super::batch::Batches;
use super::broker_log::{STORED_LINES_MAX, keep_unusual};
use super::budget::BudgetEnd;
use super::capacity::Lane;
use super::conclusion::Phase;
use super::findings::TriageJob;
use super::install::Installer;
use super::job::Job;
use super::ledger::{Ledger, Outcomes};
use super::manifest::{SoakDir, Source};
use super::record::{CanaryRun, Record, TriageRecord};
use super::run_order::RunOrder;
use super::runner::Runner;
use super::search::{Search, corpus_file};
use super::soak_run::SoakRun;
use super::suite::Suite;
use super::summary::{self, Summary};
use super::trend::{self, Night};
use super::{memory, retention, shared_cluster};
use plimsoll_driver::millis;

/// The soak stops if this many runs fail before any produces a verdict.
const INITIAL_FAILURES_MAX: u64 = 10;
/// The delay before a run grows by this much with each consecutive harness failure.
const BACKOFF: Duration = Duration::from_millis(500);
const BACKOFF_MAX: Duration = Duration::from_secs(10);

/// Simulated and tiny runs end many times a second, so their summaries and progress lines are spaced.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);
/// After this many runs that were not conclusive, further tiny ones lose their directories.
const INCONCLUSIVE_KEPT_MAX: u64 = 200;
/// The soak stops after this many refused scenarios in a row.
const REFUSALS_MAX: u32 = 20;

/// A job of any kind.
pub(crate) enum Task<'a> {
    Run(Job<'a>),
    Triage(Box<TriageJob<'a>>),
}

/// A job that has ended, and its result.
pub(crate) enum FinishedTask<'a> {
    Run(Box<Job<'a>>, Box<SoakRun>),
    Triage(Box<TriageJob<'a>>, Box<TriageRecord>),
}

impl<'a> Task<'a> {
    /// Calls `report` as each run or triage of the task ends.
    pub(crate) fn execute(self, runner: &Runner<'_>, report: &mut dyn FnMut(FinishedTask<'a>)) {
        match self {
            Task::Run(job) => shared_cluster::execute(job, runner, &mut |job, run| {
                report(FinishedTask::Run(Box::new(job), Box::new(run)));
            }),
            Task::Triage(job) => {
                let line = job.execute(runner);
                report(FinishedTask::Triage(job, Box::new(line)));
            }
        }
    }
}

/// The state of a soak in progress.
pub(crate) struct SoakStrategy<'a> {
    pub ledger: Ledger,
    /// Present if the soak generates its scenarios.
    pub search: Option<Search<'a>>,
    /// Present while the soak starts runs.
    pub activity: Option<Activity>,
    pub budget_end: BudgetEnd,
    /// The comparable soaks before this one.
    earlier_soaks: Vec<Night>,
    suite: &'a Suite,
    dir: &'a SoakDir,
    order: RunOrder,
    installer: Installer,
    /// The origin of the soak's clock. It is moved forward after each installation, so that
    /// installing takes no budget.
    start: Instant,
    /// The running time before the soak was resumed.
    earlier_ms: u64,
    consecutive_failures: u32,
    consecutive_refusals: u32,
    reported: Instant,
    batches: Batches,
    disk_bytes: u64,
    /// The size of the corpus when it was last saved.
    saved_entries: usize,
    is_stopping: bool,
}

impl<'a> SoakStrategy<'a> {
    /// Rebuilds the state from the run log in `dir`.
    pub(crate) fn load(suite: &'a Suite, dir: &'a SoakDir) -> anyhow::Result<Self> {
        let mut ledger = Ledger::new(suite, dir.manifest.header.shard);
        if dir.manifest.source == Source::Generated {
            ledger
                .search_state
                .load(&corpus_file(dir), &dir.manifest.subject())?;
        }
        for record in dir.records()? {
            match &record {
                Record::Run(run) => count_as_tried(&mut ledger, run, 1),
                Record::Batch(line) => {
                    count_as_tried(&mut ledger, &line.sum, line.batch.runs.len())
                }
                Record::Canary(_) | Record::Triage(_) => {}
            }
            ledger.add(&record);
        }
        Ok(Self {
            earlier_ms: ledger.at_ms,
            ledger,
            search: None,
            activity: None,
            budget_end: BudgetEnd::default(),
            earlier_soaks: trend::earlier(dir.path(), &dir.manifest),
            suite,
            dir,
            order: RunOrder::new(
                dir.manifest.seed,
                suite
                    .configurations
                    .iter()
                    .map(|configuration| configuration.weight.into()),
            ),
            installer: Installer::default(),
            start: Instant::now(),
            consecutive_failures: 0,
            consecutive_refusals: 0,
            reported: Instant::now(),
            batches: Batches::default(),
            disk_bytes: retention::disk_usage(dir.path()),
            saved_entries: 0,
            is_stopping: false,
        })
    }

    /// Returns a summary of the runs so far.
    pub(crate) fn summary(&self, phase: Phase) -> Summary<'_> {
        let (kept, thinned) = retention::kept_and_thinned(self.dir.path());
        Summary {
            title: &self.suite.title,
            manifest: &self.dir.manifest,
            dir: self.dir.path(),
            ledger: &self.ledger,
            earlier_soaks: &self.earlier_soaks,
            elapsed_ms: self.elapsed_ms(),
            kept,
            thinned,
            phase,
        }
    }

    fn elapsed_ms(&self) -> u64 {
        self.earlier_ms.saturating_add(millis(self.start.elapsed()))
    }

    /// Returns a triage or a canary if one is due, or else a run.
    fn choose_task(&mut self, lane: Lane, jobs: usize) -> Option<Task<'a>> {
        let manifest = &self.dir.manifest;
        let delay = BACKOFF
            .saturating_mul(self.consecutive_failures)
            .min(BACKOFF_MAX);
        let elapsed_ms = self.elapsed_ms();
        if self.is_stopping {
            return None;
        }
        let runs_max = manifest.runs.unwrap_or(u64::MAX);
        // A shard's next run may be past the end of the soak.
        let runs_started = self.ledger.next_run().min(runs_max);
        let has_runs_left = runs_started < runs_max;
        if let Some(search) = &mut self.search
            && let Some(job) = search.triage(&self.ledger, lane, jobs, elapsed_ms, has_runs_left)
        {
            return Some(Task::Triage(Box::new(job)));
        }
        if elapsed_ms.saturating_add(millis(delay)) >= manifest.time_limit_ms {
            return None;
        }
        let mut job = match self.next_canary(runs_started) {
            Some(canary) => canary,
            None if has_runs_left => self.next_run(lane)?,
            None => return None,
        };
        job.delay = delay;
        self.install(&job);
        if let Some(search) = &mut self.search
            && lane == Lane::Cluster
        {
            search.add_followers(&mut job, &mut self.ledger);
        }
        Some(Task::Run(job))
    }

    /// Returns the next canary run, if a round is due or unfinished.
    fn next_canary(&mut self, runs_started: u64) -> Option<Job<'a>> {
        let count = self.suite.canaries.len() as u64;
        if count == 0 {
            return None;
        }
        let periodic = runs_started / u64::from(self.suite.canary_every.max(1));
        let round = self.ledger.take_round(count.saturating_add(periodic))?;
        let number = self.ledger.runs_made(round) + 1;
        let canary = &self.suite.canaries[(round % count) as usize];
        Some(Job::for_canary(
            round,
            canary,
            number,
            self.order.canary_seed(round, number.into()),
        ))
    }

    /// Writes the pending lines of the log, the summaries, the pages of the findings and the corpus. A soak
    /// that has ended is also remembered for later ones.
    pub(crate) fn save(&mut self, phase: Phase) -> anyhow::Result<()> {
        self.dir.append(&self.batches.take())?;
        let size = self.ledger.search_state.corpus_size();
        if size != self.saved_entries {
            self.saved_entries = size;
            self.ledger
                .search_state
                .save(&corpus_file(self.dir), &self.dir.manifest.subject())?;
        }
        self.reported = Instant::now();
        let summary = self.summary(phase);
        if phase != Phase::Running {
            trend::remember(self.dir.path(), &self.dir.manifest, summary.night());
        }
        summary.write(self.dir)
    }

    fn next_run(&mut self, lane: Lane) -> Option<Job<'a>> {
        let mut job = match &mut self.search {
            Some(search) => search.job(lane, &mut self.ledger)?,
            None => self.next_run_of_suite(),
        };
        job.documented = self.ledger.findings.documented_identities();
        Some(job)
    }

    fn next_run_of_suite(&mut self) -> Job<'a> {
        let run = self.ledger.take_run();
        let (manifest, configurations) = (&self.dir.manifest, &self.suite.configurations);
        if manifest.is_simulated_search() {
            // Consecutive seeds let a search start from the seed of any earlier run.
            let seed = manifest.seed.wrapping_add(run);
            return Job::for_configuration(run, &configurations[0], seed);
        }
        let configuration = &configurations[self.order.configuration(run)];
        Job::for_configuration(run, configuration, self.order.run_seed(run))
    }

    /// Installs what `job` needs, and stops the soak's clock meanwhile.
    fn install(&mut self, job: &Job<'_>) {
        if !self.dir.manifest.is_simulated_search() {
            self.start += self.installer.install(&job.options());
        }
    }

    /// Sets aside the known bugs, and drops what the log does not need again.
    fn classify(&self, record: &mut SoakRun) {
        let (manifest, findings) = (&self.dir.manifest, &self.ledger.findings);

        if record.signatures.is_empty() {
            record.injected.classes.clear();
        } else {
            record.is_simulated = manifest.is_simulated_search();
        }
        record.apply_known(manifest);
        record.is_repetition = findings.is_repetition(record);
        if !findings.needs_evidence(record) {
            record.evidence = None;
            record.injected.descriptions.clear();
            if !self.ledger.search_state.extends_corpus(record) {
                record.plan = None;
            }
        }
        let usual = &findings.usual_lines;
        record.usual_lines.retain(|kind| !usual.contains(kind));
        if let Some(evidence) = &mut record.evidence {
            for lines in evidence.broker_logs.values_mut() {
                keep_unusual(lines, usual, STORED_LINES_MAX);
            }
        }
    }

    /// Keeps or removes the run's files, and enforces the disk limit.
    fn store(
        &mut self,
        job: &Job<'_>,
        record: &mut SoakRun,
        canary: Option<&CanaryRun>,
    ) -> anyhow::Result<()> {
        let path = self.dir.path();
        let scratch = job.scratch_dir(path);
        if should_keep(record, canary) && !is_surplus(record, self.ledger.total.outcomes) {
            record.dir = retention::keep(path, &scratch, &job.label(record.nth))
                .context("moving a run directory")?;
        } else if let Some(file) = job.scenario_file(path) {
            retention::remove(&file);
            record.replay.clear();
        }
        retention::remove(&scratch);
        if record.dir.is_some() || self.is_report_due(record) {
            let thinned = retention::thin(path, self.dir.manifest.max_disk_bytes);
            for message in thinned.context("enforcing --max-disk")? {
                say!("soak: {message}");
            }
            self.disk_bytes = retention::disk_usage(path);
        }
        record.soak_rss_kib = memory::rss_kib();
        record.disk_bytes = self.disk_bytes;
        Ok(())
    }

    /// Adds a run to the log and the totals, and reports it if that is due.
    fn log_run(&mut self, mut run: SoakRun, canary: Option<CanaryRun>) -> anyhow::Result<()> {
        run.at_ms = self.elapsed_ms();
        let may_batch = self.dir.manifest.is_simulated_search() && canary.is_none();
        let is_batched = may_batch && self.batches.add(&run);
        let record = Record::of_run(run.clone(), canary);
        if !is_batched {
            self.dir.append(std::slice::from_ref(&record))?;
        }
        self.ledger.add(&record);
        if self.is_report_due(&run) {
            self.report(&record)?;
        }
        self.check_health(&run);
        self.stop_if_failed();
        Ok(())
    }

    fn log_triage(&mut self, mut line: TriageRecord) -> anyhow::Result<()> {
        line.nth = self.ledger.numbered + 1;
        line.at_ms = self.elapsed_ms();
        let record = Record::from(line);
        self.dir.append(std::slice::from_ref(&record))?;
        let had_failed = self.ledger.has_failed();
        self.ledger.add(&record);
        self.report(&record)?;
        // Stop only at a new failure. A soak that had failed before it was resumed first completes
        // the triage of its findings.
        if !had_failed {
            self.stop_if_failed();
        }
        Ok(())
    }

    fn report(&mut self, record: &Record) -> anyhow::Result<()> {
        self.print_progress(record);
        self.save(Phase::Running)?;
        memory::release_unused();
        Ok(())
    }

    fn stop_if_failed(&mut self) {
        self.is_stopping |= self.dir.manifest.stop_on_violation && self.ledger.has_failed();
    }

    fn is_report_due(&self, record: &SoakRun) -> bool {
        let is_news = record.evidence.is_some();
        let is_routine = self.dir.manifest.is_simulated_search()
            || record.is_tiny && !record.is_harness_failure();
        let is_reported = is_news || !is_routine;
        (is_reported && !record.is_repetition) || self.reported.elapsed() >= REPORT_INTERVAL
    }

    fn check_health(&mut self, record: &SoakRun) {
        let streak = |continues: bool, count: u32| if continues { count + 1 } else { 0 };
        self.consecutive_failures = streak(record.is_harness_failure(), self.consecutive_failures);
        self.consecutive_refusals = streak(record.is_refused(), self.consecutive_refusals);
        let outcomes = self.ledger.total.outcomes;
        let never_started = outcomes.only_failures() && outcomes.runs >= INITIAL_FAILURES_MAX;
        let is_hopeless = never_started || self.consecutive_refusals >= REFUSALS_MAX;
        if is_hopeless && !self.is_stopping {
            say!(
                "soak: stopping because no run could be completed; the last error was: {}",
                record.problem()
            );
            self.is_stopping = true;
        }
    }

    fn show_status(&self) {
        if let Some(activity) = &self.activity {
            let elapsed = Duration::from_millis(self.elapsed_ms());
            let (text, time_left) = summary::status(&self.ledger, &self.dir.manifest, elapsed);
            activity.update(&text, time_left);
        }
    }

    fn print_progress(&self, record: &Record) {
        let line = plimsoll_console::escape::block(&summary::progress_line(&self.ledger, record));
        let is_violation = matches!(record, Record::Run(run) if run.has_new_violation());
        if is_violation && Screen::stderr().color {
            plimsoll_console::say::raw(&paint(Status::Invalid, &line));
        } else {
            plimsoll_console::say::raw(&line);
        }
    }

    /// Returns the next task of a `lane` with room for `jobs`, if there is one now. The end of another task
    /// may give rise to one.
    pub(crate) fn next_task(&mut self, lane: Lane, jobs: usize) -> Option<Task<'a>> {
        self.show_status();
        let task = self.choose_task(lane, jobs);
        // Choosing the task may have installed something, which extends the budget.
        let elapsed = Duration::from_millis(self.elapsed_ms());
        self.budget_end
            .update(self.dir.manifest.time_budget(), elapsed);
        self.show_status();
        task
    }

    /// Logs a result, and keeps or removes its files.
    pub(crate) fn record(&mut self, finished: FinishedTask<'a>) -> anyhow::Result<()> {
        match finished {
            FinishedTask::Run(job, run) => self.record_run(&job, *run),
            FinishedTask::Triage(job, line) => self.record_triage(*job, *line),
        }
    }

    fn record_run(&mut self, job: &Job<'_>, mut run: SoakRun) -> anyhow::Result<()> {
        run.nth = self.ledger.numbered + 1;
        let canary = job.canary_run(&run);
        // The bug of a canary is deliberate, so it makes no finding.
        if canary.is_some() {
            run.signatures.clear();
        }
        self.classify(&mut run);
        self.store(job, &mut run, canary.as_ref())?;
        self.log_run(run, canary)
    }

    fn record_triage(&mut self, job: TriageJob<'a>, line: TriageRecord) -> anyhow::Result<()> {
        if let Some(search) = &mut self.search {
            search.triages.finish(&job);
        }
        self.start += time_lost(job.install_time(), self.dir.manifest.jobs);
        if let Some(mut violation) = job.into_violation() {
            violation.nth = self.ledger.numbered + 1;
            self.classify(&mut violation);
            self.log_run(violation, None)?;
        }
        self.log_triage(line)
    }
}

/// Tells the search of a resumed soak that it has tried the profile, parts and settings of `run`.
fn count_as_tried(ledger: &mut Ledger, run: &SoakRun, times: usize) {
    for _ in 0..times {
        let tried = run.part_labels.iter().chain(&run.needs).cloned();
        ledger.search_state.count_run(&run.configuration, tried);
    }
}

/// Returns how much of its budget a soak loses while one of its `jobs` installs a library. The others
/// keep searching meanwhile.
fn time_lost(install_time: Duration, jobs: usize) -> Duration {
    install_time.div_f64(jobs.max(1) as f64)
}

/// Returns whether to keep a run's directory. A canary's is kept only if the harness failed or the
/// last run missed the bug.
fn should_keep(record: &SoakRun, canary: Option<&CanaryRun>) -> bool {
    match canary {
        // Keep a run that the budget cut short only if it had to be killed. It then has a `reason`,
        // and an unchecked history.
        None if record.is_cut_short() => record.reason.is_some(),
        None => {
            let is_notable = record.has_new_violation() || record.is_inconclusive();
            let is_first_of_finding = record.evidence.is_some();
            record.is_harness_failure()
                || is_first_of_finding
                || (is_notable && !record.is_repetition)
        }
        Some(canary_run) => {
            record.is_harness_failure()
                || (!record.is_cut_short()
                    && !canary_run.caught
                    && canary_run.number >= canary_run.runs_max)
        }
    }
}

/// Returns whether `record` is a tiny run that was not conclusive, after `INCONCLUSIVE_KEPT_MAX`
/// such runs of any size. A broken setup can produce thousands of them in a night.
fn is_surplus(record: &SoakRun, earlier: Outcomes) -> bool {
    record.is_tiny
        && record.evidence.is_none()
        && !record.is_conclusive()
        && earlier.unknown + earlier.harness_failures >= INCONCLUSIVE_KEPT_MAX
}

#[cfg(test)]
#[test]
fn only_the_first_inconclusive_tiny_runs_are_kept() {
    use super::soak_run::tests::Ending;

    for (is_tiny, ending, unknown, expected) in [
        (true, Ending::Unknown, INCONCLUSIVE_KEPT_MAX, true),
        (true, Ending::Unknown, INCONCLUSIVE_KEPT_MAX - 1, false),
        (true, Ending::Invalid, INCONCLUSIVE_KEPT_MAX, false),
        (false, Ending::Unknown, INCONCLUSIVE_KEPT_MAX, false),
    ] {
        let record = SoakRun {
            is_tiny,
            summary: ending.summary(),
            ..SoakRun::default()
        };
        let earlier = Outcomes {
            unknown,
            ..Outcomes::default()
        };
        assert_eq!(is_surplus(&record, earlier), expected);
    }
}

#[cfg(test)]
#[test]
fn an_installation_extends_the_budget_only_by_the_share_of_its_job() {
    for (jobs, expected_s) in [(0, 300), (1, 300), (4, 75)] {
        let lost = time_lost(Duration::from_secs(300), jobs);
        assert_eq!(lost, Duration::from_secs(expected_s));
    }
}
