//! `plimsoll convert IN OUT`: converts a history, for example to check it with Elle or Knossos.
//!
//! The input is validated as in `plimsoll check`. The output file is replaced atomically.

mod write;

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use clap::{Args, ValueEnum};
use plimsoll_checkers::formats::Format;
use plimsoll_engine::exit::Exit;

use crate::check::{load, uncompressed_name, verify_run_dir};

/// Arguments of `plimsoll convert`.
#[derive(Debug, Clone, Args)]
pub struct ConvertArgs {
    /// Input history in any format that `check` accepts; `-` is stdin
    #[arg(value_name = "IN")]
    pub input: PathBuf,
    /// Output file: .jsonl or .edn, optionally with .zst or .gz; `-` is stdout
    #[arg(value_name = "OUT")]
    pub output: PathBuf,
    /// Output format [default: from the extension of OUT]
    #[arg(long, value_enum, value_name = "FORMAT")]
    pub to: Option<OutputFormat>,
    /// Input format [default: detected from the contents]
    #[arg(long, value_enum, value_name = "FORMAT")]
    pub from: Option<InputFormat>,
    /// Replace OUT if it exists
    #[arg(long)]
    pub force: bool,
}

/// A supported output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum OutputFormat {
    /// JSON lines
    #[value(alias = "json")]
    Jsonl,
    /// Op maps as in Jepsen's history.edn
    Edn,
}

/// A supported input format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum InputFormat {
    /// JSON lines
    #[value(alias = "json")]
    Jsonl,
    /// A JSON array of objects, or a sequence of pretty-printed objects
    JsonObjects,
    /// A sequence or vector of EDN op maps
    Edn,
    /// Jepsen's history.txt
    Txt,
    /// A Jepsen log that contains operations
    Etcd,
}

impl InputFormat {
    fn format(self) -> Format {
        match self {
            InputFormat::Jsonl => Format::JsonLines,
            InputFormat::JsonObjects => Format::JsonObjects,
            InputFormat::Edn => Format::Edn,
            InputFormat::Txt => Format::Text,
            InputFormat::Etcd => Format::EtcdLog,
        }
    }
}

/// Runs the subcommand.
pub fn command(args: &ConvertArgs) -> Exit {
    match convert(args) {
        Ok(ops) => {
            if !is_stdout(&args.output) {
                say!("{ops} lines written to {}", args.output.display());
            }
            Exit::Valid
        }
        Err(error) => {
            say!("plimsoll: {error}");
            Exit::Usage
        }
    }
}

fn convert(args: &ConvertArgs) -> anyhow::Result<usize> {
    let format = args.to.or_else(|| format_from_extension(&args.output));
    let name = args.output.display();
    let format = format.with_context(|| {
        format!("cannot infer the format of {name}; use --to, or the extension .jsonl or .edn")
    })?;
    let mut output = args.output.clone();
    if !is_stdout(&output) && output.symlink_metadata().is_ok() {
        ensure!(args.force, "{name} exists; use --force to replace it");
        // Replace the target of a symbolic link, not the link.
        output = std::fs::canonicalize(&output).unwrap_or(output);
        ensure!(
            output.is_file(),
            "cannot replace {}: not a regular file; write to - and redirect instead",
            output.display()
        );
    }
    verify_run_dir(&args.input)?;
    let loaded = load(&args.input, args.from.map(InputFormat::format))?;
    if let Some(reason) = &loaded.partial {
        say!("Note: the input is incomplete, and so is the output: {reason}.");
    }
    let history = loaded.history;
    let written = if is_stdout(&args.output) {
        write::to_stdout(&history, format)
    } else {
        write::to_file(&history, format, &output)
    };
    written.map_err(|error| anyhow!("cannot write {name}: {error}"))?;
    Ok(history.ops().len())
}

fn is_stdout(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Infers the format from the file extension, ignoring `.zst` and `.gz`.
fn format_from_extension(path: &Path) -> Option<OutputFormat> {
    match uncompressed_name(path)?.rsplit_once('.')?.1 {
        "jsonl" | "json" => Some(OutputFormat::Jsonl),
        "edn" => Some(OutputFormat::Edn),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn infers_the_format_from_the_extension() {
        for (name, format) in [
            ("a.jsonl", Some(OutputFormat::Jsonl)),
            ("a.json.zst", Some(OutputFormat::Jsonl)),
            ("a.edn.gz", Some(OutputFormat::Edn)),
            ("x.y/a.edn.zst", Some(OutputFormat::Edn)),
            ("a.zst", None),
            ("edn", None),
            ("a.log", None),
        ] {
            assert_eq!(format_from_extension(Path::new(name)), format, "{name}");
        }
    }
}
