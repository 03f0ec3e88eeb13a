//! Checks several histories, prints one line for each and returns the most severe exit code.
//!
//! A violation takes precedence over an unreadable history, which takes precedence over an unknown
//! verdict.

use std::path::{Path, PathBuf};

use plimsoll_checkers::Validity;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::usage::UsageError;
use plimsoll_report::escape::{printable, printable_json};
use plimsoll_spec::options::Format;
use serde_json::{Value as Json, json};

use super::args::CheckArgs;
use super::file::run;
use super::output::{CheckOutput, print_json};

/// Checks each file and prints its result immediately.
pub(super) fn command(args: &CheckArgs, files: &[PathBuf]) -> Exit {
    let mut exits = Vec::with_capacity(files.len());
    let mut permitted = 0;
    for file in files {
        let result = run(args, file, None);
        let exit = match &result {
            Ok(result) => Exit::from_validity(result.validity),
            Err(_) => Exit::Usage,
        };
        exits.push(exit);
        let has_loss = result.as_ref().is_ok_and(|result| result.permitted_loss);
        permitted += usize::from(has_loss);
        match args.format {
            Format::Human => say!("{}", line(file, tag(exit, has_loss), result)),
            Format::Json => {
                if let Err(exit) = print_json(&json_line(file, result.map(|result| result.output)))
                {
                    return exit;
                }
            }
        }
    }
    if args.format == Format::Human {
        say!("{}", summary(&exits, permitted));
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

fn tag(exit: Exit, has_loss: bool) -> &'static str {
    match exit {
        Exit::Valid if has_loss => "LOSS, PERMITTED",
        Exit::Valid => "VALID",
        Exit::Violation => "INVALID",
        Exit::Unknown => "UNKNOWN",
        _ => "ERROR",
    }
}

/// Formats the status, the file name and the first sentence of the report.
fn line(file: &Path, tag: &str, result: Result<CheckOutput, UsageError>) -> String {
    match result {
        Ok(output) => format!(
            "{tag:<8} {}: {}",
            file.display(),
            printable(&output.output).replace('\n', " ")
        ),
        // The error message includes the file name.
        Err(error) => format!("{tag:<8} {error}"),
    }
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

fn summary(exits: &[Exit], permitted: usize) -> String {
    let labels = [
        (Exit::Valid, "valid"),
        (Exit::Violation, "invalid"),
        (Exit::Unknown, "unknown"),
        (Exit::Usage, "not checked"),
    ];
    let counts = labels.into_iter().filter_map(|(exit, label)| {
        let count = exits.iter().filter(|other| **other == exit).count();
        let losses = match exit {
            Exit::Valid if permitted > 0 => format!(" ({permitted} with permitted losses)"),
            _ => String::new(),
        };
        (count > 0).then(|| format!("{count} {label}{losses}"))
    });
    let counts: Vec<String> = counts.collect();
    let all = match exits.len() {
        1 => "1 history".to_owned(),
        many => format!("{many} histories"),
    };
    format!("{all}: {}.", counts.join(", "))
}
