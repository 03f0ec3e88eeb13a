//! The verdict of models, pipelines, mirrors and custom checkers.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value as Json;

use super::{Level, Metric, Totals, Unit, Validity, Verdict, measured};
use crate::cause::{Cause, CauseSummary};
use crate::coverage::Reason;
use crate::finding::{Anomaly, Finding, Permitted};
use crate::history::Model;

/// The most findings of one anomaly and decision that [`ModelVerdict::add`] lists.
const MAX_LISTED: u64 = 1_000;

/// The verdict on a history that was checked against a model.
pub type ModelVerdict = Verdict<ModelDetail>;

/// The part of a verdict that only models and custom checkers have.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ModelDetail {
    /// The model that was checked.
    pub model: Model,
    /// The strongest level that was not refuted.
    pub level: Level,
    /// Reads that could have refuted it.
    pub refutable_reads: u64,
    /// Caveats for the reader. Each is a sentence without its final period.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The main result in one sentence, if the checker provides it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub summary: Option<String>,
    /// Further measurements to display.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<Metric>,
    /// Whether the subject is the user's application.
    #[serde(skip)]
    pub tests_application: bool,
    /// The causes of an application's violations, with the number of inputs that each affected.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub input_causes: Vec<CauseSummary>,
    /// The `acks` of an application's outputs, if it is not `all`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub output_acks: Option<u16>,
    /// Jepsen's other result fields for this model, such as `lost` or `reads`.
    #[serde(flatten)]
    pub details: BTreeMap<&'static str, Json>,
}

impl ModelDetail {
    /// Returns the name of the custom checker or built-in model that produced the verdict.
    pub fn checker_name(&self) -> &str {
        let custom = self.details.get("checker").and_then(Json::as_str);
        custom.unwrap_or(self.model.name())
    }
}

impl ModelVerdict {
    /// Returns an empty, valid verdict of the checker named `checker`, which has its own model.
    pub fn named(model: Model, checker: &str) -> Self {
        let mut verdict = Self::of(model);
        verdict.details.insert("checker", checker.into());
        verdict
    }

    /// Returns a valid verdict with no counts.
    pub fn of(model: Model) -> Self {
        Self::new(ModelDetail {
            model,
            level: Level::Unknown,
            refutable_reads: 0,
            notes: Vec::new(),
            summary: None,
            metrics: Vec::new(),
            tests_application: false,
            input_causes: Vec::new(),
            output_acks: None,
            details: BTreeMap::new(),
        })
    }

    /// Adds what a checker found. A finding without evidence for its cause rests only on what the clients
    /// reported.
    ///
    /// A checker that declares its [checked](Self::checked) anomalies has a count for each, so only the
    /// first of many similar findings are listed. Returns the index in `findings`, if this one is.
    pub fn add(&mut self, mut finding: Finding) -> Option<usize> {
        // Only a listed finding can say why the result is undecided.
        if self.count_similar(&finding) >= MAX_LISTED && finding.permitted != Permitted::Undecided {
            self.count_findings(finding.anomaly, finding.permitted, 1);
            return None;
        }
        if finding.cause.evidence.is_empty() {
            finding.cause = Cause::for_third_party_history().through(finding.cause.kind);
        }
        self.add_finding(finding);
        Some(self.findings.len() - 1)
    }

    /// Returns the count of the declared anomaly that `finding` adds to, or 0 if none are declared.
    fn count_similar(&mut self, finding: &Finding) -> u64 {
        if self.checked_anomalies.is_empty() {
            return 0;
        }
        let mut summaries = self.checked_anomalies.iter();
        let Some(summary) = summaries.find(|summary| summary.anomaly == finding.anomaly) else {
            // Reports show only the declared anomalies.
            self.checked(finding.anomaly, "");
            return 0;
        };
        if finding.is_violation() {
            summary.violations
        } else {
            summary.found - summary.violations
        }
    }

    /// Adds a measurement to the reports. `None` means not measured.
    pub fn metric(&mut self, label: &'static str, value: Option<u64>, unit: Unit) {
        self.metrics.push(Metric { label, value, unit });
    }

    /// Adds a caveat: a sentence without its final period.
    pub fn note(&mut self, text: impl Into<String>) {
        self.notes.push(text.into());
    }

    /// Puts the findings in the order of the reports, after the last call of [`Self::add`].
    pub fn finish(mut self) -> Self {
        // Reports quote the first finding, and a loss by the broker can cause all the others.
        self.findings.sort_by_key(|finding| {
            let is_broker_loss = finding.anomaly == Anomaly::LostWrite;
            (
                !finding.is_violation(),
                finding.is_due_to_strict,
                !is_broker_loss,
                finding.time_ns,
            )
        });
        self.add_undecided();
        if self.valid() == Validity::Invalid {
            let not_tested = self.not_tested.iter().map(ToString::to_string);
            self.detail.notes.extend(not_tested);
        }
        self
    }

    /// Derives the totals that all workloads share from the model's counts.
    pub fn summarize(&mut self) {
        let conclusive = self.valid() != Validity::Unknown;
        // In a truncated history, elements can be missing without being proved lost.
        let is_proved = |lost: &u64| *lost == 0 || self.violations.contains(&Anomaly::LostWrite);
        let found = |count: Option<u64>| measured(count?, conclusive);
        self.totals = Totals {
            attempted: self.counts.attempt_count,
            acked: self.counts.acknowledged_count,
            lost_acked: found(self.counts.lost_count).filter(is_proved),
            duplicates: found(self.counts.duplicated_count),
            ..Totals::default()
        };
    }

    /// Withdraws the findings of `anomaly`, because operations that the history lacks could refute them.
    pub fn withdraw(&mut self, anomaly: Anomaly, reason: Reason) {
        let withdrawn = self.withdraw_findings(|other| other == anomaly);
        if withdrawn > 0 {
            self.add_not_tested(Reason::WithdrawnFindings {
                reason: Box::new(reason),
                withdrawn,
                anomaly,
            });
        }
    }
}
