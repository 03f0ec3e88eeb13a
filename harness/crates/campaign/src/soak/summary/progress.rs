//! Describes each line of a soak's run log, while it runs and for `plimsoll status`.

use plimsoll_report::numbers::{counted, labeled};
use plimsoll_report::text::{join, text_if};

use super::format::{excerpt, seconds};
use super::headline::headline;
use crate::driver::progress::LogSummary;
use crate::soak::batch::unbatch;
use crate::soak::conclusion::Phase;
use crate::soak::evidence::{HitRate, Triage};
use crate::soak::ledger::Ledger;
use crate::soak::manifest::SoakManifest;
use crate::soak::record::{CanaryRun, Record, RunStatus};

/// Describes the run log of a soak.
pub(crate) fn summarize_log(
    manifest: &SoakManifest,
    lines: &[Record],
) -> anyhow::Result<LogSummary> {
    let mut ledger = Ledger::new(&manifest.to_suite()?, manifest.header.shard);
    let mut runs = Vec::new();
    for line in lines {
        for record in unbatch(line.clone()) {
            ledger.add(&record);
        }
        runs.push(progress_line(&ledger, line));
    }
    let headline = headline(&ledger, manifest, Phase::Finished);
    Ok(LogSummary {
        name: format!("soak of suite {}", manifest.suite),
        totals: format!("{} min elapsed. {headline}", ledger.at_ms / 60_000),
        runs,
    })
}

/// Describes `record`, which is the last one in `ledger`.
pub(crate) fn progress_line(ledger: &Ledger, record: &Record) -> String {
    if let Some(triage) = &record.triage {
        let result = triage_result(triage, &record.finding);
        return format!("       triage of {}: {result}", triage.signature);
    }
    let outcome = match &record.canary {
        Some(canary) => canary_outcome(record, canary),
        None => run_outcome(record),
    };
    let is_caught = record.canary.as_ref().is_some_and(|canary| canary.caught);
    let is_expected = is_caught || record.status.is_valid() || record.status == RunStatus::Known;
    let finding = text_if(
        !is_expected,
        format!("\n      {}", excerpt(&record.finding)),
    );
    let total = format!(", {} so far", counted(ledger.violations_count, "violation"));
    format!(
        "{:5}  {outcome}  (seed {}, {}{}{}){finding}",
        ledger.numbered,
        record.seed,
        seconds(record.wall_ms),
        text_if(ledger.violations_count > 0, total),
        text_if(ledger.missed_canary(), ", CANARY MISSED"),
    )
}

/// `error` is empty unless it ended the triage early.
fn triage_result(triage: &Triage, error: &str) -> String {
    let before = triage.original_steps;
    let after = triage.steps.len();
    let HitRate { hits, runs } = triage.hit_rate();
    if !error.is_empty() {
        excerpt(error)
    } else if runs == 0 {
        format!("{before} steps to {after}")
    } else if triage.hits == 0 {
        format!(
            "gave up, because {} did not repeat it",
            counted(runs, "more run")
        )
    } else {
        format!("{before} steps to {after}, which hit {hits} of {runs} times")
    }
}

fn canary_outcome(record: &Record, canary: &CanaryRun) -> String {
    let result = if canary.caught {
        "caught"
    } else if record.status.has_verdict() {
        "not caught"
    } else {
        "harness failed"
    };
    format!(
        "{}, run {} of {}: {result}",
        record.configuration, canary.number, canary.runs_max
    )
}

fn run_outcome(record: &Record) -> String {
    let outcome = format!("{}: {}", record.configuration, record.status.name());
    if !record.status.has_verdict() {
        return outcome;
    }
    let nonzero =
        |number: Option<u64>, label: &str| text_if(number > Some(0), labeled(number, label));
    let counts = [
        labeled(record.acked, "acked"),
        text_if(
            record.lost_acked != Some(0),
            labeled(record.lost_acked, "lost"),
        ),
        nonzero(record.removed, "removed"),
        nonzero(record.unverified, "unverified"),
    ];
    format!("{outcome}, {}", join(counts, ", "))
}
