//! Checks one history file: verifies its run directory and selects the checker.

use std::path::{Path, PathBuf};

use plimsoll_checkers::history::events::PhaseStart;
use plimsoll_checkers::history::{History, HistoryError, Observation};
use plimsoll_checkers::key_value::{StoreOptions, check_store, is_store};
use plimsoll_checkers::models::{
    Model, ModelOptions, ModelSelection, SettingSource, check_model, require_log_ops,
};
use plimsoll_checkers::{
    AnyVerdict, Checker, LogChecker, ModelChecker, Timeline, check_all, workload_checker,
};
use plimsoll_console::Screen;
use plimsoll_console::escape::printable;
use plimsoll_console::progress::Activity;
use plimsoll_engine::disk_evidence;
use plimsoll_engine::run_dir;
use plimsoll_engine::usage::UsageError;
use plimsoll_spec::options::Format;

use super::args::CheckArgs;
use super::load::{evidence_dir, load};
use super::notes::InputNotes;
use super::output::{CheckOutput, CheckedHistory};
use super::{error, streaming};

/// Verifies the run directory, checks the history and renders the report.
pub fn run(
    args: &CheckArgs,
    file: &Path,
    screen: Option<Screen>,
) -> Result<CheckOutput, UsageError> {
    if let Some(page) = &args.html {
        reject_overwrite(file, page)?;
    }
    let _activity = Activity::start(&format!("checking {}", file.display()));
    let missing = verify_run_dir(file)?;
    let checked = match streaming::run(args, file)? {
        Some(checked) => checked,
        None => check_in_memory(args, file)?,
    };
    let mut result = checked.render(args, file, screen);
    if let (Some(first), Format::Human | Format::Full, Some(_)) =
        (missing.first(), args.format, screen)
    {
        let count = missing.len();
        let first = first.display();
        let note =
            format!("The run directory is missing {count} of its files, including {first}.\n");
        result.output.push_str(&printable(&note));
    }
    Ok(result)
}

/// Verifies the run directory of `file` against its manifest, if it has one. Returns the files that
/// have been deleted since the run.
pub fn verify_run_dir(file: &Path) -> Result<Vec<PathBuf>, UsageError> {
    if file.as_os_str() == "-" {
        Ok(Vec::new())
    } else {
        run_dir::verify(file, disk_evidence::FILE)
    }
}

/// Loads the entire history and checks it.
pub(super) fn check_in_memory(args: &CheckArgs, file: &Path) -> Result<CheckedHistory, UsageError> {
    let loaded = load(file, None)?;
    let history = &loaded.history;
    let selection = ModelSelection::new(history, loaded.format, args.model_overrides())
        .map_err(error::malformed(file))?;
    let verdict = verdict(args, file, history, selection)?;
    let disks = match (&verdict, evidence_dir(file)) {
        (AnyVerdict::Log(_), Some(dir)) => disk_evidence::DiskEvidence::load(&dir)
            .map_err(|error| UsageError(error.to_string()))?,
        _ => None,
    };
    Ok(CheckedHistory {
        notes: InputNotes::new(&loaded, selection),
        history: loaded.history,
        verdict,
        disks,
        caveat: String::new(),
    })
}

fn verdict(
    args: &CheckArgs,
    file: &Path,
    history: &History,
    selection: ModelSelection,
) -> Result<AnyVerdict, UsageError> {
    let malformed = error::malformed(file);
    let check_with = |checker: Box<dyn Checker>| {
        check_all(&[checker], history).map_err(|error| match error {
            plimsoll_checkers::CheckError::Malformed(error) => malformed(error),
            other => malformed(HistoryError::new(1, other.to_string())),
        })
    };
    // An explicit `--model` overrides the guarantees in the header.
    if args.model.is_none() && is_store(history) {
        args.validate_for_key_value()?;
        let options = StoreOptions {
            strict: args.strict,
            ..StoreOptions::default()
        };
        let verdict = check_store(history, &Timeline::new(history), &options);
        return Ok(verdict.map_err(malformed)?.into());
    }
    if selection.model == Model::Log {
        // An empty history has no known model, so no option can conflict with it.
        if selection.model_from != SettingSource::Default {
            args.validate_for_model(Model::Log)?;
        }
        require_log_ops(history).map_err(malformed)?;
        let guarantees = Some(args.guarantees(history)?);
        return check_with(Box::new(LogChecker { guarantees }));
    }
    args.validate_for_model(selection.model)?;
    if let Some(checker) = workload_checker(selection.model) {
        return check_with(checker);
    }
    let options = ModelOptions {
        initial: args.initial.clone(),
        failed_cas: selection.failed_cas,
        independent: selection.independent,
        ..ModelOptions::default()
    };
    if args.model.is_none() && is_recorded_run(history) {
        let checker = ModelChecker {
            model: selection.model,
            options,
        };
        return checker.check_recorded_run(history).map_err(malformed);
    }
    Ok(check_model(history, selection.model, &options)
        .map_err(malformed)?
        .into())
}

/// Returns whether the harness recorded the history, as opposed to another tool.
fn is_recorded_run(history: &History) -> bool {
    let mut ops = history.ops().iter();
    history.header().is_some() && ops.any(PhaseStart::is)
}

/// Rejects an `--html` path that would overwrite the history or a file in a run directory.
fn reject_overwrite(history: &Path, page: &Path) -> Result<(), UsageError> {
    let Ok(target) = page.canonicalize() else {
        return Ok(());
    };
    let is_history = history.canonicalize().is_ok_and(|path| path == target);
    let dir = target.parent();
    if !is_history && !dir.is_some_and(|dir| dir.join(run_dir::MANIFEST).exists()) {
        return Ok(());
    }
    let reason = "would overwrite a file of a recorded run; choose another path";
    Err(UsageError(format!("--html {} {reason}", page.display())))
}
