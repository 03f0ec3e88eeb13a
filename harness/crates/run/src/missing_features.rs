//! Adds the features that the built-in broker lacked to a run's history.

use anyhow::bail;
use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::events::{MissingFeature, Phase};
use plimsoll_engine::runner::RunOutcome;
use plimsoll_engine::usage::UsageError;

use crate::context::Run;

/// Records the features that the built-in broker lacked in the journal of a session that has ended.
///
/// # Errors
/// A usage error if the clients failed to start and features were missing. It replaces the error of
/// that failure, whose hint would mislead.
pub fn record(run: Run<'_>, outcome: &mut RunOutcome) -> anyhow::Result<()> {
    let features = run.cluster.missing_features.read()?;
    for feature in &features {
        // The recorder raises the time to that of the last operation.
        outcome.recorder.record(&mut feature.to_op(), 0);
    }
    let has_failed_to_start = outcome.failure.is_some()
        && outcome.session.phase() == Phase::Setup
        && !run.options.workload.properties().has_host_clients;
    if has_failed_to_start && let Some(reason) = MissingFeature::explain(&features) {
        let dir = run.record.dir.path().display();
        bail!(UsageError(format!(
            "the test could not start: {reason}. The logs are in {dir}"
        )));
    }
    Ok(())
}
