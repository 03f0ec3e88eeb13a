//! The one path from a spec to a verdict.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, anyhow, ensure};
use plimsoll_clusters::{
    Cluster, Effective, Execution, HostPorts, OpenRequest, Opened, ResolvedSystem, capabilities,
    open, random_seed,
};
use plimsoll_engine::enter::launch;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::journal::Recorder;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::runner::{LiveChecker, RunOutcome};
use plimsoll_nemesis::faults::FaultKind;
use plimsoll_nemesis::lab::{Stage, stage};
use plimsoll_report::secret;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::Key;
use plimsoll_systems::{Description, Protocol};

use crate::components::{Components, WorkloadFactory};
use crate::conclude::{conclude, finished};
use crate::context::{Run, RunRecord};
use crate::failure::{panic_message, report_failure};
use crate::follow_up::run_follow_up;
use crate::header::{header, write_test_files};
use crate::job::{JOB_COMMAND, Job};
use crate::progress::Progress;
use crate::reference::job_with_reference;
use crate::result::RunResult;
use crate::up;
use crate::workloads::library;

/// Runs one test, prints its report and returns the exit code of its verdict.
///
/// # Errors
/// A usage error if the cluster contradicts an option. Any other error is a harness failure or an
/// interruption.
pub fn run(spec: &RunSpec, components: Components) -> anyhow::Result<Exit> {
    let job = job_with_reference(spec)?;
    let is_external = spec.options().workload.is_external();
    if is_external {
        up::exit_with_parent()?;
    }
    execute(&job, components, &|| {
        let bind = || HostPorts::bind(spec.options().nodes.into());
        let ports = is_external.then(bind).transpose()?;
        let shared = ports.as_ref().map(HostPorts::share).transpose()?;
        let file = job.write()?;
        launch(
            &[JOB_COMMAND.into(), file.0.clone().into()],
            &spec.options().app_forward,
            shared.into_iter().chain([job.secrets_variable()]),
        )
    })
}

/// Runs the `job` that this process was started for, and returns the exit code of its last test.
///
/// # Errors
/// The same as [`run`]. The error is also the job's last result.
pub fn run_job_file(file: &Path, job: &Job, components: Components) -> anyhow::Result<Exit> {
    if stage() == Stage::Runner {
        // No further process reads it, and a killed launcher would leave it behind.
        let _ = std::fs::remove_file(file);
        HostPorts::inherit()?;
    }
    let args = Vec::from_iter(std::env::args_os().skip(1));
    let relaunch = || launch(&args, &job.first()?.options().app_forward, None);
    let result = catch_unwind(AssertUnwindSafe(|| execute(job, components, &relaunch)))
        .unwrap_or_else(|panic| Err(anyhow!("the harness panicked: {}", panic_message(&*panic))));
    if let (Err(error), Some(results)) = (&result, &job.results) {
        RunResult::from_error(error).append_to(results)?;
    }
    result
}

/// The options that configure only a test's topic and clients.
#[rustfmt::skip]
const PER_TOPIC: [Key; 13] = [
    Key::Scenario, Key::Seed, Key::Acks, Key::Idempotent, Key::Retries,
    Key::ClientConfig, Key::RecordSize, Key::Keys, Key::MinInsync, Key::UncleanElections,
    Key::TopicConfig, Key::Partitions, Key::ReplicationFactor,
];

/// Returns whether `next` can run on the cluster that was started for `first`.
pub fn can_share_cluster(first: &RunSpec, next: &RunSpec) -> bool {
    let (options, cluster) = (first.options(), capabilities(first.options()));
    let shared = |spec: &RunSpec| spec.given().clone().without(&PER_TOPIC);
    // The first test's topic settings become the brokers' defaults, which `next` must not inherit.
    let is_inherited = |key: &Key| first.is_set(*key) && !next.is_set(*key);
    let changes_cluster = |kind: FaultKind| {
        kind.affects_clock()
            || kind.is_impairment()
            || kind.needs_kafka()
            || kind.affects_requests()
    };
    // Only this workload can start again under a new name, and needs no client instances.
    options.workload.is_log()
        && !cluster.has_virtual_time
        && Description::load(&options.system).is_ok_and(|it| it.speaks == Protocol::Kafka)
        && shared(first) == shared(next)
        && !PER_TOPIC.iter().any(is_inherited)
        && first.options().flush == next.options().flush
        && cluster.uses_fuse(&first.faults()) == cluster.uses_fuse(&next.faults())
        && !first.faults().any(changes_cluster)
        && !next.faults().any(changes_cluster)
}

