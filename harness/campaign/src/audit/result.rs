//! Derives an audit's result, and the trials that it still lacks, from the trials so far.

use std::collections::BTreeSet;

use plimsoll_checkers::Validity;
use plimsoll_report::ChangedTimers;
use plimsoll_spec::options::Options;
use serde::Serialize;

use super::baseline;
use super::catalog::{self, REFERENCE};
use super::change::{self, Change};
use super::gate::{Status, Summary, Thresholds};
use super::manifest::AuditManifest;
use super::remedy::Problem;
use super::trial::{Measurements, Trial, TrialRecord};

/// The contents of `audit.json`.
#[derive(Debug, Serialize)]
pub struct AuditResult {
    pub valid: Validity,
    /// Whether every planned trial has ended.
    pub is_complete: bool,
    pub thresholds: Thresholds,
    pub incidents: Vec<IncidentResult>,
    /// The changes of all verified recommendations.
    #[serde(serialize_with = "as_properties")]
    pub changes: Vec<Change>,
    /// The time of the incidents' trials, without reruns.
    pub wall_ms: u64,
    /// The part of it from each trial's first fault until its cluster had recovered.
    pub incident_ms: u64,
    /// The non-default timers of those trials.
    pub changed_timers: ChangedTimers,
    /// The first trial that has a verdict, which describes the setup.
    #[serde(skip)]
    pub setup: Option<Measurements>,
}

/// The result of one incident.
#[derive(Debug, Serialize)]
pub struct IncidentResult {
    pub name: String,
    pub title: String,
    #[serde(flatten)]
    pub summary: Summary,
    /// How the result is worse than the baseline's.
    pub regression: Option<String>,
    /// Whether the incident makes the audit fail.
    pub fails_audit: bool,
    pub recommendation: Option<Recommendation>,
}

/// What to do about a failed incident.
#[derive(Debug, Default, Serialize)]
pub struct Recommendation {
    /// Whether the incident was rerun with `changes` and survived, and a broker crash got no worse.
    pub verified: bool,
    /// The verified changes, or else those that were not rerun.
    #[serde(serialize_with = "as_properties")]
    pub changes: Vec<Change>,
    /// Advice that was not rerun.
    pub advice: Option<&'static str>,
    /// The reruns in order. The last one survived if the recommendation is verified.
    pub attempts: Vec<Attempt>,
    /// A broker crash without and with the verified changes.
    pub cost: Option<[Summary; 2]>,
    /// The incident with the changes of all recommendations, if there are others.
    pub with_all_changes: Option<Summary>,
}

/// The rerun of an incident with some changes.
#[derive(Debug, Serialize)]
pub struct Attempt {
    #[serde(serialize_with = "as_properties")]
    pub changes: Vec<Change>,
    #[serde(flatten)]
    pub summary: Summary,
}

fn as_properties<S: serde::Serializer>(changes: &[Change], out: S) -> Result<S::Ok, S::Error> {
    out.collect_map(changes.iter().map(|change| change.property()))
}

impl AuditResult {
    /// Returns the number of incidents with this status.
    pub fn count(&self, status: Status) -> u64 {
        let incidents = self.incidents.iter();
        incidents.filter(|it| it.summary.status == status).count() as u64
    }
}

/// Returns the result so far, and the trials to run next. Reruns wait for all incidents.
pub fn evaluate(manifest: &AuditManifest, records: &[TrialRecord]) -> (AuditResult, Vec<Trial>) {
    let mut trials = Trials {
        manifest,
        records,
        missing: Vec::new(),
    };
    let mut incidents = Vec::from_iter(manifest.incidents.iter().map(|name| trials.incident(name)));
    let first_round = std::mem::take(&mut trials.missing);

    let options = manifest.overrides.options();
    for incident in &mut incidents {
        incident.recommendation = trials.recommend(&incident.name, &incident.summary, &options);
    }
    let changes = trials.combine(&mut incidents);
    let missing = match first_round.is_empty() {
        true => trials.missing,
        false => first_round,
    };
    let unchanged = || records.iter().filter(|it| it.trial.changes.is_empty());
    let result = AuditResult {
        valid: validity(manifest, &incidents),
        is_complete: missing.is_empty(),
        thresholds: manifest.thresholds,
        incidents,
        changes,
        wall_ms: unchanged().map(|it| it.wall_ms).sum(),
        incident_ms: unchanged()
            .filter_map(|it| Some(it.measurements()?.incident_ms))
            .sum(),
        changed_timers: ChangedTimers::union(
            unchanged().filter_map(|it| Some(&it.measurements()?.facts.changed_timers)),
        ),
        setup: unchanged().find_map(TrialRecord::measurements).cloned(),
    };
    (result, missing)
}

fn validity(manifest: &AuditManifest, incidents: &[IncidentResult]) -> Validity {
    let statuses = || incidents.iter().map(|it| it.summary.status);
    let is_gap = |status| match status {
        Status::Inconclusive => true,
        Status::NotApplicable => manifest.are_required,
        Status::Survived | Status::Failed => false,
    };
    if incidents.iter().any(|it| it.fails_audit) {
        Validity::Invalid
    } else if statuses().any(is_gap) || statuses().all(|it| it == Status::NotApplicable) {
        Validity::Unknown
    } else {
        Validity::Valid
    }
}

