//! Describes the progress of an audit, while it runs and for `plimsoll status`.

use std::path::Path;

use plimsoll_report::numbers::{counted, duration_ms};
use plimsoll_report::text::text_if;

use super::catalog::weight;
use super::change::describe;
use super::gate::Summary;
use super::manifest::AuditManifest;
use super::result::evaluate;
use super::trial::{Trial, TrialRecord};
use super::{application, mirror};
use crate::engine::{Manifest, Progress, read_log};

/// Describes the last record, and estimates the time for the rest of `planned`, with `jobs` trials at once.
pub fn line(
    manifest: &AuditManifest,
    records: &[TrialRecord],
    planned: &[Trial],
    jobs: usize,
) -> String {
    let Some(last) = records.last() else {
        return String::new();
    };
    let is_left = |trial: &&Trial| records.iter().all(|it| it.trial != **trial);
    let left = Vec::from_iter(planned.iter().filter(is_left));
    let outcome = outcome(manifest, last);
    // Each rerun decides whether another one follows, so they have no total.
    if !manifest.plans(&last.trial) {
        return format!("[rerun {}] {outcome}", reruns(manifest, records));
    }
    let total = manifest.incidents.len() * manifest.trials;
    let mut line = format!("[{}/{total}] {outcome}", total.saturating_sub(left.len()));
    if let Some(ms) = estimate_ms(records, &left) {
        let ms = ms / jobs.min(left.len()).max(1) as u64;
        let qualifier = text_if(
            manifest.reruns
                && application::find(&last.trial.incident).is_none()
                && !mirror::is_subject(&manifest.overrides.options()),
            " before reruns",
        );
        line += &match ms.div_ceil(1000) {
            seconds @ ..90 => format!("; about {seconds} s left{qualifier}"),
            seconds => format!("; about {} min left{qualifier}", seconds.div_ceil(60)),
        };
    }
    line
}

fn reruns(manifest: &AuditManifest, records: &[TrialRecord]) -> usize {
    let reruns = records.iter().filter(|it| !manifest.plans(&it.trial));
    reruns.count()
}

fn outcome(manifest: &AuditManifest, record: &TrialRecord) -> String {
    let (incident, changes) = (&record.trial.incident, &record.trial.changes);
    let with = text_if(!changes.is_empty(), format!(" with {}", describe(changes)));
    let status = Summary::new(&[record], 1, &manifest.thresholds).status;
    format!(
        "{incident}{with}: {} ({})",
        status.label(),
        duration_ms(record.wall_ms as f64)
    )
}

/// Scales the time that the trials so far took by the relative durations in the catalog.
fn estimate_ms(records: &[TrialRecord], left: &[&Trial]) -> Option<u64> {
    let timed = || records.iter().filter(|it| it.measurements().is_some());
    let done: u64 = timed()
        .map(|it| u64::from(weight(&it.trial.incident)))
        .sum();
    let left: u64 = left.iter().map(|it| u64::from(weight(&it.incident))).sum();
    let wall_ms: u64 = timed().map(|it| it.wall_ms).sum();
    (wall_ms * left).checked_div(done).filter(|ms| *ms > 0)
}

/// Returns the progress of the audit in `dir`.
pub fn progress(dir: &Path) -> anyhow::Result<Progress> {
    let manifest = AuditManifest::read(dir)?;
    let records = read_log::<AuditManifest>(dir)?;
    let is_running = AuditManifest::is_running(dir);
    let state = match (is_running, manifest.header.finished) {
        (true, _) => "running",
        (false, true) => "finished",
        (false, false) => "not running",
    };
    let missing = evaluate(&manifest, &records).1;
    let is_left = |trial: &&Trial| manifest.plans(trial) && !manifest.header.finished;
    let total = manifest.incidents.len() * manifest.trials;
    let done = total - missing.iter().filter(is_left).count();
    let reruns = reruns(&manifest, &records) as u64;
    let reruns = text_if(reruns > 0, format!(", and {}", counted(reruns, "rerun")));
    let runs = records.iter().zip(1..);
    Ok(Progress {
        headline: format!("audit, {state}: {done} of {total} trials done{reruns}"),
        runs: runs
            .map(|(record, nth)| format!("{nth:5}  {}", outcome(&manifest, record)))
            .collect(),
        is_running,
    })
}
