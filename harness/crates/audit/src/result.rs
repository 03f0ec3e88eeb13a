//! The result of an audit, from which all of its reports are rendered.

use std::collections::BTreeSet;

use plimsoll_checkers::Validity;
use plimsoll_report::{ChangedTimers, Effect, Outcome};
use plimsoll_run::FinishedRun;
use serde::Serialize;

use super::baseline;
use super::change::Change;
use super::cost::Cost;
use super::early_commits::EarlyCommits;
use super::findings::ApplicationBug;
use super::run_key::{AuditRecord, RunKey};
use super::summary::IncidentSummary;
use super::thresholds::{FailureKind, Thresholds};

/// The contents of `audit.json`.
#[derive(Debug, Serialize)]
pub(crate) struct AuditResult {
    pub valid: Validity,
    /// Whether every planned run has ended.
    pub is_complete: bool,
    pub thresholds: Thresholds,
    /// The bugs of an application.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<ApplicationBug>,
    /// The application's commits of inputs whose outputs had not been acknowledged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub early_commits: Option<EarlyCommits>,
    pub incidents: Vec<IncidentResult>,
    /// The default incidents that the user left out.
    pub skipped: Vec<&'static str>,
    /// The recommended changes: the verified ones that are not optional, and `weak_settings`.
    #[serde(serialize_with = "as_properties")]
    pub changes: Vec<Change>,
    /// The changes that follow from the brokers' settings instead of an incident.
    #[serde(serialize_with = "as_properties")]
    pub weak_settings: Vec<Change>,
    /// The verified changes that are optional, because they have a serious drawback.
    #[serde(serialize_with = "as_properties")]
    pub costly_changes: Vec<Change>,
    /// Whether `changes` work together on a new cluster. `None` if there are none.
    pub new_cluster: Option<Verification>,
    /// Whether the script works on a cluster that has data. `None` if there is no script.
    pub existing_cluster: Option<Verification>,
    /// The time of the incidents' runs, without reruns.
    pub wall_ms: u64,
    /// The part of it from each run's first fault until its cluster had recovered.
    pub incident_ms: u64,
    /// The non-default timers of those runs.
    pub changed_timers: ChangedTimers,
    /// What an application does without faults.
    pub control_runs: Option<String>,
    /// The number of inputs that had no output in those runs, and so need none.
    #[serde(skip)]
    pub filtered_inputs: u64,
    /// The topics that an application writes, and that no incident checks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub untested_topics: Vec<String>,
    /// The topics to which an incident has rejected a write of the application.
    #[serde(skip)]
    pub rejected_topics: BTreeSet<String>,
    /// Whether the order of an input key could be checked only within each output partition.
    #[serde(skip)]
    pub has_spread_keys: bool,
    /// The first run that has a verdict, which describes the setup.
    #[serde(skip)]
    pub setup: Option<FinishedRun>,
    /// The first rerun that suspects a bug, if the same incident showed none with the user's own
    /// settings.
    #[serde(skip)]
    pub rerun_with_bug: Option<AuditRecord>,
    /// The runs to execute next. Reruns come after the incidents.
    #[serde(skip)]
    pub missing: Vec<RunKey>,
}

/// Whether the recommended changes were shown to work.
#[derive(Debug, Serialize)]
pub(crate) struct Verification {
    pub verified: bool,
    /// What was observed, or why the changes are not verified. It has no final period.
    pub detail: String,
    /// The incidents that exceeded the limit on downtime, if nothing else prevents the verification.
    #[serde(skip)]
    pub too_long_down: Vec<String>,
}

impl Verification {
    pub(crate) fn passed(observation: String) -> Self {
        Self {
            verified: true,
            detail: observation,
            too_long_down: Vec::new(),
        }
    }

    pub(crate) fn failed(reason: impl Into<String>) -> Self {
        Self {
            verified: false,
            detail: reason.into(),
            too_long_down: Vec::new(),
        }
    }
}

/// The result of one incident.
#[derive(Debug, Serialize)]
pub(crate) struct IncidentResult {
    pub name: String,
    pub title: String,
    #[serde(flatten)]
    pub summary: IncidentSummary,
    /// How the result is worse than the baseline's.
    pub regression: Option<baseline::Regression>,
    /// Whether the incident makes the audit fail.
    pub fails_audit: bool,
    /// Whether it failed only at something that the user has not said the application's input has.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub depends_on_input: bool,
    pub recommendation: Option<Recommendation>,
    /// The command that repeats the run that decided the result. `None` if the incident cannot run.
    pub replay: Option<String>,
    /// The cause that the report of that run gives. It may be empty.
    #[serde(skip)]
    pub cause: String,
    /// Whether an application exited by itself in that run.
    #[serde(skip)]
    pub has_exited: bool,
    /// Whether that run ended at the first batch of a backlog, and checked no outputs.
    #[serde(skip)]
    pub tests_only_progress: bool,
}

impl IncidentResult {
    /// Returns the result as text, with a remark if it is a regression, matches the baseline or
    /// exceeds a limit.
    pub(crate) fn label(&self) -> String {
        if self.regression.is_some() {
            format!("{}; regression", self.summary.result)
        } else if self.depends_on_input {
            format!("{}; depends on your input", self.summary.result)
        } else if self.summary.is_invalid() && !self.fails_audit {
            format!("{}; as in the baseline", self.summary.audit_label())
        } else {
            self.summary.audit_label()
        }
    }

    /// Returns the regression, or else the failures, or else the reason that it was not tested.
    pub(crate) fn reasons(&self) -> String {
        match &self.regression {
            Some(regression) => regression.message.clone(),
            None => self.summary.reasons(),
        }
    }

