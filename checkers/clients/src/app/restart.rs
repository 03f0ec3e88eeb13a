//! `stalled-input`: inputs had no output until the harness restarted the application.
//!
//! They are not lost, but in production they would wait for a manual restart.

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::HistoryError;
use plimsoll_checkers_core::history::pipeline::Restart;

use super::contents::{is_reproduced, recorded_outputs};
use crate::affected::Affected;
use crate::events::at;
use crate::{Facts, Observed, PipelineVerdict};

const EVIDENCE: &str = "The application had stopped writing, with no fault active.";

pub(super) fn check(facts: &Facts<'_>, verdict: &mut PipelineVerdict) -> Result<(), HistoryError> {
    let Some(restart) = Observed::<Restart>::all(facts.history)?.pop() else {
        return Ok(());
    };
    verdict.checked(
        Anomaly::StalledInput,
        "inputs got their outputs only after a restart",
    );
    let delivered = facts.expected.completed(facts.output_log.ids());
    let mut ids = restart.missing.clone();
    ids.retain(|id| delivered.contains(id));
    let first = ids.first().and_then(|id| facts.input(*id));
    let until = format!("until the application was restarted at {}", at(restart.op));
    let problem = if let Some(first) = first {
        format!(
            "{} inputs had no output {until} (first id {})",
            ids.len(),
            first.id
        )
    } else if let Some(control_runs) = facts.control_runs()
        && restart.missing.is_empty()
        && is_reproduced(control_runs, &recorded_outputs(facts)?)
    {
        // The outputs have no ids, and were complete only after the restart.
        format!("some outputs were missing {until}")
    } else {
        return Ok(());
    };
    if restart.has_stopped {
        let events = first.map(|input| input.op).into_iter().chain([restart.op]);
        let finding = Finding::from_events(Anomaly::StalledInput, format!("{problem}."), events);
        let finding = finding.caused_by(Component::Application, EVIDENCE);
        verdict.add_with(Affected::Stalled(ids), finding);
    } else {
        // A retry may have been about to happen anyway.
        verdict.add_not_tested(Reason::RestartedTooSoon { problem });
    }
    Ok(())
}
