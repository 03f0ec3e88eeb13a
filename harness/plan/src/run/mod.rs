//! Runs one test: starts the nodes, executes the workload under faults, checks the history and
//! writes the reports.

mod binding;
mod conclude;
mod containers;
mod effective;
mod extensions;
mod external;
mod failure;
mod group;
mod instances;
mod key_value;
mod lab;
mod library;
mod machines;
mod pipeline;
mod plan;
mod processes;
mod progress;
mod proxy;
mod report_settings;
mod resolved;
mod series;
pub mod simulated;
mod sizing;
mod streamed;
mod system;
mod traffic;
mod txn;
mod workloads;

pub use extensions::Extensions;
pub use external::{guard_heals, heal};
pub use resolved::{ClusterFacts, ResolvedPlan};
pub use series::{can_share_cluster, test_series};
pub use system::{ResolvedSystem, find};

use std::borrow::Cow;
use std::hash::{BuildHasher, Hasher};
use std::time::Instant;

use anyhow::Context;
use plimsoll_engine::enter::in_lab_with;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::journal::Recorder;
use plimsoll_engine::runner::real;
use plimsoll_engine::runner::real::Run;
use plimsoll_engine::runner::{HarnessError, LiveChecker, RunOutcome};
use plimsoll_engine::system::{NodeSet, RunningNodes};
use plimsoll_engine::usage::UsageError;
use plimsoll_nemesis::inject::{CompositeNemesis, Nemesis};
use plimsoll_nemesis::lab::{Lab, LabError};
use plimsoll_systems::{Proxy, SystemChoice};

use self::effective::EffectiveConfig;
use self::plan::Plan;
use self::progress::Progress;
use crate::descriptors;
use crate::settings::NodeEnvironment;
use crate::test_config::TestConfig;

/// How long a custom system may take to start serving.
const CUSTOM_START_LIMIT_MS: u64 = 60_000;

/// Runs a test and returns the exit code of its verdict. A test that needs a lab executes the
/// current command line again inside it.
///
/// # Errors
/// A usage error if the cluster contradicts an option. Any other error is a harness failure or an
/// interruption.
pub fn test(config: &TestConfig) -> anyhow::Result<Exit> {
    test_with(config, Extensions::default())
}

/// Runs a test with custom parts. The configuration must come from [`Extensions::resolve`].
///
/// # Errors
/// If the harness fails, or the cluster rejects an option.
pub fn test_with(config: &TestConfig, mut extensions: Extensions) -> anyhow::Result<Exit> {
    let extensions = &mut extensions;
    let mut system = system::find(&config.options)?;
    if let Some(custom) = &extensions.system {
        system.description.ports = custom.ports();
        system.description.start_limit.ms = CUSTOM_START_LIMIT_MS;
    }
    if config.options.simulate {
        return simulated::run(config, system, extensions);
    }
    if let Some(reason) = descriptors::too_few(&config.options) {
        return Err(HarnessError(reason).into());
    }
    if let SystemChoice::Compose(file) = &config.options.system {
        return containers::run(config, system, file, extensions);
    }
    if let Some(bootstrap) = &config.options.bootstrap_server {
        return external::run(config, system, bootstrap, extensions);
    }
    machines::prepare(config, &mut system, extensions.system.as_deref())?;
    if config.options.environment == NodeEnvironment::Local {
        return run(config, system, None, extensions);
    }
    let run_in_lab = || {
        let lab = lab::build(config, config.layout().names())?;
        run(config, system.clone(), Some(&lab), extensions)
    };
    let lab_error = match in_lab_with(&config.options.app_forward, run_in_lab) {
        Err(error) => error,
        done => return done,
    };
    let local = lab_error
        .downcast_ref::<LabError>()
        .filter(|error| error.failed_step().is_some())
        .and_then(|error| lab::local_fallback(config, error));
    match local {
        Some(local) => run(&local, system, None, extensions),
        None => Err(lab_error),
    }
}

