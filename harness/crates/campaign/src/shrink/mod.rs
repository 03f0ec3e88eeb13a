//! Reduces a run with an anomaly to a small scenario that still reproduces it.

mod case;
mod oracle;
mod reduce;
mod steps;
mod stored_run;
mod target;

use std::path::PathBuf;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::Context;
use plimsoll_clusters::{Observer, capabilities, resolve};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::usage::UsageError;

use plimsoll_run::simulated::Simulation;
use plimsoll_run::{Child, Components, Job};
use plimsoll_spec::options::{Overrides, Setting};

use plimsoll_report::event_sequence;
use plimsoll_report::numbers::counted;

use self::case::Case;
use self::oracle::Oracle;
pub(crate) use self::steps::{cut_after, fault_group_alone, reduce_steps, without_faults};
use self::stored_run::StoredRun;
use self::target::Target;
use crate::driver::{check_writable, interrupt_flag};

/// The number of seeds tried to reproduce the original run in simulation.
const INITIAL_SEEDS: usize = 200;
/// The number of seeds used to measure how reliably the result reproduces.
const FINAL_SEEDS: u64 = 20;

/// The parameters of a reduction.
#[derive(Debug)]
pub struct ShrinkOptions {
    /// The directory of the original run.
    pub run: PathBuf,
    /// The anomaly to preserve. Defaults to the most serious one.
    pub anomaly: Option<String>,
    /// The time after which no candidate is tried.
    pub time_budget: Duration,
    /// The number of real runs per candidate, or `None` to simulate.
    pub real_runs: Option<usize>,
    /// The options that every run gets: the results directory, the format and the timeout.
    pub shared: Overrides,
}

/// Shrinks a run, saves the result as a scenario, and runs that scenario with a report.
///
/// # Errors
/// If the run cannot be read, has no reproducible anomaly, or the output cannot be written.
pub fn run(options: &ShrinkOptions) -> anyhow::Result<Exit> {
    let (stored, target) = StoredRun::read(&options.run, options.anomaly.as_deref())?;
    let out = options.shared.options().out;
    check_writable(&out)?;
    let interrupted = interrupt_flag("shrink")?;
    let (case, system) = stored.to_case(options.real_runs.is_none())?;
    say!("shrink: {}, from {}", target.anomaly, case.describe());
    let (scratch, _) = RunDir::create_without_latest(&out, "shrink", case.seed)
        .with_context(|| format!("creating a directory in {}", out.display()))?;
    let mut oracle = Oracle {
        target: &target,
        system,
        real_runs: options.real_runs,
        shared: &options.shared,
        scratch_dir: scratch.path().to_owned(),
        deadline: Instant::now() + options.time_budget,
        interrupted: &interrupted,
        runs: 0,
        elapsed: Duration::ZERO,
    };
    // Invalid candidates are skipped, but the original must be valid.
    oracle.resolve(&case)??;
    let Some(seed) = oracle.find_seed(&case, INITIAL_SEEDS)? else {
        anyhow::ensure!(
            interrupted.load(Ordering::Relaxed),
            not_reproducible(options, &target)
        );
        say!("shrink: interrupted before the anomaly was reproduced");
        return Ok(Exit::Unknown);
    };
    let smallest = reduce::reduce(&mut oracle, Case { seed, ..case })?;
    print_result(&oracle, &smallest)?;
    let title = title(&oracle, &smallest)?;
    drop(oracle);
    let exit = save_and_run(options, &target, &smallest, &title, &interrupted)?;
    if exit == Exit::Valid && target.is_violation {
        say!("shrink: the violation depends on timing and did not recur; run the scenario again");
        return Ok(Exit::Unknown);
    }
    Ok(exit.unless_interrupted(interrupted.load(Ordering::Relaxed)))
}

fn print_result(oracle: &Oracle<'_>, case: &Case) -> anyhow::Result<()> {
    say!(
        "shrink: reduced to {} in {:.0} s and {}",
        case.describe(),
        oracle.elapsed.as_secs_f64(),
        counted(oracle.runs, "run")
    );
    if Instant::now() >= oracle.deadline {
        say!("shrink: the time ran out; a smaller run may exist, so raise --time-budget");
    }
    if oracle.interrupted.load(Ordering::Relaxed) {
        say!("shrink: interrupted; a smaller run may exist");
    } else if let Some(runs) = oracle.real_runs {
        say!(
            "shrink: candidates were rejected after {}; one that reproduces half the time has a \
             1 in {} chance of being missed",
            counted(runs as u64, "run"),
            1_u64 << runs.min(40)
        );
    } else {
        let seeds = Vec::from_iter((0..FINAL_SEEDS).map(|offset| case.seed.wrapping_add(offset)));
        let count = oracle.count_reproducing(case, &seeds)?;
        say!("shrink: {count} of {FINAL_SEEDS} seeds reproduce it");
    }
    Ok(())
}

fn save_and_run(
    options: &ShrinkOptions,
    target: &Target,
    case: &Case,
    title: &str,
    interrupted: &AtomicBool,
) -> anyhow::Result<Exit> {
    let file = options
        .shared
        .options()
        .out
        .join(format!("{}-{}.toml", target.anomaly, case.seed));
    std::fs::write(&file, case.scenario(title).to_toml())
        .with_context(|| format!("writing {}", file.display()))?;
    let overrides = Overrides::default().with(Setting::Scenario(file));
    say!("shrink: {title}");
    say!(
        "shrink: repeat it with `{}`",
        overrides.command_line("test")
    );
    let spec = resolve(&overrides.with_all(&options.shared))?;
    if options.real_runs.is_none() {
        return plimsoll_run::run(&spec, Components::default());
    }
    plimsoll_report::index::create_if_missing(&spec.options().out);
    let child = Child::new(Job::new(vec![spec]))?;
    let mut command = child.command()?;
    command.stdout(Stdio::inherit()).stderr(Stdio::inherit());
    let result = child.run_one(command, interrupted)?;
    match result.finished().and_then(|run| run.verdict::<()>()) {
        Ok(verdict) => Ok(Exit::from_validity(verdict.valid())),
        Err(_) if interrupted.load(Ordering::Relaxed) => Ok(Exit::Unknown),
        Err(error) => Err(error.context("running the scenario")),
    }
}

/// Returns the scenario's title: for a simulated log, the events that lead to the anomaly.
fn title(oracle: &Oracle<'_>, case: &Case) -> anyhow::Result<String> {
    let anomaly = oracle.target.anomaly;
    if !capabilities(&case.options).has_virtual_time || case.options.workload.data_type().is_some()
    {
        return Ok(format!("Smallest run found that shows {anomaly}"));
    }
    let spec = oracle.resolve(case)??;
    let run = Simulation::new(&spec, &oracle.system, case.seed)?
        .run_log(Observer::until(&AtomicBool::new(false)));
    // The scenario is worth saving even without a title.
    Ok(run.map_or(String::new(), |(history, verdict)| {
        event_sequence(&history, &verdict, anomaly)
    }))
}

fn not_reproducible(options: &ShrinkOptions, target: &Target) -> UsageError {
    let hint = match options.real_runs {
        None => format!("with {INITIAL_SEEDS} simulated seeds; add --real to use real processes"),
        Some(_) => "on real processes; increase --runs".to_owned(),
    };
    UsageError(format!(
        "{}: cannot reproduce {} {hint}",
        options.run.display(),
        target.anomaly
    ))
}
