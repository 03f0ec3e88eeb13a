//! Compares an audit with an earlier one, so that only regressions fail it.

use std::collections::BTreeMap;
use std::path::Path;

use plimsoll_console::numbers::{count, outage_ms};
use plimsoll_engine::usage::UsageError;
use serde::Serialize;

use super::stored::{JSON_FILE, StoredAudit};
use super::summary::IncidentSummary;
use super::thresholds::{FailureKind, Thresholds};
use plimsoll_driver::read_text;

/// The results of an earlier audit, by incident.
pub(crate) type Baseline = BTreeMap<String, IncidentSummary>;

/// A failover's duration depends on where in its session a broker fails, and on the machine's load.
/// So does the number of records that it puts at risk.
const NOISE_FACTOR: u64 = 2;
const DOWNTIME_MARGIN_MS: u64 = 3000;
const LOSS_MARGIN: u64 = 100;

/// Reads an audit's directory, or its `audit.json`.
pub(crate) fn read(path: &Path) -> Result<Baseline, UsageError> {
    let file = if path.is_dir() {
        path.join(JSON_FILE)
    } else {
        path.to_owned()
    };
    let parsed = read_text(&file).and_then(|text| Ok(serde_json::from_str::<StoredAudit>(&text)?));
    let audit = parsed.map_err(|error| {
        UsageError(format!(
            "--baseline {}: {error:#}; pass the directory of an audit, or its {JSON_FILE}",
            path.display()
        ))
    })?;
    let entries = audit.incidents.into_iter();
    Ok(entries.map(|entry| (entry.name, entry.summary)).collect())
}

/// How an incident's result is worse than the baseline's. It is stored as its message.
#[derive(Debug, Serialize)]
#[serde(transparent)]
pub(crate) struct Regression {
    pub message: String,
    /// Whether it is one of the incident's failures.
    #[serde(skip)]
    pub is_failure: bool,
}

/// Describes how `now` is worse than `before`.
pub(crate) fn regression(
    before: Option<&IncidentSummary>,
    now: &IncidentSummary,
    limits: &Thresholds,
) -> Option<Regression> {
    let regression = |message: &str, is_failure| Regression {
        message: message.to_owned(),
        is_failure,
    };
    let mut failures = now.failures.iter();
    if let Some(new) = failures
        .find(|failure| before.is_none_or(|before| !before.would_fail(failure.kind, limits)))
    {
        return Some(match before {
            Some(before) if had_looser_limit(before, new.kind, limits) => {
                regression("the limit is stricter than that of the baseline", false)
            }
            Some(_) => regression(&new.message, true),
            None => regression("the baseline does not have this incident", false),
        });
    }
    let before = before?;
    if let Some(bug) = now.new_bug(before) {
        let message = format!("{bug} points to a bug that the baseline did not have");
        return Some(regression(&message, false));
    }
    if !now.is_applicable() && before.is_valid() {
        return Some(regression(
            "it was tested in the baseline, and no longer applies",
            false,
        ));
    }
    if let Some(message) = larger_loss(before, now) {
        return Some(regression(&message, false));
    }
    // A cluster that acknowledges writes and then loses them only appears to be available.
    if before.totals.lost_acked > Some(0) && now.totals.lost_acked == Some(0) {
        return None;
    }
    let downtimes = [
        (
            "write",
            before.figures.write_downtime,
            now.figures.write_downtime,
        ),
        (
            "read",
            before.figures.read_downtime,
            now.figures.read_downtime,
        ),
    ];
    downtimes.into_iter().find_map(|(kind, earlier, later)| {
        let (before_ms, now_ms) = (earlier?.own_ms(), later?.own_ms());
        let limit_ms = before_ms?
            .saturating_mul(NOISE_FACTOR)
            .saturating_add(DOWNTIME_MARGIN_MS);
        let is_comparable = !now.is_inconclusive();
        (is_comparable && now_ms? > limit_ms).then(|| {
            let [before, now] = [before_ms, now_ms].map(outage_ms);
            regression(
                &format!("{kind} downtime rose from {before} to {now}"),
                false,
            )
        })
    })
}

/// Returns whether the baseline `before` exceeds the current limit of this `kind`, although it did
/// not fail the limit of its own audit.
fn had_looser_limit(before: &IncidentSummary, kind: FailureKind, limits: &Thresholds) -> bool {
    let mean = |sum: Option<u64>| sum?.checked_div(before.runs as u64);
    let exceeds_limit = match kind {
        FailureKind::Loss => {
            !before.has_gap() && mean(before.totals.lost_acked) > Some(limits.max_lost)
        }
        FailureKind::Duplicates => mean(before.totals.duplicates) > limits.max_duplicates,
        FailureKind::Downtime => before.figures.own_downtime_ms() > limits.max_downtime_ms,
        _ => false,
    };
    exceeds_limit && !before.has(kind)
}

fn larger_loss(before: &IncidentSummary, now: &IncidentSummary) -> Option<String> {
    let (lost_before, lost_now) = (before.lost_per_run()?, now.lost_per_run()?);
    let limit = lost_before
        .saturating_mul(NOISE_FACTOR)
        .saturating_add(LOSS_MARGIN);
    (now.has(FailureKind::Loss) && lost_now > limit).then(|| {
        let [before, now] = [lost_before, lost_now].map(count);
        format!("the loss per run rose from {before} to {now} records")
    })
}
