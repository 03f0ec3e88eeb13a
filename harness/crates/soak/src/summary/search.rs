//! The parts of a summary that say what a soak found, and what it reached.

use std::collections::BTreeMap;
use std::path::Path;

use plimsoll_console::numbers::{count, counted, share};
use plimsoll_console::text::{and_list, join, sentence, text_if};
use plimsoll_report::document::{Block, Cell, Fact, Item, Table};
use plimsoll_report::row;
use plimsoll_run::Situation;
use serde_json::{Value, json};

use super::trend::{label, mark_known};
use crate::coverage::Missing;
use crate::evidence::Triage;
use crate::findings::FindingGroup;
use crate::ledger::{Ledger, SearchTime};
use crate::manifest::SoakManifest;
use crate::signature::signature_list;
use crate::trend::{Change, Trend};
use plimsoll_driver::Medium;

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

/// Describes each finding of the soak in `dir`, the most severe first.
pub(crate) fn findings(
    ledger: &Ledger,
    manifest: &SoakManifest,
    trend: &Trend<'_>,
    dir: &Path,
    medium: Medium,
) -> Vec<Block> {
    let mut blocks = Vec::new();
    let findings = ledger.findings.by_severity();
    // The headline has the fix of only one.
    let shows_fixes = findings.len() > 1;
    for finding in findings {
        let others = finding.identity.signatures.iter();
        let others = signature_list(others.filter(|other| **other != finding.signature), ", ");
        let others = text_if(!others.is_empty(), format!(" (its runs also had {others})"));
        let fix = finding.fix_in(manifest);
        blocks.extend([
            Block::Heading(Item::new(finding.outcome().status(), finding.title())),
            Block::Note(format!("{}{others}", finding.name)),
            Block::Paragraph(occurrences(finding, trend.change(&finding.name))),
            Block::Note(finding.sentence()),
            Block::Paragraph(text_if(
                shows_fixes && !fix.is_empty(),
                format!("Fix: {fix}"),
            )),
            Block::Note(finding.replays_note()),
        ]);
        blocks.extend(file_blocks(finding, dir, medium));
        let command = text_if(finding.first.plan.is_none(), &finding.first.replay);
        blocks.push(Block::Command("Repeat".into(), command));
    }
    blocks
}

/// Gives the result of a finding, and says how often it occurred.
fn occurrences(finding: &FindingGroup, change: Option<Change>) -> String {
    let runs = counted(finding.runs, "run");
    let hit_rate = finding.hit_rate();
    let clauses = [
        format!("{}, in {runs}", finding.outcome().label()),
        mark_known(change.map_or("", label), finding.is_known()),
        finding.strict_note(),
        finding.stalls_note(),
        finding.standing_note(),
        hit_rate.map_or_else(String::new, |rate| {
            format!("The finding recurred in {rate} of its scenario")
        }),
    ];
    join(clauses.map(|clause| sentence(&clause)), " ")
}

fn file_blocks(finding: &FindingGroup, dir: &Path, medium: Medium) -> Vec<Block> {
    let mut facts = Vec::from_iter(finding.known_bug_fact());
    let (base, extension) = match medium {
        Medium::Html => {
            let link = |name, path: String| Fact::new(name, Cell::from(&path).link(path));
            let report = finding.run_file(dir, "report.html");
            facts.push(link("Page", finding.file("html")));
            facts.extend(report.map(|path| link("First run", path)));
            return vec![Block::Facts(facts)];
        }
        // A job summary is read on another machine, so its paths are relative.
        Medium::Markdown => (Path::new(""), "md"),
        _ => (dir, "html"),
    };
    let path = |file: &String| base.join(file).display().to_string();
    let run = finding.first.dir.as_ref().map(path);
    vec![
        Block::Facts(facts),
        Block::Command("Page".into(), path(&finding.file(extension))),
        Block::Command("Files".into(), run.unwrap_or_default()),
    ]
}

/// Lists the accepted findings that no run had. They may be fixed.
pub(crate) fn unseen(ledger: &Ledger, manifest: &SoakManifest) -> Block {
    let is_seen = |name: &String| {
        let mut seen = ledger.findings.iter();
        seen.any(|finding| finding.is_accepted() && finding.name == *name)
    };
    let unseen = join(manifest.accepted.keys().filter(|name| !is_seen(name)), ", ");
    Block::Note(text_if(
        !unseen.is_empty(),
        format!("Accepted, but not seen in this soak: {unseen}"),
    ))
}

