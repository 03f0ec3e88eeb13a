//! The part of a summary that says what changed since the last soak.

use plimsoll_console::numbers::{count, counted};
use plimsoll_console::text::{and_list, text_if};
use plimsoll_report::document::{Block, Item};
use plimsoll_report::soak_chart::{self, COLUMNS_MAX, FindingRow, SoakColumn, start_time};
use serde_json::{Value, json};

use crate::findings::page_file;
use crate::manifest::SoakManifest;
use crate::trend::{Change, Night, NightFinding, TREND_FILE, Trend};
use plimsoll_driver::Medium;

const NOT_SEEN: &str = "Not seen";

/// Compares the soak with the earlier ones. A page has a chart, and text has a list instead.
pub(super) fn blocks(trend: &Trend<'_>, manifest: &SoakManifest, medium: Medium) -> Vec<Block> {
    let Some(last) = trend.earlier.last() else {
        return vec![Block::Paragraph(why_not_compared(manifest))];
    };
    let mut blocks = vec![Block::Paragraph(overview(trend, last))];
    if medium == Medium::Html {
        blocks.push(chart(trend));
    } else {
        blocks.extend([changes(trend), coverage(trend, last)]);
    }
    let caveat = format!(
        "A finding that was not seen is not proved to be fixed, because each soak tries other runs. This soak had {}, and the last one had {}.",
        counted(trend.current.conclusive_runs, "conclusive run"),
        count(last.conclusive_runs)
    );
    blocks.push(Block::Note(text_if(!trend.not_seen().is_empty(), caveat)));
    blocks
}

/// Returns the word or two that say what changed about a finding.
pub(super) fn label(change: Change) -> &'static str {
    match change {
        Change::New => "New",
        Change::CameBack => "Came back",
        Change::SeenAgain => "Seen again",
    }
}

/// Appends " and known" to the `change` of a known finding, so that it does not look as if it
/// needed attention.
pub(super) fn mark_known(change: &str, is_known: bool) -> String {
    let mark = text_if(is_known && !change.is_empty(), " and known");
    format!("{change}{mark}")
}

fn why_not_compared(manifest: &SoakManifest) -> String {
    if manifest.header.shard.is_whole() {
        format!(
            "There is nothing to compare with yet. The file {TREND_FILE} in the results directory has no earlier soak with the same system, client, options and suite."
        )
    } else {
        "A shard is not compared with earlier soaks. The result of `plimsoll merge` is.".to_owned()
    }
}

fn overview(trend: &Trend<'_>, last: &Night) -> String {
    let since = format!("the soak of {}", start_time(&last.started_utc));
    if trend.current.conclusive_runs == 0 && trend.current.findings.is_empty() {
        return format!("No run was conclusive, so there is nothing to compare with {since}.");
    }
    let counts = [
        (trend.findings(Change::New).len(), "new"),
        (trend.findings(Change::CameBack).len(), "that came back"),
        (trend.findings(Change::SeenAgain).len(), "seen again"),
        (trend.not_seen().len(), "not seen"),
    ];
    let nonzero = counts.into_iter().filter(|(number, _)| *number > 0);
    let parts = Vec::from_iter(nonzero.map(|(number, words)| format!("{number} {words}")));
    if parts.is_empty() && trend.current.result.effect().is_some() {
        format!(
            "Neither this soak nor {since} found a bug. What weak settings such as acks=1 permit is not compared."
        )
    } else if parts.is_empty() {
        format!("Neither this soak nor {since} had a finding.")
    } else {
        format!("Findings, compared with {since}: {}.", and_list(&parts))
    }
}

/// Lists the findings that are new, came back or were not seen.
fn changes(trend: &Trend<'_>) -> Block {
    let groups = [
        (label(Change::New), trend.findings(Change::New)),
        (label(Change::CameBack), trend.findings(Change::CameBack)),
        (NOT_SEEN, trend.not_seen()),
    ];
    let mut items = Vec::new();
    for (change, findings) in groups {
        for finding in findings {
            let (title, name) = (&finding.title, &finding.name);
            let change = mark_known(change, finding.is_known);
            items.push(Item::from(format!("{change}: {title}. Name: {name}")));
        }
    }
    Block::List(items)
}

fn coverage(trend: &Trend<'_>, last: &Night) -> Block {
    Block::Paragraph(format!(
        "This soak reached {}, and the last one reached {}.",
        counted(trend.current.situations_reached, "situation"),
        count(last.situations_reached)
    ))
}

fn chart(trend: &Trend<'_>) -> Block {
    let nights = trend.latest(COLUMNS_MAX);
    let columns = nights.iter().map(|night| SoakColumn {
        started_utc: night.started_utc.clone(),
        conclusive_runs: night.conclusive_runs,
        situations_reached: night.situations_reached,
        situations_possible: night.situations_possible,
    });
    let mut rows = Vec::new();
    for finding in &trend.current.findings {
        let change = trend.change(&finding.name).map_or("", label);
        rows.push(FindingRow {
            link: Some(page_file(&finding.name, "html")),
            ..row(finding, change, &nights)
        });
    }
    let not_seen = trend.not_seen();
    for (index, night) in nights.iter().enumerate().rev() {
        // Add a row for each finding that no later soak had. The current soak is the last, and its
        // findings have their rows already.
        let later = &nights[index + 1..];
        for finding in &night.findings {
            if !later.is_empty() && later.iter().all(|other| other.finding(finding).is_none()) {
                let change = text_if(not_seen.contains(&finding), NOT_SEEN);
                rows.push(row(finding, &change, &nights));
            }
        }
    }
    soak_chart::figure(&Vec::from_iter(columns), &rows)
}

fn row(finding: &NightFinding, change: &str, nights: &[&Night]) -> FindingRow {
    let results = nights
        .iter()
        .map(|night| Some(night.finding(finding)?.result));
    FindingRow {
        title: finding.title.clone(),
        signature: finding.name.clone(),
        change: mark_known(change, finding.is_known),
        link: None,
        results: results.collect(),
    }
}

/// Returns the comparison for `summary.json`. It is `null` if there is nothing to compare with.
pub(super) fn json(trend: &Trend<'_>) -> Value {
    let Some(last) = trend.earlier.last() else {
        return Value::Null;
    };
    let names = |findings: Vec<&NightFinding>| -> Vec<String> {
        let names = findings.iter().map(|finding| finding.name.clone());
        names.collect()
    };
    json!({
        "compared_with": last.started_utc,
        "new": names(trend.findings(Change::New)),
        "came_back": names(trend.findings(Change::CameBack)),
        "seen_again": names(trend.findings(Change::SeenAgain)),
        "not_seen": names(trend.not_seen()),
        "soaks": trend.latest(usize::MAX),
    })
}
