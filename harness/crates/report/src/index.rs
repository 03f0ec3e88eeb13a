//! The results index: one self-contained page that lists runs and campaigns.
//!
//! The page embeds its entries as JSON and shows a part of them at a time, so that it stays
//! responsive with thousands. [`entries`] reads them back, so the index needs no other file.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::path::Path;

use maud::{Markup, PreEscaped, html};
use serde::{Deserialize, Serialize};

use crate::outcome::Outcome;
use crate::render::html::{page, status_class};
use plimsoll_console::escape::printable_json;

/// The name of the page.
pub const FILE: &str = "index.html";
/// If this variable is set and not empty, only `plimsoll index` writes an index.
const DISABLE_VARIABLE: &str = "PLIMSOLL_NO_INDEX";
/// Identifies an index without reading all of it. It is within the first [`HEAD_BYTES`].
const TITLE_ELEMENT: &str = "<title>plimsoll: results</title>";
const HEAD_BYTES: u64 = 512;
const CSS: &str = include_str!("../assets/index.css");
const SCRIPT: &str = include_str!("../assets/index.js");
/// Precedes the entries, and identifies a page as an index.
const DATA_START: &str = r#"<script type="application/json" id="plimsoll-index">"#;
const DATA_END: &str = "</script>";
/// The key and heading of each column.
const COLUMNS: [(&str, &str); 6] = [
    ("started", "started (UTC)"),
    ("outcome", "result"),
    ("kind", "command"),
    ("system", "system"),
    ("settings", "settings"),
    ("summary", "summary"),
];

/// One row of the index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The name of the directory or file, which is next to the index.
    pub name: String,
    /// The report's path, relative to the index. `None` if it was deleted.
    pub link: Option<String>,
    /// The subcommand, such as `test`.
    pub kind: String,
    /// The result that its report shows.
    pub outcome: Outcome,
    /// The system under test. Empty if it was not recorded.
    pub system: String,
    /// The options that differ from the defaults.
    pub settings: String,
    /// The main figures or findings.
    pub summary: String,
    /// The start time in RFC 3339 format. Empty if it was not recorded.
    pub started: String,
    /// The figures of a soak that is part of a trend.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trend: Option<TrendPoint>,
    /// The modification time of `name` when it was read. With `None`, it is read again.
    pub modified_ns: Option<u64>,
}

impl Default for Entry {
    fn default() -> Self {
        Self {
            name: String::new(),
            link: None,
            kind: String::new(),
            outcome: Outcome::Incomplete,
            system: String::new(),
            settings: String::new(),
            summary: String::new(),
            started: String::new(),
            trend: None,
            modified_ns: None,
        }
    }
}

/// The figures of one soak.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrendPoint {
    /// Soaks of the same suite and system form a trend.
    pub suite: String,
    /// Runs that passed, or found only what their settings permit.
    pub valid: u64,
    /// Runs that found something that their settings forbid.
    pub invalid: u64,
    /// Runs that were inconclusive, or in which the harness failed.
    pub inconclusive: u64,
    /// The write downtime of the worst run, if it was measured.
    pub outage_ms_max: Option<u64>,
}

/// Returns whether the environment tells commands to leave the index alone.
pub fn is_disabled() -> bool {
    std::env::var_os(DISABLE_VARIABLE).is_some_and(|value| !value.is_empty())
}

/// Returns whether the directory `out` has an index, as opposed to none or another page of that name.
pub fn exists_in(out: &Path) -> bool {
    let path = out.join(FILE);
    // Opening a FIFO would block.
    if !path.is_file() {
        return false;
    }
    let mut head = Vec::new();
    let read = File::open(path).and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head));
    read.is_ok() && String::from_utf8_lossy(&head).contains(TITLE_ELEMENT)
}

/// Writes an empty index into the results directory `out`, so that the pages of its first result can
/// link to it. A failure is ignored, because the update after the command reports it.
pub fn create_if_missing(out: &Path) {
    let path = out.join(FILE);
    if is_disabled() || path.exists() {
        return;
    }
    let text = render(&[]);
    if let Ok(mut file) = File::create_new(&path)
        && file.write_all(text.as_bytes()).is_err()
    {
        // A partial page would be taken for one of the user's, and never be replaced.
        let _ = fs::remove_file(&path);
    }
}

/// Renders the page.
pub fn render(entries: &[Entry]) -> String {
    // Entries hold only strings and integers, which always serialize.
    let json = serde_json::to_string(entries).unwrap_or_default();
    // A literal `<` could end the script element.
    let json = printable_json(&json).replace('<', "\\u003c");
    let body = html! {
        header.verdict {
            h1 { "Results" }
            noscript { p.text { "This page needs JavaScript. Each directory next to it has its own report." } }
        }
        section #trends hidden {
            h2 { "Soak trend" }
            div.legend {
                span { i.sw.valid {} "passed or permitted" }
                span { i.sw.invalid {} "forbidden" }
                span { i.sw.inconclusive {} "inconclusive or harness failed" }
                span { "One bar per soak, oldest first. × marks a missed canary, and ? an incomplete soak." }
            }
        }
        section.js-only { h2 { "Runs and campaigns" } (filters()) (table()) }
        footer { "plimsoll " (env!("CARGO_PKG_VERSION")) }
        (PreEscaped(DATA_START)) (PreEscaped(json)) (PreEscaped(DATA_END))
        script { (PreEscaped(SCRIPT)) }
    };
    page("results", CSS, &body)
}

/// Returns the entries of a page from [`render`], or `None` if `page` is not an index. Entries that
/// cannot be parsed are omitted.
pub fn entries(page: &str) -> Option<Vec<Entry>> {
    let (_, rest) = page.split_once(DATA_START)?;
    let (json, _) = rest.split_once(DATA_END).unwrap_or_default();
    Some(serde_json::from_str(json).unwrap_or_default())
}

fn filters() -> Markup {
    html! {
        div.filters {
            label.search { "Search" input #search type="search" placeholder="acks 1"; }
            @for (key, name) in [("outcome", "Result"), ("kind", "Command"), ("system", "System")] {
                label { (name) select data-filter=(key) { option value="" { "all" } } }
            }
        }
        p #count .cap aria-live="polite" {}
        @for outcome in Outcome::all() {
            @let status = outcome.status();
            template data-outcome=(outcome.name()) {
                span.status.(status_class(status)) { (status) (outcome.to_string()) }
            }
        }
    }
}

fn table() -> Markup {
    html! {
        div.scroll tabindex="0" role="region" aria-label="Runs and campaigns" {
            table #results {
                thead { tr { @for (key, name) in COLUMNS {
                    th scope="col" { button data-sort=(key) { (name) } }
                } } }
                tbody {}
            }
        }
        button #more hidden { "Show more" }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hostile_text_is_inert_and_is_read_back_unchanged() {
        let hostile = format!("{DATA_END}<img src=x><!--\u{1b}\u{202e}\"\\{DATA_START}");
        let written = [Entry {
            settings: hostile.clone(),
            link: Some(hostile),
            ..Entry::default()
        }];
        let page = render(&written);
        assert!(!page.contains("<img") && !page.contains(['\u{1b}', '\u{202e}']));
        assert_eq!(entries(&page).as_deref(), Some(&written[..]));
    }

    #[test]
    fn a_damaged_index_is_empty_and_another_page_is_not_an_index() {
        let page = render(&[Entry::default()]);
        assert_eq!(entries(&page.replace("[{\"", "[")), Some(Vec::new()));
        assert_eq!(entries("<h1>My site</h1>"), None);
    }
}
