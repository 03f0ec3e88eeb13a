//! The ways in which a campaign's result leaves the program: reports, JSON and the exit code.

use std::io::Write;
use std::path::Path;

use anyhow::Context;
use plimsoll_checkers::Validity;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::replace;
use plimsoll_report::document::{Block, Document};
use plimsoll_report::escape::printable_json;
use plimsoll_report::sites::SiteMap;
use plimsoll_report::text::join;
use plimsoll_report::{Screen, render};
use plimsoll_spec::options::Format;
use serde_json::Value;

/// The format that a document is built for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Medium {
    /// A terminal that needs abbreviated column names.
    NarrowTerminal,
    Terminal,
    Markdown,
    Html,
}

impl Medium {
    /// Returns the kind of terminal that `screen` is. Full column names need 100 columns.
    fn terminal(screen: Screen) -> Self {
        match screen.columns {
            ..100 => Self::NarrowTerminal,
            _ => Self::Terminal,
        }
    }

    /// Returns `map` as a drawing, or else as a table.
    pub(crate) fn site_map(self, map: &SiteMap) -> Vec<Block> {
        match self {
            Self::Html => map.drawing(),
            _ => map.listing(),
        }
    }

    /// Joins the lines of a table cell. One in Markdown cannot have several.
    pub(crate) fn cell_lines(self, lines: impl IntoIterator<Item = String>) -> String {
        join(lines, if self == Self::Markdown { "; " } else { "\n" })
    }
}

/// Writes the result of `command` to `dir` as JSON, Markdown and HTML, and prints it.
pub(crate) fn publish(
    dir: &Path,
    command: &str,
    document: &dyn Fn(Medium) -> Document,
    json: &Value,
    format: Format,
) -> anyhow::Result<()> {
    let json = format!("{json:#}");
    for (extension, text) in [
        ("json", printable_json(&json) + "\n"),
        ("md", render::markdown(&document(Medium::Markdown))),
        ("html", render::html(&document(Medium::Html))),
    ] {
        replace(&dir.join(format!("{command}.{extension}")), text.as_bytes())?;
    }
    let screen = Screen::stderr();
    let summary = render::terminal(&document(Medium::terminal(screen)), screen);
    plimsoll_report::say::raw(&format!("\n{summary}"));
    say!("Report:  {}/{command}.html", dir.display());
    print_json(format, &json)
}

/// Prints `json` to stdout if `format` selects it. Human-readable output goes to stderr.
pub(crate) fn print_json(format: Format, json: &str) -> anyhow::Result<()> {
    if format == Format::Json {
        writeln!(std::io::stdout(), "{}", printable_json(json)).context("writing to stdout")?;
    }
    Ok(())
}

/// Returns the exit code of a campaign. A violation takes precedence over a harness failure.
pub(crate) fn exit_code(valid: Validity, has_harness_failure: bool) -> Exit {
    if has_harness_failure && valid != Validity::Invalid {
        Exit::HarnessFailure
    } else {
        Exit::from_validity(valid)
    }
}
