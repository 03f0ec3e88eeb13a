//! Checkers for registers, queues, sets, counters and other objects.
//!
//! Each model parses the client ops of a [`History`] and returns a [`ModelVerdict`]. Models use a
//! polynomial algorithm if one applies, and otherwise the search in [`crate::search`]. If the
//! search exceeds its [`Budget`], the verdict is unknown.

mod client_ops;
mod counter;
mod counterexample;
mod elle;
mod independent;
mod kv;

mod multi_register;
mod mutex;
mod queue;
mod recorded_run;
mod register;
mod selection;
mod set;
mod set_full;
mod stats;
mod subhistories;
mod total_queue;
mod unique_ids;

mod versioned_register;

use plimsoll_checkers_core::coverage::Reason;
use plimsoll_checkers_core::finding::Anomaly;
use serde_json::Value as Json;

pub use client_ops::require_known_ops;
pub use plimsoll_checkers_core::history::{FailedCas, Model};
pub use plimsoll_checkers_core::verdict::{Level, Metric, ModelDetail, ModelVerdict, Unit};
pub use recorded_run::{require_final_read, require_unique_elements};
pub use selection::{ModelOverrides, ModelSelection, SettingSource};
pub use subhistories::{OutcomeCounts, Subhistory, ValueSemantics, check_subhistories};

use plimsoll_checkers_core::history::{History, HistoryError, Op, OpType, Value};

/// Limits on a linearizability search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Budget {
    /// The maximum number of state transitions, over all keys.
    pub steps: u64,
    /// The maximum memory for explored states, in bytes.
    pub bytes: u64,
}

impl Default for Budget {
    fn default() -> Self {
        Self {
            steps: 2_000_000_000,
            bytes: 1 << 30,
        }
    }
}

/// Options for [`check_model`].
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ModelOptions {
    /// The initial value of the register, the counter or each key.
    pub initial: Option<Json>,
    /// Limits of the general search.
    pub budget: Budget,
    /// The meaning of a failed compare-and-set.
    pub failed_cas: FailedCas,
    /// Whether each value is a `[key, value]` pair, as in `jepsen.independent`.
    pub independent: bool,
}

/// Verifies that every client op belongs to the log workload.
///
/// # Errors
/// Returns an error with the line of the first op that does not.
pub fn require_log_ops(history: &History) -> Result<(), HistoryError> {
    client_ops::require_known_ops(history, Model::Log)?;
    let is_unsupported =
        |(_, op): &(usize, &Op)| op.f == "txn" && matches!(op.value, Value::Other(_));
    match client_ops::ops(history).find(is_unsupported) {
        None => Ok(()),
        Some((at, _)) => Err(HistoryError::new(
            history.line_of(at),
            "a log transaction must send or poll, but this one does neither; try --model multi-register",
        )),
    }
}

/// Checks `history` against `model`. The verdict is unknown if no client op completed.
///
/// # Errors
/// Returns an error if an op or the initial value does not fit the model. [`Model::Log`],
/// [`Model::Pipeline`], [`Model::Mirror`] and [`Model::Custom`] are always errors, because they have
/// separate checkers.
pub fn check_model(
    history: &History,
    model: Model,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    let keyed = if options.independent {
        Some(independent::keyed(history)?)
    } else {
        None
    };
    let history = keyed.as_ref().unwrap_or(history);
    let knows_keys = matches!(
        model,
        Model::Register
            | Model::CasRegister
            | Model::VersionedRegister
            | Model::Mutex
            | Model::Kv
            | Model::Stats
            | Model::Log
    );
    let mut verdict = if !knows_keys && independent::has_keys(history) {
        independent::check_each_key(history, model, options)?
    } else {
        check_single_object(history, model, options)
            .map_err(|error| elle::unsupported_workload(history).unwrap_or(error))?
    };
    if history.is_partial()
        && let Some(anomaly) = needs_complete_history(model)
    {
        verdict.withdraw(anomaly, Reason::RefutableByLaterOperations);
    }
    if let Some(reason) = empty_history_reason(history) {
        verdict.add_not_tested(reason);
        verdict.level = Level::Unknown;
    }
    verdict.summarize();
    Ok(verdict)
}

/// Returns the anomaly that only a complete history can prove, if the model has one.
fn needs_complete_history(model: Model) -> Option<Anomaly> {
    match model {
        Model::TotalQueue | Model::Set | Model::SetFull => Some(Anomaly::LostWrite),
        Model::Stats => Some(Anomaly::NeverSucceeded),
        _ => None,
    }
}

/// Returns an unknown reason if the history has no completed client op.
fn empty_history_reason(history: &History) -> Option<Reason> {
    let mut ops = client_ops::ops(history).peekable();
    if ops.peek().is_none() {
        return Some(Reason::NoOperations);
    }
    let acknowledged = ops.any(|(_, op)| op.kind != OpType::Invoke);
    (!acknowledged).then_some(Reason::NothingCompleted)
}

fn check_single_object(
    history: &History,
    model: Model,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    match model {
        Model::Log => Err(HistoryError::new(
            1,
            "a log requires the log checker, not a model checker",
        )),
        Model::Register | Model::CasRegister => register::check(history, model, options),
        Model::VersionedRegister => versioned_register::check(history, options),
        Model::MultiRegister => multi_register::check(history, options),
        Model::Queue => queue::check(history, options),
        Model::TotalQueue => total_queue::check(history),
        Model::Set => set::check(history),
        Model::SetFull => set_full::check(history),
        Model::Counter => counter::check(history, options),
        Model::UniqueIds => unique_ids::check(history),
        Model::Mutex => mutex::check(history, options),
        Model::Kv => kv::check(history, options),
        Model::Stats => Ok(stats::check(history)),
        Model::Pipeline | Model::Mirror | Model::Custom => Err(selection::needs_custom_checker()),
    }
}
