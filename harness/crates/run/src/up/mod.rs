//! `plimsoll up`: serves a cluster to the user's own clients, and takes requests on standard input.
//!
//! The cluster and its proxy last until the input closes. Each `check` or `reset` ends one ordinary run
//! on them and begins the next, so every test gets a history and a report of its own.

mod console;
mod protocol;
mod results;
mod workload;

use std::path::PathBuf;
use std::rc::Rc;

use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::point_latest;
use plimsoll_engine::runner::RunOutcome;
use plimsoll_spec::RunSpec;
use serde_json::json;

use self::console::Console;
pub(crate) use self::console::exit_with_parent;
use self::protocol::Ending;
use self::results::Scope;
use crate::conclude::conclude;
use crate::context::Run;
use crate::executor::Executor;
use crate::failure::report_failure;
use crate::header::write_test_files;

/// Serves requests until the input closes. Returns the exit code of the worst verdict.
pub(crate) fn serve(executor: &mut Executor<'_>, spec: &RunSpec) -> anyhow::Result<Exit> {
    let console = Rc::new(Console::open()?);
    let mut worst = Exit::Valid;
    let mut latest = None;
    let link = spec.options().out.join("latest");
    let earlier = link.canonicalize().ok();
    loop {
        if let Some((exit, dir)) = run(executor, spec, &console)? {
            latest = Some(dir);
            if worst == Exit::Valid || exit == Exit::Violation {
                worst = exit;
            }
        }
        match (console.run.take().ending, &latest) {
            (Ending::Check, _) => continue,
            (Ending::Reset { .. }, _) => {
                console.ledger.take();
                console.results.take();
                continue;
            }
            (Ending::Close, Some(dir)) => point_latest(dir),
            (Ending::Close, None) => {
                // The link points to a run that was discarded.
                let _ = std::fs::remove_file(&link);
                earlier.as_deref().into_iter().for_each(point_latest);
                say!("plimsoll: stopped before any record or fault, so there is no report");
                worst = Exit::Unknown;
            }
        }
        return Ok(worst);
    }
}

/// Executes one run. Returns its exit code and directory, unless nothing happened in it.
fn run(
    executor: &mut Executor<'_>,
    spec: &RunSpec,
    console: &Rc<Console>,
) -> anyhow::Result<Option<(Exit, PathBuf)>> {
    let mut effective = executor.effective(spec)?;
    let record = executor.create_record(spec, effective.seed)?;
    let shared = Rc::clone(console);
    let outcome = executor.record_history(
        &mut effective,
        &record,
        Box::new(|run| workload::bind(run, shared)),
    );
    if outcome.as_ref().is_ok_and(|outcome| outcome.stopped) {
        console.close();
    }
    // The history now has the missing features. Clear them before responding to the reset, because
    // the next test begins as soon as the response arrives.
    if matches!(console.run.borrow().ending, Ending::Reset { .. }) {
        executor.cluster.info().missing_features.clear()?;
    }
    let is_quiet =
        |outcome: &RunOutcome| outcome.is_complete() && outcome.session.stats().faults == 0;
    if console.run.borrow().is_idle && outcome.as_ref().is_ok_and(is_quiet) {
        outcome?.recorder.close()?;
        std::fs::remove_dir_all(record.dir.path())?;
        console.answer_ending(json!({}));
        return Ok(None);
    }
    let saved = executor.cluster.save_evidence(&effective, &record.dir);
    let of_all = workload::observed(&effective, console, &Scope::default());
    let of_scope = workload::observed(&effective, console, &console.run.borrow().scope);
    let [run, scoped] =
        [&of_all, &of_scope].map(|options| Run::new(options, executor.cluster.info(), &record));
    let concluded = write_test_files(run).and(outcome).and_then(|outcome| {
        if outcome.is_complete() {
            saved?;
        }
        conclude(run, outcome, Vec::new(), &|history, report| {
            console.deliver(history, report, scoped)
        })
    });
    let exit = concluded.map_err(|error| report_failure(run, error))?;
    let verdict = console.run.borrow().verdict;
    let exit = verdict.map_or(exit, Exit::from_validity);
    Ok(Some((exit, record.dir.path().to_owned())))
}
