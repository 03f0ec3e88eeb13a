//! Runs an application twice without faults, so that runs with faults can be compared with that.

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anyhow::{Context, bail};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use plimsoll_checkers::Anomaly;
use plimsoll_checkers::clients::{describe_control_runs, learn_control_runs};
use plimsoll_checkers::history::History;
use plimsoll_checkers::history::pipeline::{ControlRuns, Join, RecordForm};
use plimsoll_clusters::{capabilities, random_seed, resolve};
use plimsoll_console::progress::Activity;
use plimsoll_engine::duration::Duration;
use plimsoll_engine::journal::read_history;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::usage::{UsageError, unsupported};
use plimsoll_spec::RunSpec;
use plimsoll_spec::options::{FaultSet, Key, Options, Overrides, Setting};
use plimsoll_workloads::app::OutputId;

use crate::child::{Child, child_spec};
use crate::control_runs_file::{read_control_runs, write_control_runs};
use crate::job::Job;
use crate::result::RunResult;

const FILE: &str = "control-runs.json";
/// The options that have no meaning without faults.
#[rustfmt::skip]
const UNUSED: [Key; 11] = [
    Key::Scenario, Key::Faults, Key::FaultInterval, Key::FaultTarget, Key::FaultPlane,
    Key::TornWrites, Key::UpgradeTo, Key::StopOnViolation, Key::WarmUp, Key::Rate, Key::Bug,
];
/// The time limit of a control run, which is the shortest that is allowed. A control run sends its
/// inputs before and after this period.
const TIME_LIMIT: Duration = Duration { ms: 100 };
/// The most inputs per second in a campaign. More would only lengthen each recovery.
pub const APP_RATE_MAX: f64 = 100.0;
/// The control runs' inputs took the application 5 to 15 s. Spreading them over this many seconds lets
/// it catch up after a fault.
const SECONDS_PER_CONTROL_RUN: f64 = 40.0;
/// The share of a limited input that is sent at a steady rate. The rest is for probes and backlogs.
const STEADY_SHARE: f64 = 0.55;

/// Returns whether control runs must be recorded for a test. Says so if an application cannot have them.
pub fn needs_control_runs(options: &Options) -> bool {
    if !options.applies_to_workload(Key::ControlRuns) || options.control_runs.is_some() {
        return false;
    }
    // A shared cluster would keep the topics and offsets of the runs without faults.
    if capabilities(options).is_shared {
        return false;
    }
    let can_start_afresh = options.can_start_afresh();
    if !can_start_afresh {
        say!(
            "plimsoll: assuming one output per input; a run without faults could show that if --setup-command emptied the source and the sink"
        );
    }
    can_start_afresh
}

/// Returns the job that runs `spec`, after recording control runs if it is an application's.
pub(crate) fn job_with_control_runs(spec: &RunSpec) -> anyhow::Result<Job> {
    let options = spec.options();
    if !needs_control_runs(options) {
        return Ok(Job::new(vec![spec.clone()]));
    }
    let seed = options.seed.unwrap_or_else(random_seed);
    let (dir, _) = RunDir::create_without_latest(&options.out, "control-runs", seed)
        .with_context(|| format!("creating a directory in {}", options.out.display()))?;
    let given = spec.given().clone().with(Setting::Seed(seed));
    let mut given = record_control_runs(&given, dir.path(), &AtomicBool::new(false))?;
    if let Some(control_runs) = read_control_runs(&given.options())?
        && !spec.is_set(Key::Rate)
    {
        // A scenario ends long before its time limit.
        let seconds = spec
            .scenario()
            .is_none()
            .then_some(options.time_limit.ms / 1000);
        given.set(Setting::Rate(
            pace(&control_runs, seconds).min(options.rate),
        ));
    }
    let mut job = Job::new(vec![resolve(&given)?]);
    job.replay = Some(spec.given().replay_command(seed));
    Ok(job)
}

