//! Tests of complete reports, and the fixtures that they share.

mod faults;
mod headline;
mod hostile_text;
mod key_value;
mod log;
mod losses;
mod model;
mod renderers;
pub(crate) mod script;

use std::collections::BTreeMap;

use plimsoll_checkers::history::History;
use plimsoll_checkers::{AnyVerdict, Checker, LogChecker, LogVerdict, Timeline, formats};

use crate::{RunMeta, RunReport};
use plimsoll_console::Screen;

const GOLDEN: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../../checkers/tests/golden"
);

fn parse(text: &str) -> History {
    formats::read(text.as_bytes()).unwrap()
}

fn golden_text(name: &str) -> String {
    std::fs::read_to_string(format!("{GOLDEN}/{name}.jsonl")).unwrap()
}

fn golden(name: &str) -> History {
    parse(&golden_text(name))
}

pub(crate) fn log_verdict(history: &History) -> LogVerdict {
    match LogChecker::default().check(history, &Timeline::new(history)) {
        Ok(AnyVerdict::Log(verdict)) => verdict,
        other => panic!("expected a log verdict: {other:?}"),
    }
}

fn report(history: &History, verdict: impl Into<AnyVerdict>) -> RunReport<'_> {
    RunReport::new(
        history,
        verdict.into(),
        RunMeta::from_history(history, "history.jsonl"),
    )
}

fn log_report(history: &History) -> RunReport<'_> {
    report(history, log_verdict(history))
}

/// Returns the terminal report without its line wrapping.
fn unwrapped(report: &RunReport<'_>) -> String {
    Vec::from_iter(report.terminal(Screen::PLAIN).split_whitespace()).join(" ")
}

/// Returns the terminal, Markdown and HTML reports.
fn readable_formats(report: &RunReport<'_>) -> [String; 3] {
    [unwrapped(report), report.markdown(), report.html()]
}

/// Returns the contents of the files that `report` writes, by name.
fn files(report: &mut RunReport<'_>) -> BTreeMap<String, String> {
    let dir = tempfile::tempdir().unwrap();
    report.write(dir.path()).unwrap();
    let read = |entry: std::fs::DirEntry| {
        (
            entry.file_name().into_string().unwrap(),
            std::fs::read_to_string(entry.path()).unwrap(),
        )
    };
    dir.path().read_dir().unwrap().flatten().map(read).collect()
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "missing {part:?} in:\n{text}");
    }
}
