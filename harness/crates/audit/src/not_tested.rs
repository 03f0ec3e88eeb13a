//! Finds what a run of an incident did not test.
//!
//! Nothing here changes a verdict. Each reason becomes a [`Coverage`], to which the incident's summary
//! applies the rule for a pass.

use plimsoll_checkers::{Coverage, Reason};
use plimsoll_report::figures::DowntimeFigure;
use plimsoll_run::{FinishedRun, RunResult};
use plimsoll_spec::options::{Key, Overrides};

use super::catalog::application::{self, Incident};
use super::catalog::holds_replication;
use super::placement::{UntestedSite, spared_sites};
use super::setup::workload;
use super::thresholds::Thresholds;

/// Notes in a valid `run` if it could not have shown the loss that its `incident` is about.
pub(crate) fn note_hidden_loss(setup: &Overrides, incident: &str, run: &mut FinishedRun) {
    if !run.is_valid() {
        return;
    }
    let is_failover = application::find(incident).is_some_and(Incident::tests_replication);
    let hides_lost_writes =
        workload(setup).is_ok_and(|workload| workload.properties().hides_lost_writes);
    if let Some(reason) = why_topic_is_unknown(setup, run) {
        run.not_tested = Some(reason.into());
        return;
    }
    // Without acks=all, a failover loses no output only if the followers happen to keep up.
    if let Some(acks) = run.pipeline.output_acks
        && is_failover
        && run.facts.replication_factor > 1
    {
        run.not_tested = Some(Reason::WeakApplicationAcks { acks }.into());
    } else if has_missed_records_at_risk(run) && holds_replication(incident, &setup.options()) {
        run.not_tested = Some(Reason::MissedRecordsAtRisk.into());
    } else if hides_lost_writes {
        run.not_tested = Some(Reason::RegisterHidesLoss.into());
        if run.totals.lost_acked == Some(0) {
            (run.summary.totals.lost_acked, run.summary.figures.loss) = (None, None);
        }
    }
}

/// A job of a compose project that did not succeed may have left out a topic that is weaker than the tested one.
fn why_topic_is_unknown(setup: &Overrides, run: &FinishedRun) -> Option<Reason> {
    if setup.contains(Key::LikeTopic) || setup.contains(Key::ReplicationFactor) {
        return None;
    }
    let problem = run.facts.job_problems.first()?;
    Some(Reason::UnknownTopics {
        problem: problem.trim_end_matches('.').to_owned(),
    })
}

/// Returns whether writes did not wait for the followers, and yet no record was lost. The crash may
/// then have missed the unreplicated records, because there were few writes or no network fault
/// held back replication.
fn has_missed_records_at_risk(run: &FinishedRun) -> bool {
    run.records_at_risk.is_some() && run.totals.lost_acked == Some(0)
}

/// Returns how a run counts toward the survival of its incident. `site` is one that it left untested.
pub(crate) fn coverage(
    outcome: &RunResult,
    site: Option<&UntestedSite>,
    limits: &Thresholds,
) -> Coverage {
    let reason = match outcome {
        RunResult::NotApplicable(..) => return Coverage::NotApplicable,
        RunResult::Unsupported(reason, _)
        | RunResult::Usage(reason, _)
        | RunResult::Failed(reason, _) => Some(Reason::quoted(reason)),
        // A run with a full backlog tests only progress, so the limits on downtime and duplicates
        // do not apply.
        RunResult::Finished(run) if run.pipeline.backlog_count.is_some() => untested_incident(run),
        RunResult::Finished(run) => untested_incident(run)
            .or_else(|| untested_downtime(run, limits))
            .or_else(|| untested_duplicates(run, limits))
            .or_else(|| Some(Reason::quoted(&site?.reason))),
    };
    match reason {
        Some(reason) => Coverage::NotTested(reason.into()),
        None => Coverage::Exercised,
    }
}

/// Says why `run` shows nothing about its incident, whatever the thresholds.
fn untested_incident(run: &FinishedRun) -> Option<Reason> {
    if run.is_inconclusive() {
        let reason = run.reason.as_deref();
        return Some(reason.map_or(Reason::InconclusiveRun, Reason::quoted));
    }
    if let Some(untested) = &run.not_tested {
        return Some(Reason::quoted(&untested.missing));
    }
    let unusual_inputs = run
        .pipeline
        .malformed_count
        .or(run.pipeline.irregular_count);
    if run.totals.faults.unwrap_or(0) == 0 && unusual_inputs.is_none() {
        return Some(Reason::IncidentWithoutFault);
    }
    if run.pipeline.missed_count.is_some() {
        return Some(Reason::IdleApplication);
    }
    None
}

fn untested_downtime(run: &FinishedRun, limits: &Thresholds) -> Option<Reason> {
    // A mirror has downtime only in a failover.
    if limits.max_downtime_ms.is_none() || run.mirror.is_some() {
        return None;
    }
    let is_known =
        |figure: Option<DowntimeFigure>| figure.and_then(DowntimeFigure::own_ms).is_some();
    if !is_known(run.figures.write_downtime) {
        return Some(Reason::WriteDowntimeUnmeasured);
    }
    if !is_known(run.figures.read_downtime) {
        return Some(Reason::ReadDowntimeUnmeasured);
    }
    if !spared_sites(run.site_map.as_ref()?, &run.sites).is_empty() {
        return Some(Reason::SparedSite);
    }
    None
}

fn untested_duplicates(run: &FinishedRun, limits: &Thresholds) -> Option<Reason> {
    let is_untested = limits.max_duplicates.is_some() && run.totals.duplicates.is_none();
    is_untested.then_some(Reason::DuplicatesUnmeasured)
}
