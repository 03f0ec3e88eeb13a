//! Merges verdicts whose findings have different types.

use std::collections::BTreeMap;

use crate::evaluated_finding::EvaluatedFinding;
use crate::finding::Finding;
use crate::guarantees::Scope;
use crate::models::Anomaly;
use crate::validity::Validity;
use crate::verdict::{AnomalySummary, Detail, Verdict, is_violation};

/// A finding type that converts to and from the one that logs and key-value stores use.
pub(super) trait MergeableFinding: Sized {
    fn into_shared(self) -> EvaluatedFinding;
    /// Adds `findings` to `list`, keeping violations first.
    fn extend(list: &mut Vec<Self>, findings: Vec<EvaluatedFinding>);
}

impl MergeableFinding for EvaluatedFinding {
    fn into_shared(self) -> EvaluatedFinding {
        self
    }

    fn extend(list: &mut Vec<Self>, findings: Vec<EvaluatedFinding>) {
        list.extend(findings);
        list.sort_by_key(|it| std::cmp::Reverse(it.permission()));
    }
}

impl MergeableFinding for Anomaly {
    fn into_shared(self) -> EvaluatedFinding {
        let attribution = self.attribution();
        let finding = Finding {
            anomaly: self.kind,
            key: self.key.unwrap_or_default(),
            offset: None,
            values: Vec::new(),
            ops: self.ops,
            time_ns: self.time_ns,
            sentence: self.message,
            scope: Scope::Any,
        };
        EvaluatedFinding::new(self.permitted_because, attribution, finding)
    }

    fn extend(list: &mut Vec<Self>, findings: Vec<EvaluatedFinding>) {
        let conclusive = findings
            .into_iter()
            .filter(|found| found.permitted || is_violation(found));
        list.extend(conclusive.map(Self::from));
        list.sort_by_key(Self::is_permitted);
    }
}

impl From<EvaluatedFinding> for Anomaly {
    fn from(found: EvaluatedFinding) -> Self {
        Self {
            kind: found.kind,
            key: Some(found.finding.key).filter(|key| !key.is_empty()),
            ops: found.finding.ops,
            time_ns: found.finding.time_ns,
            message: found.message,
            permitted_because: found.permitted_because,
            attribution: Some(found.attribution),
            ..Self::default()
        }
    }
}

impl From<Anomaly> for EvaluatedFinding {
    fn from(anomaly: Anomaly) -> Self {
        anomaly.into_shared()
    }
}

/// The parts of a verdict that are merged into another.
pub(super) struct Contribution {
    valid: Validity,
    reason: Option<String>,
    permitted: Vec<&'static str>,
    violations: Vec<&'static str>,
    anomaly_counts: BTreeMap<&'static str, u64>,
    counts: BTreeMap<&'static str, u64>,
    findings: Vec<EvaluatedFinding>,
}

impl Contribution {
    pub fn new<D: Detail<Name = &'static str, Finding: MergeableFinding>>(
        verdict: Verdict<D>,
    ) -> Self {
        let findings = verdict.anomalies.into_iter();
        Self {
            valid: verdict.valid,
            reason: verdict.reason,
            permitted: verdict.permitted,
            violations: verdict.violations,
            anomaly_counts: verdict.anomaly_counts,
            counts: verdict.counts,
            findings: findings.map(MergeableFinding::into_shared).collect(),
        }
    }

    pub fn add_to<D: Detail<Name = &'static str, Finding: MergeableFinding>>(
        self,
        verdict: &mut Verdict<D>,
    ) {
        match self.valid {
            Validity::Valid => {}
            Validity::Invalid => (verdict.valid, verdict.reason) = (Validity::Invalid, None),
            Validity::Unknown => {
                let reason = self.reason.as_deref();
                add_unknown_reason(verdict, reason.unwrap_or("a checker was inconclusive"));
            }
        }
        // Reports that show one row per anomaly read this list.
        if !verdict.checked_anomalies.is_empty() {
            self.add_rows(&mut verdict.checked_anomalies);
        }
        add_names(&mut verdict.permitted, self.permitted);
        add_names(&mut verdict.violations, self.violations);
        for (anomaly, count) in self.anomaly_counts {
            *verdict.anomaly_counts.entry(anomaly).or_default() += count;
        }
        // Both checkers counted the same history, so a sum would count operations twice.
        for (name, count) in self.counts {
            verdict.counts.entry(name).or_insert(count);
        }
        MergeableFinding::extend(&mut verdict.anomalies, self.findings);
        let total: u64 = verdict.anomaly_counts.values().sum();
        let listed = verdict.anomalies.len().min(D::FINDINGS_IN_JSON);
        verdict.anomalies_omitted = total.saturating_sub(listed as u64);
    }

    fn add_rows(&self, rows: &mut Vec<AnomalySummary>) {
        for (&anomaly, &found) in &self.anomaly_counts {
            let findings = self
                .findings
                .iter()
                .filter(|finding| finding.kind == anomaly);
            let violations = findings.filter(|finding| is_violation(finding)).count() as u64;
            match rows.iter_mut().find(|row| row.anomaly == anomaly) {
                Some(row) => {
                    row.found += found;
                    row.violations += violations;
                }
                None => rows.push(AnomalySummary {
                    anomaly,
                    definition: "reported by an additional checker",
                    found,
                    violations,
                }),
            }
        }
    }
}

fn add_names(names: &mut Vec<&'static str>, more: Vec<&'static str>) {
    names.extend(more);
    names.sort_unstable();
    names.dedup();
}

/// Makes `verdict` unknown unless it is invalid, and appends `reason` unless it is already there.
pub(super) fn add_unknown_reason<D: Detail>(verdict: &mut Verdict<D>, reason: &str) {
    if verdict.valid == Validity::Invalid {
        return;
    }
    verdict.valid = Validity::Unknown;
    verdict.reason = Some(match verdict.reason.take() {
        None => reason.to_owned(),
        Some(existing) if existing.contains(reason) => existing,
        Some(existing) => format!("{existing}; {reason}"),
    });
}
