//! `stalled-input`: inputs had no output until the harness restarted the application.
//!
//! They are not lost, but in production they would wait for a manual restart.

use std::collections::BTreeSet;

use plimsoll_checkers_core::cause::Component;
use plimsoll_checkers_core::finding::{Anomaly, Finding};
use plimsoll_checkers_core::history::HistoryError;
use plimsoll_checkers_core::history::pipeline::Restart;
use plimsoll_checkers_core::statistics::seconds;

use super::contents::{is_reproduced, recorded_outputs};
use crate::affected::Affected;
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
    let delivered = BTreeSet::from_iter(facts.output_log.ids());
    let mut ids = restart.missing.clone();
    ids.retain(|id| delivered.contains(id));
    let first = ids.first().and_then(|id| facts.input(*id));
    let until = format!(
        "until the application was restarted at {}",
        seconds(restart.op.time)
    );
    let problem = match (first, &facts.expected.control_runs) {
        (Some(first), _) => format!(
            "{} inputs had no output {until} (first id {})",
            ids.len(),
            first.id
        ),
        (None, Some(control_runs))
            if restart.missing.is_empty()
                && is_reproduced(control_runs, &recorded_outputs(facts.history)?) =>
        {
            format!("some outputs were missing {until}")
        }
        _ => return Ok(()),
    };
    if restart.has_stopped {
        let events = first
            .map(|observed| observed.op)
            .into_iter()
            .chain([restart.op]);
        let finding = Finding::from_events(Anomaly::StalledInput, format!("{problem}."), events);
        let finding = finding.caused_by(Component::Application, EVIDENCE);
        verdict.add_with(Affected::Stalled(ids), finding);
    } else {
        // A retry may have been about to happen anyway.
        verdict.add_not_tested(format!(
            "{problem}; raise `settle-limit` to see whether it retries them by itself"
        ));
    }
    Ok(())
}
