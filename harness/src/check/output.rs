//! Renders the result of checking one history.

use std::io::{self, Write};
use std::path::Path;

use plimsoll_checkers::history::History;
use plimsoll_checkers::{AnyVerdict, Validity};
use plimsoll_engine::exit::Exit;
use plimsoll_report::{RunMeta, RunReport, Screen};
use plimsoll_spec::options::Format;

use super::args::CheckArgs;
use super::error::CheckError;
use super::notes::InputNotes;

/// The result of checking one history.
#[derive(Debug)]
pub struct CheckOutput {
    /// The status of the verdict.
    pub validity: Validity,
    /// Whether it is valid although acknowledged writes were lost.
    pub permitted_loss: bool,
    /// The report in the requested format.
    pub output: String,
    /// The error from writing the HTML report. It does not affect the verdict.
    pub html_error: Option<CheckError>,
}

impl CheckOutput {
    /// Adds the notes about the input to the output.
    pub(super) fn add_notes(&mut self, notes: &InputNotes, format: Format, screen: Screen) {
        match format {
            Format::Human => self.output.push_str(&notes.text(screen.columns)),
            Format::Json => self.output = notes.prepend_to(&self.output),
        }
    }
}

/// Returns the report metadata. If the history has no replay command, this invocation is used.
pub(super) fn run_meta(args: &CheckArgs, file: &Path, history: &History) -> RunMeta {
    let mut meta = RunMeta::from_history(history, &file.display().to_string());
    if meta
        .replay
        .as_ref()
        .is_none_or(|replay| replay.starts_with("plimsoll check"))
    {
        meta.replay = Some(args.command_line(file));
    }
    meta
}

/// Renders the verdict in the requested format, and writes the page for `--html`.
pub(super) fn report(
    args: &CheckArgs,
    history: &History,
    verdict: AnyVerdict,
    meta: RunMeta,
    screen: Screen,
) -> CheckOutput {
    let lacks_guarantees = matches!(verdict, AnyVerdict::Log(_))
        && history.header().is_none()
        && args.guarantees.is_none();
    let mut report = RunReport::new(history, verdict, meta);
    let written = args.html.as_ref().map(|path| report.write_html(path));
    CheckOutput {
        validity: report.verdict().valid(),
        permitted_loss: report.verdict().has_permitted_loss(),
        output: match args.format {
            Format::Json => report.json() + "\n",
            Format::Human if lacks_guarantees => {
                report.terminal(screen)
                    + "The history specifies no guarantees, so every loss is a violation.\n"
            }
            Format::Human => report.terminal(screen),
        },
        html_error: written
            .and_then(Result::err)
            .map(|error| CheckError::Unwritable {
                path: error.path,
                source: error.source,
            }),
    }
}

/// Writes JSON to stdout. A failed write is a harness failure, so that a script cannot mistake
/// partial output for a verdict.
pub(super) fn print_json(text: &str) -> Result<(), Exit> {
    let mut out = io::stdout().lock();
    let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    written.map_err(|error| {
        say!("plimsoll: the verdict could not be written to standard output: {error}");
        Exit::HarnessFailure
    })
}
