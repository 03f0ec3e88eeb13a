//! Checks several histories, prints one line for each and returns the most severe exit code.
//!
//! A violation takes precedence over an unreadable history, which takes precedence over one that is
//! inconclusive or incomplete.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use plimsoll_checkers::Validity;
use plimsoll_console::escape::{printable, printable_json};
use plimsoll_console::text::{join, text_if};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::UsageError;
use plimsoll_report::Outcome;
use plimsoll_spec::options::Format;
use serde_json::{Value as Json, json};

use super::args::CheckArgs;
use super::file::run;
use super::output::{CheckOutput, print_json};

/// The label of a history that could not be read, and so has no result.
const NOT_CHECKED: &str = "not checked";

/// Checks each file and prints its result immediately.
pub(super) fn command(args: &CheckArgs, files: &[PathBuf]) -> Exit {
    let mut exits = Vec::with_capacity(files.len());
    let mut outcomes = BTreeMap::new();
    for file in files {
        let result = run(args, file, None);
        exits.push(result.as_ref().map_or(Exit::Usage, CheckOutput::exit));
        if let Ok(result) = &result {
            *outcomes.entry(result.outcome).or_insert(0) += 1;
        }
        match args.format {
            Format::Human | Format::Full => plimsoll_console::say_result!("{}", line(file, result)),
            Format::Json => {
                if let Err(exit) = print_json(&json_line(file, result.map(|result| result.output)))
                {
                    return exit;
                }
            }
        }
    }
    if args.format != Format::Json {
        plimsoll_console::say_result!("{}", summary(&outcomes, files.len()));
    }
    worst(&exits)
}

fn worst(exits: &[Exit]) -> Exit {
    let order = [Exit::Violation, Exit::Usage, Exit::Unknown];
    let mut order = order.into_iter();
    order
        .find(|exit| exits.contains(exit))
        .unwrap_or(Exit::Valid)
}

/// Formats the result, the file name and the text of the report's headline.
fn line(file: &Path, result: Result<CheckOutput, UsageError>) -> String {
    let (label, text) = match result {
        Ok(output) => {
            let headline = printable(&output.output).replace('\n', " ");
            let text = format!("{}: {headline}", file.display());
            (output.outcome.to_string(), text)
        }
        // The error message includes the file name.
        Err(error) => (NOT_CHECKED.to_owned(), error.to_string()),
    };
    format!("{label:<15}  {text}")
}

/// Formats a verdict, or the reason that there is none, as one line of JSON with the file's name.
pub(super) fn json_line(file: &Path, output: Result<String, UsageError>) -> String {
    let read = output
        .map_err(|error| error.to_string())
        .and_then(|output| {
            serde_json::from_str::<Json>(&output).map_err(|error| error.to_string())
        });
    let mut object =
        read.unwrap_or_else(|error| json!({"valid": Validity::Unknown, "error": error}));
    object["file"] = json!(file.display().to_string());
    printable_json(&object.to_string()) + "\n"
}

/// Counts the histories by their result, the most severe first. The others of `total` were unreadable.
fn summary(outcomes: &BTreeMap<Outcome, usize>, total: usize) -> String {
    let counts = outcomes
        .iter()
        .map(|(outcome, count)| format!("{count} {outcome}"));
    let unreadable = total - outcomes.values().sum::<usize>();
    let unreadable = text_if(unreadable > 0, format!("{unreadable} {NOT_CHECKED}"));
    let all = match total {
        1 => "1 history".to_owned(),
        many => format!("{many} histories"),
    };
    format!("{all}: {}.", join(counts.chain([unreadable]), "; "))
}