/// Returns a rate, in inputs per second, that the application can keep up with. If it must not get
/// more inputs than its `control_runs` had, the rate is low enough for them to last for `seconds`,
/// or for a typical scenario if that is `None`.
pub fn pace(control_runs: &ControlRuns, seconds: Option<u64>) -> f64 {
    let scenario_seconds = 30 + 5 * control_runs.commit_interval_ms.unwrap_or(0) / 1000;
    let limited_seconds = seconds.unwrap_or(scenario_seconds) as f64 / STEADY_SHARE;
    let seconds = if control_runs.limits_inputs() {
        limited_seconds.max(SECONDS_PER_CONTROL_RUN)
    } else {
        SECONDS_PER_CONTROL_RUN
    };
    (control_runs.inputs as f64 / seconds).floor().max(1.0)
}

/// Records the control runs of the application in `given` in `dir`, unless that has them. Returns the
/// options that use it.
///
/// # Errors
/// If the application cannot be tested, or its invariant does not hold even without faults.
pub fn record_control_runs(
    given: &Overrides,
    dir: &Path,
    interrupted: &AtomicBool,
) -> anyhow::Result<Overrides> {
    let file = dir.join(FILE);
    let draft = dir.join("draft.json");
    if !file.exists() {
        say!("plimsoll: running the application twice without faults, to learn what it writes");
        let _activity = Activity::start("recording the control runs");
        let calm = given
            .clone()
            .without(&UNUSED)
            .with(Setting::Faults(FaultSet::default()))
            .with(Setting::Workload(resolve(given)?.options().workload))
            .with(Setting::TimeLimit(TIME_LIMIT))
            .with(Setting::ControlRuns(draft.clone()));
        fs::create_dir_all(dir)?;
        let start = Instant::now();
        let cpu_at_start = cpu_of_children();
        let mut first = run_first(&calm, &RecordForm::default(), &draft, dir, interrupted)?;
        let mut control_runs = learn_control_runs(&first, None)?;
        if let Some(form) = search_for_ids(&calm, &control_runs, &draft, dir, interrupted)? {
            first = run_first(&calm, &form, &draft, dir, interrupted)?;
            control_runs = learn_control_runs(&first, None)?;
        }
        if control_runs.needs_all_inputs() {
            write_control_runs(&draft, &control_runs)?;
            control_runs = learn_control_runs(&first, Some(&run(&calm, dir, interrupted)?))?;
        }
        let cpu = cpu_of_children().zip(cpu_at_start);
        let percent = |(end, start_cpu): (u64, u64)| {
            let wall_ms = u64::try_from(start.elapsed().as_millis()).ok()?;
            (100 * end.saturating_sub(start_cpu)).checked_div(wall_ms)
        };
        control_runs.cpu_percent = cpu.and_then(percent);
        write_control_runs(&draft, &control_runs)?;
        fs::rename(&draft, &file)?;
        say!("plimsoll: {}", describe_control_runs(&control_runs));
    }
    Ok(given.clone().with(Setting::ControlRuns(file)))
}

/// Executes the first control run, which reads its settings from the file `draft`.
///
/// With several input topics, it first sends each id to all of them. That run fails if the application
/// does not join them, and is then repeated with an id for each input.
fn run_first(
    calm: &Overrides,
    form: &RecordForm,
    draft: &Path,
    out: &Path,
    interrupted: &AtomicBool,
) -> anyhow::Result<History> {
    // The first control run uses a single instance. Output fields that name the instance then
    // differ from those of a run with several.
    let options = calm.clone().with(Setting::AppInstances(1));
    let run_with = |join: Join| -> anyhow::Result<History> {
        let settings = ControlRuns {
            join,
            form: form.clone(),
            ..ControlRuns::default()
        };
        write_control_runs(draft, &settings)?;
        run(&options, out, interrupted)
    };
    let topics = calm.options().input_topics().len();
    let further_topics = u16::try_from(topics.saturating_sub(1))?;
    if further_topics > 0 {
        match run_with(Join { further_topics }) {
            Err(error) if !interrupted.load(Ordering::Relaxed) => say!(
                "plimsoll: a control run that takes the application for a join of its input topics failed ({error:#}); trying again with an id for each input"
            ),
            result => return result,
        }
    }
    run_with(Join::default())
}

