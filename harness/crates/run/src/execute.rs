//! The one path from a spec to a verdict.

use std::path::Path;

use anyhow::anyhow;
use plimsoll_clusters::{Effective, OpenRequest, Opened, ResolvedSystem, capabilities, open};
use plimsoll_console::progress::Activity;
use plimsoll_console::secret;
use plimsoll_engine::enter::launch;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::panics::catch_panic;
use plimsoll_engine::usage::NotApplicable;
use plimsoll_nemesis::faults::{FaultKind, Need};
use plimsoll_nemesis::lab::{Stage, stage};
use plimsoll_proxy::HostPorts;
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{Key, Overrides};
use plimsoll_systems::{Description, Protocol};
use plimsoll_workloads::ClusterReuse;

use crate::components::Components;
use crate::control_runs::job_with_control_runs;
use crate::deadline::Deadline;
use crate::executor::Executor;
use crate::job::{JOB_COMMAND, Job};
use crate::result::RunResult;
use crate::up;
use crate::workloads::library;

/// Runs one test, prints its report and returns the exit code of its verdict.
///
/// # Errors
/// A usage error if the cluster contradicts an option. Any other error is a harness failure or an
/// interruption.
pub fn run(spec: &RunSpec, components: Components) -> anyhow::Result<Exit> {
    let job = job_with_control_runs(spec)?;
    let has_host_clients = spec.options().workload.properties().has_host_clients;
    if has_host_clients {
        up::exit_with_parent()?;
    }
    execute(&job, components, &|| {
        let ports = if has_host_clients {
            Some(HostPorts::bind(spec.options().nodes.into())?)
        } else {
            None
        };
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
        // The runner is the last process that reads the job file. Remove the file here, because a
        // killed launcher would leave it behind.
        let _ = std::fs::remove_file(file);
        HostPorts::inherit()?;
    }
    let args = Vec::from_iter(std::env::args_os().skip(1));
    let relaunch = || launch(&args, &job.first()?.options().app_forward, None);
    let result = catch_panic(|| execute(job, components, &relaunch))
        .unwrap_or_else(|panic| Err(anyhow!("the harness panicked: {panic}")));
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

/// The options in `PER_TOPIC` that also become the defaults of the brokers that are started for a
/// test.
const BROKER_DEFAULTS: [Key; 3] = [
    Key::MinInsync,
    Key::UncleanElections,
    Key::ReplicationFactor,
];

/// The options with which a scenario shapes its own load.
#[rustfmt::skip]
const LOAD: [Key; 4] = [Key::Rate, Key::Concurrency, Key::ClientPlacement, Key::TimeLimit];

/// Returns those of a scenario's `options` that another scenario on the same cluster must have too.
pub fn cluster_options(options: &Overrides) -> Overrides {
    options.clone().without(&PER_TOPIC).without(&LOAD)
}

/// Returns whether `next` can run on the cluster that was started for `first`.
pub fn can_share_cluster(first: &RunSpec, next: &RunSpec) -> bool {
    let options = first.options();
    let cluster = capabilities(first.options());
    let shared = |spec: &RunSpec| {
        let scripted = match spec.scenario() {
            // No scenario changes the nodes of a compose file.
            Some(scenario) if !cluster.is_discovered => cluster_options(&scenario.options),
            _ => Overrides::default(),
        };
        // The comparison depends on the order of the options, so the given ones come first. They
        // are applied again afterward, so that they override the scenario's.
        let ordered = spec.given().clone().with_all(&scripted);
        ordered.with_all(spec.given()).without(&PER_TOPIC)
    };
    let is_inherited = |key: &Key| first.is_set(*key) && !next.is_set(*key);
    // Only a cluster that was started for a consumer with a rack has a replica selector.
    let has_rack = |spec: &RunSpec| spec.options().client_config.rack().is_some();
    let changes_cluster = |kind: FaultKind| {
        kind.affects_clock()
            || kind.is_impairment()
            || kind.needs(Need::Kafka)
            || kind.affects_requests()
    };
    // Instances that the user has configured may know the topic by its name.
    let has_fixed_topic = options.workload.properties().runs_instances && first.is_set(Key::Topic);
    options.workload.properties().cluster_reuse != ClusterReuse::Never
        && !has_fixed_topic
        && !cluster.has_virtual_time
        && Description::load(&options.system)
            .is_ok_and(|description| description.speaks == Protocol::Kafka)
        && shared(first) == shared(next)
        && !BROKER_DEFAULTS.iter().any(is_inherited)
        && has_rack(first) == has_rack(next)
        && first.options().flush == next.options().flush
        && cluster.uses_fuse(&first.faults()) == cluster.uses_fuse(&next.faults())
        && !first.faults().any(changes_cluster)
        && !next.faults().any(changes_cluster)
}

/// Returns whether `next` can use the cluster of a test that ended with `exit`.
fn can_follow(next: &RunSpec, exit: Exit) -> bool {
    match exit {
        Exit::Valid => true,
        Exit::Violation | Exit::Unknown => {
            next.options().workload.properties().cluster_reuse == ClusterReuse::AfterAnyVerdict
        }
        _ => false,
    }
}

/// A client in a shared process cannot be paused, and cannot reach a lab's network.
fn can_share_adapter(spec: &RunSpec) -> bool {
    stage() != Stage::Runner && spec.faults().affect_only_requests()
}

fn execute(
    job: &Job,
    components: Components,
    relaunch: &dyn Fn() -> anyhow::Result<Exit>,
) -> anyhow::Result<Exit> {
    let spec = job.first()?;
    for test in &job.tests {
        for command in test.options().commands() {
            command.refuse_redacted()?;
            command.remember_secrets();
        }
        for value in test.options().client_config.secrets() {
            secret::remember_value(&value);
        }
        // The results have the spec in this form anyway.
        secret::forget_public(&serde_json::to_string(test)?);
    }
    components.check(spec)?;
    let mut system = ResolvedSystem::find(spec.options(), components.system.clone())?;
    if let (Some(shared), Some(library)) = (&job.shared_adapter, &mut system.library)
        && job.tests.iter().all(can_share_adapter)
    {
        shared.redirect(library)?;
    }
    if stage() != Stage::Runner {
        // Reject options that the client library does not support before the cluster starts.
        let cluster = capabilities(spec.options());
        library::adopt(&mut Effective::new(spec, 0, &cluster, system.elr)?, &system)?;
    }
    let is_external = spec.options().workload.is_external();
    let is_reused = job.tests.len() > 1 || is_external;
    // Only a discovered cluster needs a status line here. Any other opens at once, or in a lab
    // whose process shows its own progress.
    let is_discovered = capabilities(spec.options()).is_discovered;
    let opening = is_discovered.then(|| Activity::start("waiting for the cluster"));
    let cluster = match open(OpenRequest {
        spec,
        system,
        is_reused,
        loan: job.loan.as_ref(),
        relaunch,
    })? {
        Opened::Cluster(cluster) => cluster,
        Opened::Finished(exit) => return Ok(exit),
    };
    drop(opening);
    let mut executor = Executor {
        job,
        components,
        cluster,
    };
    let mut result = Ok(Exit::Valid);
    for (spec, number) in job.tests.iter().zip(1..) {
        if number > 1 && job.deadline.is_some_and(Deadline::has_passed) {
            break;
        }
        if is_external {
            result = up::serve(&mut executor, spec);
        } else if result.as_ref().is_ok_and(|exit| can_follow(spec, *exit)) {
            result = executor.run_test(spec, number);
            // A test that does not apply has left the cluster as it was, for the next one.
            if let (Err(error), Some(results)) = (&result, &job.results)
                && error.is::<NotApplicable>()
                && number < job.tests.len()
            {
                RunResult::from_error(error).append_to(results)?;
                result = Ok(Exit::Valid);
            }
        }
    }
    let stopped = executor.cluster.stop();
    result.and_then(|exit| stopped.map(|()| exit))
}
