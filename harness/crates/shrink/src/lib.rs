//! `plimsoll shrink`: reduces a run with an anomaly to a small scenario that still reproduces it.
//!
//! A random run that loses a record may have had twenty faults, of which two mattered. To find those two, we
//! remove something, run the rest, and keep the removal if the anomaly is still there. That is delta debugging
//! (Zeller and Hildebrandt, 2002).
//!
//! ```text
//! pause n2, isolate n1, kill n3, kill n1   loses records
//!                       kill n3, kill n1   does not, so the first half stays
//! pause n2, isolate n1                     does not, so the second half stays
//!           isolate n1, kill n3, kill n1   loses records, so the pause goes
//!           isolate n1,          kill n1   loses records, and nothing more can go
//! ```
//!
//! A `Case` has the settings and the steps that may change, and a `Target` is the anomaly that must remain.
//! The `Oracle` says whether a case still shows the target. Removing a step shifts the timing of all that
//! follows, so a simulated case gets several seeds before it counts as harmless.
//!
//! Start with `reduce.rs`, whose passes remove steps, shorten times and reset settings until none of them
//! makes progress. The pass for steps is [`reduce_steps`], which a soak also uses on its findings.

#[macro_use]
extern crate plimsoll_console;

mod case;
mod oracle;
mod reduce;
mod report;
mod steps;
mod stored_run;
mod target;

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::Context;
use plimsoll_clusters::{Observer, capabilities};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::usage::UsageError;

use plimsoll_run::simulated::Simulation;
use plimsoll_spec::options::{Overrides, Setting};

use plimsoll_console::numbers::{counted, duration_ms};
use plimsoll_console::progress::Activity;
use plimsoll_report::event_sequence;

use self::case::Case;
use self::oracle::Oracle;
use self::report::Reduction;
pub use self::report::{describe_cause, describe_conditions, describe_fix};
pub use self::steps::{
    cut_after, fault_group_alone, reduce_steps, without_faults, without_idle_steps,
};
use self::stored_run::StoredRun;
use self::target::Target;
use plimsoll_driver::{ChildRun, check_writable, interrupt_flag, print_json, run_child};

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
    let original = case.describe();
    say!("shrink: the run has {original}");
    say!(
        "shrink: looking for a smaller scenario that still shows {}",
        target.anomaly
    );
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
        activity: Activity::start("shrink"),
    };
    // Invalid candidates are skipped, but the original must be valid.
    oracle.resolve(&case)??;
    let Some(seed) = oracle.find_seed(&case, INITIAL_SEEDS)? else {
        anyhow::ensure!(
            interrupted.load(Ordering::Relaxed),
            not_reproducible(options, &target)
        );
        report::print_not_started(&target, options.shared.options().format);
        return Ok(Exit::Unknown);
    };
    let smallest = reduce::reduce(&mut oracle, Case { seed, ..case })?;
    let notes = notes(&oracle, &smallest)?;
    let events = events(&oracle, &smallest)?;
    drop(oracle);

    let file = out.join(format!("{}-{}.toml", target.anomaly, smallest.seed));
    // Every run of the file shows its title, including one that passes after a fix.
    let title = format!("Shrunk from a run that had {}", target.anomaly);
    std::fs::write(&file, smallest.scenario(&title).to_toml())
        .with_context(|| format!("writing {}", file.display()))?;
    let scenario = Overrides::default().with(Setting::Scenario(file.clone()));
    let reduction = Reduction {
        target: &target,
        original,
        case: &smallest,
        events,
        notes,
        file: &file,
        format: options.shared.options().format,
        command: scenario.command_line("test"),
    };
    let exit = run_and_report(options, &reduction, scenario, &interrupted)?;
    Ok(exit.unless_interrupted(interrupted.load(Ordering::Relaxed)))
}

/// Describes the search, and says how far its result can be trusted.
fn notes(oracle: &Oracle<'_>, case: &Case) -> anyhow::Result<Vec<String>> {
    let mut notes = vec![format!(
        "Shrinking took {} and {}.",
        duration_ms(oracle.elapsed.as_secs_f64() * 1e3),
        counted(oracle.runs, "run")
    )];
    if Instant::now() >= oracle.deadline {
        notes.push(
            "A smaller scenario may exist, because the time ran out. Raise --time-budget."
                .to_owned(),
        );
    }
    if oracle.interrupted.load(Ordering::Relaxed) {
        notes.push("A smaller scenario may exist, because shrinking was interrupted.".to_owned());
    } else if let Some(runs) = oracle.real_runs {
        notes.push(format!(
            "A smaller scenario was rejected if it did not show {} in {}. One that shows it half the time had a 1 in {} chance of being missed.",
            oracle.target.anomaly,
            counted(runs as u64, "run"),
            1_u64 << runs.min(40)
        ));
    } else {
        let seeds = Vec::from_iter((0..FINAL_SEEDS).map(|offset| case.seed.wrapping_add(offset)));
        let count = oracle.count_reproducing(case, &seeds)?;
        notes.push(format!(
            "The scenario shows {} with {count} of {FINAL_SEEDS} seeds. Its file has one of them.",
            oracle.target.anomaly
        ));
    }
    Ok(notes)
}

/// Runs the `scenario` of a reduction with a report, and prints the result.
fn run_and_report(
    options: &ShrinkOptions,
    reduction: &Reduction<'_>,
    scenario: Overrides,
    interrupted: &AtomicBool,
) -> anyhow::Result<Exit> {
    let shared = options.shared.options();
    // A simulation takes only a moment, so it gets its report even after an interrupt.
    let never = AtomicBool::new(false);
    let canceled = if options.real_runs.is_some() {
        interrupted
    } else {
        &never
    };
    plimsoll_report::index::create_if_missing(&shared.out);
    let activity = Activity::start("shrink: running the smallest scenario");
    let child: ChildRun = run_child(&scenario.with_all(&options.shared), &shared.out, canceled);
    drop(activity);
    if child.finished.is_none() && canceled.load(Ordering::Relaxed) {
        reduction.print_interrupted();
        return Ok(Exit::Unknown);
    }
    let context = || format!("running {}", reduction.file.display());
    let verdict = child.verdict.with_context(context)?;
    let run = child.finished.with_context(context)?;
    reduction.print(&run, reduction.target.example(&verdict));
    print_json(shared.format, &format!("{:#}", run.verdict))?;
    Ok(match Exit::from_validity(verdict.valid()) {
        Exit::Valid if reduction.target.is_violation => Exit::Unknown,
        exit => exit,
    })
}

/// Returns the events that lead to the anomaly in a simulated log, or else an empty string.
fn events(oracle: &Oracle<'_>, case: &Case) -> anyhow::Result<String> {
    if !capabilities(&case.options).has_virtual_time || case.options.workload.data_type().is_some()
    {
        return Ok(String::new());
    }
    let spec = oracle.resolve(case)??;
    let run = Simulation::new(&spec, &oracle.system, case.seed)?
        .run_log(Observer::until(&AtomicBool::new(false)));
    // Ignore a failed simulation, because the scenario is worth saving even without the events.
    Ok(run.map_or(String::new(), |(history, verdict)| {
        event_sequence(&history, &verdict, oracle.target.anomaly)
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
