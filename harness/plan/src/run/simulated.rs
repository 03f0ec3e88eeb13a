//! Runs tests in virtual time, with the same workloads, checkers and broker settings as real runs.

use std::borrow::Cow;
use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, anyhow};
use clap::{Args, FromArgMatches};
use plimsoll_broker::core::config::NodeConfig;
use plimsoll_broker::server::BrokerArgs;
use plimsoll_broker::simulation::{self, Cluster, Latency, Timing};
use plimsoll_checkers::history::{Header, History, Op};
use plimsoll_checkers::stores::{StoreOptions, StoreVerdict, check_store};
use plimsoll_checkers::stream::LogStream;
use plimsoll_checkers::{Detail, Totals, Validity, Verdict, check, evaluate};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::journal::{Digest, Recorder};
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::runner::real::stop::StopFlags;
use plimsoll_engine::runner::simulated;
use plimsoll_engine::runner::simulated::{Coverage, Journal, Run, RunOutcome as SimulationOutcome};
use plimsoll_engine::runner::{HarnessError, LiveChecker, RunOutcome};
use plimsoll_engine::session::Driver;
use plimsoll_engine::session::{Placement, Side};
use plimsoll_engine::system::System;
use plimsoll_nemesis::schedule::PlannedFault;

use super::effective::EffectiveConfig;
use super::extensions::Extensions;
use super::plan::Plan;
use super::system::ResolvedSystem;
use super::{conclude, failure};
use crate::evidence;
use crate::settings::Overrides;
use crate::test_config::TestConfig;

/// Separates the cluster's random stream from the others derived from the same seed.
const STREAM_CLUSTER: u64 = 0x0063_6c75_7374_6572;
const US: u64 = 1_000;

/// Runs a simulation and writes its run directory and reports.
///
/// # Errors
/// If the simulation fails or its files cannot be written.
pub fn run(
    config: &TestConfig,
    system: ResolvedSystem,
    extensions: &mut Extensions,
) -> anyhow::Result<Exit> {
    let options = &config.options;
    let (seed, dir, started_utc) = extensions.begin_run(options)?;
    let mut plan = Plan {
        extensions: std::mem::take(extensions),
        ..plan(config, system, seed, dir, started_utc)
    };
    plan.dir.write_json("test.json", &plan.test_json())?;
    run_with_journal(&plan)
        .and_then(|result| conclude::conclude(&mut plan, result))
        .map_err(|error| failure::report_failure(&plan, error))
}

fn plan(
    config: &TestConfig,
    system: ResolvedSystem,
    seed: u64,
    dir: RunDir,
    started_utc: String,
) -> Plan<'_> {
    Plan {
        extensions: Extensions::default(),
        config: Cow::Borrowed(config),
        effective: EffectiveConfig::default(),
        instances: Default::default(),
        proxy: None,
        remote: None,
        system,
        seed,
        layout: config.layout().in_virtual_time(),
        started_utc,
        dir,
        network: "simulated",
    }
}

/// Runs the simulation with a journal in the run directory.
fn run_with_journal(plan: &Plan<'_>) -> anyhow::Result<RunOutcome> {
    let options = plan.options();
    let signals = StopFlags::listen().context("installing signal handlers")?;
    let simulation = Simulation {
        stop: Some(&signals.early),
        ..Simulation::new(plan)?
    };
    let header = simulation.header.clone();
    let mut recorder =
        Recorder::create(&plan.dir.journal(), &header).context("opening the journal")?;
    let live = options.stop_at_violation.then(|| LiveChecker::new(&header));
    let observer = Observer::until(&signals.at_once);
    let result = simulation.run(plan, &mut recorder, live, observer);
    let aborted = signals.at_once.load(Ordering::Relaxed);
    if !aborted && options.workload.data_type().is_none() {
        evidence::read_simulated(&result.cluster, &plan.layout.nodes, &options.topic)
            .store(plan.dir.path())
            .context("saving the disk evidence")?;
    }
    Ok(RunOutcome {
        session: result.session,
        recorder,
        stopped: result.violation.is_some() || signals.early.load(Ordering::Relaxed),
        aborted,
        violation: result.violation,
        failure: result.failure.filter(|_| !aborted).map(HarnessError),
    })
}

