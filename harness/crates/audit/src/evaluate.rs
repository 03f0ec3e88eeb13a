//! Derives an audit's result, and the runs that it still lacks, from the runs so far.

use plimsoll_checkers::clients::describe_control_runs;
use plimsoll_checkers::history::pipeline::ControlRuns;
use plimsoll_checkers::{Conclusion, Validity};
use plimsoll_report::{ChangedTimers, Outcome};
use plimsoll_run::FinishedRun;
use plimsoll_spec::options::{Key, Overrides};

use super::catalog::application::IRREGULAR_INPUT;
use super::catalog::{self, BETWEEN_SITES, Catalog};
use super::change::{self, Change, Scope};
use super::early_commits::EarlyCommits;
use super::manifest::AuditManifest;
use super::recommendation::weak_settings;
use super::result::{AuditResult, IncidentResult};
use super::run_key::AuditRecord;
use super::run_log::RunLog;
use super::{baseline, findings, reruns};

/// Returns the result so far. `control_runs` is what an application does without faults.
pub(crate) fn evaluate(
    manifest: &AuditManifest,
    control_runs: Option<&ControlRuns>,
    records: &[AuditRecord],
) -> AuditResult {
    let options = manifest.overrides.options();
    let mut log = RunLog::new(manifest, records);
    let names = manifest.incidents.iter();
    let mut incidents: Vec<_> = names.map(|name| incident_result(&mut log, name)).collect();
    let first_round = std::mem::take(&mut log.missing);
    let early_commits = EarlyCommits::of(&unchanged_runs(&incidents, records));
    // Wait until all planned runs have ended, because any of them may still crash right after an
    // early commit.
    if let Some(early_commits) = &early_commits
        && first_round.is_empty()
    {
        withhold_passes(early_commits, &mut incidents);
    }
    for incident in &mut incidents {
        incident.recommendation =
            reruns::recommend(&mut log, &incident.name, &incident.summary, &options);
    }

    let planned = || records.iter().filter(|record| manifest.plans(&record.key));
    let measured = || planned().filter_map(AuditRecord::finished);
    // `irregular-input` may run on another system than the rest of the audit.
    let usual = planned().filter(|record| record.key.incident != IRREGULAR_INPUT);
    let setup = usual
        .filter_map(AuditRecord::finished)
        .chain(measured())
        .next();
    // The sites of a compose cluster are known only after a run. If it has fewer than two, drop the
    // incidents that need a link between sites, instead of listing each as not applicable.
    if !manifest.are_required && setup.is_some_and(|run| run.facts.site_count < 2) {
        incidents.retain(|incident| !lacks_second_site(incident));
    }

    let (costly, fixes): (Vec<Change>, Vec<Change>) =
        verified_changes(&incidents).partition(|change| change.drawback().is_some());
    let weak = setup.map_or_else(Vec::new, |run| {
        unfixed_weak_settings(&manifest.overrides, run, &fixes)
    });
    let changes = change::combine(&[&fixes[..], &weak].concat());
    // Queue the reruns of single incidents behind the planned runs, without waiting for those to
    // end. The rerun with all changes must wait, because the full set of changes is known only
    // then.
    let reruns = std::mem::replace(&mut log.missing, first_round);
    for key in reruns {
        if !log.missing.contains(&key) {
            log.missing.push(key);
        }
    }
    let new_cluster =
        (!changes.is_empty()).then(|| reruns::verify_together(&mut log, &mut incidents, &changes));
    let missing = log.missing;

    let without_faults = control_runs.map_or(&[][..], |control_runs| &control_runs.input_causes);
    let has_failure =
        !without_faults.is_empty() || incidents.iter().any(|incident| incident.fails_audit);
    let parts = incidents
        .iter()
        .map(|incident| manifest.coverage(&incident.summary));
    AuditResult {
        valid: Conclusion::new(has_failure, parts).valid,
        skipped: manifest.skipped(),
        is_complete: missing.is_empty(),
        missing,
        thresholds: manifest.thresholds,
        findings: findings::group(
            without_faults,
            unchanged_runs(&incidents, records).into_iter(),
        ),
        early_commits,
        rerun_with_bug: rerun_with_bug(&incidents, records).cloned(),
        incidents,
        changes,
        weak_settings: weak,
        costly_changes: change::combine(&costly),
        new_cluster,
        existing_cluster: None,
        control_runs: control_runs.map(describe_control_runs),
        filtered_inputs: control_runs.map_or(0, |control_runs| control_runs.filtered.len() as u64),
        untested_topics: control_runs
            .iter()
            .flat_map(|control_runs| control_runs.untested_topics.iter().cloned())
            .collect(),
        rejected_topics: measured()
            .flat_map(|run| run.pipeline.rejected_topics.iter().cloned())
            .collect(),
        has_spread_keys: measured().any(|run| run.pipeline.spread_key_count.is_some()),
        wall_ms: planned().map(|record| record.wall_ms).sum(),
        incident_ms: measured().map(|run| run.scenario.incident_ms).sum(),
        changed_timers: ChangedTimers::union(measured().map(|run| &run.facts.changed_timers)),
        setup: setup.cloned(),
    }
}

