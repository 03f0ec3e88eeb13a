//! Collects the findings and measurements of a pipeline workload.

use super::facts::BrokerLoss;
use super::symptom::{Symptom, Violation};
use crate::coverage::Conclusion;
use crate::diagnosis::Diagnosed;
use crate::models::{Anomaly, Metric, Model, ModelVerdict, Unit};
use crate::totals::Totals;
use crate::verdict::AnomalySummary;

/// The maximum number of listed violations, and of listed permitted findings, per anomaly.
const MAX_LISTED: u64 = 1_000;

/// A verdict under construction.
#[derive(Debug)]
pub struct VerdictBuilder {
    verdict: ModelVerdict,
    unknown_reasons: Vec<String>,
    broker_loss: Option<BrokerLoss>,
    pub(super) violations: Vec<Violation>,
}

impl VerdictBuilder {
    pub(crate) fn new(workload: &str) -> Self {
        let mut verdict = ModelVerdict::custom(workload);
        verdict.model = Model::Pipeline;
        Self {
            verdict,
            unknown_reasons: Vec::new(),
            broker_loss: None,
            violations: Vec::new(),
        }
    }

    /// Declares that `anomaly` was checked, so that reports list it even without a finding.
    pub fn checked(&mut self, anomaly: &'static str, definition: &'static str) {
        self.row(anomaly).definition = definition;
    }

    /// Marks every finding that is added from now on as permitted, if there is a `loss`.
    pub(super) fn permit_later_findings(&mut self, loss: Option<BrokerLoss>) {
        self.broker_loss = loss;
    }

    /// Adds a finding, which makes the verdict invalid unless it is permitted.
    pub fn add(&mut self, finding: Anomaly) {
        self.add_with(Symptom::Other, finding);
    }

    /// Like [`Self::add`], for a finding whose inputs can be followed through the request log.
    pub(super) fn add_with(&mut self, symptom: Symptom, mut finding: Anomaly) {
        if !finding.is_permitted() {
            finding = BrokerLoss::permit(self.broker_loss.as_ref(), finding);
        }
        if let Some(reason) = &finding.permitted_because
            && finding.is_permission_unproven
        {
            self.unknown(format!("{} was found, but {reason}", finding.kind));
        }
        if !finding.is_permitted() {
            self.violations.push(Violation {
                anomaly: finding.kind,
                message: finding.message.clone(),
                symptom,
            });
        }
        let row = self.row(finding.kind);
        row.found += 1;
        let similar = if finding.is_permitted() {
            row.found - row.violations
        } else {
            row.violations += 1;
            row.violations
        };
        if similar <= MAX_LISTED {
            self.verdict.anomalies.push(finding);
        } else {
            self.verdict.anomalies_omitted += 1;
        }
    }

    /// Makes the verdict unknown unless there is a violation.
    pub fn unknown(&mut self, reason: impl Into<String>) {
        let reason = reason.into();
        if !self.unknown_reasons.contains(&reason) {
            self.unknown_reasons.push(reason);
        }
    }

    /// Sets a count that appears only in `verdict.json`.
    pub fn count(&mut self, name: &'static str, number: u64) {
        self.verdict.counts.insert(name, number);
    }

    pub(super) fn findings(&mut self) -> &mut [Anomaly] {
        &mut self.verdict.anomalies
    }

    pub(super) fn diagnoses(&mut self, diagnoses: Vec<Diagnosed>) {
        self.verdict.diagnoses = diagnoses;
    }

    pub(super) fn output_acks(&mut self, acks: u16) {
        self.verdict.output_acks = Some(acks);
    }

    /// Adds a measurement to the reports. `None` means not measured.
    pub fn metric(&mut self, label: &'static str, value: Option<u64>, unit: Unit) {
        self.verdict.metrics.push(Metric { label, value, unit });
    }

    /// Adds a caveat: a sentence without its final period.
    pub fn note(&mut self, text: impl Into<String>) {
        self.verdict.notes.push(text.into());
    }

    /// Sets the first sentence of the report of a valid or invalid run.
    pub fn summary(&mut self, sentence: impl Into<String>) {
        self.verdict.summary = Some(sentence.into());
    }

    /// Returns the totals. Those of the input sends and the faults are filled in later.
    pub fn totals(&mut self) -> &mut Totals {
        &mut self.verdict.totals
    }

    pub(crate) fn finish(self) -> ModelVerdict {
        let mut verdict = self.verdict;
        for row in verdict.checked_anomalies.iter().filter(|row| row.found > 0) {
            verdict.anomaly_counts.insert(row.anomaly, row.found);
            if row.violations > 0 {
                verdict.violations.push(row.anomaly);
            }
            if row.violations < row.found {
                verdict.permitted.push(row.anomaly);
            }
        }
        verdict.violations.sort_unstable();
        verdict.permitted.sort_unstable();
        // Reports quote the first finding, and a loss by the broker can cause all the others.
        let order = |it: &Anomaly| (it.is_permitted(), it.kind != super::input::LOST, it.time_ns);
        verdict.anomalies.sort_by_key(order);
        let has_violation = !verdict.violations.is_empty();
        if has_violation {
            verdict.notes.extend(self.unknown_reasons.iter().cloned());
        }
        let conclusion = Conclusion::of_run(has_violation, self.unknown_reasons);
        (verdict.valid, verdict.reason) = (conclusion.valid, conclusion.reason());
        verdict
    }

    fn row(&mut self, anomaly: &'static str) -> &mut AnomalySummary {
        let rows = &mut self.verdict.checked_anomalies;
        let index = rows.iter().position(|row| row.anomaly == anomaly);
        let index = index.unwrap_or_else(|| {
            rows.push(AnomalySummary {
                anomaly,
                definition: "",
                found: 0,
                violations: 0,
            });
            rows.len() - 1
        });
        &mut rows[index]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::validity::Validity;

    #[test]
    fn only_an_unproven_permission_leaves_the_verdict_unknown() {
        for (is_unproven, validity) in [(true, Validity::Unknown), (false, Validity::Valid)] {
            let mut verdict = VerdictBuilder::new("group");
            verdict.add(Anomaly {
                kind: "lost-commit",
                permitted_because: Some("any words".to_owned()),
                is_permission_unproven: is_unproven,
                ..Anomaly::default()
            });
            assert_eq!(verdict.finish().valid, validity);
        }
    }
}
