//! Checks what the clients of a cluster do: consumer groups, transactions, applications and client
//! libraries.
//!
//! A cluster can keep every record, and its user can still lose some: a consumer commits too early, or a
//! library reports a write that never happened. To find such bugs, the harness writes numbered *inputs* to a
//! topic, and lets a *subject* consume them while faults are injected. It then waits for the subject to finish,
//! which is called the *drain*, and reads back the input and the output.
//!
//! | Workload | Subject | Module |
//! |---|---|---|
//! | `group` | Test clients in a consumer group, which record each call to their library | `group` |
//! | `txn` | Test clients that copy the inputs to an output topic in transactions | `txn` |
//! | `app` | The user's own application, which records nothing | `app` |
//!
//! # An example
//! The harness sends inputs 1 to 4 to an application. The output has 1 and 4. Before that counts against the
//! application, [`check`] rules out the other explanations:
//!
//! 1. Did the brokers store inputs 2 and 3? `input` compares the sends with the final read of the input topic. An
//!    input that the brokers lost is a finding about them.
//! 2. Did the application finish? If the drain or a final read failed, a missing output proves nothing, and the
//!    verdict is unknown.
//! 3. Did these inputs need an output? An application may filter them, which its runs without faults show.
//!
//! What remains is a `lost-input`. The requests that the proxy saw then show how it came about, for example that
//! a process committed both inputs and was killed before it had sent their outputs.
//!
//! # What the checks share
//! - The [`Timeline`] says who was in the group, which process was running and which requests were made. No
//!   check searches the history for those. The checks that replay each call of a member against a model do
//!   read the history in order, and meet its connections and exits on the way.
//! - `Facts`, in `facts.rs`, has what the harness itself wrote and read: the inputs, the committed offsets and
//!   the final reads.
//! - A correct client can stall or rebalance for a good reason. `disturbance.rs` has the one rule for whom a fault
//!   or a failover disturbs, and for how long. Each check only chooses the events that count for it.
//!
//! # Client libraries
//! The operations of a test client show only what its library reported. [`library_causes`] compares that with
//! the library's requests, to tell a bug of a library from one of a broker. [`giving_up`] uses the requests to
//! find a library that gives up without a reason. Both also serve the `log` workload.
//!
//! Read [`check`] first, then `facts.rs`, and then the `mod.rs` of a workload, which has its own example.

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
    Expected, Expiries, describe_control_runs, gap_patience_ms, is_reproduced, learn_control_runs,
};

pub use facts::SINK;
pub(crate) use facts::{Facts, FinalRead, Input, InputKey, StoredRecord};
pub use lag::lag_series;
pub(crate) use observed::Observed;
pub use probes::Probes;
pub(crate) use verdict::PipelineVerdict;

use plimsoll_checkers_core::coverage::{Reason, missing_features};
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
    if let Some(explanation) = missing_features(history) {
        // A subject that did not get what it asked for may misbehave for that reason alone.
        verdict.add_not_tested(Reason::MissingFeatures { explanation });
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
        verdict.counts.fenced_count = Some(1);
    } else if facts.blocked_call().is_some() {
        verdict.counts.blocked_count = Some(1);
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
