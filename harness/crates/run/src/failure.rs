//! Reports a harness failure. The verdict is unknown and contains the cause, but no findings.

use anyhow::Context;
use plimsoll_checkers::history::History;
use plimsoll_checkers::{check, evaluate};
use plimsoll_engine::exit::{StartFailure, error_chain, is_interruption};
use plimsoll_engine::journal::read_history;
use plimsoll_engine::usage::UsageError;
use plimsoll_report::RunReport;

use crate::conclude::meta;
use crate::context::Run;
use crate::guarantees::guarantees;
use crate::header::setup;
use crate::report_settings::{settings, settings_changed};

/// Writes a report for the failed run, prints its path and returns `error` with added context.
/// Usage errors and interruptions get no report.
pub fn report_failure(run: Run<'_>, error: anyhow::Error) -> anyhow::Error {
    if error.is::<UsageError>() || is_interruption(&error) {
        return error;
    }
    let dir = run.record.dir.path().display();
    let location = match report(run, &error) {
        Ok(()) => format!("{dir}/report.html"),
        // Keep the original error. The run directory may still contain useful logs.
        Err(_) => dir.to_string(),
    };
    say!("Report:  {location}");
    error.context("the harness failed")
}

fn report(run: Run<'_>, error: &anyhow::Error) -> anyhow::Result<()> {
    let journal = run.record.dir.journal();
    let has_journal = journal.exists();
    let history = if has_journal {
        read_history(&journal)?
    } else {
        History::new(None, Vec::new())?
    };
    let mut findings = check(&history);
    findings
        .harness_failure
        .get_or_insert_with(|| error_chain(error));
    let mut verdict = evaluate(findings, &guarantees(run));
    verdict.seed = Some(run.effective.seed);
    let mut meta = meta(run, &history)?;
    meta.start_failure = error
        .downcast_ref()
        .map(|failure: &StartFailure| failure.cause.clone());
    if history.header().is_none() {
        // The run failed before the history's header was written.
        meta.header.system.clone_from(&run.cluster.title);
        meta.replay = Some(run.record.replay.clone());
        meta.header.setup = Some(setup(run));
        meta.header.settings = settings(run);
        meta.header.settings_changed = settings_changed(run);
    }
    RunReport::new(&history, verdict.into(), meta).write(run.record.dir.path())?;
    if has_journal {
        run.record
            .dir
            .compress_journal()
            .context("compressing the journal")?;
    }
    run.record.dir.seal().context("writing the run's manifest")
}
