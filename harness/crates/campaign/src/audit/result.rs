//! Derives an audit's result, and the trials that it still lacks, from the trials so far.

use plimsoll_checkers::history::pipeline::Reference;
use plimsoll_checkers::pipeline::describe_reference;
use plimsoll_checkers::{Conclusion, Validity};
use plimsoll_report::ChangedTimers;
use plimsoll_report::text::and_list;
use plimsoll_spec::options::Options;
use serde::Serialize;

use super::catalog::{self, BETWEEN_SITES, REFERENCE, SITE_DESTROYED, SITE_INCIDENTS};
use super::change::{self, Change, Scope};
use super::cost::{self, Cost};
use super::findings::{self, Finding};
use super::gate::{Status, Summary, Thresholds};
use super::manifest::AuditManifest;
use super::placement::{self, SiteFacts, controllers};
use super::remedy::{Problem, weak_settings};
use super::trial::{Measurements, Trial, TrialRecord};
use super::{application, baseline, mirror};

/// The most trials of one incident that are repeated because their fault met no work.
const REPEATS_MAX: usize = 4;

/// The contents of `audit.json`.
#[derive(Debug, Serialize)]
pub struct AuditResult {
    pub valid: Validity,
    /// Whether every planned trial has ended.
    pub is_complete: bool,
    pub thresholds: Thresholds,
    /// The bugs of an application.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub findings: Vec<Finding>,
    pub incidents: Vec<IncidentResult>,
    /// The default incidents that the user left out.
    pub skipped: Vec<&'static str>,
    /// The recommended changes: the verified ones that have no price, and `weak_settings`.
    #[serde(serialize_with = "as_properties")]
    pub changes: Vec<Change>,
    /// The changes that follow from the brokers' settings instead of an incident.
    #[serde(serialize_with = "as_properties")]
    pub weak_settings: Vec<Change>,
    /// The verified changes that have a price.
    #[serde(serialize_with = "as_properties")]
    pub costly_changes: Vec<Change>,
    /// Whether `changes` work together on a new cluster. `None` if there are none.
    pub new_cluster: Option<Verification>,
    /// Whether the script works on a cluster that has data. `None` if there is no script.
    pub existing_cluster: Option<Verification>,
    /// The time of the incidents' trials, without reruns.
    pub wall_ms: u64,
    /// The part of it from each trial's first fault until its cluster had recovered.
    pub incident_ms: u64,
    /// The non-default timers of those trials.
    pub changed_timers: ChangedTimers,
    /// What an application does without faults.
    pub reference: Option<String>,
    /// The number of inputs that had no output in those runs, and so need none.
    #[serde(skip)]
    pub filtered_inputs: u64,
    /// The first trial that has a verdict, which describes the setup.
    #[serde(skip)]
    pub setup: Option<Measurements>,
}

/// Whether a recipe was shown to work.
#[derive(Debug, Serialize)]
pub struct Verification {
    pub verified: bool,
    /// What was observed, or why the recipe is not verified. It has no final period.
    pub detail: String,
}

impl Verification {
    pub fn new(result: Result<String, String>) -> Self {
        Self {
            verified: result.is_ok(),
            detail: result.unwrap_or_else(|reason| reason),
        }
    }
}

/// The result of one incident.
#[derive(Debug, Serialize)]
pub struct IncidentResult {
    pub name: String,
    pub title: String,
    #[serde(flatten)]
    pub summary: Summary,
    /// How the result is worse than the baseline's.
    pub regression: Option<baseline::Regression>,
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
    /// Where the controllers go, if `changes` move them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub placement: Option<String>,
    /// Advice that was not rerun.
    pub advice: Option<String>,
    /// The reruns in order. The last one survived if the recommendation is verified.
    pub attempts: Vec<Attempt>,
    /// How the changes make a broker crash fail, if it did not fail like that before.
    pub harm: Option<String>,
    /// The costs that exceed the noise. `None` means not measured.
    pub costs: Option<Vec<Cost>>,
    /// The incident with all recommended changes, if they include `changes` and others.
    pub with_all_changes: Option<Summary>,
}

