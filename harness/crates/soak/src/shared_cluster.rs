//! Runs consecutive generated scenarios on one Kafka cluster, for as long as it stays healthy.
//!
//! Starting a cluster takes two JVMs for each node, which is more than the faults of a run restart. Each
//! run still has its own topic, history, verdict and scenario file. That file has all the settings of the
//! cluster, so it repeats the run on a new one.
//!
//! A run is the last on its cluster unless its verdict is valid, because nothing else shows that every
//! replica has recovered. It is also the last if it had a storage fault other than a power loss.
//! `can_share_cluster` decides which runs need a cluster to themselves, such as those with clock faults,
//! packet faults, request faults or maintenance operations.

use std::collections::VecDeque;
use std::fs;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Instant;

use plimsoll_clusters::resolve;
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_run::{Deadline, can_share_cluster, child_spec, run_job};
use plimsoll_spec::RunSpec;

use super::generate::SearchState;
use super::job::Job;
use super::manifest::SoakDir;
use super::retention::{self, RUNNING};
use super::runner::Runner;
use super::soak_run::SoakRun;
use plimsoll_driver::{ChildRun, entries, progress};

/// The most runs on one cluster. With this many, the time to start the cluster is negligible, and
/// trying other settings is worth more than another run. The limit also bounds the old topics that
/// a restart has to load.
const RUNS_MAX: u64 = 4;

/// Receives a job that has ended, and its line for the run log.
type Report<'r, 'a> = &'r mut dyn FnMut(Job<'a>, SoakRun);

/// A cluster for which runs are being chosen.
pub(crate) struct SharedCluster<'a> {
    soak_dir: &'a Path,
    first: RunSpec,
    /// The number of further runs that it takes.
    room: u64,
}

impl<'a> SharedCluster<'a> {
    /// Returns the cluster of `first`, unless it is not worth keeping.
    pub(crate) fn new(first: &Job<'_>, dir: &'a SoakDir, state: &SearchState) -> Option<Self> {
        // Other systems start at once. A soak that is about to give up must not commit itself to more runs.
        let is_kafka = first.options().options().system.properties.kafka.is_some();
        if !is_kafka || !first.delay.is_zero() || dir.manifest.stop_on_violation {
            return None;
        }
        let spec = spec(first, dir.path())?;
        // Allow more runs per cluster as the profile accumulates runs, so that a short soak still
        // tries several clusters.
        let runs = state.runs(&first.name).min(RUNS_MAX);
        can_be_followed(&spec).then(|| Self {
            soak_dir: dir.path(),
            first: spec,
            room: runs.saturating_sub(1),
        })
    }

    pub(crate) fn has_room(&self) -> bool {
        self.room > 0
    }

    /// Takes `job` as the next run if it can use the cluster, and returns whether it did.
    pub(crate) fn admit(&mut self, job: &Job<'_>) -> bool {
        let Some(spec) = spec(job, self.soak_dir) else {
            return false;
        };
        if !can_share_cluster(&self.first, &spec) {
            return false;
        }
        self.room = if can_be_followed(&spec) {
            self.room.saturating_sub(1)
        } else {
            0
        };
        true
    }
}

/// Resolves the scenario of a job that may never run.
fn spec(job: &Job<'_>, soak_dir: &Path) -> Option<RunSpec> {
    job.write_scenario(soak_dir).ok()?;
    let spec = resolve(&job.run_overrides(soak_dir));
    retention::remove(&job.scenario_file(soak_dir)?);
    spec.ok()
}

/// Returns whether a valid verdict shows that the cluster is as good as new.
///
/// A node repairs a power loss when it starts. Other damage can go unnoticed until a later start, whose
/// history would not have the fault.
fn can_be_followed(spec: &RunSpec) -> bool {
    let may_linger = |kind: FaultKind| kind.affects_storage() && kind != FaultKind::Power;
    can_share_cluster(spec, spec) && !spec.faults().any(may_linger)
}

/// Executes `first` and its followers. After a run that is not valid, the others get a new cluster.
pub(crate) fn execute<'a>(mut first: Job<'a>, runner: &Runner<'_>, report: Report<'_, 'a>) {
    let mut jobs = VecDeque::from(std::mem::take(&mut first.followers));
    jobs.push_front(first);
    loop {
        let has_run = jobs.len() > 1 && run_together(&mut jobs, runner, report).is_ok();
        // If the shared cluster could not start, run the next job alone, which also reports the
        // reason.
        if !has_run && let Some(job) = jobs.pop_front() {
            let record = job.execute(runner);
            report(job, record);
        }
        let is_out_of_time = runner
            .budget_end
            .deadline()
            .is_some_and(Deadline::has_passed);
        if jobs.is_empty() || is_out_of_time || runner.interrupted.load(Ordering::Relaxed) {
            break;
        }
    }
    for file in jobs
        .iter()
        .filter_map(|job| job.scenario_file(runner.dir.path()))
    {
        retention::remove(&file);
    }
}