fn run(
    config: &TestConfig,
    mut system: ResolvedSystem,
    lab: Option<&Lab>,
    extensions: &mut Extensions,
) -> anyhow::Result<Exit> {
    let config = &library::prepare(config, &mut system)?;
    let options = &config.options;
    let (seed, dir, started_utc) = extensions.begin_run(options)?;
    let layout = config.layout();
    let layout = match lab {
        Some(lab) => layout.in_lab(lab)?,
        None => {
            let ports = &system.description.ports;
            layout.on_loopback(ports).map_err(anyhow::Error::msg)?
        }
    };
    // A shared cluster outlives the first test, whose directory is sealed when it ends.
    let is_shared = !extensions.later_tests.is_empty();
    let nodes_dir = match is_shared {
        true => dir.path().with_extension("cluster"),
        false => dir.nodes(),
    };
    let mut plan = Plan {
        extensions: std::mem::take(extensions),
        config: Cow::Borrowed(config),
        effective: EffectiveConfig::default(),
        instances: Default::default(),
        proxy: None,
        remote: None,
        system,
        seed,
        layout: layout.in_dir(&std::path::absolute(&nodes_dir)?),
        started_utc,
        dir,
        network: lab.map_or("host loopback", |lab| lab.fabric().name()),
    };
    plan.dir.write_json("test.json", &plan.test_json())?;
    if is_shared {
        return processes::run_series(&mut plan, lab, &nodes_dir);
    }
    processes::run(&mut plan, lab)
        .and_then(|result| conclude::conclude(&mut plan, result))
        .map_err(|error| failure::report_failure(&plan, error))
}

/// The nodes, nemesis and network of a running test.
struct RunResources<'a> {
    nodes: &'a NodeSet,
    nemesis: Box<dyn Nemesis>,
    lab: Option<&'a Lab>,
    /// The system's name and version.
    title: String,
}

/// Starts the nodes, runs the workload and stops the nodes.
fn run_workload(plan: &mut Plan<'_>, resources: RunResources<'_>) -> anyhow::Result<RunOutcome> {
    let start = Instant::now();
    let _running = start_nodes(resources.nodes)?;
    run_session(plan, resources, start)
}

fn start_nodes(nodes: &NodeSet) -> anyhow::Result<RunningNodes<'_>> {
    nodes
        .start_all()
        .map_err(|error| match error.is::<UsageError>() {
            true => error,
            false => error.context("starting the nodes"),
        })
}

/// Runs the workload on nodes that have been started. The history's times count from `start`.
fn run_session(
    plan: &mut Plan<'_>,
    resources: RunResources<'_>,
    start: Instant,
) -> anyhow::Result<RunOutcome> {
    if plan.options().workload.uses_topics() && !plan.system.is_nats() {
        let reading = effective::preflight(plan, resources.nodes)?;
        let mut test = plan.test_json();
        test["config_read_ms"] = serde_json::json!(reading.as_millis());
        plan.dir.write_json("test.json", &test)?;
    }
    plan.start_proxy(resources.lab)?;
    let workload = match plan.extensions.workload.take() {
        Some(custom) => custom(plan.binder()),
        None => plan.workload()?,
    };
    let session = workload.session;
    let header = plan.header(session.as_ref(), &resources.title);
    let recorder = Recorder::create(&plan.dir.journal(), &header).context("opening the journal")?;
    let network = plan.client_network(session.as_ref(), resources.lab)?;
    let mut progress = Progress::new(plan.options());
    let mut nemeses = std::mem::take(&mut plan.extensions.nemeses);
    nemeses.extend(plan.proxy.as_ref().map(Proxy::nemesis));
    nemeses.extend(plan.maintenance());
    nemeses.push(resources.nemesis);
    let result = real::run(Run {
        session,
        nodes: resources.nodes,
        nemesis: Box::new(CompositeNemesis::new(nemeses)),
        transport: workload.transport,
        monitor: workload.monitor,
        network,
        recorder,
        live: plan
            .config
            .options
            .stop_at_violation
            .then(|| LiveChecker::new(&header)),
        start,
        watcher: &mut progress,
    });
    progress.finish();
    let mut result = result?;
    if let Some(lab) = resources.lab {
        lab::check_switch(lab, &mut result);
    }
    Ok(result)
}

/// Returns a random seed of at most ten digits, so that it is easy to type.
pub fn random_seed() -> u64 {
    // The standard library seeds this hasher from the operating system.
    let random = std::collections::hash_map::RandomState::new()
        .build_hasher()
        .finish();
    1 + (random >> 33)
}