    /// Returns whether it passed, was tested in full and is within the audit's limits.
    pub(crate) fn is_clean(&self) -> bool {
        self.summary.result == Outcome::Passed && self.summary.is_valid() && !self.fails_audit
    }
}

/// What to do about a failed incident.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Recommendation {
    /// Whether a rerun with `changes` was within the limits, and a broker crash got no worse. The limit
    /// on downtime counts only if the incident had exceeded no other.
    pub verified: bool,
    /// The verified changes, or else those that were not rerun.
    #[serde(serialize_with = "as_properties")]
    pub changes: Vec<Change>,
    /// Where the controllers go, if `changes` move them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub placement: Option<String>,
    /// A recommendation in words, which no rerun has verified.
    pub text: Option<String>,
    /// The reruns in order. The last one has `changes` if the recommendation is verified.
    pub attempts: Vec<Attempt>,
    /// How the changes make a broker crash fail, if it did not fail like that before.
    pub harm: Option<String>,
    /// The costs that exceed the noise. `None` means not measured.
    pub costs: Option<Vec<Cost>>,
    /// The incident with all recommended changes, if they include `changes` and others.
    pub with_all_changes: Option<IncidentSummary>,
}

impl Recommendation {
    /// Returns a recommendation that has only words.
    pub(crate) fn in_words(text: String) -> Self {
        Self {
            text: Some(text),
            ..Self::default()
        }
    }

    /// Returns the rerun that verified the changes.
    pub(crate) fn after(&self) -> Option<&IncidentSummary> {
        let last = self.attempts.last()?;
        self.verified.then_some(&last.summary)
    }

    /// Returns whether the changes are verified, and the incident still fails because of its downtime.
    pub(crate) fn leaves_downtime(&self) -> bool {
        self.after().is_some_and(|after| after.is_invalid())
    }

    /// Returns whether the changes are verified, and the incident still loses records.
    pub(crate) fn leaves_loss(&self) -> bool {
        self.after()
            .is_some_and(|after| after.totals.lost_acked > Some(0))
    }

    /// Returns whether the changes can affect the speed of a broker.
    pub(crate) fn may_have_cost(&self) -> bool {
        self.changes != [Change::Volumes]
    }

    /// Returns whether one of the changes has a serious drawback.
    pub(crate) fn is_costly(&self) -> bool {
        self.changes
            .iter()
            .any(|change| change.drawback().is_some())
    }
}

/// The rerun of an incident with some changes.
#[derive(Debug, Serialize)]
pub(crate) struct Attempt {
    #[serde(serialize_with = "as_properties")]
    pub changes: Vec<Change>,
    #[serde(flatten)]
    pub summary: IncidentSummary,
}

fn as_properties<S: serde::Serializer>(changes: &[Change], out: S) -> Result<S::Ok, S::Error> {
    out.collect_map(changes.iter().map(|change| change.property()))
}

impl AuditResult {
    /// Returns the result of the audit: that of its worst incident, with the user's own settings.
    pub(crate) fn outcome(&self) -> Outcome {
        let without_faults = self.findings.iter().find(|bug| bug.needs_no_fault());
        let without_faults = without_faults.map(ApplicationBug::outcome);
        let results = self.tested().map(|incident| incident.summary.result);
        let mut results = Vec::from_iter(results.chain(without_faults));
        if results.iter().all(|result| result.effect().is_none()) {
            results.extend(self.failing().filter_map(exceeded_limit));
        }
        // An audit can fail without proof of a violation: an inconclusive run can exceed a limit,
        // and an incident that no longer applies is a regression. The result is then inconclusive.
        let is_proven = without_faults.is_some() || self.failing().any(has_conclusive_run);
        let valid = match self.valid {
            Validity::Invalid if !is_proven => Validity::Unknown,
            valid => valid,
        };
        let outcome = Outcome::conclude(valid, self.is_complete, results);
        if self.is_complete {
            outcome
        } else {
            outcome.unfinished()
        }
    }

    /// Returns the incidents that were tested, whatever they showed.
    pub(crate) fn tested(&self) -> impl Iterator<Item = &IncidentResult> {
        let incidents = self.incidents.iter();
        incidents.filter(|incident| incident.summary.is_conclusive())
    }

    /// Returns the incidents that make the audit exit with 1.
    pub(crate) fn failing(&self) -> impl Iterator<Item = &IncidentResult> {
        let incidents = self.incidents.iter();
        incidents.filter(|incident| incident.fails_audit)
    }

    /// Returns whether the audit accepts `incident`, and fails because of another one.
    pub(crate) fn is_accepted_beside_failure(&self, incident: &IncidentResult) -> bool {
        !incident.fails_audit && self.failing().next().is_some()
    }

    /// Returns the number of incidents with this validity, which is `None` for those that do not apply.
    pub(crate) fn count(&self, valid: Option<Validity>) -> u64 {
        let incidents = self.incidents.iter();
        incidents
            .filter(|incident| incident.summary.valid == valid)
            .count() as u64
    }
}

/// Returns what a failing `incident` had too much of, if its run passed. Its downtime can exceed
/// either a limit or that of the baseline.
fn exceeded_limit(incident: &IncidentResult) -> Option<Outcome> {
    let summary = &incident.summary;
    let effect = if summary.has(FailureKind::Duplicates) {
        Effect::Duplicates
    } else {
        Effect::Outage
    };
    (summary.result == Outcome::Passed).then_some(Outcome::Permitted(effect))
}

fn has_conclusive_run(incident: &IncidentResult) -> bool {
    let result = incident.summary.result;
    result == Outcome::Passed || result.effect().is_some()
}