/// Says how many situations were reached.
fn reached(ledger: &Ledger) -> Block {
    let Missing {
        reachable: missing,
        in_other_workloads: others,
    } = ledger.coverage.missing();
    let reached = ledger.coverage.runs.len();
    let others = text_if(
        !others.is_empty(),
        format!(
            " That total leaves out {} that need another workload.",
            others.len()
        ),
    );
    Block::Paragraph(format!(
        "The conclusive runs reached {reached} of {} situations, which are states such as a change of leader.{others} A soak says nothing about a situation that it never reached.",
        reached + missing.len()
    ))
}

/// Says how many situations were reached, and names the first that were not.
pub(crate) fn brief_coverage(ledger: &Ledger) -> Vec<Block> {
    let missing = ledger.coverage.missing().reachable;
    let listed = missing
        .iter()
        .take(LISTED_MAX)
        .map(|situation| situation.description());
    let rest = missing.len().saturating_sub(LISTED_MAX);
    let never = join(listed, "; ") + &text_if(rest > 0, format!("; and {rest} more"));
    let never = text_if(!missing.is_empty(), format!("Never reached: {never}."));
    vec![reached(ledger), Block::Paragraph(never)]
}

/// Returns a clause for each feature that the system or the client refused.
pub(crate) fn given_up(ledger: &Ledger) -> Vec<String> {
    let refusals = ledger.search_state.refusals();
    let refusals = refusals.filter(|(feature, _)| counts_as_not_tested(feature));
    Vec::from_iter(
        refusals.map(|(feature, error)| format!("the soak stopped trying {feature}: {error}")),
    )
}

/// Returns a clause for each feature and each group of profiles that was not tried.
pub(crate) fn not_tried(ledger: &Ledger, manifest: &SoakManifest) -> Vec<String> {
    let mut clauses = given_up(ledger);
    let pending = ledger.without_runs(&manifest.profiles).join(", ");
    if !pending.is_empty() {
        clauses.push(format!("these profiles did not run: {pending}"));
    }
    let mut ruled_out: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (name, reason) in &manifest.unsupported_profiles {
        ruled_out
            .entry(reason.as_str())
            .or_default()
            .push(name.as_str());
    }
    for (reason, names) in ruled_out {
        let noun = if names.len() == 1 {
            "profile"
        } else {
            "profiles"
        };
        let names = Vec::from_iter(names.iter().map(|name| format!("\"{name}\"")));
        clauses.push(format!(
            "the {noun} {} cannot run, because {reason}",
            and_list(&names)
        ));
    }
    clauses
}

/// Returns whether the refusal of `feature` is reported as not tested. A refused variation, such as
/// a flush policy, is not.
fn counts_as_not_tested(feature: &str) -> bool {
    !feature.contains('=')
        || SUBJECT_SETTINGS
            .iter()
            .any(|setting| feature.starts_with(setting))
}

/// Returns the table of all situations.
pub(crate) fn coverage(ledger: &Ledger) -> Vec<Block> {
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
        reached(ledger),
        table.into(),
        Block::Note(text_if(
            !others.is_empty(),
            format!("These need a workload that did not run: {others}."),
        )),
        Block::Note(time.unwrap_or_default()),
    ]
}

fn describe_time(time: SearchTime) -> String {
    let share = share(time.in_scenarios_ms, time.total_ms);
    format!(
        "The soak spent {share} of its time in scenarios, and the rest on starts, final reads and repeating and shrinking findings."
    )
}

pub(crate) fn findings_json(ledger: &Ledger) -> Value {
    let describe = |finding: &FindingGroup| {
        let hit_rate = finding.triage.as_ref().map(Triage::hit_rate);

        json!({
            "name": finding.name,
            "signature": finding.signature,
            "signatures": finding.identity.signatures,
            "needs": finding.identity.needs,
            "result": finding.outcome(),
            "standing": finding.standing(),
            "known": finding.known(),
            "title": finding.title(),
            "cause": finding.cause(),
            "fix": finding.fix(),
            "message": finding.sentence(),
            "known_bug": finding.known_bug().map(|bug| bug.name()),
            "replays": finding.triage.as_ref().map(|triage| &triage.replays),
            "runs": finding.runs,
            "first_at_ms": finding.first_seen_ms,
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
