//! The [`Checker`] trait, its built-in implementations, and [`check_all`], which combines them.

use plimsoll_checkers_core::coverage::{add_run_coverage, discard_findings_if_harness_failed};
use plimsoll_checkers_core::guarantees::Guarantees;
use plimsoll_checkers_core::history::{History, HistoryError, Model};
use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_core::verdict::ModelVerdict;
use plimsoll_checkers_key_value::{StoreOptions, check_store};
use plimsoll_linearizability::models::{
    ModelOptions, check_model, require_final_read, require_unique_elements,
};
use thiserror::Error;

use crate::any_verdict::AnyVerdict;

/// Analyzes a history and returns a verdict.
///
/// A checker should be a pure function of the history, so that a stored run gives the same verdict
/// when it is checked again.
///
/// # Examples
/// ```
/// use plimsoll_checkers::history::History;
/// use plimsoll_checkers::{Anomaly, AnyVerdict, CheckError, Checker, Finding, Timeline};
///
/// const OVERDRAFT: Anomaly = Anomaly::Custom("overdraft");
///
/// struct NoOverdraft;
///
/// impl Checker for NoOverdraft {
///     fn check(&self, history: &History, _: &Timeline) -> Result<AnyVerdict, CheckError> {
///         let reads: Vec<_> = history.ok_operations("balance").collect();
///         let findings = reads
///             .iter()
///             .filter(|read| read.output().as_u64().is_none())
///             .map(|read| Finding::new(OVERDRAFT, format!("Read {}.", read.output()), &[*read]));
///         Ok(AnyVerdict::from_findings("no-overdraft", reads.len(), findings))
///     }
/// }
/// ```
pub trait Checker: Send + Sync {
    /// Checks `history`. Its `timeline` says which faults were in force, and who led, at any time.
    ///
    /// # Errors
    /// Returns an error if the history cannot be analyzed. A violation is a verdict, not an error.
    fn check(&self, history: &History, timeline: &Timeline) -> Result<AnyVerdict, CheckError>;
}

/// The reason a history could not be checked.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum CheckError {
    /// An operation does not have the form that the checker requires.
    #[error(transparent)]
    Malformed(#[from] HistoryError),
    /// [`check_all`] was called with an empty list.
    #[error(
        "the test has no checker; call `.model()` on the generated workload, or `.checker()` on the test"
    )]
    NoChecker,
    /// A custom checker failed with this message.
    #[error("{0}")]
    Other(String),
}

/// Checks the sends and polls of a replicated log.
#[derive(Debug, Clone, Default)]
pub struct LogChecker {
    /// The guarantees to check. `None` uses those in the history's header.
    pub guarantees: Option<Guarantees>,
}

impl Checker for LogChecker {
    fn check(&self, history: &History, timeline: &Timeline) -> Result<AnyVerdict, CheckError> {
        let recorded = || Some(history.header()?.guarantees.clone());
        let guarantees = self.guarantees.clone().or_else(recorded);
        let guarantees = guarantees.unwrap_or_else(Guarantees::unspecified);
        let findings = plimsoll_checkers_log::check_with_timeline(history, timeline);
        let mut verdict = plimsoll_checkers_log::evaluate(findings, &guarantees);
        plimsoll_checkers_clients::giving_up::check_producers(history, timeline, &mut verdict);
        Ok(verdict.into())
    }
}

/// Checks a replicated key-value store against the guarantees in the history's header.
#[derive(Debug, Clone, Default)]
pub struct KeyValueChecker {
    /// Overrides for the settings in the header.
    pub options: StoreOptions,
}

impl Checker for KeyValueChecker {
    fn check(&self, history: &History, timeline: &Timeline) -> Result<AnyVerdict, CheckError> {
        Ok(check_store(history, timeline, &self.options)?.into())
    }
}

/// Checks a history against a built-in [`Model`], such as a linearizable register or a set.
///
/// A set is never valid if an acknowledged element was added again, because that hides its loss.
#[derive(Debug, Clone)]
pub struct ModelChecker {
    /// The model that the operations must satisfy.
    pub model: Model,
    /// The initial value, search budget and value format.
    pub options: ModelOptions,
}

