//! Groups the failures of an application by their cause, so that one bug is one finding.
//!
//! One bug can have different causes in different runs, depending on the moment of the fault. Those are merged
//! too, if [`CauseKind::explains`] says so. The control runs count like an incident.

use std::cmp::Reverse;

use plimsoll_checkers::cause::{CauseKind, CauseSummary};
use plimsoll_report::{Effect, Outcome};
use serde::Serialize;

use super::run_key::AuditRecord;

/// Stands for the runs without faults among the incidents of a finding.
pub(crate) const NO_FAULT: &str = "no fault";

/// One bug, and the runs that showed it.
#[derive(Debug, Serialize)]
pub(crate) struct ApplicationBug {
    /// The evidence of the run in which most inputs had this cause.
    pub example: CauseSummary,
    /// The other causes that were found for the same bug.
    pub related: Vec<CauseKind>,
    /// The incidents, in the order of the audit.
    pub incidents: Vec<String>,
    /// The affected inputs of all those runs.
    pub inputs: u64,
    /// The runs of those incidents that showed it.
    pub runs_with: usize,
    /// The runs of those incidents that were conclusive and whose fault hit work in flight, but
    /// that did not show the bug.
    pub runs_without: usize,
    /// The report of the example's run, relative to the audit's directory.
    pub evidence: Option<String>,
}

impl ApplicationBug {
    /// Returns whether the application has this bug even without faults.
    pub(crate) fn needs_no_fault(&self) -> bool {
        self.incidents.iter().any(|incident| incident == NO_FAULT)
    }

    /// Returns the result of a run that shows it.
    pub(crate) fn outcome(&self) -> Outcome {
        Outcome::Forbidden(Effect::of(self.example.anomaly))
    }

    /// Returns whether the `related` cause has a different recommendation than this bug.
    pub(crate) fn needs_own_fix(&self, related: CauseKind) -> bool {
        related.recommendation(self.example.practices) != self.example.recommendation()
    }

    fn includes(&self, found: &CauseSummary) -> bool {
        let (own, new) = (self.example.kind, found.kind);
        // Two anomalies of unknown cause need not have the same one.
        (own.explains(new) || new.explains(own))
            && (!new.is_unknown() || self.example.anomaly == found.anomaly)
    }

    fn count(&mut self, record: &AuditRecord) {
        if !self.incidents.contains(&record.key.incident) {
            return;
        }
        let Some(run) = record.finished() else {
            return;
        };
        if run
            .pipeline
            .input_causes
            .iter()
            .any(|cause| self.includes(cause))
        {
            self.runs_with += 1;
        } else if !run.is_inconclusive()
            && run.not_tested.is_none()
            && run.pipeline.missed_count.is_none()
        {
            self.runs_without += 1;
        }
    }

    fn add(&mut self, incident: &str, found: &CauseSummary, evidence: Option<String>) {
        let (own, new) = (self.example.kind, found.kind);
        // A loss without faults is the simplest example.
        let is_larger = found.inputs > self.example.inputs && !self.needs_no_fault();
        let is_better = new.explains(own) && (is_larger || !own.explains(new));
        let topics = &self.example.topics | &found.topics;
        let other = if is_better {
            self.evidence = evidence;
            std::mem::replace(&mut self.example, found.clone()).kind
        } else {
            found.kind
        };
        if !self.related.contains(&other) {
            self.related.push(other);
        }
        self.related.retain(|kind| *kind != self.example.kind);
        if !self.incidents.iter().any(|name| name == incident) {
            self.incidents.push(incident.to_owned());
        }
        self.inputs += found.inputs;
        self.example.topics = topics;
    }
}

/// Returns the findings: any without faults, then those with a known cause, by the number of their incidents.
pub(crate) fn group<'a>(
    without_faults: &[CauseSummary],
    records: impl Iterator<Item = &'a AuditRecord> + Clone,
) -> Vec<ApplicationBug> {
    let mut findings: Vec<ApplicationBug> = Vec::new();
    let mut add = |incident: &str, found: &CauseSummary, evidence: Option<String>| match findings
        .iter_mut()
        .find(|finding| finding.includes(found))
    {
        Some(finding) => finding.add(incident, found, evidence),
        None => findings.push(ApplicationBug {
            example: found.clone(),
            related: Vec::new(),
            incidents: vec![incident.to_owned()],
            inputs: found.inputs,
            runs_with: 0,
            runs_without: 0,
            evidence,
        }),
    };
    for found in without_faults {
        add(NO_FAULT, found, None);
    }
    for record in records.clone() {
        for found in record
            .finished()
            .iter()
            .flat_map(|verdict| &verdict.pipeline.input_causes)
        {
            add(&record.key.incident, found, record.report());
        }
    }
    for record in records {
        findings
            .iter_mut()
            .for_each(|finding| finding.count(record));
    }
    findings.sort_by_key(|finding| {
        let is_unknown = finding.example.kind.is_unknown();
        (
            !finding.needs_no_fault(),
            is_unknown,
            Reverse(finding.incidents.len()),
        )
    });
    findings
}
