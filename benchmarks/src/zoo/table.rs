//! Turns zoo measurements into tables of results.

use super::detection::{BugResults, SearchResult};
use super::false_positives::VerdictCounts;
use crate::results::Results;

const MEDIAN: f64 = 0.5;
const P90: f64 = 0.9;

fn runs(search: &SearchResult) -> f64 {
    search.runs as f64
}

fn seconds(search: &SearchResult) -> f64 {
    search.time.as_secs_f64()
}

/// Formats a number. The result is empty if it was not measured.
fn format_number(number: Option<f64>, digits: usize) -> String {
    number.map_or_else(String::new, |number| format!("{number:.digits$}"))
}

/// Returns the runs and the time that it took to find each bug. `mode` says how the searches ran.
pub fn detection(mode: &str, results: &[BugResults]) -> Results<9> {
    let row = |bug: &BugResults| {
        [
            bug.name.to_owned(),
            mode.to_owned(),
            bug.successes().count().to_string(),
            bug.searches.len().to_string(),
            format_number(bug.quantile(MEDIAN, runs), 0),
            format_number(bug.quantile(P90, runs), 0),
            format_number(bug.quantile(MEDIAN, seconds), 1),
            format_number(bug.quantile(P90, seconds), 1),
            bug.anomalies().join(" "),
        ]
    };
    Results {
        name: "zoo",
        columns: [
            "bug",
            "mode",
            "found",
            "searches",
            "runs_median",
            "runs_p90",
            "seconds_median",
            "seconds_p90",
            "anomalies",
        ],
        rows: results.iter().map(row).collect(),
    }
}

/// Returns the verdict counts for the correct broker.
pub fn false_positives(counts: &[VerdictCounts]) -> Results<5> {
    let row = |counts: &VerdictCounts| {
        [
            counts.command.clone(),
            counts.runs.to_string(),
            counts.invalid.to_string(),
            counts.unknown.to_string(),
            counts.failed.to_string(),
        ]
    };
    Results {
        name: "false-positives",
        columns: [
            "command",
            "runs",
            "false_positives",
            "unknown",
            "harness_failures",
        ],
        rows: counts.iter().map(row).collect(),
    }
}
