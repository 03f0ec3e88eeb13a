//! The verdict type of all workloads.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

use serde::{Deserialize, Serialize};

use super::{Counts, Totals, Validity};
use crate::coverage::{Conclusion, NotTested, Reason};
use crate::finding::{
    Anomaly, Family, Finding, LISTED_IN_JSON, Permitted, Property, serialize_first,
};
use crate::measures::Outages;

/// The result of checking for one anomaly.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnomalySummary {
    /// The anomaly.
    pub anomaly: Anomaly,
    /// What it means for this workload, in one line.
    pub definition: Cow<'static, str>,
    /// The number of findings.
    pub found: u64,
    /// The number of findings that violate the guarantees.
    pub violations: u64,
}

/// A [`Verdict`] of any workload, read from JSON. `D` selects the details that the reader needs.
pub type StoredVerdict<D = ()> = Verdict<D>;

/// The result of checking one history of any workload: the contents of `verdict.json`.
///
/// A checker adds findings and what it could not test. Each method that does so applies the rule for
/// a pass again, and nothing else can set [`Self::valid()`] or [`Self::reason()`].
///
/// The fields of the workload's detail `D` are at the top level of the JSON object. They are reachable
/// the same way in Rust, through `Deref`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Verdict<D> {
    valid: Validity,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// What the verdict does not cover. Without a violation, any entry makes the result unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_tested: Vec<NotTested>,
    /// The cause of a harness failure, which makes the result unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub harness_failure: Option<String>,
    /// A description of the early stop, if the run was interrupted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stopped: Option<String>,
    /// The anomalies that have a permitted finding, sorted.
    pub permitted: Vec<Anomaly>,
    /// The anomalies that have a finding that violates the guarantees, sorted.
    pub violations: Vec<Anomaly>,
    /// The number of findings per anomaly, permitted or not.
    pub anomaly_counts: BTreeMap<Anomaly, u64>,
    /// The findings, violations first. JSON has the first [`LISTED_IN_JSON`].
    #[serde(default, serialize_with = "serialize_first")]
    pub findings: Vec<Finding>,
    /// The number of findings that are counted, but are not in the JSON.
    pub findings_omitted: u64,
    /// Counts, availability and latency that mean the same for every workload.
    #[serde(flatten)]
    pub totals: Totals,
    /// The outages that the totals add up. It is empty for a log, whose detail has them, and for a mirror.
    #[serde(skip)]
    pub outages: Outages,
    /// Further counts, under Jepsen's names.
    pub counts: Counts,
    /// The workload-specific fields.
    #[serde(flatten)]
    pub detail: D,
    /// Seed of the run.
    pub seed: Option<u64>,
    /// The run directory.
    pub run: Option<String>,
    /// The command that repeats the run.
    pub replay: Option<String>,
    /// Every anomaly that was checked, if the checker has a fixed list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checked_anomalies: Vec<AnomalySummary>,
}

impl<D> Verdict<D> {
    /// Returns a valid verdict with no findings and no measurements.
    pub fn new(detail: D) -> Self {
        Self {
            valid: Validity::Valid,
            reason: None,
            not_tested: Vec::new(),
            harness_failure: None,
            stopped: None,
            permitted: Vec::new(),
            violations: Vec::new(),
            anomaly_counts: BTreeMap::new(),
            findings: Vec::new(),
            findings_omitted: 0,
            totals: Totals::default(),
            outages: Outages::default(),
            counts: Counts::default(),
            detail,
            seed: None,
            run: None,
            replay: None,
            checked_anomalies: Vec::new(),
        }
    }

    /// Sets the outages, and the totals of downtime that follow from them.
    pub fn set_outages(&mut self, outages: Outages) {
        self.totals.unavailable_ms = outages.writes.worst_ms();
        self.totals.reads_unavailable_ms = outages.reads.worst_ms();
        self.outages = outages;
    }

    /// Returns the overall result.
    pub fn valid(&self) -> Validity {
        self.valid
    }

    /// Returns the reason for an unknown result: `not_tested` as one text.
    pub fn reason(&self) -> Option<&str> {
        self.reason.as_deref()
    }

    /// Returns whether the run is valid although it lost acknowledged writes.
    pub fn has_permitted_loss(&self) -> bool {
        self.valid == Validity::Valid && self.totals.lost_acked.is_some_and(|lost| lost > 0)
    }