fn incident_result(log: &mut RunLog<'_>, name: &str) -> IncidentResult {
    let manifest = log.manifest;
    let (mut summary, _) = log.summarize(name, &[]);
    let record = log.decided_by(name, &summary);
    let run = record.and_then(AuditRecord::finished);
    let baseline = manifest.baseline.as_ref();
    let mut regression = baseline
        .and_then(|before| baseline::regression(before.get(name), &summary, &manifest.thresholds));
    let mut fails_audit = regression.is_some() || baseline.is_none() && summary.is_invalid();
    let depends_on_input = run.is_some_and(|run| manifest.depends_on_input(run));
    if depends_on_input && let Some(effect) = summary.result.effect() {
        summary.combined.result = Outcome::Permitted(effect);
        (regression, fails_audit) = (None, false);
    }
    IncidentResult {
        name: name.to_owned(),
        title: catalog::title(name, &manifest.overrides.options()),
        fails_audit,
        depends_on_input,
        summary,
        regression,
        recommendation: None,
        replay: record.and_then(|record| replay(manifest, record)),
        cause: run.map(|run| run.cause.clone()).unwrap_or_default(),
        has_exited: run.is_some_and(|run| run.pipeline.exit_count.is_some()),
        tests_only_progress: run.is_some_and(|run| run.pipeline.backlog_count.is_some()),
    }
}

/// Keeps the incidents whose early commits were not tested from passing.
fn withhold_passes(early_commits: &EarlyCommits, incidents: &mut [IncidentResult]) {
    for incident in incidents {
        if incident.summary.is_valid()
            && let Some(reason) = early_commits.not_tested(&incident.name)
        {
            incident.summary.combined.valid = Some(Validity::Unknown);
            incident.summary.combined.reason = Some(reason.to_string());
        }
    }
}

/// Returns the first run that suspects a bug which the result of its incident does not report.
fn rerun_with_bug<'a>(
    incidents: &[IncidentResult],
    records: &'a [AuditRecord],
) -> Option<&'a AuditRecord> {
    records.iter().find(|record| {
        let is_reported = incidents.iter().any(|incident| {
            incident.name == record.key.incident && !incident.summary.suspected_bugs.is_empty()
        });
        let run = record.finished();
        !is_reported && run.is_some_and(|run| !run.suspected_bugs.is_empty())
    })
}

/// Returns the command that repeats one run, unless it would only be refused again.
fn replay(manifest: &AuditManifest, record: &AuditRecord) -> Option<String> {
    if record.is_refused() {
        return None;
    }
    // The command of an application's run needs the control runs in the audit's directory.
    if Catalog::of(&manifest.overrides.options()).tests_application {
        return Some(manifest.replay_run(&record.key));
    }
    let mut test = catalog::for_incident(&manifest.overrides, &record.key.incident, None).ok()?;
    // The built-in broker ignores racks, and an incident that needs sites has the same ones itself.
    if manifest.has_default_racks {
        test = test.without(&[Key::Sites]);
    }
    // Scenarios have `default-timers` anyway. If it has no effect on this system and client,
    // showing it in the command would contradict the short timers that the report lists.
    let options = test.options();
    if options.default_timers && !options.keeps_kafka_timers() && !options.keeps_client_timers() {
        test = test.without(&[Key::DefaultTimers]);
    }
    Some(test.replay_command(manifest.seed_of(&record.key)))
}

/// Returns whether `incident` needs a link between sites, and has nothing to report without one.
fn lacks_second_site(incident: &IncidentResult) -> bool {
    BETWEEN_SITES.contains(&incident.name.as_str())
        && !incident.summary.is_applicable()
        && !incident.fails_audit
}

fn verified_changes(incidents: &[IncidentResult]) -> impl Iterator<Item = Change> {
    incidents
        .iter()
        .flat_map(|incident| &incident.recommendation)
        .filter(|recommendation| recommendation.verified)
        .flat_map(|recommendation| recommendation.changes.iter().copied())
}

/// Returns the changes to weak broker settings that are not among the `fixes` of incidents.
fn unfixed_weak_settings(setup: &Overrides, run: &FinishedRun, fixes: &[Change]) -> Vec<Change> {
    let options = setup.options();
    if !Catalog::of(&options).tests_settings {
        return Vec::new();
    }
    let sets_default = |fix: &Change| {
        matches!(fix, Change::ReplicationFactor(_)) && fix.scope(setup, &run.facts) == Scope::Broker
    };
    let mut weak = weak_settings(&run.facts, &options);
    weak.retain(|change| match change {
        Change::DefaultReplicationFactor(_) => !fixes.iter().any(sets_default),
        _ => !fixes.contains(change),
    });
    weak
}

/// Returns the runs with the user's own settings, in the order of their `incidents`.
fn unchanged_runs<'a>(
    incidents: &[IncidentResult],
    records: &'a [AuditRecord],
) -> Vec<&'a AuditRecord> {
    let mut runs = Vec::new();
    for incident in incidents {
        runs.extend(records.iter().filter(|record| {
            record.key.incident == incident.name && record.key.changes.is_empty()
        }));
    }
    runs
}
