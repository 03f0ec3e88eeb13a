//! `plimsoll zoo`: lists the known bugs that `--bug` enables in the built-in broker.

use std::io::{self, Write};

use clap::Args;
use plimsoll_broker::core::bugs::{Bug, BugInfo};
use plimsoll_engine::exit::Exit;
use plimsoll_spec::options::Format;

/// Arguments of `plimsoll zoo`.
#[derive(Debug, Args)]
pub struct ZooArgs {
    /// Output format
    #[arg(long, value_parser = crate::cli::args::format_parser(), default_value = "human")]
    format: Format,
}

/// Runs the subcommand.
pub fn zoo(args: &ZooArgs) -> anyhow::Result<Exit> {
    let bugs = Bug::ALL.map(Bug::info);
    let text = match args.format {
        Format::Json => serde_json::to_string_pretty(&bugs[..])?,
        Format::Human => bugs.each_ref().map(describe).join("\n\n"),
    };
    writeln!(io::stdout(), "{text}")?;
    Ok(Exit::Valid)
}

fn describe(bug: &BugInfo) -> String {
    let reproduce = match (bug.search(), bug.test_options) {
        (Some(options), _) => format!(
            "plimsoll soak --simulate {options} --stop-on-violation --seed {}",
            bug.seed
        ),
        (None, Some(options)) => format!("plimsoll test --bug {} {options}", bug.name),
        (None, None) => format!(
            "not detected: {}",
            bug.undetected_reason.unwrap_or("reason unknown")
        ),
    };
    format!(
        "{}\n  {}\n  source:    {}\n  anomalies: {}\n  reproduce: {reproduce}",
        bug.name,
        bug.description,
        bug.source,
        bug.anomalies.join(", "),
    )
}