    /// Returns those of [`Self::violations`] that would be violations without `--strict` too.
    pub fn violations_without_strict(&self) -> Vec<Anomaly> {
        let mut anomalies = self.violations.clone();
        // `findings` can omit violations that were only counted, so it is consulted only if
        // `--strict` affected some finding.
        if self.findings.iter().any(|finding| finding.is_due_to_strict) {
            anomalies.retain(|anomaly| {
                let mut findings = self.findings.iter();
                findings
                    .any(|found| found.anomaly == *anomaly && found.is_violation_without_strict())
            });
        }
        anomalies
    }

    /// Returns the violations that the result is about. One that only `--strict` forbids must not
    /// hide a bug, so it counts only if there is no other.
    pub fn main_violations(&self) -> Vec<Anomaly> {
        let anomalies = self.violations_without_strict();
        if anomalies.is_empty() {
            self.violations.clone()
        } else {
            anomalies
        }
    }

    /// Declares that `anomaly` is checked, so that reports list it even without a finding.
    pub fn checked(&mut self, anomaly: Anomaly, definition: impl Into<Cow<'static, str>>) {
        match self.summary_of(anomaly) {
            Some(summary) => summary.definition = definition.into(),
            None => self.checked_anomalies.push(AnomalySummary {
                anomaly,
                definition: definition.into(),
                found: 0,
                violations: 0,
            }),
        }
    }

    /// Declares that every anomaly of `family` is checked, with the definition that its row has.
    pub fn checked_family(&mut self, family: Family) {
        for anomaly in family.anomalies() {
            let sentence = anomaly.description().unwrap_or_default();
            let mut definition = sentence.trim_end_matches('.').to_owned();
            if let Some(initial) = definition.get_mut(..1) {
                initial.make_ascii_lowercase();
            }
            self.checked(anomaly, definition);
        }
    }

    /// Counts and lists `finding` as it is. A model calls [`add`](super::ModelVerdict::add) instead.
    pub fn add_finding(&mut self, finding: Finding) {
        let anomaly = finding.anomaly;
        let permitted = finding.permitted;
        self.findings.push(finding);
        self.count_findings(anomaly, permitted, 1);
    }

    /// Counts findings without listing them, for a checker that keeps only some of many.
    ///
    /// If they are undecided, the checker must also say that this was not tested.
    pub fn count_findings(&mut self, anomaly: Anomaly, permitted: Permitted, count: u64) {
        let are_violations = permitted == Permitted::No && !anomaly.has(Property::AboutProgress);
        *self.anomaly_counts.entry(anomaly).or_insert(0) += count;
        if let Some(summary) = self.summary_of(anomaly) {
            summary.found += count;
            summary.violations += if are_violations { count } else { 0 };
        }
        if are_violations {
            insert_sorted(&mut self.violations, anomaly);
        } else if permitted == Permitted::Yes {
            insert_sorted(&mut self.permitted, anomaly);
        }
        self.conclude();
    }

    /// Records something that the verdict does not cover, unless an earlier entry says the same.
    pub fn add_not_tested(&mut self, untested: impl Into<NotTested>) {
        let untested = untested.into();
        let mut earlier = self.not_tested.iter();
        if !earlier.any(|earlier| earlier.missing.contains(&untested.missing)) {
            self.not_tested.push(untested);
        }
        self.conclude();
    }

    /// Records that the listed findings which are undecided leave the result open.
    pub fn add_undecided(&mut self) {
        let mut undecided = self
            .findings
            .iter()
            .filter(|finding| finding.permitted == Permitted::Undecided);
        let Some(first) = undecided.next() else {
            return;
        };
        let count = 1 + undecided
            .filter(|other| other.anomaly == first.anomaly)
            .count();
        let reason = first.reason.as_deref().unwrap_or_default();
        self.add_not_tested(Reason::UndecidedFindings {
            anomaly: first.anomaly,
            count,
            reason: reason.trim_end_matches('.').to_owned(),
        });
    }

    /// Records that the harness failed. The checker must not report a violation in such a run.
    pub fn add_harness_failure(&mut self, cause: String) {
        self.add_not_tested(Reason::HarnessFailed {
            cause: cause.clone(),
        });
        self.harness_failure = Some(cause);
    }

    /// Removes the findings of the anomalies that `is_unproven` selects, and returns their number.
    pub(crate) fn withdraw_findings(&mut self, is_unproven: impl Fn(Anomaly) -> bool) -> u64 {
        let before: u64 = self.anomaly_counts.values().sum();
        self.findings
            .retain(|finding| !is_unproven(finding.anomaly));
        self.anomaly_counts
            .retain(|anomaly, _| !is_unproven(*anomaly));
        self.violations.retain(|anomaly| !is_unproven(*anomaly));
        self.permitted.retain(|anomaly| !is_unproven(*anomaly));
        self.checked_anomalies
            .retain(|summary| !is_unproven(summary.anomaly));
        self.conclude();
        before - self.anomaly_counts.values().sum::<u64>()
    }

