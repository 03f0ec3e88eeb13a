//! Verifies proposed changes by rerunning incidents with them, first one by one and then together.

use plimsoll_checkers::Validity;
use plimsoll_console::text::and_list;
use plimsoll_report::{Effect, Outcome};
use plimsoll_spec::options::Options;

use super::catalog::{BROKER_CRASH, Catalog, RECREATED_CONTAINERS, SITE_DESTROYED, SITE_INCIDENTS};
use super::change::Change;
use super::cost::{self, Cost};
use super::placement::{SiteFacts, controllers};
use super::recommendation::{Problem, for_mirror, is_affected};
use super::result::{Attempt, IncidentResult, Recommendation, Verification};
use super::run_log::RunLog;
use super::summary::IncidentSummary;
use super::thresholds::FailureKind;

const INTERRUPTED: &str = "the audit was interrupted";

/// Returns what to do about an incident with this `summary`, if anything.
pub(crate) fn recommend(
    log: &mut RunLog<'_>,
    incident: &str,
    summary: &IncidentSummary,
    options: &Options,
) -> Option<Recommendation> {
    let runs = log.runs_of(incident);
    let first_run = *runs.first()?;
    let sites = SiteFacts::of(first_run);
    if incident == SITE_DESTROYED && summary.is_inconclusive() {
        let text = controllers::recommendation_if_no_site_can_be_lost(&sites?.nodes);
        return text.map(Recommendation::in_words);
    }
    if !summary.is_invalid() {
        return None;
    }
    if !Catalog::of(options).is_fixed_by_settings(incident) {
        // The findings of an application have their own recommendations, but an outage is no finding.
        let for_outage = || {
            let run = log.decided_by(incident, summary)?.finished()?;
            let is_outage = summary.result == Outcome::Permitted(Effect::Outage);
            (is_outage && !run.fix.is_empty()).then(|| run.fix.clone())
        };
        let text = for_mirror(summary).or_else(for_outage);
        return text.map(Recommendation::in_words);
    }
    // A fix for a loss often adds downtime, so a limit on downtime must not rule it out.
    let relaxed = log.manifest.thresholds.without_downtime();
    let without_downtime = log.summary_with(&relaxed, incident, &[]);
    let (summary, thresholds) = if without_downtime.is_invalid() {
        (&without_downtime, relaxed)
    } else {
        (summary, log.manifest.thresholds)
    };
    let problem = Problem {
        incident,
        summary,
        facts: &first_run.facts,
        sites: sites.as_ref(),
        options,
        thresholds: &thresholds,
        has_site_stall: runs.iter().any(|run| run.scenario.stalled_rack.is_some()),
    };
    Some(solve(log, &problem))
}

/// Finds the cheapest changes that fix `problem` without making a broker crash worse.
fn solve(log: &mut RunLog<'_>, problem: &Problem<'_>) -> Recommendation {
    let mut recommendation = try_in_order(log, problem);
    if recommendation.verified
        && recommendation.may_have_cost()
        && let Some(crash) = BrokerCrash::with(log, &recommendation.changes)
    {
        recommendation.harm = crash.harm();
        if recommendation.harm.is_some() {
            recommendation.verified = false;
            recommendation.changes.clear();
        } else {
            recommendation.costs = costs(log, &recommendation.changes);
        }
    }
    if recommendation.changes.is_empty() {
        recommendation.text = Some(problem.recommendation());
    } else if recommendation.changes.contains(&Change::SpreadControllers) {
        recommendation.placement = problem
            .sites
            .map(|sites| controllers::instructions(&sites.nodes));
    }
    recommendation
}

/// Makes one attempt after another, until one is within the limits of `problem` or is inconclusive.
fn try_in_order(log: &mut RunLog<'_>, problem: &Problem<'_>) -> Recommendation {
    let incident = problem.incident;
    let mut recommendation = Recommendation::default();
    for changes in problem.attempts() {
        let mut valid = None;
        if log.manifest.reruns
            && let Some(summary) = log.finished(incident, &changes)
        {
            let for_problem = log.summary_with(problem.thresholds, incident, &changes);
            valid = for_problem.valid;
            let changes = changes.clone();
            recommendation.attempts.push(Attempt { changes, summary });
        }
        if valid != Some(Validity::Invalid) {
            recommendation.verified = valid == Some(Validity::Valid);
            recommendation.changes = changes;
            break;
        }
    }
    recommendation
}

/// A broker crash without and with some changes.
struct BrokerCrash {
    before: IncidentSummary,
    after: IncidentSummary,
}

impl BrokerCrash {
    /// Returns `None` until the runs of both have ended.
    fn with(log: &mut RunLog<'_>, changes: &[Change]) -> Option<Self> {
        let before = log.finished(BROKER_CRASH, &[]);
        let after = log.finished(BROKER_CRASH, changes);
        Some(Self {
            before: before?,
            after: after?,
        })
    }

    /// Describes a failure of the broker crash that occurs only with the changes. A longer downtime
    /// does not count, because it is reported as a cost.
    fn harm(&self) -> Option<String> {
        let mut failures = self.after.failures.iter();
        let is_new = failures
            .any(|failure| failure.kind != FailureKind::Downtime && !self.before.has(failure.kind));
        let has_new_bug = self.after.new_bug(&self.before).is_some();
        (self.before.runs > 0 && (is_new || has_new_bug)).then(|| self.after.reasons())
    }

