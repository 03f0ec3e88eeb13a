//! Simulation is deterministic, so the documented output of a simulated command must be current.
//!
//! A sample is an `sh` block with one `plimsoll` command that has `--simulate`, and the `text` block
//! that follows it. A line of `...` stands for any number of lines.

use std::path::Path;

use crate::binary::stderr;
use crate::sandbox::Sandbox;

/// Returns the arguments and the documented output of each sample.
fn samples(page: &str) -> Vec<(&str, &str)> {
    let blocks: Vec<&str> = page.split("```").skip(1).step_by(2).collect();
    let pairs = blocks.windows(2).filter_map(|pair| {
        let line = pair[0].strip_prefix("sh\nplimsoll ")?.trim_end();
        Some((line, pair[1].strip_prefix("text\n")?))
    });
    pairs
        .filter(|(line, _)| line.contains("--simulate"))
        .collect()
}

/// Returns whether `output` has the parts of `shown` in order, each as consecutive whole lines.
fn shows(output: &str, shown: &str) -> bool {
    let output: Vec<&str> = output.lines().collect();
    let shown: Vec<&str> = shown.lines().collect();
    let mut rest = output.as_slice();
    for part in shown
        .split(|line| *line == "...")
        .filter(|part| !part.is_empty())
    {
        match rest.windows(part.len()).position(|lines| lines == part) {
            Some(start) => rest = &rest[start + part.len()..],
            None => return false,
        }
    }
    true
}

/// Runs the samples of a page, as on a terminal that is `columns` wide.
fn assert_samples_are_current(page: &str, columns: u16) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(page);
    let text = std::fs::read_to_string(path).unwrap();
    let samples = samples(&text);
    assert!(!samples.is_empty(), "{page} has no simulated sample");
    for (line, shown) in samples {
        let sandbox = Sandbox::new();
        let mut command = sandbox.command(line);
        command.env("COLUMNS", columns.to_string());
        let output = stderr(&command.output().unwrap());
        assert!(
            shows(&output, shown),
            "update {page}; `plimsoll {line}` now prints:\n{output}"
        );
    }
}

#[test]
fn the_samples_of_the_readme_are_current() {
    assert_samples_are_current("README.md", 120);
}

#[test]
fn the_samples_of_the_tutorials_are_current() {
    assert_samples_are_current("docs/tutorial/first-run.md", 80);
    assert_samples_are_current("docs/tutorial/replication.md", 80);
}

#[test]
fn only_a_gap_skips_lines() {
    let output = "a\nb\nc\n";
    assert!(shows(output, "a\n...\nc\n"));
    for shown in ["a\nc\n", "c\n...\na\n", "a\n...\nd\n"] {
        assert!(!shows(output, shown), "{shown}");
    }
}
