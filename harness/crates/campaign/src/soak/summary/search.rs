//! The parts of a summary that say what a soak found, and what it reached.

use std::path::Path;

use plimsoll_report::document::{Block, Cell, Fact, Table};
use plimsoll_report::numbers::{count, counted, share};
use plimsoll_report::row;
use plimsoll_report::text::{join, text_if};
use plimsoll_run::Situation;
use serde_json::{Value, json};

use super::format::excerpt;
use crate::soak::coverage::Missing;
use crate::soak::evidence::Triage;
use crate::soak::findings::FindingGroup;
use crate::soak::ledger::{Ledger, SearchTime};
use crate::soak::manifest::SoakManifest;

/// The terminal names this many of the situations that were never reached.
const LISTED_MAX: usize = 4;
/// The settings that select what is tested.
const SUBJECT_SETTINGS: [&str; 6] = [
    "workload",
    "compaction",
    "client",
    "system",
    "churn",
    "rebalance",
];

/// How a summary refers to the files of a finding.
#[derive(Clone, Copy)]
pub(crate) enum Files<'a> {
    /// By paths to copy, with this prefix.
    Paths(&'a Path),
    /// By links from the soak's directory, which is this one.
    Links(&'a Path),
}

/// Describes each finding.
pub(crate) fn findings(ledger: &Ledger, known: &[String], files: Files<'_>) -> Vec<Block> {
    let describe = |finding: &FindingGroup| {
        let hit_rate = finding.hit_rate();
        let hit_rate = hit_rate.map(|rate| format!("; its scenario hits {rate} times"));
        let heading = format!(
            "{}: {} in {}{}",
            finding.signature,
            finding.kind(),
            counted(finding.runs, "run"),
            hit_rate.unwrap_or_default()
        );
        let mut blocks = vec![
            Block::Heading(heading.into()),
            Block::Paragraph(format!("{}.", finding.title())),
            Block::Note(excerpt(&finding.sentence())),
            Block::Note(finding.replays_note()),
            Block::Note(text_if(
                finding.signatures.len() > 1,
                format!("Its signatures: {}", join(&finding.signatures, ", ")),
            )),
            Block::Note(finding.partly_known_note(known)),
        ];
        blocks.extend(file_blocks(finding, files));
        let replay = text_if(finding.first.plan.is_none(), &finding.first.replay);
        blocks.push(Block::Command("Repeat".into(), replay));
        blocks
    };
    ledger.findings.iter().flat_map(describe).collect()
}

fn file_blocks(finding: &FindingGroup, files: Files<'_>) -> Vec<Block> {
    let mut facts = Vec::from_iter(finding.known_bug_fact());
    match files {
        Files::Paths(base) => {
            let path = |file: &String| base.join(file).display().to_string();
            let run = finding.first.dir.as_ref().map(path);
            vec![
                Block::Facts(facts),
                Block::Command("Page".into(), path(&finding.file("md"))),
                Block::Command("Files".into(), run.unwrap_or_default()),
            ]
        }
        Files::Links(dir) => {
            let link = |name, path: String| Fact::new(name, Cell::from(&path).link(path));
            let report = finding.run_file(dir, "report.html");
            facts.push(link("Page", finding.file("html")));
            facts.extend(report.map(|path| link("First run", path)));
            vec![Block::Facts(facts)]
        }
    }
}

/// Lists the `known` signatures that no run had. They may be fixed, or misspelled.
pub(crate) fn unseen(ledger: &Ledger, known: &[String]) -> Block {
    let seen = ledger.findings.signatures();
    let unseen = join(
        known.iter().filter(|signature| !seen.contains(*signature)),
        ", ",
    );
    Block::Note(text_if(
        !unseen.is_empty(),
        format!("Known, but not seen in this soak: {unseen}"),
    ))
}

/// Returns a sentence with the number of situations that were reached.
pub(crate) fn reached(ledger: &Ledger) -> String {
    let Missing {
        reachable: missing,
        in_other_workloads: others,
    } = ledger.coverage.missing();
    let reached = ledger.coverage.runs.len();
    let others = text_if(
        !others.is_empty(),
        format!("; other workloads have {} more", others.len()),
    );
    format!(
        "reached {reached} of {} situations{others}",
        reached + missing.len()
    )
}

/// Names the first situations that were never reached.
pub(crate) fn never_reached(ledger: &Ledger) -> Block {
    let missing = ledger.coverage.missing().reachable;
    let listed = missing
        .iter()
        .take(LISTED_MAX)
        .map(|situation| situation.description());
    let rest = missing.len().saturating_sub(LISTED_MAX);
    let never = join(listed, "; ") + &text_if(rest > 0, format!("; and {rest} more"));
    Block::Paragraph(text_if(
        !missing.is_empty(),
        format!("Never reached: {never}."),
    ))
}

/// Lists the features and profiles that could not be tried.
pub(crate) fn not_tested(ledger: &Ledger, manifest: &SoakManifest) -> Block {
    let refusals = ledger.search_state.refusals();
    let refusals = refusals.filter(|(feature, _)| counts_as_not_tested(feature));
    let refusals = refusals.map(|(feature, error)| format!("{feature} ({})", excerpt(error)));
    let profiles = manifest.unsupported_profiles.join(", ");
    let profiles = (!profiles.is_empty()).then(|| {
        format!(
            "the profiles that are not applicable to this system, client or options ({profiles})"
        )
    });
    let untested = refusals.chain(profiles);
    Block::List(
        untested
            .map(|what| format!("Not tested: {what}").into())
            .collect(),
    )
}

/// Returns whether the refusal of `feature` leaves something untested. That of a variation, such as a flush
/// policy, does not.
fn counts_as_not_tested(feature: &str) -> bool {
    !feature.contains('=')
        || SUBJECT_SETTINGS
            .iter()
            .any(|setting| feature.starts_with(setting))
}

/// Returns the table of all situations.
pub(crate) fn coverage(ledger: &Ledger, manifest: &SoakManifest) -> Vec<Block> {
    let mut table = Table::new(&["situation", "runs"]).align_right(1..);
    let others = ledger.coverage.missing().in_other_workloads;
    for situation in Situation::ALL
        .iter()
        .filter(|situation| !others.contains(situation))
    {
        let runs = ledger.coverage.runs.get(situation).map(|runs| count(*runs));
        let is_missing = runs.is_none();
        table.push(row![
            situation.description(),
            Cell::from(runs.unwrap_or("never".into())).alert_if(is_missing)
        ]);
    }
    let others = join(others.iter().map(|situation| situation.description()), "; ");
    let time = ledger.search_time().map(describe_time);
    vec![
        Block::Paragraph(format!(
            "The conclusive runs {}. A soak says nothing about a situation that it never reached.",
            reached(ledger)
        )),
        table.into(),
        Block::Note(text_if(
            !others.is_empty(),
            format!("These need a workload that did not run: {others}."),
        )),
        Block::Note(time.unwrap_or_default()),
        not_tested(ledger, manifest),
    ]
}

fn describe_time(time: SearchTime) -> String {
    let share = share(time.in_scenarios_ms, time.total_ms);
    format!(
        "The soak spent {share} of its time in scenarios, and the rest on starts, final reads and the triage of findings."
    )
}

pub(crate) fn findings_json(ledger: &Ledger) -> Value {
    let describe = |finding: &FindingGroup| {
        let hit_rate = finding.triage.as_ref().map(Triage::hit_rate);

        json!({
            "signature": finding.signature,
            "signatures": finding.signatures,
            "kind": finding.kind(),
            "title": finding.title(),
            "message": finding.sentence(),
            "known_bug": finding.known_bug().map(|bug| bug.name),
            "replays": finding.triage.as_ref().map(|triage| &triage.replays),
            "runs": finding.runs,
            "first_at_ms": finding.first.at_ms,
            "hits": hit_rate.map(|rate| rate.hits),
            "repeated_runs": hit_rate.map(|rate| rate.runs),
            "page": finding.file("md"),
            "scenario": finding.first.plan.is_some().then(|| finding.file("toml")),
        })
    };
    ledger.findings.iter().map(describe).collect()
}

#[cfg(test)]
#[test]
fn a_refused_feature_is_listed_as_not_tested_and_a_refused_variation_is_not() {
    for feature in ["kill", "system=kafka", "churn=calls", "rebalance=consumer"] {
        assert!(counts_as_not_tested(feature), "{feature}");
    }
    assert!(!counts_as_not_tested("flush=batch"));
}