/// The result of a simulation whose history is discarded.
pub struct RunSummary {
    /// Counts of acknowledged, lost and unverified writes.
    pub totals: Totals,
    /// Duration in nanoseconds of virtual time.
    pub duration_ns: u64,
    /// The verdict or harness failure.
    pub outcome: Outcome,
    /// A hash of the history, if one was requested.
    pub digest: Option<u64>,
}

/// The verdict of a simulation, or the reason that it has none.
pub enum Outcome {
    /// No guarantee was violated.
    Valid,
    /// The run has violations with these anomaly names.
    Invalid(Vec<&'static str>),
    /// The run is inconclusive for this reason.
    Unknown(String),
    /// The harness failed or a broker panicked. In a simulation, this indicates a bug.
    Failed(String),
}

/// Cancellation and optional instrumentation for a simulation.
pub struct Observer<'a> {
    /// Setting this flag cancels the run.
    pub canceled: &'a AtomicBool,
    /// Collects the cluster states that the run reaches.
    pub coverage: Option<&'a mut Coverage>,
    /// Whether to hash the history.
    pub wants_digest: bool,
}

impl<'a> Observer<'a> {
    /// Creates an observer that can only cancel the run.
    pub fn until(canceled: &'a AtomicBool) -> Observer<'a> {
        Observer {
            canceled,
            coverage: None,
            wants_digest: false,
        }
    }
}

/// Returns the fault schedule for `seed`.
pub fn fault_schedule(
    config: &TestConfig,
    system: &ResolvedSystem,
    seed: u64,
) -> Vec<PlannedFault> {
    let mut schedule = in_memory_plan(config, system, seed).schedule();
    std::iter::from_fn(|| schedule.next_fault()).collect()
}

fn in_memory_plan<'a>(config: &'a TestConfig, system: &ResolvedSystem, seed: u64) -> Plan<'a> {
    let dir = RunDir::placeholder();
    plan(config, system.clone(), seed, dir, String::new())
}

/// Simulates and checks one seed without writing files. A panic becomes [`Outcome::Failed`].
///
/// # Errors
/// If the options cannot be simulated or the history is malformed.
pub fn summarize(
    config: &TestConfig,
    system: &ResolvedSystem,
    seed: u64,
    observer: Observer<'_>,
) -> anyhow::Result<RunSummary> {
    let run = AssertUnwindSafe(|| summarize_run(config, system, seed, observer));
    std::panic::catch_unwind(run).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or(panic.downcast_ref::<&str>().copied());
        let reason = format!("it panicked: {}", text.unwrap_or("no message"));
        Ok(RunSummary {
            totals: Totals::default(),
            duration_ns: 0,
            outcome: Outcome::Failed(reason),
            digest: None,
        })
    })
}

fn summarize_run(
    config: &TestConfig,
    system: &ResolvedSystem,
    seed: u64,
    observer: Observer<'_>,
) -> anyhow::Result<RunSummary> {
    let canceled = observer.canceled;
    let plan = in_memory_plan(config, system, seed);
    if config.options.workload.data_type().is_some() {
        return summarize_key_value(&plan, observer);
    }
    let simulation = Simulation::new(&plan)?;
    let mut stream = StreamingJournal {
        stream: LogStream::new(Some(simulation.header.clone())),
        next_index: 0,
        malformed: None,
        digest: observer.wants_digest.then(Digest::default),
    };
    let result = simulation.run(&plan, &mut stream, None, observer);
    let (outcome, totals) = match result.failure.or(stream.malformed) {
        Some(reason) => (Outcome::Failed(reason), Totals::default()),
        None => match stream.stream.finish().findings() {
            Ok(findings) => summarize_verdict(evaluate(findings, &plan.guarantees())),
            // The streaming checker suspects an anomaly. Repeat the run for the full checker.
            Err(_) => match run_and_check(&plan, canceled)? {
                Ok((_, verdict)) => summarize_verdict(verdict),
                Err(reason) => (Outcome::Failed(reason), Totals::default()),
            },
        },
    };
    Ok(RunSummary {
        totals,
        duration_ns: result.lasted_ns,
        outcome,
        digest: stream.digest.map(|digest| digest.with_seed(seed)),
    })
}

