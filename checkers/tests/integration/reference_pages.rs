//! Keeps the reference pages in step with the tables of anomalies and of causes.
//!
//! The tables of causes in `checkers.md` are generated. The others also say when an anomaly is permitted,
//! which depends on the workload, or shorten a fix. People write those, and a test compares their names.

use std::collections::BTreeSet;

use plimsoll_checkers::cause::{CauseFamily, CauseKind};
use plimsoll_checkers::{Anomaly, Family};

const UPDATE_COMMAND: &str =
    "PLIMSOLL_UPDATE_DOCS=1 cargo test -p plimsoll-checkers --test integration reference_pages";
const CAUSE_HEADER: &str = "| `kind` | What was observed |\n|---|---|\n";

fn path(page: &str) -> String {
    format!("{}/../docs/reference/{page}", env!("CARGO_MANIFEST_DIR"))
}

fn read(page: &str) -> String {
    std::fs::read_to_string(path(page)).expect(page)
}

/// Returns the names in the first column of the tables in which that column has this `heading`.
fn listed_names<'p>(page: &'p str, heading: &str) -> BTreeSet<&'p str> {
    let header = format!("| {heading} |");
    let tables = page
        .split("\n\n")
        .filter(|block| block.starts_with(&header));
    let cells = tables
        .flat_map(str::lines)
        .filter_map(|row| row.split('|').nth(1));
    cells
        .flat_map(|cell| cell.split('`').skip(1).step_by(2))
        .collect()
}

#[test]
fn every_anomaly_is_described_and_no_other() {
    let checkers = read("checkers.md");
    for name in listed_names(&checkers, "Anomaly") {
        assert!(Anomaly::named(name).family().is_some(), "{name} has no row");
    }
    let (watch, soak) = (read("existing-cluster.md"), read("soak.md"));
    let is_missing = |anomaly: &&Anomaly| {
        let name = format!("`{anomaly}`");
        let is_elsewhere = match anomaly.family() {
            Some(Family::WatchedTopics) => watch.contains(&name),
            Some(Family::Soaks) => soak.contains(&name),
            _ => false,
        };
        !is_elsewhere && !checkers.contains(&name)
    };
    let missing = Vec::from_iter(Anomaly::ROWS.iter().filter(is_missing));
    assert!(missing.is_empty(), "the reference lacks {missing:?}");
}

#[test]
fn every_bug_of_an_application_is_described_and_no_other() {
    let page = read("applications.md");
    let listed = listed_names(&page, "Cause");
    for kind in CauseKind::ROWS {
        let is_missing =
            kind.family() == CauseFamily::Applications && !listed.contains(kind.name());
        assert!(!is_missing, "applications.md lacks {}", kind.name());
    }
    let names = BTreeSet::from_iter(CauseKind::ROWS.iter().map(|kind| kind.name()));
    for name in listed {
        assert!(names.contains(name), "{name} has no row");
    }
}

/// Returns the table of each family of causes, except for that of applications.
fn cause_tables() -> Vec<String> {
    let families = CauseKind::ROWS.chunk_by(|one, next| one.family() == next.family());
    let row = |kind: &CauseKind| format!("| `{}` | {} |\n", kind.name(), kind.description());
    families
        .filter(|kinds| kinds[0].family() != CauseFamily::Applications)
        .map(|kinds| kinds.iter().map(row).collect())
        .collect()
}

#[test]
fn the_tables_of_causes_are_current() {
    let page = read("checkers.md");
    let parts = Vec::from_iter(page.split(CAUSE_HEADER));
    let tables = cause_tables();
    assert_eq!(parts.len(), tables.len() + 1, "each family needs a table");
    let mut expected = parts[0].to_owned();
    for (table, part) in tables.iter().zip(&parts[1..]) {
        let lines = part.split_inclusive('\n');
        expected += CAUSE_HEADER;
        expected += table;
        expected.extend(lines.skip_while(|line| line.starts_with('|')));
    }
    if std::env::var_os("PLIMSOLL_UPDATE_DOCS").is_some() {
        std::fs::write(path("checkers.md"), &expected).unwrap();
    } else {
        assert!(
            page == expected,
            "checkers.md is stale; run `{UPDATE_COMMAND}`"
        );
    }
}