    /// Adds what another checker found in the same history, what it did not test, and the counts
    /// that this verdict lacks.
    pub fn merge<E>(&mut self, other: Verdict<E>) {
        // Reports that show one row per anomaly read this list.
        if !self.checked_anomalies.is_empty() {
            self.merge_summaries(&other);
        }
        for anomaly in other.permitted {
            insert_sorted(&mut self.permitted, anomaly);
        }
        for anomaly in other.violations {
            insert_sorted(&mut self.violations, anomaly);
        }
        for (anomaly, count) in other.anomaly_counts {
            *self.anomaly_counts.entry(anomaly).or_default() += count;
        }
        self.counts.fill_in(&other.counts);
        self.findings.extend(other.findings);
        // The sort is stable, so each group keeps its order.
        self.findings.sort_by_key(Finding::rank);
        for untested in other.not_tested {
            self.add_not_tested(untested);
        }
        self.conclude();
    }

    fn merge_summaries<E>(&mut self, other: &Verdict<E>) {
        for (&anomaly, &found) in &other.anomaly_counts {
            let findings = other.findings.iter();
            let violations =
                findings.filter(|finding| finding.anomaly == anomaly && finding.is_violation());
            let violations = violations.count() as u64;
            if self.summary_of(anomaly).is_none() {
                let fallback = "reported by an additional checker";
                self.checked(anomaly, anomaly.description().unwrap_or(fallback));
            }
            if let Some(summary) = self.summary_of(anomaly) {
                summary.found += found;
                summary.violations += violations;
            }
        }
    }

    fn summary_of(&mut self, anomaly: Anomaly) -> Option<&mut AnomalySummary> {
        let mut summaries = self.checked_anomalies.iter_mut();
        summaries.find(|summary| summary.anomaly == anomaly)
    }

    /// Derives the fields that follow from the findings and from what was not tested.
    fn conclude(&mut self) {
        let has_violation = !self.violations.is_empty();
        let conclusion = Conclusion::of_run(has_violation, self.not_tested.iter().cloned());
        self.valid = conclusion.valid;
        self.reason = conclusion.reason();
        let found: u64 = self.anomaly_counts.values().sum();
        let listed = self.findings.len().min(LISTED_IN_JSON);
        self.findings_omitted = found.saturating_sub(listed as u64);
    }
}

impl<D> Deref for Verdict<D> {
    type Target = D;

    fn deref(&self) -> &D {
        &self.detail
    }
}

impl<D> DerefMut for Verdict<D> {
    fn deref_mut(&mut self) -> &mut D {
        &mut self.detail
    }
}

fn insert_sorted(anomalies: &mut Vec<Anomaly>, anomaly: Anomaly) {
    if let Err(position) = anomalies.binary_search(&anomaly) {
        anomalies.insert(position, anomaly);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::Decision;

    fn verdict_with(permitted: Permitted) -> Verdict<()> {
        let mut verdict = Verdict::new(());
        let decision = Decision::new(permitted, "any words");
        verdict.add_finding(Finding::of(Anomaly::LostCommit).decided(decision));
        verdict.add_undecided();
        verdict
    }

    #[test]
    fn an_undecided_finding_is_neither_permitted_nor_a_violation() {
        assert_eq!(verdict_with(Permitted::Yes).valid, Validity::Valid);
        assert_eq!(verdict_with(Permitted::No).valid, Validity::Invalid);
        let undecided = verdict_with(Permitted::Undecided);
        assert_eq!(undecided.valid, Validity::Unknown);
        assert!(undecided.permitted.is_empty() && undecided.violations.is_empty());
    }

    #[test]
    fn what_was_not_tested_outlasts_a_violation_that_is_withdrawn() {
        let mut verdict = verdict_with(Permitted::No);
        verdict.add_not_tested(Reason::SetNeverRead);
        assert_eq!(
            (verdict.valid(), verdict.reason()),
            (Validity::Invalid, None)
        );
        assert_eq!(verdict.withdraw_findings(|_| true), 1);
        assert_eq!(verdict.valid(), Validity::Unknown);
        assert_eq!(verdict.reason(), Some("the set was never read"));
    }
}