    /// Returns whether the broker crash fails both without and with the changes, and in no new way
    /// with them.
    fn is_known_failure(&self) -> bool {
        self.before.is_invalid() && self.after.is_invalid() && self.harm().is_none()
    }
}

/// Repeats the broker crash for as long as a cost exceeds the noise of the runs so far.
fn costs(log: &mut RunLog<'_>, changes: &[Change]) -> Option<Vec<Cost>> {
    let mut before = Vec::new();
    let mut after = Vec::new();
    let mut costs = Vec::new();
    for number in 0..log.manifest.runs.max(cost::RUNS_MIN) {
        let unchanged = log.require(BROKER_CRASH, &[], number);
        let changed = log.require(BROKER_CRASH, changes, number);
        before.push(unchanged?.finished()?);
        after.push(changed?.finished()?);
        costs = cost::above_noise(&before, &after)?;
        if costs.is_empty() {
            break;
        }
    }
    Some(costs)
}

/// An incident with all recommended changes.
struct CombinedRerun {
    incident: String,
    changes: Vec<Change>,
    /// `None` until its runs have ended.
    summary: Option<IncidentSummary>,
}

/// Reruns the broker crash, each fixed incident and each incident at risk with `all` changes
/// together, because settings can interact.
pub(crate) fn verify_together(
    log: &mut RunLog<'_>,
    incidents: &mut [IncidentResult],
    all: &[Change],
) -> Verification {
    if !log.manifest.reruns {
        return Verification::failed("--no-reruns is set");
    }
    if !log.missing.is_empty() {
        return Verification::failed(INTERRUPTED);
    }
    let crash = BrokerCrash::with(log, &settings_of(all));
    let mut reruns: Vec<CombinedRerun> = incidents
        .iter_mut()
        .filter_map(|incident| rerun_with_all(log, incident, all))
        .collect();
    let Some(crash) = crash else {
        return Verification::failed(INTERRUPTED);
    };
    if !crash.is_known_failure() && reruns.iter().all(|rerun| rerun.incident != BROKER_CRASH) {
        let rerun = CombinedRerun {
            incident: BROKER_CRASH.to_owned(),
            changes: settings_of(all),
            summary: Some(crash.after),
        };
        reruns.insert(0, rerun);
    }
    verification(log, &reruns)
}

/// Leaves out the volumes, which matter only when a container is replaced. An incident that has already run
/// with these settings then need not run again.
fn settings_of(changes: &[Change]) -> Vec<Change> {
    let settings = changes.iter().filter(|change| **change != Change::Volumes);
    settings.copied().collect()
}

/// Reruns `incident` if one of `all` changes fixed it, or if they put it at risk.
fn rerun_with_all(
    log: &mut RunLog<'_>,
    incident: &mut IncidentResult,
    all: &[Change],
) -> Option<CombinedRerun> {
    let is_at_risk = is_at_risk(log, incident, all);
    let fix = incident.recommendation.as_mut();
    let fix = fix.filter(|fix| fix.verified && !fix.is_costly());
    if fix.is_none() && !is_at_risk {
        return None;
    }
    let all = if incident.name == RECREATED_CONTAINERS {
        all.to_vec()
    } else {
        settings_of(all)
    };
    let summary = log.finished(&incident.name, &all);
    if let Some(fix) = fix
        && fix.changes != all
    {
        fix.with_all_changes.clone_from(&summary);
    }
    Some(CombinedRerun {
        incident: incident.name.clone(),
        changes: all,
        summary,
    })
}

/// Returns whether `incident` is a site incident that was survived, and may fail with `changes`.
fn is_at_risk(log: &RunLog<'_>, incident: &IncidentResult, changes: &[Change]) -> bool {
    let runs = log.runs_of(&incident.name);
    SITE_INCIDENTS.contains(&incident.name.as_str())
        && incident.summary.is_valid()
        && runs.first().is_some_and(|run| is_affected(run, changes))
}

fn verification(log: &RunLog<'_>, reruns: &[CombinedRerun]) -> Verification {
    let relaxed = log.manifest.thresholds.without_downtime();
    let mut within_limits = Vec::new();
    let mut too_long_down = Vec::new();
    let mut failures = Vec::new();
    for CombinedRerun {
        incident,
        changes,
        summary,
    } in reruns
    {
        let Some(summary) = summary else {
            return Verification::failed(INTERRUPTED);
        };
        let outcome = match summary.valid {
            Some(Validity::Valid) => {
                within_limits.push(incident);
                continue;
            }
            Some(Validity::Invalid) => "did not pass",
            Some(Validity::Unknown) | None => "was not tested",
        };
        let reason = summary.reasons();
        let failure = format!("{incident} {outcome} with these settings: {reason}");
        let meets_other_limits =
            summary.is_invalid() && log.summary_with(&relaxed, incident, changes).is_valid();
        if !meets_other_limits {
            return Verification::failed(failure);
        }
        too_long_down.push(incident.clone());
        failures.push(failure);
    }
    if !failures.is_empty() {
        return Verification {
            too_long_down,
            ..Verification::failed(failures.join("; "))
        };
    }
    let outcome = if within_limits.is_empty() {
        format!("did no worse in {BROKER_CRASH}")
    } else {
        format!("stayed within the limits in {}", and_list(&within_limits))
    };
    Verification::passed(format!(
        "a new cluster with the recommended settings {outcome}"
    ))
}
