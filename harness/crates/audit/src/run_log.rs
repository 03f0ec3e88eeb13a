//! Looks up the runs that an audit's result depends on, and collects those that have not ended.

use plimsoll_run::FinishedRun;

use super::catalog::BROKER_CRASH;
use super::change::Change;
use super::manifest::AuditManifest;
use super::run_key::{AuditRecord, RunKey};
use super::summary::IncidentSummary;
use super::thresholds::Thresholds;

/// The most runs of one incident that are repeated because their fault met no work.
const REPEATS_MAX: usize = 4;

/// The runs of an audit so far.
pub(crate) struct RunLog<'a> {
    pub manifest: &'a AuditManifest,
    records: &'a [AuditRecord],
    /// The runs that were looked up but are not in the log yet, in the order of the lookups.
    pub missing: Vec<RunKey>,
}

impl<'a> RunLog<'a> {
    pub(crate) fn new(manifest: &'a AuditManifest, records: &'a [AuditRecord]) -> Self {
        Self {
            manifest,
            records,
            missing: Vec::new(),
        }
    }

    /// Returns the runs that decide a result. Further broker crashes only measure a cost.
    fn decisive(&self, incident: &str, changes: &[Change]) -> Vec<&'a AuditRecord> {
        let is_decisive = |key: &RunKey| {
            key.incident == incident
                && key.changes == changes
                && (key.number < self.manifest.runs || incident != BROKER_CRASH)
        };
        self.records
            .iter()
            .filter(|record| is_decisive(&record.key))
            .collect()
    }

    /// Returns those runs of an incident without changes that have a verdict.
    pub(crate) fn runs_of(&self, incident: &str) -> Vec<&'a FinishedRun> {
        let records = self.decisive(incident, &[]).into_iter();
        records.filter_map(AuditRecord::finished).collect()
    }

    /// Returns the run without changes that decided the `summary` of `incident`.
    pub(crate) fn decided_by(
        &self,
        incident: &str,
        summary: &IncidentSummary,
    ) -> Option<&'a AuditRecord> {
        let mut records = self.decisive(incident, &[]).into_iter();
        records.find(|record| record.report() == summary.evidence)
    }

    /// Returns the record of a run, or else adds the run to the missing ones.
    pub(crate) fn require(
        &mut self,
        incident: &str,
        changes: &[Change],
        number: usize,
    ) -> Option<&'a AuditRecord> {
        let key = RunKey {
            incident: incident.to_owned(),
            changes: changes.to_vec(),
            number,
        };
        let record = self.records.iter().find(|record| record.key == key);
        if record.is_none() && !self.missing.contains(&key) {
            self.missing.push(key);
        }
        record
    }

    /// Returns the runs that count toward the result, and the number of runs that are discarded and
    /// repeated because their fault hit no work in flight.
    fn counted(&self, incident: &str, changes: &[Change]) -> (Vec<&'a AuditRecord>, usize) {
        let mut records = Vec::new();
        let mut repeats = 0;
        for record in self.decisive(incident, changes) {
            let has_missed = record
                .finished()
                .is_some_and(|run| self.manifest.thresholds.has_missed(run));
            if has_missed && repeats < REPEATS_MAX {
                repeats += 1;
            } else {
                records.push(record);
            }
        }
        (records, repeats)
    }

    /// Returns the summary so far, and whether it is final.
    pub(crate) fn summarize(
        &mut self,
        incident: &str,
        changes: &[Change],
    ) -> (IncidentSummary, bool) {
        let AuditManifest {
            runs, thresholds, ..
        } = self.manifest;
        let (records, repeats) = self.counted(incident, changes);
        let mut is_final = true;
        if !records.iter().any(|record| record.is_refused()) {
            for number in 0..runs + repeats {
                is_final &= self.require(incident, changes, number).is_some();
            }
        }
        (IncidentSummary::new(&records, *runs, thresholds), is_final)
    }

    /// Returns the summary that the runs so far would have with other `limits`.
    pub(crate) fn summary_with(
        &self,
        limits: &Thresholds,
        incident: &str,
        changes: &[Change],
    ) -> IncidentSummary {
        let (records, _) = self.counted(incident, changes);
        IncidentSummary::new(&records, self.manifest.runs, limits)
    }

    /// Returns the summary, once all of its runs have ended.
    pub(crate) fn finished(
        &mut self,
        incident: &str,
        changes: &[Change],
    ) -> Option<IncidentSummary> {
        let (summary, is_final) = self.summarize(incident, changes);
        is_final.then_some(summary)
    }
}
