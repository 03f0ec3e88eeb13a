//! Finishes a run: reads the history back from the journal, checks it and writes the reports.

use std::collections::BTreeMap;

use anyhow::Context;
use plimsoll_checkers::history::History;
use plimsoll_checkers::{AnyVerdict, Checker, LogVerdict, Reason, Validity};
use plimsoll_console::Screen;
use plimsoll_console::say;
use plimsoll_console::text::join;
use plimsoll_engine::disk_evidence::DiskEvidence;
use plimsoll_engine::exit::{Exit, error_chain};
use plimsoll_engine::journal::{read_history_with, replace_header};
use plimsoll_engine::runner::RunOutcome;
use plimsoll_engine::runner::real::stop;
use plimsoll_report::{Outcome, RunMeta, RunReport};
use plimsoll_spec::options::Format;

use crate::context::Run;
use crate::streamed::check_if_large;

/// Receives a report once its files are complete.
type Deliver<'a> = &'a dyn Fn(&History, &RunReport<'_>) -> anyhow::Result<()>;

/// Closes the journal, checks the history, writes the reports and returns the exit code. The
/// `custom` checkers run after those of the workload. The report is also passed to `deliver`.
pub fn conclude(
    run: Run<'_>,
    mut result: RunOutcome,
    custom: Vec<Box<dyn Checker>>,
    deliver: Deliver<'_>,
) -> anyhow::Result<Exit> {
    let closed = result.recorder.close().context("closing the journal");
    if let Some(failure) = result.failure {
        return Err(failure.into());
    }
    let unwritten = closed?;
    let dir = run.record.dir.path().display().to_string();
    if result.aborted {
        return Ok(stop::report_abort(&dir));
    }
    if run.options.workload.properties().clients_choose_topics {
        let header = crate::header::header(run, result.session.as_ref());
        replace_header(&run.record.dir.journal(), &header)?;
    } else {
        // If the handlers cannot be installed, the check still runs to completion.
        let _ = stop::handle_signals_during_check(result.stopped, dir);
    }
    let can_stream = custom.is_empty() && result.violation.is_none() && unwritten.is_empty();
    if can_stream && let Some((history, verdict)) = check_if_large(run) {
        // The disk evidence is as large as the log, and its analysis needs the client operations.
        let meta = meta_without_disks(run, &history);
        return publish(run, &history, verdict.into(), meta, deliver);
    }
    let history = read_history_with(&run.record.dir.journal(), &unwritten)?;
    let checkers = Vec::from_iter(result.session.checkers().into_iter().chain(custom));
    let mut verdict = plimsoll_checkers::check_all(&checkers, &history)?;
    verdict.set_seed(Some(run.effective.seed));
    let meta = meta(run, &history)?;
    let AnyVerdict::Log(mut verdict) = verdict else {
        return publish(run, &history, verdict, meta, deliver);
    };
    let at = (result.violation.as_ref()).map(|violation| describe_stop(violation, &verdict));
    if let Some((stopped, at)) = verdict.stopped.as_mut().zip(at) {
        stopped.push_str(&at);
    }
    if verdict.totals.acked == Some(0)
        && verdict.valid() == Validity::Unknown
        && let Some(error) = most_common_send_error(&history)
    {
        verdict.add_not_tested(Reason::CommonSendError {
            error: error.to_string(),
        });
    }
    publish(run, &history, verdict.into(), meta, deliver)
}

/// Writes the reports, seals the run directory and prints the verdict.
fn publish(
    run: Run<'_>,
    history: &History,
    verdict: AnyVerdict,
    meta: RunMeta,
    deliver: Deliver<'_>,
) -> anyhow::Result<Exit> {
    let mut report = RunReport::new(history, verdict, meta);
    match save(run, &mut report) {
        // The maintenance under a watch cannot be repeated, so its result must not depend on the disk.
        Err(error) if run.cluster.capabilities.is_shared => {
            let error = error_chain(&error);
            say!("plimsoll: the result is printed below, but its files are incomplete: {error}");
        }
        saved => saved?,
    }
    let verdict = report.verdict();
    deliver(history, &report)?;
    let text = |screen| match run.options.format {
        Format::Full => report.terminal(screen),
        Format::Human | Format::Json => report.one_screen(screen),
    };
    match run.options.format {
        Format::Json => say::json(&report.json()).context("writing the verdict to stdout")?,
        // The responses of `plimsoll up` are on stdout.
        _ if run.options.workload.is_external() => say::raw(text(Screen::stderr()).trim_end()),
        Format::Human | Format::Full => say::result(text(Screen::stdout()).trim_end()),
    }
    let is_interrupted = report.outcome() == Outcome::Incomplete;
    Ok(Exit::from_validity(verdict.valid()).unless_interrupted(is_interrupted))
}

/// Writes the reports, and seals the run directory.
fn save(run: Run<'_>, report: &mut RunReport<'_>) -> anyhow::Result<()> {
    let dir = &run.record.dir;
    report.write(dir.path())?;
    dir.compress_journal().context("compressing the journal")?;
    let verdict = report.verdict();
    // A control run is never valid, because it checks no outputs. They can contain a secret, though.
    let is_quiet_control_run =
        verdict.valid() == Validity::Unknown && verdict.not_tested() == [Reason::ControlRun.into()];
    if verdict.valid() == Validity::Valid || is_quiet_control_run {
        dir.remove_node_data(&run.cluster.system.description.data);
        if verdict.anomaly_counts().is_empty() {
            DiskEvidence::remove(dir.path());
        }
    }
    dir.seal().context("writing the run's manifest")
}

fn most_common_send_error(history: &History) -> Option<&str> {
    let mut counts = BTreeMap::new();
    let sends = history.ops().iter().filter(|op| op.f == "send");
    for error in sends.filter_map(|op| op.error.as_deref()) {
        *counts.entry(error).or_insert(0u64) += 1;
    }
    let most = counts.into_iter().max_by_key(|(_, count)| *count);
    most.map(|(error, _)| error)
}

/// Describes why `--stop-on-violation` stopped the run. The full checker may classify the anomaly
/// differently from the live one: a lost write can first look like an ordering violation.
fn describe_stop(suspicion: &str, verdict: &LogVerdict) -> String {
    let anomaly = suspicion.split(' ').next().unwrap_or_default();
    if verdict
        .violations
        .iter()
        .any(|violation| violation.name() == anomaly)
    {
        return format!(", at a violation: {suspicion}");
    }
    let conclusion = if verdict.violations.is_empty() {
        "the full check found no violation".to_owned()
    } else {
        format!(
            "the full check classified it as {}",
            join(&verdict.violations, ", ")
        )
    };
    format!(", at a suspected {suspicion}; {conclusion}")
}

pub fn meta(run: Run<'_>, history: &History) -> anyhow::Result<RunMeta> {
    Ok(RunMeta {
        disks: DiskEvidence::load(run.record.dir.path())?,
        ..meta_without_disks(run, history)
    })
}

fn meta_without_disks(run: Run<'_>, history: &History) -> RunMeta {
    let dir = run.record.dir.path().display().to_string();
    RunMeta {
        run: Some(dir.clone()),
        ..RunMeta::from_history(history, &dir)
    }
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::{check, evaluate, formats};

    use super::*;

    fn verdict(name: &str) -> LogVerdict {
        let dir = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../checkers/tests/golden"
        );
        let text = std::fs::read(format!("{dir}/{name}.jsonl")).expect("a golden history");
        let history = formats::read(&text[..]).expect("a history");
        let guarantees = history.header().expect("a header").guarantees.clone();
        evaluate(check(&history), &guarantees)
    }

    #[test]
    fn only_a_confirmed_anomaly_is_called_a_violation() {
        let lost = verdict("lost-write-invalid");
        assert_eq!(
            describe_stop("realtime-order in log-0 at offset 490", &lost),
            ", at a suspected realtime-order in log-0 at offset 490; \
             the full check classified it as lost-write"
        );
        let at = describe_stop("lost-write in log-0 at offset 1", &lost);
        assert_eq!(at, ", at a violation: lost-write in log-0 at offset 1");
        let valid = verdict("lost-write-valid");
        assert!(describe_stop("x in log-0", &valid).ends_with("found no violation"));
    }
}