/// Keeps the history in memory, because key-value workloads have no streaming checker.
fn summarize_key_value(plan: &Plan<'_>, observer: Observer<'_>) -> anyhow::Result<RunSummary> {
    let simulation = Simulation::new(plan)?;
    let header = simulation.header.clone();
    let mut journal = MemoryJournal {
        ops: Vec::new(),
        digest: observer.wants_digest.then(Digest::default),
    };
    let result = simulation.run(plan, &mut journal, None, observer);
    let (outcome, totals) = match result.failure {
        Some(reason) => (Outcome::Failed(reason), Totals::default()),
        None => {
            let history = History::new(Some(header), journal.ops)
                .context("validating the simulated history")?;
            summarize_verdict(check_store(&history, &StoreOptions::default())?)
        }
    };
    Ok(RunSummary {
        totals,
        duration_ns: result.lasted_ns,
        outcome,
        digest: journal.digest.map(|digest| digest.with_seed(plan.seed)),
    })
}

/// A journal that keeps operations in memory and optionally hashes them.
struct MemoryJournal {
    ops: Vec<Op>,
    digest: Option<Digest>,
}

impl Journal for MemoryJournal {
    fn record(&mut self, op: &mut Op, now_ns: u64) {
        self.ops.record(op, now_ns);
        if let Some(digest) = &mut self.digest {
            digest.add(op);
        }
    }
}

fn summarize_verdict<D: Detail<Name = &'static str>>(verdict: Verdict<D>) -> (Outcome, Totals) {
    let outcome = match verdict.valid {
        Validity::Valid => Outcome::Valid,
        Validity::Invalid => Outcome::Invalid(verdict.violations),
        Validity::Unknown => Outcome::Unknown(verdict.reason.unwrap_or_default()),
    };
    (outcome, verdict.totals)
}

/// Returns a simulated cluster with the default options. Its nodes are not started yet.
///
/// # Errors
/// If the path of the current executable cannot be determined.
pub fn cluster() -> anyhow::Result<Cluster> {
    let config = TestConfig::resolve(&Overrides::default().with("simulate", true))?;
    let system = super::find(&config.options)?;
    let seed = config.options.seed.unwrap_or(1);
    let plan = in_memory_plan(&config, &system, seed);
    let instance = system.instantiate(&plan.layout, &plan.broker_settings(), "nodes".into());
    let configs = configs(&plan, &instance)?;
    Ok(Cluster::new(seed ^ STREAM_CLUSTER, timing(), configs))
}

/// Simulates one seed of a key-value workload and returns its verdict.
///
/// # Errors
/// If the options cannot be simulated, the simulation fails or the history is malformed.
pub fn run_key_value(
    config: &TestConfig,
    system: &ResolvedSystem,
    seed: u64,
    canceled: &AtomicBool,
) -> anyhow::Result<StoreVerdict> {
    let plan = in_memory_plan(config, system, seed);
    match run_in_memory(&plan, canceled)? {
        Ok(history) => Ok(check_store(&history, &StoreOptions::default())?),
        Err(reason) => Err(HarnessError(reason).into()),
    }
}

/// Simulates one seed of the log workload and returns its history and verdict. The inner error is a
/// harness failure during the run.
///
/// # Errors
/// If the options cannot be simulated or the history is malformed.
pub fn run_log(
    config: &TestConfig,
    system: &ResolvedSystem,
    seed: u64,
    canceled: &AtomicBool,
) -> anyhow::Result<Result<(History, Verdict), String>> {
    run_and_check(&in_memory_plan(config, system, seed), canceled)
}

fn run_and_check(
    plan: &Plan<'_>,
    canceled: &AtomicBool,
) -> anyhow::Result<Result<(History, Verdict), String>> {
    let history = match run_in_memory(plan, canceled)? {
        Ok(history) => history,
        Err(reason) => return Ok(Err(reason)),
    };
    let verdict = evaluate(check(&history), &plan.guarantees());
    Ok(Ok((history, verdict)))
}

