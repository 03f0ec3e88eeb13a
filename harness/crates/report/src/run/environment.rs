//! The last section of a page: the machine and the files of the run.

use std::path::Path;

use plimsoll_checkers::Validity;

use super::context::Context;
use crate::document::{Block, Cell, Fact, Section};
use plimsoll_console::numbers::count;
use plimsoll_console::text::text_if;
use plimsoll_engine::disk_evidence;

const HISTORY: &str = "history.jsonl.zst";

/// The contents and names of the files that a run directory can have.
const FILES: [(&str, &str); 10] = [
    ("configuration", "test.json"),
    ("operations", HISTORY),
    ("verdict", "verdict.json"),
    ("losses and findings", "lost.csv"),
    ("findings", "findings.csv"),
    ("records on disk", disk_evidence::FILE),
    ("CI summary", "report.md"),
    ("CI test results", "junit.xml"),
    ("node logs", "nodes/"),
    ("application and client logs", "instances/"),
];

const REPLAY_NOTE: &str = "A seed repeats the operations and faults, but not the timing of real \
    processes. Unless the run was simulated, expect similar findings with different counts.";

/// Converts the pairs that have a value to facts.
pub(super) fn facts(pairs: &[(String, String)]) -> Vec<Fact> {
    let known = pairs.iter().filter(|(_, value)| !value.is_empty());
    known.map(|(name, value)| Fact::new(name, value)).collect()
}

/// Builds the section. `dir` is the run directory, if the page is written there.
pub(super) fn section(context: &Context<'_>, dir: Option<&Path>) -> Section {
    let meta = context.meta;
    let seed = context.verdict.seed();
    let mut run = facts(&[("system".to_owned(), meta.header.system.clone())]);
    run.extend(
        meta.header
            .started_utc
            .iter()
            .map(|at| Fact::new("started", at)),
    );
    run.extend(facts(&meta.header.environment));
    let events = count(context.history.ops().len() as u64);
    run.push(Fact::new("events in history", events));
    run.extend(seed.map(|seed| Fact::new("seed", seed.to_string())));
    let note = Block::Note(text_if(seed.is_some(), REPLAY_NOTE));
    let files = dir.map(|dir| files(context, dir)).unwrap_or_default();
    let columns = vec![
        Section::new("Environment", vec![Block::Facts(run), note]),
        Section::new("Files", vec![Block::Facts(files)]),
    ];
    Section::new("", vec![Block::Columns(columns)])
}

fn files(context: &Context<'_>, dir: &Path) -> Vec<Fact> {
    let verdict = context.verdict;
    let is_clean = verdict.valid() == Validity::Valid && verdict.anomaly_counts().is_empty();
    // After reporting, the harness compresses the history and deletes a clean run's disk evidence.
    let will_exist = |name: &str| match name {
        disk_evidence::FILE if is_clean => false,
        HISTORY if dir.join("history.jsonl").exists() => true,
        _ => dir.join(name).exists(),
    };
    let files = FILES.into_iter().filter(|(_, name)| will_exist(name));
    Vec::from_iter(files.map(|(contents, name)| Fact::new(contents, Cell::from(name).link(name))))
}
