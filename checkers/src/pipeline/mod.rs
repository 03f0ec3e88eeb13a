//! Checkers for the workloads in which a *subject* consumes an input topic: `app`, `group` and
//! `txn`.
//!
//! The history is parsed once into [`Facts`]. Each workload adds its findings and measurements to
//! a [`VerdictBuilder`].

mod app;
mod downtime;
pub mod end_to_end;
mod facts;
mod fencing;
mod group;
mod input;
mod lag;
mod leaderless;
mod requests;
mod stability;
mod symptom;
#[cfg(test)]
mod test_run;
mod txn;
mod verdict;

pub use app::{
    BROKEN_INVARIANT, Expected, MALFORMED_COUNT, MISSED_COUNT, SINK, describe_reference,
    is_reproduced, learn_reference,
};
pub use end_to_end::Expectation;
pub use facts::{BLOCKED_COUNT, Facts, FinalRead, Input, Observed, StoredRecord};
pub(crate) use fencing::FENCED_COUNT;
pub use lag::lag_series;
pub use verdict::VerdictBuilder;

use crate::checker::{AnyVerdict, CheckError, Checker};
use crate::history::{History, HistoryError};
pub use crate::models::Unit;
use crate::run_status::missing_features;
use crate::statistics::seconds;

/// Checks a history against the workload and settings in its header.
///
/// Run it with [`check_all`](crate::check_all), which adds the rules for every recorded run.
#[derive(Debug, Clone, Copy, Default)]
pub struct PipelineChecker;

impl Checker for PipelineChecker {
    fn check(&self, history: &History) -> Result<AnyVerdict, CheckError> {
        let facts = Facts::new(history)?;
        let mut verdict = VerdictBuilder::new(&facts.info.workload);
        if let Some(reason) = missing_features(history) {
            // A subject that did not get what it asked for may misbehave for that reason alone.
            verdict.unknown(reason);
            input::check(&facts, &mut verdict);
            return Ok(verdict.finish().into());
        }
        if let Some(reason) = facts.incomplete_reason() {
            verdict.unknown(reason);
        }
        if let Some(reason) = fencing::explain_timeout(&facts) {
            verdict.unknown(reason);
            verdict.count(FENCED_COUNT, 1);
        } else if facts.blocked_member().is_some() {
            verdict.count(BLOCKED_COUNT, 1);
        }
        input::check(&facts, &mut verdict);
        match facts.info.workload.as_str() {
            "app" => app::check(&facts, &mut verdict)?,
            "group" => group::check(&facts, &mut verdict)?,
            "txn" => txn::check(&facts, &mut verdict)?,
            other => {
                let reason = format!("unknown workload \"{other}\"; expected app, group or txn");
                return Err(HistoryError::new(1, reason).into());
            }
        }
        stability::check(&facts, &mut verdict);
        verdict.totals().unavailable_ms = downtime::producer_ms(&facts);
        verdict.totals().reads_unavailable_ms = downtime::consumer_ms(&facts);
        verdict.metric("max lag", lag::max(history), Unit::Count);
        Ok(verdict.finish().into())
    }
}

/// Starts a sentence about an inclusive range, as in `Offsets 4 to 9 of input-2 were`.
fn offsets_were(partition: &str, first: i64, last: i64) -> String {
    if first == last {
        format!("Offset {first} of {partition} was")
    } else {
        format!("Offsets {first} to {last} of {partition} were")
    }
}