/// Returns the history of a simulation. The inner error is a harness failure during the run.
fn run_in_memory(
    plan: &Plan<'_>,
    canceled: &AtomicBool,
) -> anyhow::Result<Result<History, String>> {
    let simulation = Simulation::new(plan)?;
    let header = simulation.header.clone();
    let mut ops = Vec::new();
    let observer = Observer::until(canceled);
    let result = simulation.run(plan, &mut ops, None, observer);
    if let Some(reason) = result.failure {
        return Ok(Err(reason));
    }
    let history = History::new(Some(header), ops).context("validating the simulated history")?;
    Ok(Ok(history))
}

/// A journal that feeds the streaming checker instead of a file.
struct StreamingJournal {
    stream: LogStream,
    next_index: u64,
    malformed: Option<String>,
    digest: Option<Digest>,
}

impl Journal for StreamingJournal {
    fn record(&mut self, op: &mut Op, now_ns: u64) {
        (op.index, op.time) = (self.next_index, now_ns);
        self.next_index += 1;
        if let Some(digest) = &mut self.digest {
            digest.add(op);
        }
        if self.malformed.is_none() {
            self.malformed = self.stream.push(op).err().map(|error| error.to_string());
        }
    }
}

/// A simulation that is ready to run.
struct Simulation<'a> {
    session: Box<dyn Driver>,
    codec: Box<dyn simulated::Codec>,
    header: Header,
    configs: Vec<NodeConfig>,
    /// Set when the user stops the run early.
    stop: Option<&'a AtomicBool>,
}

impl Simulation<'_> {
    fn new(plan: &Plan<'_>) -> anyhow::Result<Self> {
        let settings = plan.broker_settings();
        let instance = plan
            .system
            .instantiate(&plan.layout, &settings, "nodes".into());
        let workload = plan.workload()?;
        let session = workload.session;
        let header = plan.header(
            session.as_ref(),
            &format!("{}, simulated", instance.describe()),
        );
        let configs = configs(plan, &instance)?;
        Ok(Simulation {
            codec: workload
                .codec
                .context("this workload cannot be simulated")?,
            session,
            header,
            configs,
            stop: None,
        })
    }

    fn run(
        self,
        plan: &Plan<'_>,
        journal: &mut dyn Journal,
        live: Option<LiveChecker>,
        observer: Observer<'_>,
    ) -> SimulationOutcome {
        let options = plan.options();
        let sides = self.session.client_sides().into_iter();
        let sides = sides.map(|side| simulated_side(plan, side)).collect();
        let nodes = plan.layout.nodes.iter();
        simulated::run(Run {
            session: self.session,
            cluster: Cluster::new(plan.seed ^ STREAM_CLUSTER, timing(), self.configs),
            nodes: nodes.map(|node| (node.name.clone(), node.id)).collect(),
            codec: self.codec,
            sides,
            pinned_clients: options.clients != Placement::Everywhere,
            journal,
            live,
            dropped: observer.canceled,
            stop: self.stop,
            coverage: observer.coverage,
        })
    }
}

fn simulated_side(plan: &Plan<'_>, side: Side) -> simulation::Side {
    let node = match side {
        Side::Everywhere => None,
        Side::With(node) => plan.layout.nodes.get(node),
    };
    node.map_or(simulation::Side::External, |node| {
        simulation::Side::Node(node.id)
    })
}

/// Derives each node's configuration from the command line that a real node would get.
fn configs(plan: &Plan<'_>, system: &impl System) -> anyhow::Result<Vec<NodeConfig>> {
    let configs = plan.layout.nodes.iter().map(|node| {
        let command = system.command(node, &plan.layout)?;
        // The first argument is the subcommand `broker`, which clap skips as the program name.
        let argv = command.get_args().map(ToOwned::to_owned);
        let parser = BrokerArgs::augment_args(clap::Command::new("broker"));
        let matches = parser.try_get_matches_from(argv)?;
        let settings = BrokerArgs::from_arg_matches(&matches)?.resolve();
        settings
            .map(|settings| settings.node)
            .map_err(|error| anyhow!("node {}: {error}", node.name))
    });
    configs.collect()
}

/// Returns network and disk latencies similar to those of a lab on an idle machine.
fn timing() -> Timing {
    Timing {
        latency: Latency {
            usual: 50 * US..300 * US,
            slow: Some((1_000, 1_000 * US..20_000 * US)),
        },
        disk: 10 * US..60 * US,
        disk_synced: 200 * US..2_000 * US,
    }
}