impl Recommendation {
    /// Returns whether one of the changes has a price.
    pub fn is_costly(&self) -> bool {
        self.changes.iter().any(|it| it.price().is_some())
    }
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
    /// Adds what is known of an application: its `reference`, and the diagnoses in `records`.
    pub fn add_application(&mut self, reference: Option<&Reference>, records: &[TrialRecord]) {
        self.reference = reference.map(describe_reference);
        self.filtered_inputs = reference.map_or(0, |it| it.filtered.len() as u64);
        let losses = reference.map_or(&[][..], |it| &it.losses);
        let trials = self.incidents.iter().flat_map(|incident| {
            let own = records
                .iter()
                .filter(|it| it.trial.incident == incident.name);
            own.filter(|it| it.trial.changes.is_empty())
        });
        self.findings = findings::group(losses, trials);
        if !losses.is_empty() {
            self.valid = Validity::Invalid;
        }
    }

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
    let planned = || records.iter().filter(|it| manifest.plans(&it.trial));
    let setup = planned().find_map(TrialRecord::measurements).cloned();
    // The sites of a compose cluster are known only now. One row is enough to say that it has none.
    if !manifest.are_required && setup.as_ref().is_some_and(|it| it.facts.site_count < 2) {
        incidents.retain(|it| {
            let is_moot = it.summary.status == Status::NotApplicable && !it.fails_audit;
            !is_moot || !BETWEEN_SITES.contains(&it.name.as_str())
        });
    }
    let verified = incidents.iter().flat_map(|it| &it.recommendation);
    let verified = verified.filter(|it| it.verified).flat_map(|it| &it.changes);
    let (costly, fixes): (Vec<Change>, Vec<Change>) = verified.partition(|it| it.price().is_some());
    let sets_default = |fix: &Change| {
        matches!(fix, Change::ReplicationFactor(_))
            && fix.scope(&manifest.overrides) == Scope::Broker
    };
    let weak = setup
        .iter()
        .filter(|_| !application::is_subject(&options) && !mirror::is_subject(&options))
        .flat_map(|it| weak_settings(&it.facts, &options));
    let weak = Vec::from_iter(weak.filter(|it| match it {
        Change::DefaultReplicationFactor(_) => !fixes.iter().any(sets_default),
        _ => !fixes.contains(it),
    }));
    let changes = change::combine(&[&fixes[..], &weak].concat());
    let new_cluster =
        (!changes.is_empty()).then(|| Verification::new(trials.combine(&mut incidents, &changes)));
    let missing = match first_round.is_empty() {
        true => trials.missing,
        false => first_round,
    };
    let has_failure = incidents.iter().any(|it| it.fails_audit);
    let parts = incidents.iter().map(|it| manifest.coverage(&it.summary));
    let result = AuditResult {
        valid: Conclusion::new(has_failure, parts).valid,
        skipped: manifest.skipped(),
        is_complete: missing.is_empty(),
        thresholds: manifest.thresholds,
        findings: Vec::new(),
        incidents,
        changes,
        weak_settings: weak,
        costly_changes: change::combine(&costly),
        new_cluster,
        existing_cluster: None,
        reference: None,
        filtered_inputs: 0,
        wall_ms: planned().map(|it| it.wall_ms).sum(),
        incident_ms: planned()
            .filter_map(|it| Some(it.measurements()?.incident_ms))
            .sum(),
        changed_timers: ChangedTimers::union(
            planned().filter_map(|it| Some(&it.measurements()?.facts.changed_timers)),
        ),
        setup,
    };
    (result, missing)
}

/// Describes how a change makes the reference incident fail in a new way.
fn harm([before, after]: &[Summary; 2]) -> Option<String> {
    let is_new = after.failures.iter().any(|it| !before.has(it.kind));
    (before.trials > 0 && is_new).then(|| after.explanation())
}