/// Starts one cluster for `jobs`, and removes those that ran on it. There is at least one.
fn run_together<'a>(
    jobs: &mut VecDeque<Job<'a>>,
    runner: &Runner<'_>,
    report: Report<'_, 'a>,
) -> anyhow::Result<()> {
    let soak_dir = runner.dir.path();
    // The nodes' files must outlive the scratch directory of the first run.
    let out = soak_dir
        .join(RUNNING)
        .join(format!("cluster-{}", jobs[0].run));
    let overrides = |job: &Job<'_>| runner.limited(&job.run_overrides(soak_dir), job.seed);
    let mut tests = plimsoll_run::Job::new(Vec::new());
    for job in jobs.iter() {
        job.write_scenario(soak_dir)?;
        tests.tests.push(child_spec(&overrides(job), &out)?);
    }
    let deadline = runner.budget_end.deadline();
    tests.deadline = deadline;
    let _running = progress::running(&jobs[0].name);
    let mut start = Instant::now();
    let is_canceled = || runner.interrupted.load(Ordering::Relaxed);
    run_job(tests, &is_canceled, &mut |result| {
        // A further result is about the cleanup, which does not change a verdict.
        let Some(job) = jobs.pop_front() else { return };
        let duration = std::mem::replace(&mut start, Instant::now()).elapsed();
        let result = runner.summarize(ChildRun::new(result), &overrides(&job), deadline);
        if let Err(error) = move_files(&out, job.seed, &job.scratch_dir(soak_dir)) {
            say!(
                "soak: cannot keep the files of the run with seed {}: {error}",
                job.seed
            );
        }
        let record = job.complete(result, soak_dir, duration);
        report(job, record);
    });
    retention::remove(&out);
    Ok(())
}

/// Moves the directory of the run with `seed` from `out` to `scratch`, with the log of a child that failed.
fn move_files(out: &Path, seed: u64, scratch: &Path) -> std::io::Result<()> {
    fs::create_dir_all(scratch)?;
    for path in entries(out) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.ends_with(&format!("-{seed}")) || name.ends_with(".failed.log") {
            fs::rename(&path, scratch.join(&*name))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use plimsoll_spec::options::{Overrides, Setting};

    use super::*;

    /// Resolves a scenario on Kafka that has one fault of this `kind`, and these `options` in its file.
    fn scenario(kind: &str, options: &str) -> RunSpec {
        let file = tempfile::NamedTempFile::new().unwrap();
        let text = format!("title = 't'\nsteps = [{{ inject = '{kind}' }}]\n[test]\n{options}");
        fs::write(&file, text).unwrap();
        let given: Overrides = "system=kafka".parse().unwrap();
        resolve(&given.with(Setting::Scenario(file.path().into()))).unwrap()
    }

    #[test]
    fn scenarios_share_a_cluster_only_if_their_files_describe_the_same_one() {
        let first = scenario("kill", "rate = 100\ntopic-config = 'segment.ms=1000'");
        for (kind, options, expected) in [
            ("pause", "rate = 50", true),
            ("kill", "controllers = 1", false),
            ("kill", "broker-config = 'log.roll.ms=2000'", false),
            ("power", "", false),
        ] {
            let next = scenario(kind, options);
            assert_eq!(
                can_share_cluster(&first, &next),
                expected,
                "{kind} {options}"
            );
        }
    }

    #[test]
    fn no_run_follows_damage_that_can_go_unnoticed() {
        for (kind, expected) in [
            ("kill", true),
            ("power", true),
            ("bit-flip", false),
            ("wipe", false),
            ("clock-jump", false),
        ] {
            assert_eq!(can_be_followed(&scenario(kind, "")), expected, "{kind}");
        }
    }

    #[test]
    fn a_run_takes_its_own_files_and_leaves_those_of_the_cluster() {
        let (out, scratch) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        for name in [
            "t-log-7",
            "t-log-7.cluster",
            "t-log-17",
            "child-1-2.log",
            "child-1-2.failed.log",
        ] {
            fs::write(out.path().join(name), "").unwrap();
        }
        move_files(out.path(), 7, scratch.path()).unwrap();
        let mut moved = Vec::from_iter(entries(scratch.path()));
        moved.sort();
        assert_eq!(
            moved,
            ["child-1-2.failed.log", "t-log-7"].map(|name| scratch.path().join(name))
        );
    }
}
