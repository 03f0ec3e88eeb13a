//! One type for the verdicts of all checkers.

use std::collections::BTreeMap;

use plimsoll_checkers_clients::library_causes::{self, ExampleFinding};
use plimsoll_checkers_core::coverage::{NotTested, Reason};
use plimsoll_checkers_core::finding::{Anomaly, Finding, Property};
use plimsoll_checkers_core::history::{History, Model};
use plimsoll_checkers_core::measures::{Latency, Outages};
use plimsoll_checkers_core::timeline::Timeline;
use plimsoll_checkers_core::verdict::{AnomalySummary, ModelVerdict, Totals, Validity};
use plimsoll_checkers_key_value::StoreVerdict;
use plimsoll_checkers_log::LogVerdict;
use serde::Serialize;

/// The verdict of any checker. It serializes as the verdict that it contains.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(untagged)]
#[expect(clippy::large_enum_variant, reason = "a run has only one verdict")]
pub enum AnyVerdict {
    /// The verdict on a replicated log.
    Log(LogVerdict),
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
    /// is invalid if a finding is a violation. Otherwise it is unknown if a finding is undecided, if
    /// one shows that progress stopped, or if `ops_examined` is zero.
    pub fn from_findings(
        checker: &str,
        ops_examined: usize,
        findings: impl IntoIterator<Item = Finding>,
    ) -> Self {
        let mut verdict = ModelVerdict::named(Model::Custom, checker);
        verdict.counts.examined_count = Some(ops_examined as u64);
        for finding in findings {
            if finding.anomaly.has(Property::AboutProgress) && !finding.is_permitted() {
                verdict.add_not_tested(Reason::ProgressStopped {
                    checker: checker.to_owned(),
                    anomaly: finding.anomaly,
                });
            }
            verdict.add(finding);
        }
        verdict.add_undecided();
        if ops_examined == 0 {
            verdict.add_not_tested(Reason::NothingExamined {
                checker: checker.to_owned(),
            });
        }
        verdict.summarize();
        Self::Model(verdict)
    }

    /// Returns the verdict of a custom checker that could not reach a conclusion.
    pub fn unknown(checker: &str, reason: &str) -> Self {
        let mut verdict = ModelVerdict::named(Model::Custom, checker);
        verdict.add_not_tested(Reason::CustomChecker {
            checker: checker.to_owned(),
            reason: reason.to_owned(),
        });
        Self::Model(verdict)
    }

    /// Records something that the verdict does not cover. That makes it unknown unless it is invalid.
    pub fn add_not_tested(&mut self, reason: Reason) {
        with_inner!(self, verdict => verdict.add_not_tested(reason));
    }

    /// Adds the findings and counts of `other`, and what it did not test.
    pub(crate) fn merge(&mut self, other: Self) {
        with_inner!(other, other => with_inner!(self, verdict => verdict.merge(other)));
    }

    /// Finds the causes that the history alone left open, as far as a client library's requests allow.
    pub(crate) fn refine(&mut self, history: &History, timeline: &Timeline) {
        match self {
            Self::Log(verdict) => library_causes::refine_log(verdict, history, timeline),
            Self::Model(verdict) => library_causes::refine(verdict, history, timeline),
            Self::KeyValue(_) => {}
        }
    }

    /// Returns an example of each distinct violation, with the requests around it.
    pub fn explain(&self, history: &History, timeline: &Timeline) -> Vec<ExampleFinding> {
        with_inner!(self, verdict => library_causes::explain(verdict, history, timeline))
    }

    /// Returns the listed findings, violations first.
    pub fn findings(&self) -> &[Finding] {
        with_inner!(self, verdict => &verdict.findings)
    }

    /// Returns every anomaly that was checked, if the checker has a fixed list.
    pub fn checked_anomalies(&self) -> &[AnomalySummary] {
        with_inner!(self, verdict => &verdict.checked_anomalies)
    }

    /// Returns whether the history is valid, invalid or unknown.
    pub fn valid(&self) -> Validity {
        with_inner!(self, verdict => verdict.valid())
    }

    /// Returns the reason for an unknown verdict.
    pub fn reason(&self) -> Option<&str> {
        with_inner!(self, verdict => verdict.reason())
    }

    /// Returns what the verdict does not cover.
    pub fn not_tested(&self) -> &[NotTested] {
        with_inner!(self, verdict => &verdict.not_tested)
    }

    /// Returns the cause of a harness failure.
    pub fn harness_failure(&self) -> Option<&str> {
        with_inner!(self, verdict => verdict.harness_failure.as_deref())
    }

    /// Returns a description of the early stop, if the run was interrupted.
    pub fn stopped(&self) -> Option<&str> {
        with_inner!(self, verdict => verdict.stopped.as_deref())
    }

    /// Returns the violations that the result is about. Those that need no `--strict` take precedence.
    pub fn main_violations(&self) -> Vec<Anomaly> {
        with_inner!(self, verdict => verdict.main_violations())
    }

    /// Returns the anomalies that violate the guarantees.
    pub fn violations(&self) -> &[Anomaly] {
        with_inner!(self, verdict => &verdict.violations)
    }

    /// Returns the anomalies that were found and are permitted.
    pub fn permitted(&self) -> &[Anomaly] {
        with_inner!(self, verdict => &verdict.permitted)
    }

    /// Returns the number of findings per anomaly, permitted or not.
    pub fn anomaly_counts(&self) -> &BTreeMap<Anomaly, u64> {
        with_inner!(self, verdict => &verdict.anomaly_counts)
    }

    /// Returns the measurements that all workloads share.
    pub fn totals(&self) -> &Totals {
        with_inner!(self, verdict => &verdict.totals)
    }

    /// Returns the outages that the totals add up. They are empty for a log and for a mirror.
    pub fn outages(&self) -> &Outages {
        with_inner!(self, verdict => &verdict.outages)
    }

    /// Marks latency and downtime as not measured, for a history that has no timestamps.
    pub fn discard_times(&mut self) {
        let totals = with_inner!(self, verdict => &mut verdict.totals);
        totals.latency_ms = Latency::default();
        (totals.unavailable_ms, totals.reads_unavailable_ms) = (None, None);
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

impl From<LogVerdict> for AnyVerdict {
    fn from(verdict: LogVerdict) -> Self {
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