impl ModelChecker {
    /// Returns a checker for `model` with default options.
    pub fn new(model: Model) -> Self {
        let options = ModelOptions::default();
        Self { model, options }
    }

    /// Checks a stored run with the rules of [`check_all`], so that its verdict is reproduced.
    ///
    /// # Errors
    /// Returns an error if an op or the initial value does not fit the model.
    pub fn check_recorded_run(&self, history: &History) -> Result<AnyVerdict, HistoryError> {
        let mut verdict = self.verdict(history)?;
        discard_findings_if_harness_failed(&mut verdict, history);
        add_run_coverage(&mut verdict, history, &Timeline::new(history));
        Ok(verdict.into())
    }

    fn verdict(&self, history: &History) -> Result<ModelVerdict, HistoryError> {
        let mut verdict = check_model(history, self.model, &self.options)?;
        require_final_read(&mut verdict, history);
        require_unique_elements(&mut verdict, history);
        Ok(verdict)
    }
}

impl Checker for ModelChecker {
    fn check(&self, history: &History, _: &Timeline) -> Result<AnyVerdict, CheckError> {
        Ok(self.verdict(history)?.into())
    }
}

/// Checks the `app`, `group` and `txn` workloads against the settings in the history's header.
#[derive(Debug, Clone, Copy, Default)]
pub struct PipelineChecker;

impl Checker for PipelineChecker {
    fn check(&self, history: &History, timeline: &Timeline) -> Result<AnyVerdict, CheckError> {
        Ok(plimsoll_checkers_clients::check(history, timeline)?.into())
    }
}

/// Checks the `mirror` workload.
#[derive(Debug, Clone, Copy, Default)]
pub struct MirrorChecker;

impl Checker for MirrorChecker {
    fn check(&self, history: &History, timeline: &Timeline) -> Result<AnyVerdict, CheckError> {
        Ok(plimsoll_checkers_log::mirror::check(history, timeline)?.into())
    }
}

/// Returns the checker for a `model` that only a bundled workload records, and that has no options.
pub fn workload_checker(model: Model) -> Option<Box<dyn Checker>> {
    match model {
        Model::Pipeline => Some(Box::new(PipelineChecker)),
        Model::Mirror => Some(Box::new(MirrorChecker)),
        _ => None,
    }
}

/// Runs every checker on a recorded run and merges the verdicts.
///
/// The first verdict supplies the workload detail and the totals. The others add their findings,
/// their unknown reasons, and any counts that the first lacks. The result is invalid if any verdict
/// is invalid, and otherwise unknown if any is unknown.
///
/// A run is never valid if the harness failed, the history is incomplete, no operation succeeded, or
/// the faults exercised nothing. Custom checkers do not need to test for these cases.
///
/// If the history has the requests of a client library, they add to the causes of the violations.
///
/// # Errors
/// Returns the first error of a checker, or [`CheckError::NoChecker`] if `checkers` is empty.
pub fn check_all(
    checkers: &[Box<dyn Checker>],
    history: &History,
) -> Result<AnyVerdict, CheckError> {
    let timeline = Timeline::new(history);
    let run = |checker: &dyn Checker| -> Result<AnyVerdict, CheckError> {
        let mut verdict = checker.check(history, &timeline)?;
        if let AnyVerdict::Model(verdict) = &mut verdict {
            discard_findings_if_harness_failed(verdict, history);
        }
        Ok(verdict)
    };
    let (first, rest) = checkers.split_first().ok_or(CheckError::NoChecker)?;
    let mut merged = run(first.as_ref())?;
    // The log and key-value checkers apply these rules themselves.
    if let AnyVerdict::Model(verdict) = &mut merged {
        add_run_coverage(verdict, history, &timeline);
    }
    for checker in rest {
        merged.merge(run(checker.as_ref())?);
    }
    merged.refine(history, &timeline);
    Ok(merged)
}
