//! Describes each line of a soak's run log, while it runs and for `plimsoll status`.

use std::time::Duration;

use plimsoll_console::numbers::{count, counted, duration_ms, labeled};
use plimsoll_console::text::{join, sentence, text_if};
use plimsoll_report::Outcome;

use super::headline::headline;

use crate::conclusion::Phase;
use crate::evidence::{HitRate, Triage};
use crate::ledger::Ledger;
use crate::manifest::SoakManifest;
use crate::record::{CanaryRun, Record};
use crate::soak_run::SoakRun;
use plimsoll_driver::progress::{LogSummary, extrapolate};

/// Aligns a line with the text after a run's number.
const INDENT: &str = "       ";

/// Describes the run log of a soak.
///
/// # Errors
/// If the files of the soak cannot be read.
pub fn summarize_log(manifest: &SoakManifest, lines: &[Record]) -> anyhow::Result<LogSummary> {
    let mut ledger = Ledger::new(&manifest.to_suite()?, manifest.header.shard);
    let mut runs = Vec::new();
    for line in lines {
        ledger.add(line);
        runs.push(progress_line(&ledger, line));
    }
    let phase = if manifest.header.finished {
        Phase::Finished
    } else {
        Phase::Running
    };
    let headline = headline(&ledger, manifest, phase).title();
    Ok(LogSummary {
        name: format!("soak of suite {}", manifest.suite),
        totals: format!("{} min elapsed. {headline}", ledger.at_ms / 60_000),
        runs,
    })
}

/// Returns the text and the time left for the status line. A soak ends at its budget or after its runs.
pub fn status(
    ledger: &Ledger,
    manifest: &SoakManifest,
    elapsed: Duration,
) -> (String, Option<Duration>) {
    let budget = manifest.time_budget();
    let done = ledger.total.outcomes.runs;
    let total = manifest.own_runs();
    let runs = match total {
        Some(total) => format!("{} of {}", count(done), counted(total, "run")),
        None => counted(done, "run"),
    };
    let length = budget.map(|budget| format!(" for {}", humantime::format_duration(budget)));
    let findings = counted(ledger.findings.iter().count() as u64, "finding");
    let text = format!(
        "soak{}: {runs} done, {findings}",
        length.unwrap_or_default()
    );
    let limits = [
        budget.map(|budget| budget.saturating_sub(elapsed)),
        total.and_then(|total| extrapolate(elapsed, done, total.saturating_sub(done))),
    ];
    (text, limits.into_iter().flatten().min())
}

/// Describes `record`, which is the last one in `ledger`.
pub fn progress_line(ledger: &Ledger, record: &Record) -> String {
    match record {
        Record::Run(run) => run_line(ledger, run, None),
        Record::Canary(line) => run_line(ledger, &line.run, Some(&line.canary)),
        Record::Batch(line) => run_line(ledger, &line.sum, None),
        Record::Triage(line) => {
            // The start of the triage has named the finding in words.
            let result = triage_result(&line.triage, line.reason.as_deref());
            indented(&format!("{}: {result}", line.triage.signature))
        }
    }
}

fn run_line(ledger: &Ledger, record: &SoakRun, canary: Option<&CanaryRun>) -> String {
    let findings = ledger.findings.of(record).into_iter();
    let findings =
        findings.map(|finding| format!("Finding: {}\n{}", finding.title(), finding.name));
    let finding = join(findings, "\n");
    let outcome = match canary {
        Some(canary) if !record.is_cut_short() => canary_outcome(record, canary),
        _ => run_outcome(record),
    };
    let total = format!(", {} so far", counted(ledger.violations_count, "violation"));
    let line = format!(
        "{:5}  {outcome}  (seed {}, {}{}{})",
        ledger.numbered,
        record.seed,
        duration_ms(record.wall_ms as f64),
        text_if(ledger.violations_count > 0, total),
        text_if(ledger.missed_canary(), ", canary missed"),
    );
    let is_caught = canary.is_some_and(|canary| canary.caught);
    let is_expected = is_caught || record.is_valid() || record.is_known;
    // Only the first run of a finding keeps its evidence.
    let is_first = record.evidence.is_some();
    let details = [
        text_if(is_first || !is_expected, finding),
        text_if(!is_expected, record.full_reason()),
    ];
    join([line, indented(&join(details, "\n"))], "\n")
}

fn indented(text: &str) -> String {
    join(text.lines().map(|line| format!("{INDENT}{line}")), "\n")
}

/// Says what repeating and shrinking a finding achieved. `error` is present if it ended that early.
fn triage_result(triage: &Triage, error: Option<&str>) -> String {
    if let Some(error) = error {
        return format!("It could not be repeated to the end: {error}");
    }
    let steps = counted(triage.original_steps as u64, "step");
    let size = if triage.is_shrunk() {
        format!(
            "its scenario was shrunk from {steps} to {}",
            triage.steps.len()
        )
    } else {
        format!("its scenario has {steps}")
    };
    let HitRate { hits, runs } = triage.hit_rate();
    let further = counted(runs, "further run");
    let repeats = match (hits, runs) {
        (_, 0) => String::new(),
        (0, _) => format!(", and did not reproduce it in {further}"),
        _ => format!(", and reproduced it in {hits} of {further}"),
    };
    sentence(&(size + &repeats))
}

fn canary_outcome(record: &SoakRun, canary: &CanaryRun) -> String {
    let result = if canary.caught {
        "caught"
    } else if record.has_verdict() {
        "not caught"
    } else {
        "harness failed"
    };
    format!(
        "{}, run {} of {}: {result}",
        record.configuration, canary.number, canary.runs_max
    )
}

fn run_outcome(record: &SoakRun) -> String {
    let name = &record.configuration;
    let outcome = match record.result {
        Outcome::NotApplicable => format!("{name}: not run, because its scenario is not supported"),
        _ if record.is_cut_short() => format!("{name}: cut short by the time budget"),
        _ if record.is_known => format!("{name}: {} (known)", record.result),
        _ => format!("{name}: {}", record.result),
    };
    if !record.has_verdict() {
        return outcome;
    }
    let nonzero =
        |number: Option<u64>, label: &str| text_if(number > Some(0), labeled(number, label));
    let counts = [
        labeled(record.totals.acked, "acked"),
        text_if(
            record.totals.lost_acked != Some(0),
            labeled(record.totals.lost_acked, "lost"),
        ),
        nonzero(record.removed, "removed"),
        nonzero(record.totals.unverified, "unverified"),
    ];
    format!("{outcome}; {}", join(counts, ", "))
}