/// Looks up trials, and collects those that have not run.
struct Trials<'a> {
    manifest: &'a AuditManifest,
    records: &'a [TrialRecord],
    missing: Vec<Trial>,
}

impl<'a> Trials<'a> {
    /// Returns the trials that decide a result. Further ones of the reference only measure a cost.
    fn recorded(&self, incident: &str, changes: &[Change]) -> Vec<&'a TrialRecord> {
        let matches =
            |it: &&TrialRecord| it.trial.incident == incident && it.trial.changes == changes;
        let is_decisive =
            |it: &&TrialRecord| it.trial.number < self.manifest.trials || incident != REFERENCE;
        self.records
            .iter()
            .filter(matches)
            .filter(is_decisive)
            .collect()
    }

    /// Returns the measurements of an incident without changes.
    fn runs(&self, incident: &str) -> Vec<&'a Measurements> {
        let records = self.recorded(incident, &[]).into_iter();
        records.filter_map(TrialRecord::measurements).collect()
    }

    /// Returns the record of a trial, or else adds the trial to the missing ones.
    fn require(
        &mut self,
        incident: &str,
        changes: &[Change],
        number: usize,
    ) -> Option<&'a TrialRecord> {
        let trial = Trial {
            incident: incident.to_owned(),
            changes: changes.to_vec(),
            number,
        };
        let record = self.records.iter().find(|it| it.trial == trial);
        if record.is_none() && !self.missing.contains(&trial) {
            self.missing.push(trial);
        }
        record
    }

    /// Returns the summary so far, and whether it is final.
    fn summarize(&mut self, incident: &str, changes: &[Change]) -> (Summary, bool) {
        let (mut records, mut repeats) = (self.recorded(incident, changes), 0);
        records.retain(|it| {
            let is_repeated = repeats < REPEATS_MAX && self.manifest.thresholds.has_missed(it);
            repeats += usize::from(is_repeated);
            !is_repeated
        });
        let summary = Summary::new(&records, self.manifest.trials, &self.manifest.thresholds);
        let mut is_final = true;
        if !records.iter().any(|it| it.is_refused()) {
            for number in 0..self.manifest.trials + repeats {
                is_final &= self.require(incident, changes, number).is_some();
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
            title: catalog::title(name, &self.manifest.overrides.options()),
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
        let runs = self.runs(incident);
        let run = *runs.first()?;
        let sites = SiteFacts::of(run);
        let nodes = sites.as_ref().map(|it| it.nodes.as_slice());
        if incident == SITE_DESTROYED && summary.status == Status::Inconclusive {
            return Some(Recommendation {
                advice: Some(controllers::advice_if_no_site_can_be_lost(nodes?)?),
                ..Recommendation::default()
            });
        }
        let problem = Problem {
            incident,
            summary: (summary.status == Status::Failed).then_some(summary)?,
            facts: &run.facts,
            sites: sites.as_ref(),
            options,
            thresholds: &self.manifest.thresholds,
            has_site_stall: runs.iter().any(|it| it.stalled_rack.is_some()),
        };
        // No setting of the cluster fixes an application.
        if application::find(incident).is_some() {
            return None;
        }
        if mirror::is_subject(options) {
            return Some(Recommendation {
                advice: Some(mirror::advice(summary)),
                ..Recommendation::default()
            });
        }
        let mut recommendation = self.try_in_order(incident, problem.attempts());
        if recommendation.verified
            && let Some(reference) = self.reference(&recommendation.changes)
        {
            recommendation.harm = harm(&reference);
            if recommendation.harm.is_some() {
                recommendation.verified = false;
                recommendation.changes.clear();
            } else {
                recommendation.costs = self.costs(&recommendation.changes);
            }
        }
        if recommendation.changes.is_empty() {
            recommendation.advice = Some(problem.advice());
        } else if recommendation.changes.contains(&Change::SpreadControllers) {
            recommendation.placement = nodes.map(controllers::instructions);
        }
        Some(recommendation)
    }

    /// Makes one attempt after another, until the incident survives or a rerun is inconclusive.
    fn try_in_order(&mut self, incident: &str, attempts: Vec<Vec<Change>>) -> Recommendation {
        let mut recommendation = Recommendation::default();
        for changes in attempts {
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

    /// Returns the reference incident without and with `changes`.
    fn reference(&mut self, changes: &[Change]) -> Option<[Summary; 2]> {
        let [before, after] = [&[], changes].map(|it| self.finished(REFERENCE, it));
        Some([before?, after?])
    }

    /// Repeats the reference incident for as long as a cost exceeds the noise of the trials so far.
    fn costs(&mut self, changes: &[Change]) -> Option<Vec<Cost>> {
        let (mut before, mut after, mut costs) = (Vec::new(), Vec::new(), Vec::new());
        for number in 0..self.manifest.trials.max(cost::TRIALS_MIN) {
            let pair = [&[], changes].map(|it| self.require(REFERENCE, it, number));
            before.push(pair[0]?.measurements()?);
            after.push(pair[1]?.measurements()?);
            costs = cost::above_noise(&before, &after)?;
            if costs.is_empty() {
                break;
            }
        }
        Some(costs)
    }

    /// Returns whether `incident` is a site incident that was survived, and may fail with `changes`.
    fn is_at_risk(&self, incident: &str, summary: &Summary, changes: &[Change]) -> bool {
        let is_affected = |run: &&Measurements| placement::is_affected(run, changes);
        SITE_INCIDENTS.contains(&incident)
            && summary.status == Status::Survived
            && self.runs(incident).first().is_some_and(is_affected)
    }

    /// Settings interact, so the reference incident, each fixed one and each one at risk are rerun with
    /// `all` changes.
    fn combine(
        &mut self,
        incidents: &mut [IncidentResult],
        all: &[Change],
    ) -> Result<String, String> {
        const INTERRUPTED: &str = "the audit was interrupted";
        if !self.manifest.reruns {
            return Err("--no-reruns is set".to_owned());
        } else if !self.missing.is_empty() {
            return Err(INTERRUPTED.to_owned());
        }
        let reference = self.reference(all);
        let mut reruns = Vec::new();
        for incident in incidents {
            let fix = incident.recommendation.as_mut();
            if let Some(fix) = fix.filter(|it| it.verified && !it.is_costly()) {
                let rerun = self.finished(&incident.name, all);
                fix.with_all_changes = rerun.clone().filter(|_| fix.changes != all);
                reruns.push((incident.name.as_str(), rerun));
            } else if self.is_at_risk(&incident.name, &incident.summary, all) {
                reruns.push((incident.name.as_str(), self.finished(&incident.name, all)));
            }
        }
        let reference = reference.ok_or(INTERRUPTED)?;
        let is_known_failure =
            reference.iter().all(|it| it.status == Status::Failed) && harm(&reference).is_none();
        if !is_known_failure && reruns.iter().all(|(name, _)| *name != REFERENCE) {
            let [_, after] = reference;
            reruns.insert(0, (REFERENCE, Some(after)));
        }
        let mut survived = Vec::new();
        for (name, rerun) in reruns {
            let rerun = rerun.ok_or(INTERRUPTED)?;
            if rerun.status != Status::Survived {
                let outcome = match rerun.status {
                    Status::Failed => "failed",
                    _ => "was not tested",
                };
                return Err(format!(
                    "{name} {outcome} with these settings: {}",
                    rerun.explanation()
                ));
            }
            survived.push(name);
        }
        let outcome = match survived.is_empty() {
            true => format!("{REFERENCE} got no worse"),
            false => format!("survived {}", and_list(&survived)),
        };
        Ok(format!("a new copy reported these settings, and {outcome}"))
    }
}