fn execute(
    job: &Job,
    components: Components,
    relaunch: &dyn Fn() -> anyhow::Result<Exit>,
) -> anyhow::Result<Exit> {
    let spec = job.first()?;
    for test in &job.tests {
        test.options()
            .commands()
            .try_for_each(|it| it.refuse_redacted())?;
        for (_, command) in test.secret_options() {
            secret::remember(&command);
        }
    }
    components.check(spec)?;
    let system = ResolvedSystem::find(spec.options(), components.system.clone())?;
    if stage() != Stage::Runner {
        // What the library lacks is refused before anything starts.
        let cluster = capabilities(spec.options());
        library::adopt(&mut Effective::new(spec, 0, &cluster, system.elr)?, &system)?;
    }
    let is_external = spec.options().workload.is_external();
    let is_reused = job.tests.len() > 1 || is_external;
    let cluster = match open(OpenRequest {
        spec,
        system,
        is_reused,
        relaunch,
    })? {
        Opened::Cluster(cluster) => cluster,
        Opened::Finished(exit) => return Ok(exit),
    };
    let mut executor = Executor {
        job,
        components,
        cluster,
    };
    let mut result = Ok(Exit::Valid);
    for (spec, number) in job.tests.iter().zip(1..) {
        if is_external {
            result = up::serve(&mut executor, spec);
        } else if matches!(result, Ok(Exit::Valid)) {
            // Only a valid verdict shows that every replica has recovered.
            result = executor.run_test(spec, number);
        }
    }
    let stopped = executor.cluster.stop();
    result.and_then(|exit| stopped.map(|()| exit))
}

pub(crate) struct Executor<'a> {
    job: &'a Job,
    components: Components,
    pub cluster: Box<dyn Cluster>,
}

impl Executor<'_> {
    /// Runs the job's test with this `number`, which starts at 1.
    fn run_test(&mut self, spec: &RunSpec, number: usize) -> anyhow::Result<Exit> {
        let info = self.cluster.info();
        ensure!(
            self.job.follow_up.is_none() || info.is_disposable,
            "the cluster is running, and plimsoll does not reconfigure it; stop it, and plimsoll starts a disposable copy"
        );
        let mut effective = self.effective(spec)?;
        if number > 1 {
            effective.options.topic += &number.to_string();
        }
        let workload = self.components.take_workload(&effective, info)?;
        let record = self.create_record(spec, effective.seed)?;
        write_test_files(Run::new(&effective, info, &record))?;

        let outcome = self.record_history(&mut effective, &record, workload);
        let saved = self.cluster.save_evidence(&effective, &record.dir);
        // The check can take long, so nothing should still be running.
        let stopped = (number == self.job.tests.len()).then(|| self.cluster.stop());

        let run = Run::new(&effective, self.cluster.info(), &record);
        let concluded = outcome.and_then(|outcome| {
            // The cause of a failed run matters more than its missing evidence.
            if outcome.is_complete() {
                saved?;
            }
            let checkers = std::mem::take(&mut self.components.checkers);
            conclude(
                run,
                outcome,
                checkers,
                &|history, report| match &self.job.results {
                    Some(file) => {
                        RunResult::Finished(finished(run, history, report)?).append_to(file)
                    }
                    None => Ok(()),
                },
            )
        });
        let exit = concluded.map_err(|error| report_failure(run, error))?;
        stopped.transpose().map(|_| exit)
    }

    /// Chooses the seed, and adapts the options to the cluster and the client library.
    pub fn effective<'s>(&self, spec: &'s RunSpec) -> anyhow::Result<Effective<'s>> {
        let info = self.cluster.info();
        let seed = spec.options().seed.unwrap_or_else(random_seed);
        let mut effective = Effective::new(spec, seed, &info.capabilities, info.system.elr)?;
        library::adopt(&mut effective, &info.system)?;
        self.cluster.adapt(&mut effective)?;
        Ok(effective)
    }

    pub fn create_record(&self, spec: &RunSpec, seed: u64) -> anyhow::Result<RunRecord> {
        let (out, name) = (
            &spec.options().out,
            self.components
                .name
                .unwrap_or(spec.options().workload.name()),
        );
        let (dir, started_utc) = RunDir::create(out, name, seed)
            .with_context(|| format!("creating the run directory in {}", out.display()))?;
        let replay = self
            .job
            .replay
            .clone()
            .unwrap_or_else(|| spec.given().replay_command(seed));
        Ok(RunRecord {
            dir,
            started_utc,
            name,
            replay,
        })
    }

    pub fn record_history(
        &mut self,
        effective: &mut Effective<'_>,
        record: &RunRecord,
        workload: WorkloadFactory,
    ) -> anyhow::Result<RunOutcome> {
        let start = Instant::now();
        self.cluster.start(effective, &record.dir)?;
        let run = Run::new(effective, self.cluster.info(), record);
        // The cluster has now reported its configuration.
        write_test_files(run)?;
        let workload = workload(run)?;
        let header = header(run, workload.session.as_ref());
        let recorder =
            Recorder::create(&record.dir.journal(), &header).context("opening the journal")?;
        let execution = Execution {
            workload,
            recorder,
            live: run
                .options
                .stop_on_violation
                .then(|| LiveChecker::new(&header)),
            nemeses: std::mem::take(&mut self.components.nemeses),
            start,
            watcher: &mut Progress::new(effective),
        };
        let outcome = self.cluster.execute(effective, execution)?;
        if let Some(script) = self
            .job
            .follow_up
            .as_ref()
            .filter(|_| outcome.is_complete())
        {
            run_follow_up(script, Run::new(effective, self.cluster.info(), record))?;
        }
        Ok(outcome)
    }
}
