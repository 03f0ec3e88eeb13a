//! Checks what the clients of a cluster do: consumer groups, transactions, applications and client
//! libraries.
//!
//! In the `group`, `txn` and `app` workloads a *subject* consumes an input topic. [`check`] parses
//! such a history once, and the module of its workload adds findings and measurements to the verdict.
//! [`library_causes`] then uses the requests that the proxy saw to tell a bug of a library from one of a
//! broker. [`giving_up`] uses them to find a library that gives up without a reason.

mod affected;
mod app;
mod disturbance;
mod downtime;
mod end_to_end;
mod events;
mod facts;
mod fencing;
pub mod giving_up;
mod group;
mod input;
mod input_requests;
mod lag;
mod leaderless;
pub mod library_causes;
mod observed;
mod probes;
mod recommendation;
mod retention;
mod stability;
#[cfg(test)]
mod test_run;
mod time;
mod txn;
mod verdict;

pub use app::{
    BACKLOG_COUNT, EARLY_COMMIT_COUNT, EARLY_CRASH_COUNT, EXIT_COUNT, Expected, Expiries,
    MALFORMED_COUNT, MISSED_COUNT, describe_control_runs, is_reproduced, learn_control_runs,
};

pub use end_to_end::SPREAD_KEY_COUNT;
pub use facts::SINK;
pub(crate) use facts::{BLOCKED_COUNT, Facts, FinalRead, Input, InputKey, StoredRecord};
pub(crate) use fencing::FENCED_COUNT;
pub use lag::lag_series;
pub(crate) use observed::Observed;
pub use probes::Probes;
pub(crate) use verdict::PipelineVerdict;

use plimsoll_checkers_core::coverage::missing_features;
use plimsoll_checkers_core::history::{History, HistoryError};
use plimsoll_checkers_core::measures::{Outages, PartitionOutages};
use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_core::verdict::{ModelVerdict, Unit};

/// Checks a history against the workload and settings in its header.
///
/// The caller adds the [rules for every recorded run](plimsoll_checkers_core::coverage::add_run_coverage).
///
/// # Errors
/// Returns an error if another workload recorded the history, or if an observation is malformed.
pub fn check(history: &History, timeline: &Timeline) -> Result<ModelVerdict, HistoryError> {
    let facts = Facts::new(history, timeline)?;
    let mut verdict = PipelineVerdict::new(&facts.info.workload);
    if let Some(reason) = missing_features(history) {
        // A subject that did not get what it asked for may misbehave for that reason alone.
        verdict.add_not_tested(reason);
        input::check(&facts, &mut verdict);
        return Ok(verdict.finish());
    }
    let unawaited_backlog = app::unawaited_backlog(history);
    if let Some(reason) = facts.incomplete_reason()
        && !unawaited_backlog
            .as_ref()
            .is_some_and(|backlog| backlog.is_survived)
    {
        verdict.add_not_tested(reason);
    }
    if let Some(reason) = fencing::timeout_reason(&facts) {
        verdict.add_not_tested(reason);
        verdict.counts.insert(FENCED_COUNT, 1);
    } else if facts.blocked_call().is_some() {
        verdict.counts.insert(BLOCKED_COUNT, 1);
    }
    input::check(&facts, &mut verdict);
    match facts.info.workload.as_str() {
        "app" => {
            verdict.tests_application = true;
            app::check(&facts, &mut verdict)?;
        }
        "group" => group::check(&facts, &mut verdict)?,
        "txn" => txn::check(&facts, &mut verdict)?,
        other => {
            let reason = format!("unknown workload \"{other}\"; expected app, group or txn");
            return Err(HistoryError::new(1, reason));
        }
    }
    giving_up::check_members(&facts, &mut verdict);
    stability::check(&facts, &mut verdict);
    verdict.set_outages(Outages {
        writes: downtime::of_producer(&facts),
        reads: match unawaited_backlog {
            // The inputs of such a backlog are still waiting when the harness ends the run.
            Some(_) => PartitionOutages::default(),
            None => downtime::of_consumers(&facts),
        },
    });
    verdict.metric("max lag", lag::max(history), Unit::Count);
    recommendation::add(&mut verdict.findings, &facts.header.guarantees);
    Ok(verdict.finish())
}

/// Starts a sentence about an inclusive range, as in `Offsets 4 to 9 of input-2 were`.
fn offsets_were(partition: &str, first: i64, last: i64) -> String {
    if first == last {
        format!("Offset {first} of {partition} was")
    } else {
        format!("Offsets {first} to {last} of {partition} were")
    }
}

/// Iterates over each item together with the next one.
fn pairs<T>(items: &[T]) -> impl DoubleEndedIterator<Item = (&T, &T)> {
    items.windows(2).map(|pair| (&pair[0], &pair[1]))
}
