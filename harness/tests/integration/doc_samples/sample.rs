//! Compares the output that a page shows with the real output, and brings it up to date.
//!
//! A sample consists of *parts*, with a line of `...` between them. It may start and end anywhere in
//! the output.

use std::ops::{Range, RangeInclusive};
use std::sync::LazyLock;

use regex_lite::Regex;
use strsim::sorensen_dice;

const GAP: &str = "...";

/// Matches what depends on the date or the machine. Simulated times do not, and so are compared.
static VARYING: LazyLock<Regex> = LazyLock::new(|| {
    let duration = r"(\d+(\.\d+)? ?(ms|min|s|m|h) ?)+";
    let patterns = [
        // The name of a result directory. It has a suffix if another was created in the same second.
        r"\d{8}T\d{6}Z[\w-]*".to_owned(),
        r"\d{4}-\d\d-\d\d[ T]\d\d:\d\d(:\d\d)?".to_owned(),
        format!("{duration}elapsed"),
        format!("(; )?about {duration}left( before reruns)?"),
        format!(r"\(seed \d+, {duration}"),
        r"\d+ at a time".to_owned(),
    ];
    Regex::new(&patterns.join("|")).unwrap()
});

/// Returns `line` without what differs between two runs of one command.
pub fn normalize(line: &str) -> String {
    VARYING.replace_all(line.trim_end(), "").into_owned()
}

pub fn is_placeholder(shown: &str) -> bool {
    shown.trim() == "OUTPUT TO BE FILLED IN"
}

fn is_gap(line: &str) -> bool {
    line.trim() == GAP
}

/// Returns whether `output` has the parts of `shown` in order, each as consecutive whole lines.
pub fn shows(output: &str, shown: &str) -> bool {
    let output: Vec<&str> = output.lines().collect();
    let shown: Vec<&str> = shown.lines().collect();
    let mut rest = output.as_slice();
    for part in shown
        .split(|line| is_gap(line))
        .filter(|part| !part.is_empty())
    {
        match find(rest, part) {
            Some(range) => rest = &rest[range.end..],
            None => return false,
        }
    }
    true
}

/// Returns `shown` with each outdated part replaced by the lines of `output` that resemble it most.
pub fn updated(output: &str, shown: &str) -> String {
    if is_placeholder(shown) {
        return output.trim_matches('\n').to_owned();
    }
    let output: Vec<&str> = output.lines().collect();
    let shown: Vec<&str> = shown.lines().collect();
    let mut rest = output.as_slice();
    let mut lines = Vec::new();
    for part in shown.chunk_by(|line, next| is_gap(line) == is_gap(next)) {
        if rest.is_empty() {
            break;
        }
        if is_gap(part[0]) {
            lines.push(GAP);
            continue;
        }
        let Range { start, end } = find(rest, part).unwrap_or_else(|| find_similar(rest, part));
        lines.extend_from_slice(&rest[start..end]);
        rest = &rest[end..];
    }
    lines.join("\n")
}

fn find(output: &[&str], part: &[&str]) -> Option<Range<usize>> {
    let output: Vec<String> = output.iter().copied().map(normalize).collect();
    let part: Vec<String> = part.iter().copied().map(normalize).collect();
    let start = output.windows(part.len()).position(|lines| lines == part)?;
    Some(start..start + part.len())
}

/// Finds the most similar lines. It then moves both ends, because lines may have been added or removed.
fn find_similar(output: &[&str], part: &[&str]) -> Range<usize> {
    let length = part.len().min(output.len());
    let start = best_index(0..=output.len() - length, 0, |start| {
        sorensen_dice(&part.concat(), &output[start..start + length].concat())
    });
    let margin = length / 2 + 2;
    let find_near = |line: &str, expected: usize, lowest: usize| {
        let from = expected.saturating_sub(margin).max(lowest);
        let to = (expected + margin).min(output.len() - 1);
        best_index(from..=to, expected, |index| {
            sorensen_dice(line, output[index])
        })
    };
    let first = find_near(part[0], start, 0);
    let last = find_near(part[part.len() - 1], first.max(start + length - 1), first);
    first..last + 1
}

/// Returns the index with the highest score. Of several, it is the nearest to `expected`.
fn best_index(
    indexes: RangeInclusive<usize>,
    expected: usize,
    score: impl Fn(usize) -> f64,
) -> usize {
    let best = indexes.max_by(|&a, &b| {
        let nearer = b.abs_diff(expected).cmp(&a.abs_diff(expected));
        score(a).total_cmp(&score(b)).then(nearer)
    });
    best.unwrap()
}

#[test]
fn only_a_gap_skips_lines() {
    let output = "a\nb\nc\n";
    assert!(shows(output, "a\n...\nc\n"));
    for shown in ["a\nc\n", "c\n...\na\n", "a\n...\nd\n"] {
        assert!(!shows(output, shown), "{shown}");
    }
}

#[test]
fn wall_clock_times_may_differ_but_simulated_times_may_not() {
    assert!(shows(
        "results/20270203T040506Z-log-1-2/report.html, 1 min 5 s elapsed",
        "results/20260101T000000Z-log-1/report.html, 9.5 s elapsed"
    ));
    assert!(shows("[1/9] passed; about 2 min left", "[1/9] passed"));
    assert!(!shows("downtime 2.4 s", "downtime 2.5 s"));
}

#[test]
fn an_update_keeps_the_gaps() {
    let output = "progress\n25 records were lost.\nCause: a new leader.\nFix: use acks=all.\n\ndetails\nRepeat: test\n";
    let shown = "48 records were lost.\nFix: use acks=all.\n...\nRepeat: test\n";
    assert_eq!(
        updated(output, shown),
        "25 records were lost.\nCause: a new leader.\nFix: use acks=all.\n...\nRepeat: test"
    );
    assert_eq!(updated("a\nb\n", "OUTPUT TO BE FILLED IN\n"), "a\nb");
}
