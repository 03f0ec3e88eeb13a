//! Renders zoo measurements as Markdown tables and inserts them into a page.

use std::fmt::Write;
use std::path::Path;

use anyhow::{Context, bail};
use plimsoll_engine::run_dir::replace;
use plimsoll_report::escape::code_span as code;
use plimsoll_report::numbers::count;

use super::detection::{BugResults, SearchResult};
use super::false_positives::VerdictCounts;

const MEDIAN: f64 = 0.5;
const P90: f64 = 0.9;

fn runs(search: &SearchResult) -> f64 {
    search.runs as f64
}

fn seconds(search: &SearchResult) -> f64 {
    search.time.as_secs_f64()
}

/// Formats a number, or a dash if it was not measured.
fn format_number(number: Option<f64>, digits: usize) -> String {
    number.map_or_else(|| "–".to_owned(), |number| format!("{number:.digits$}"))
}

/// Renders the number of runs and the time that it took to find each bug.
pub fn detection(results: &[BugResults]) -> String {
    let mut text = "| Bug | Found | Runs, median | Runs, p90 | Seconds, median | Seconds, p90 | Anomalies | Options |\n\
         |---|--:|--:|--:|--:|--:|---|---|\n"
        .to_owned();
    for bug in results {
        let _ = writeln!(
            text,
            "| {} | {} of {} | {} | {} | {} | {} | {} | {} |",
            code(bug.name),
            bug.successes().count(),
            bug.searches.len(),
            format_number(bug.quantile(MEDIAN, runs), 0),
            format_number(bug.quantile(P90, runs), 0),
            format_number(bug.quantile(MEDIAN, seconds), 1),
            format_number(bug.quantile(P90, seconds), 1),
            bug.anomalies().join(", "),
            code(bug.options),
        );
    }
    text
}

/// Renders the verdict counts for the correct broker.
pub fn false_positives(rows: &[VerdictCounts]) -> String {
    let mut text =
        "| Command | Seeds | Runs | False positives | Unknown | Harness failures |\n|---|---|--:|--:|--:|--:|\n"
            .to_owned();
    for row in rows {
        let _ = writeln!(
            text,
            "| {} | 1 to {} | {} | {} | {} | {} |",
            code(&row.command),
            row.last_seed,
            count(row.runs),
            row.invalid,
            row.unknown,
            row.failed
        );
    }
    text
}

/// Replaces the text between `<!-- NAME -->` and `<!-- end of NAME -->` with `table`.
pub fn insert(file: &Path, name: &str, table: &str) -> anyhow::Result<()> {
    let (before, after) = split_at_markers(file, name)?;
    let text = format!("{before}{}\n{after}", table.trim_end());
    replace(file, text.as_bytes())?;
    Ok(())
}

/// Returns the text before and after the table called `name`, including the markers.
pub fn split_at_markers(file: &Path, name: &str) -> anyhow::Result<(String, String)> {
    let text =
        std::fs::read_to_string(file).with_context(|| format!("reading {}", file.display()))?;
    let (begin, end) = (
        format!("<!-- {name} -->\n"),
        format!("<!-- end of {name} -->"),
    );
    let Some((before, rest)) = text.split_once(&begin) else {
        bail!("{}: missing marker {}", file.display(), begin.trim_end());
    };
    let Some((_, after)) = rest.split_once(&end) else {
        bail!("{}: missing marker {end}", file.display());
    };
    Ok((format!("{before}{begin}"), format!("{end}{after}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaces_only_the_marked_table() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("page.md");
        let page = "# A\n<!-- zoo -->\nold\n<!-- end of zoo -->\n## B\n";
        std::fs::write(&file, page).expect("written");
        insert(&file, "zoo", "| new |\n").expect("both markers");
        let now = std::fs::read_to_string(&file).expect("readable");
        assert_eq!(now, page.replace("old", "| new |"));
        let error = insert(&file, "clean", "x").expect_err("a missing marker");
        assert!(error.to_string().contains("<!-- clean -->"), "{error}");
    }
}
