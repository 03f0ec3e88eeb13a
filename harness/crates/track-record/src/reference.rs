//! Generates the table in `docs/reference/track-record.md`, and checks that it is current.

use crate::{Bug, Command, Origin};

const PATH: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../../docs/reference/track-record.md"
);
const UPDATE_COMMAND: &str = "PLIMSOLL_UPDATE_DOCS=1 cargo test -p plimsoll-track-record";
const HEADER: &str = "| Software | Bug | Origin | How to see it |\n|---|---|---|---|\n";

fn row(bug: &Bug) -> String {
    let name = bug.own_name.as_ref().map(|name| format!("*{name}.* "));
    let cells = [
        format!("{} {}", bug.software, bug.versions),
        format!("{}{}", name.unwrap_or_default(), bug.summary),
        origin(bug),
        how_to_see(bug),
    ];
    let cells = cells.map(|cell| cell.trim().replace('|', "\\|").replace('\n', " "));
    format!("| {} |\n", cells.join(" | "))
}

fn file_link(text: &str, bug: &Bug, file: &str) -> String {
    format!("[{text}](../../bugs/{}/{file})", bug.id)
}

fn origin(bug: &Bug) -> String {
    let reports = bug.reports.iter();
    let links = reports.map(|report| format!("[{}]({})", report.name, report.link));
    let links = Vec::from_iter(links).join(" and ");
    let discovered = file_link("**Discovered**", bug, "README.md");
    match (bug.origin, links.is_empty()) {
        (Origin::Discovered, true) => discovered,
        (Origin::Discovered, false) => format!("{discovered}, and reported as {links}"),
        (Origin::Published, true) => "Published".to_owned(),
        (Origin::Published, false) => links,
        (Origin::Similar, _) => format!("Like {links}"),
    }
}

fn how_to_see(bug: &Bug) -> String {
    let reproducer = |file: &String| file_link(&format!("`{file}`"), bug, file) + ".";
    let sentences = [
        bug.reproducer.as_ref().map(reproducer),
        bug.command.as_ref().map(command),
        bug.how_to_see.clone(),
    ];
    Vec::from_iter(sentences.into_iter().flatten()).join(" ")
}

fn command(command: &Command) -> String {
    match &command.fixed {
        Some(fixed) => format!("`{}`. It passes with `{fixed}`.", command.line()),
        None => format!("`{}`.", command.line()),
    }
}

#[test]
fn the_reference_page_is_current() {
    let marker = format!("<!-- Generated from bugs/*/bug.toml by `{UPDATE_COMMAND}`. -->\n\n");
    let page = std::fs::read_to_string(PATH).expect(PATH);
    let (before, rest) = page.split_once(&marker).expect("the marker");
    let (_, after) = rest.split_once("\n\n").expect("text after the table");
    let bugs = crate::bugs().unwrap_or_else(|error| panic!("{error}"));
    let rows = String::from_iter(bugs.iter().map(row));
    let expected = format!("{before}{marker}{HEADER}{rows}\n{after}");
    if std::env::var_os("PLIMSOLL_UPDATE_DOCS").is_some() {
        std::fs::write(PATH, &expected).expect(PATH);
    } else {
        assert!(page == expected, "{PATH} is stale; run `{UPDATE_COMMAND}`");
    }
}
