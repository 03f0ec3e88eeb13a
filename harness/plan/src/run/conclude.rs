//! Finishes a run: reads the history back from the journal, checks it and writes the reports.

use std::collections::BTreeMap;
use std::io::Write;

use anyhow::Context;
use plimsoll_checkers::history::History;
use plimsoll_checkers::{AnyVerdict, Validity, Verdict};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::journal::read_history;
use plimsoll_engine::runner::RunOutcome;
use plimsoll_engine::runner::real::stop;
use plimsoll_report::evidence::DiskEvidence;
use plimsoll_report::say;
use plimsoll_report::{RunMeta, RunReport, Screen};

use super::plan::Plan;
use super::streamed::check_if_large;
use crate::settings::Format;

/// Closes the journal, checks the history, writes the reports and returns the exit code.
pub fn conclude(plan: &mut Plan<'_>, mut result: RunOutcome) -> anyhow::Result<Exit> {
    let closed = result.recorder.close().context("closing the journal");
    if let Some(failure) = result.failure {
        return Err(failure.into());
    }
    closed?;
    let dir = plan.dir.path().display().to_string();
    if result.aborted {
        return Ok(stop::report_abort(&dir));
    }
    // If the handlers cannot be installed, the check still runs to completion.
    let _handlers = stop::handle_signals_during_check(result.stopped, dir);
    let can_stream = plan.remote.is_some() && plan.extensions.checkers.is_empty();
    if can_stream && let Some((history, verdict)) = check_if_large(&plan.dir.journal()) {
        return publish(plan, &history, verdict.into());
    }
    let history = read_history(&plan.dir.journal())?;
    let checkers = plan.extensions.take_checkers(result.session.as_mut());
    let mut verdict = plimsoll_checkers::check_all(&checkers, &history)?;
    verdict.set_seed(Some(plan.seed));
    let AnyVerdict::Log(mut verdict) = verdict else {
        return publish(plan, &history, verdict);
    };
    let at = (result.violation.as_ref()).map(|violation| describe_stop(violation, &verdict));
    if let Some((stopped, at)) = verdict.stopped.as_mut().zip(at) {
        stopped.push_str(&at);
    }
    if let (Some(0), Some(reason)) = (verdict.totals.acked, &mut verdict.reason)
        && let Some(error) = most_common_send_error(&history)
    {
        reason.push_str(&format!("; the most common send error was: {error}"));
    }
    publish(plan, &history, verdict.into())
}

/// Writes the reports, seals the run directory and prints the verdict.
fn publish(plan: &Plan<'_>, history: &History, verdict: AnyVerdict) -> anyhow::Result<Exit> {
    let mut report = RunReport::new(history, verdict, meta(plan, history)?);
    report.write(plan.dir.path())?;
    let verdict = report.verdict();
    plan.dir
        .compress_journal()
        .context("compressing the journal")?;
    if verdict.valid() == Validity::Valid {
        plan.dir.remove_node_data(&plan.system.description.data);
        if verdict.anomaly_counts().is_empty() {
            DiskEvidence::remove(plan.dir.path());
        }
    }
    plan.dir.seal().context("writing the run's manifest")?;
    match plan.options().format {
        Format::Json => {
            let json = report.json();
            writeln!(std::io::stdout(), "{json}").context("writing the verdict to stdout")?;
        }
        Format::Human => {
            say::raw(report.terminal(Screen::stderr()).trim_end());
        }
    }
    Ok(Exit::from_validity(verdict.valid()))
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

/// Describes why `--stop-at-violation` stopped the run. The full checker may classify the anomaly
/// differently from the live one: a lost write can first look like an ordering violation.
fn describe_stop(suspicion: &str, verdict: &Verdict) -> String {
    let anomaly = suspicion.split(' ').next().unwrap_or_default();
    if verdict.violations.contains(&anomaly) {
        return format!(", at a violation: {suspicion}");
    }
    let conclusion = match verdict.violations.is_empty() {
        true => "the full check found no violation".to_owned(),
        false => format!(
            "the full check classified it as {}",
            verdict.violations.join(", ")
        ),
    };
    format!(", at a suspected {suspicion}; {conclusion}")
}

pub(super) fn meta(plan: &Plan<'_>, history: &History) -> anyhow::Result<RunMeta> {
    let dir = plan.dir.path().display().to_string();
    Ok(RunMeta {
        disks: DiskEvidence::load(plan.dir.path())?,
        run: Some(dir.clone()),
        ..RunMeta::from_history(history, &dir)
    })
}

#[cfg(test)]
mod tests {
    use plimsoll_checkers::{check, evaluate, formats};

    use super::*;

    fn verdict(name: &str) -> Verdict {
        let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/../../checkers/tests/golden");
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
