//! `stalled-input`: inputs had no output until the harness restarted the application.
//!
//! They are not lost, but in production they would wait for a manual restart.

use std::collections::BTreeSet;

use crate::attribution::Component;
use crate::checker::CheckError;
use crate::history::pipeline::Restart;
use crate::models::Anomaly;
use crate::pipeline::symptom::Symptom;
use crate::pipeline::{Facts, Observed, VerdictBuilder, seconds};

const STALLED: &str = "stalled-input";
const EVIDENCE: &str = "The application had stopped writing, with no fault active.";

pub(super) fn check(facts: &Facts<'_>, verdict: &mut VerdictBuilder) -> Result<(), CheckError> {
    let Some(restart) = Observed::<Restart>::all(facts.history)?.pop() else {
        return Ok(());
    };
    verdict.checked(STALLED, "inputs got their outputs only after a restart");
    let delivered = BTreeSet::from_iter(facts.output_log.ids());
    let mut ids = restart.missing.clone();
    ids.retain(|id| delivered.contains(id));
    let Some(first) = ids.first().and_then(|id| facts.input(*id)) else {
        return Ok(());
    };
    let problem = format!(
        "{} inputs had no output until the application was restarted at {} (first id {})",
        ids.len(),
        seconds(restart.op.time),
        first.id
    );
    if restart.has_stopped {
        let finding = Anomaly::from_events(STALLED, format!("{problem}."), [first.op, restart.op]);
        let finding = finding.attributed_to(Component::Application, EVIDENCE);
        verdict.add_with(Symptom::Stalled(ids), finding);
    } else {
        // A retry may have been about to happen anyway.
        verdict.unknown(format!(
            "{problem}; raise `settle-limit` to see whether it retries them by itself"
        ));
    }
    Ok(())
}