/// Returns where the records have their ids, if the `first` control run had none and a short run finds them.
///
/// If the user's own records have no placeholder, there is a run for each field that may be their id.
fn search_for_ids(
    calm: &Overrides,
    first: &ControlRuns,
    draft: &Path,
    out: &Path,
    interrupted: &AtomicBool,
) -> anyhow::Result<Option<RecordForm>> {
    let options = calm.options();
    if first.has_ids || options.output_choice().properties().holds_lines {
        return Ok(None);
    }
    let candidates = first.form.input_id_candidates.iter().cloned();
    let mut input_ids = Vec::from_iter(candidates.map(Some));
    if matches!(options.output_id, OutputId::Value) {
        input_ids.push(None);
    }
    let search = |form: RecordForm| -> anyhow::Result<RecordForm> {
        let settings = ControlRuns {
            join: first.join,
            form,
            ..ControlRuns::default()
        };
        write_control_runs(draft, &settings)?;
        let options = calm.clone().with(Setting::AppInstances(1));
        Ok(learn_control_runs(&run(&options, out, interrupted)?, None)?.form)
    };
    for input_id in input_ids {
        let form = match search(RecordForm {
            input_id,
            is_search: true,
            registry: first.form.registry.clone(),
            ..RecordForm::default()
        }) {
            Ok(form) => form,
            Err(error) if interrupted.load(Ordering::Relaxed) => return Err(error),
            // The application may refuse the unusual ids of a search, as when it looks them up.
            Err(_) => continue,
        };
        let Some(place) = &form.output_id else {
            continue;
        };
        // This search differs from the last one only in the length of the ids.
        if let Some(example) = &form.long_id
            && search(form.clone())?.output_id.is_none()
        {
            bail!(UsageError(format!(
                "even without faults, the application changes ids as long as {example} on their way to {place}, although it copies short ones; it may read them as floats or in 32 bits, so read them as text or in 64 bits"
            )));
        }
        say!(
            "plimsoll: found the id of each input in the outputs, at {place}; starting the runs without faults again"
        );
        return Ok(Some(RecordForm {
            is_search: false,
            ..form
        }));
    }
    Ok(None)
}

/// Returns the CPU time of the child processes that have ended, in milliseconds.
fn cpu_of_children() -> Option<u64> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN).ok()?;
    u64::try_from((usage.user_time() + usage.system_time()).num_milliseconds()).ok()
}

fn run(options: &Overrides, out: &Path, interrupted: &AtomicBool) -> anyhow::Result<History> {
    let child = Child::new(Job::new(vec![child_spec(options, out)?]))?;
    let result = child.run_one(child.command()?, interrupted)?;
    let finished = match result.require_features() {
        RunResult::Finished(finished) => finished,
        RunResult::Unsupported(reason, _) | RunResult::NotApplicable(reason, _) => {
            return Err(unsupported(reason));
        }
        RunResult::Usage(reason, _) => bail!(UsageError(reason)),
        RunResult::Failed(reason, _) => bail!(reason),
    };
    let findings = finished.verdict::<()>()?.findings;
    if let Some(finding) = findings
        .iter()
        .find(|finding| finding.anomaly == Anomaly::BrokenInvariant)
    {
        bail!(UsageError(format!(
            "even without faults, {}; correct the invariant, or see {}",
            finding.message,
            finished.dir.display()
        )));
    }
    read_history(&finished.dir.join("history.jsonl.zst"))
}