/// Returns whether a change makes the reference incident fail in a new way.
fn is_harmful([before, after]: &[Summary; 2]) -> bool {
    before.trials > 0 && after.failures.iter().any(|it| !before.has(it.kind))
}

/// Looks up trials, and collects those that have not run.
struct Trials<'a> {
    manifest: &'a AuditManifest,
    records: &'a [TrialRecord],
    missing: Vec<Trial>,
}

impl<'a> Trials<'a> {
    fn recorded(&self, incident: &str, changes: &[Change]) -> Vec<&'a TrialRecord> {
        let matches =
            |it: &&TrialRecord| it.trial.incident == incident && it.trial.changes == changes;
        self.records.iter().filter(matches).collect()
    }

    /// Returns the summary so far, and whether it is final.
    fn summarize(&mut self, incident: &str, changes: &[Change]) -> (Summary, bool) {
        let records = self.recorded(incident, changes);
        let summary = Summary::new(&records, self.manifest.trials, &self.manifest.thresholds);
        let mut is_final = true;
        for number in 0..self.manifest.trials {
            let (incident, changes) = (incident.to_owned(), changes.to_vec());
            let trial = Trial {
                incident,
                changes,
                number,
            };
            if summary.status != Status::NotApplicable && records.iter().all(|it| it.trial != trial)
            {
                is_final = false;
                if !self.missing.contains(&trial) {
                    self.missing.push(trial);
                }
            }
        }
        (summary, is_final)
    }

    fn finished(&mut self, incident: &str, changes: &[Change]) -> Option<Summary> {
        let (summary, is_final) = self.summarize(incident, changes);
        is_final.then_some(summary)
    }

    fn incident(&mut self, name: &str) -> IncidentResult {
        let (summary, _) = self.summarize(name, &[]);
        let baseline = self.manifest.baseline.as_ref();
        let regression = baseline
            .and_then(|it| baseline::regression(it.get(name), &summary, &self.manifest.thresholds));
        IncidentResult {
            name: name.to_owned(),
            title: catalog::title(name),
            fails_audit: regression.is_some()
                || baseline.is_none() && summary.status == Status::Failed,
            summary,
            regression,
            recommendation: None,
        }
    }

    fn recommend(
        &mut self,
        incident: &str,
        summary: &Summary,
        options: &Options,
    ) -> Option<Recommendation> {
        let mut runs = self.recorded(incident, &[]).into_iter();
        let run = runs.find_map(TrialRecord::measurements)?;
        let problem = Problem {
            incident,
            summary: (summary.status == Status::Failed).then_some(summary)?,
            facts: &run.facts,
            options,
            thresholds: &self.manifest.thresholds,
        };
        let candidates = problem.changes();
        let mut recommendation = self.try_in_order(incident, &candidates);
        if recommendation.verified {
            let before = self.finished(REFERENCE, &[]);
            let after = self.finished(REFERENCE, &recommendation.changes);
            recommendation.cost = before.zip(after).map(<[Summary; 2]>::from);
        }
        if recommendation.cost.as_ref().is_some_and(is_harmful) {
            recommendation.verified = false;
            recommendation.changes.clear();
        }
        if recommendation.changes.is_empty() {
            recommendation.advice = Some(problem.advice());
        }
        Some(recommendation)
    }

    /// Adds one candidate after another, until the incident survives or a rerun is inconclusive.
    fn try_in_order(&mut self, incident: &str, candidates: &[Change]) -> Recommendation {
        let mut recommendation = Recommendation::default();
        for count in 1..=candidates.len() {
            let changes = change::combine(&candidates[..count]);
            let rerun = self
                .manifest
                .reruns
                .then(|| self.finished(incident, &changes));
            let status = rerun.flatten().map(|summary| {
                let (changes, status) = (changes.clone(), summary.status);
                recommendation.attempts.push(Attempt { changes, summary });
                status
            });
            if status != Some(Status::Failed) {
                recommendation.verified = status == Some(Status::Survived);
                recommendation.changes = changes;
                break;
            }
        }
        recommendation
    }

    /// Returns all verified changes. Settings interact, so each fixed incident is rerun with them.
    fn combine(&mut self, incidents: &mut [IncidentResult]) -> Vec<Change> {
        let mut fixed = Vec::from_iter(incidents.iter_mut().filter_map(|it| {
            let recommendation = it.recommendation.as_mut().filter(|it| it.verified)?;
            Some((&it.name, recommendation))
        }));
        let all = BTreeSet::from_iter(fixed.iter().flat_map(|(_, it)| it.changes.clone()));
        let all = change::combine(&Vec::from_iter(all));
        if self.missing.is_empty() {
            for (name, recommendation) in fixed.iter_mut().filter(|(_, it)| it.changes != all) {
                recommendation.with_all_changes = self.finished(name, &all);
            }
        }
        all
    }
}
