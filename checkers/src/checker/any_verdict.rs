//! One type for the verdicts of all checkers.

use std::collections::BTreeMap;

use serde::Serialize;

use super::merge::{self, Contribution};
use crate::models::{Anomaly, ModelVerdict};
use crate::stores::StoreVerdict;
use crate::totals::Totals;
use crate::validity::Validity;
use crate::verdict::Verdict;

/// The verdict of any checker. It serializes as the verdict that it contains.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(untagged)]
#[expect(clippy::large_enum_variant, reason = "a run has only one verdict")]
pub enum AnyVerdict {
    /// The verdict on a replicated log.
    Log(Verdict),
    /// The verdict on a key-value store.
    KeyValue(StoreVerdict),
    /// The verdict of a built-in model or a custom checker.
    Model(ModelVerdict),
}

/// Evaluates the same expression for every variant.
macro_rules! with_inner {
    ($any:expr, $verdict:ident => $body:expr) => {
        match $any {
            AnyVerdict::Log($verdict) => $body,
            AnyVerdict::KeyValue($verdict) => $body,
            AnyVerdict::Model($verdict) => $body,
        }
    };
}

impl AnyVerdict {
    /// Returns the verdict of the custom checker named `checker`.
    ///
    /// `ops_examined` is the number of operations that could have revealed a violation. The verdict
    /// is invalid if there are findings, and otherwise unknown if `ops_examined` is zero.
    pub fn from_findings(
        checker: &str,
        ops_examined: usize,
        findings: impl IntoIterator<Item = Anomaly>,
    ) -> Self {
        let mut verdict = ModelVerdict::custom(checker);
        verdict.counts.insert("examined_count", ops_examined as u64);
        for finding in findings {
            verdict.add_violation(finding);
        }
        if ops_examined == 0 {
            verdict.mark_unknown(format!("{checker}: no operation was examined"));
        }
        verdict.summarize();
        Self::Model(verdict)
    }

    /// Returns the verdict of a custom checker that could not reach a conclusion.
    pub fn unknown(checker: &str, reason: &str) -> Self {
        let mut verdict = ModelVerdict::custom(checker);
        verdict.mark_unknown(format!("{checker}: {reason}"));
        Self::Model(verdict)
    }

    /// Makes the verdict unknown and appends `reason`. An invalid verdict stays invalid.
    pub fn add_unknown_reason(&mut self, reason: &str) {
        with_inner!(self, verdict => merge::add_unknown_reason(verdict, reason));
    }

    /// Adds the findings, counts and unknown reason of `other`.
    pub(super) fn merge(&mut self, other: Self) {
        let contribution = with_inner!(other, verdict => Contribution::new(verdict));
        with_inner!(self, verdict => contribution.add_to(verdict));
    }

    /// Returns whether the history is valid, invalid or unknown.
    pub fn valid(&self) -> Validity {
        with_inner!(self, verdict => verdict.valid)
    }

    /// Returns the reason for an unknown verdict.
    pub fn reason(&self) -> Option<&str> {
        with_inner!(self, verdict => verdict.reason.as_deref())
    }

    /// Returns the cause of a harness failure.
    pub fn harness_failure(&self) -> Option<&str> {
        with_inner!(self, verdict => verdict.harness_failure.as_deref())
    }

    /// Returns a description of the early stop, if the run was interrupted.
    pub fn stopped(&self) -> Option<&str> {
        with_inner!(self, verdict => verdict.stopped.as_deref())
    }

    /// Returns the names of the anomalies that violate the guarantees.
    pub fn violations(&self) -> &[&'static str] {
        with_inner!(self, verdict => &verdict.violations)
    }

    /// Returns the names of the anomalies that were found and are permitted.
    pub fn permitted(&self) -> &[&'static str] {
        with_inner!(self, verdict => &verdict.permitted)
    }

    /// Returns the number of findings per anomaly, permitted or not.
    pub fn anomaly_counts(&self) -> &BTreeMap<&'static str, u64> {
        with_inner!(self, verdict => &verdict.anomaly_counts)
    }

    /// Returns the checker's other counts, under Jepsen's names.
    pub fn counts(&self) -> &BTreeMap<&'static str, u64> {
        with_inner!(self, verdict => &verdict.counts)
    }

    /// Returns the measurements that all workloads share.
    pub fn totals(&self) -> &Totals {
        with_inner!(self, verdict => &verdict.totals)
    }

    /// Returns whether the run is valid although it lost acknowledged writes.
    pub fn has_permitted_loss(&self) -> bool {
        with_inner!(self, verdict => verdict.has_permitted_loss())
    }

    /// Returns the seed of the run.
    pub fn seed(&self) -> Option<u64> {
        with_inner!(self, verdict => verdict.seed)
    }

    /// Returns the run directory.
    pub fn run(&self) -> Option<&str> {
        with_inner!(self, verdict => verdict.run.as_deref())
    }

    /// Returns the command that repeats the run.
    pub fn replay(&self) -> Option<&str> {
        with_inner!(self, verdict => verdict.replay.as_deref())
    }

    /// Sets the seed of the run.
    pub fn set_seed(&mut self, seed: Option<u64>) {
        with_inner!(self, verdict => verdict.seed = seed);
    }

    /// Sets the run directory.
    pub fn set_run(&mut self, run: Option<String>) {
        with_inner!(self, verdict => verdict.run = run);
    }

    /// Sets the command that repeats the run.
    pub fn set_replay(&mut self, replay: Option<String>) {
        with_inner!(self, verdict => verdict.replay = replay);
    }
}

impl From<Verdict> for AnyVerdict {
    fn from(verdict: Verdict) -> Self {
        Self::Log(verdict)
    }
}

impl From<StoreVerdict> for AnyVerdict {
    fn from(verdict: StoreVerdict) -> Self {
        Self::KeyValue(verdict)
    }
}

impl From<ModelVerdict> for AnyVerdict {
    fn from(verdict: ModelVerdict) -> Self {
        Self::Model(verdict)
    }
}
