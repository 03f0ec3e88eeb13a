//! Checkers for registers, queues, sets, counters and other objects.
//!
//! Each model parses the client ops of a [`History`] and returns a [`ModelVerdict`]. Models use a
//! polynomial algorithm if one applies, and otherwise the search in [`crate::search`]. If the
//! search exceeds its [`Budget`], the verdict is unknown. The counter model falls back to weaker
//! checks instead, and says so in its notes.

mod client_ops;
mod counter;
mod elle;
mod independent;
mod kv;
mod metric;
mod multi_register;
mod mutex;
mod queue;
mod register;
mod selection;
mod set;
mod set_full;
mod stats;
mod subhistories;
mod total_queue;
mod unique_ids;
mod verdict;
mod versioned_register;
mod violation;

use std::str::FromStr;

use serde::Serialize;
use serde_json::Value as Json;

pub use crate::level::Level;
pub(crate) use client_ops::{key_of, require_known_ops};
pub use metric::{Metric, Unit};
pub use selection::{ModelOverrides, ModelSelection, SettingSource};
pub(crate) use subhistories::{OutcomeCounts, Subhistory, ValueSemantics, check_subhistories};
pub use verdict::{Anomaly, ModelDetail, ModelVerdict};

use crate::history::{History, HistoryError, Op, OpType, Value};

/// The data type that a history is checked against.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Model {
    /// A partitioned, replicated log: `send`, `poll` and `txn`.
    Log,
    /// `read` and `write`.
    Register,
    /// `read`, `write` and `cas` of `[from, to]`.
    CasRegister,
    /// `read`, `write` and `cas` whose responses include a revision.
    VersionedRegister,
    /// `txn`s that read and write several registers at once.
    MultiRegister,
    /// A FIFO queue: `enqueue` and `dequeue`.
    Queue,
    /// `enqueue`, `dequeue` and `drain`. Checks for lost and unexpected elements, but not order.
    TotalQueue,
    /// `add`, and a final `read` of the whole set.
    Set,
    /// `add`, and a `read` of the whole set at any time.
    SetFull,
    /// `add` of a number and `read`.
    Counter,
    /// `generate`.
    UniqueIds,
    /// `acquire` and `release`.
    Mutex,
    /// `get`, `put` and `append` by key.
    Kv,
    /// Any ops. Only counts their outcomes.
    Stats,
    /// The `app`, `group` and `txn` workloads. Only a header can select it.
    Pipeline,
    /// Operations that only a custom checker understands.
    Custom,
}

impl Model {
    /// The built-in models and their names.
    pub const NAMES: [(&'static str, Model); 14] = [
        ("log", Model::Log),
        ("register", Model::Register),
        ("cas-register", Model::CasRegister),
        ("versioned-register", Model::VersionedRegister),
        ("multi-register", Model::MultiRegister),
        ("queue", Model::Queue),
        ("total-queue", Model::TotalQueue),
        ("set", Model::Set),
        ("set-full", Model::SetFull),
        ("counter", Model::Counter),
        ("unique-ids", Model::UniqueIds),
        ("mutex", Model::Mutex),
        ("kv", Model::Kv),
        ("stats", Model::Stats),
    ];

    /// Returns the name used on the command line and in headers.
    pub fn name(self) -> &'static str {
        let mut names = Self::NAMES.iter().chain(&[("pipeline", Model::Pipeline)]);
        names
            .find(|(_, model)| *model == self)
            .map_or("custom", |(name, _)| name)
    }
}

impl FromStr for Model {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut names = Self::NAMES.iter();
        let found = names
            .find(|(name, _)| *name == text)
            .map(|(_, model)| *model);
        found.ok_or_else(|| {
            let known: Vec<&str> = Self::NAMES.iter().map(|(name, _)| *name).collect();
            format!(
                "unknown model \"{text}\"; available models: {}",
                known.join(", ")
            )
        })
    }
}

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

/// The meaning of a compare-and-set that failed without an error.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailedCas {
    /// It had no effect and reveals nothing. This is Jepsen's convention.
    #[default]
    SaysNothing,
    /// It observed a value other than the expected one, as in Porcupine's etcd model.
    Observes,
}

impl FailedCas {
    /// Returns the name used on the command line and in headers.
    pub fn name(self) -> &'static str {
        match self {
            FailedCas::SaysNothing => "says-nothing",
            FailedCas::Observes => "observes",
        }
    }
}

impl FromStr for FailedCas {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let all = [FailedCas::SaysNothing, FailedCas::Observes];
        let mut all = all.into_iter();
        let found = all.find(|meaning| meaning.name() == text);
        found.ok_or_else(|| {
            format!("expected observes or says-nothing for a failed cas, not \"{text}\"")
        })
    }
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
/// [`Model::Pipeline`] and [`Model::Custom`] are always errors, because they have separate checkers.
pub fn check_model(
    history: &History,
    model: Model,
    options: &ModelOptions,
) -> Result<ModelVerdict, HistoryError> {
    let keyed = match options.independent {
        true => Some(independent::keyed(history)?),
        false => None,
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
    let mut verdict = match !knows_keys && independent::has_keys(history) {
        true => independent::check_each_key(history, model, options)?,
        false => check_single_object(history, model, options)
            .map_err(|error| elle::unsupported_workload(history).unwrap_or(error))?,
    };
    if history.is_partial() {
        let reason =
            "the history is truncated, and later operations could explain what seems wrong";
        verdict.withdraw_findings(needs_complete_history(model), reason);
    }
    if let Some(reason) = empty_history_reason(history) {
        verdict.mark_unknown(reason);
        verdict.level = Level::Unknown;
    }
    verdict.summarize();
    Ok(verdict)
}

/// Returns the anomalies that only a complete history can prove.
fn needs_complete_history(model: Model) -> &'static [&'static str] {
    match model {
        Model::TotalQueue | Model::Set | Model::SetFull => &["lost-write"],
        Model::Stats => &["never-succeeded"],
        _ => &[],
    }
}

/// Returns an unknown reason if the history has no completed client op.
fn empty_history_reason(history: &History) -> Option<&'static str> {
    let mut ops = client_ops::ops(history).peekable();
    if ops.peek().is_none() {
        return Some("the history contains no client operations");
    }
    let acknowledged = ops.any(|(_, op)| op.kind != OpType::Invoke);
    (!acknowledged).then_some("no operation in the history completed")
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
        Model::Pipeline | Model::Custom => Err(selection::needs_custom_checker()),
    }
}
