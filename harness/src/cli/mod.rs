//! The command line: parses arguments, runs a subcommand and reports errors.

pub mod args;
mod audit;
mod cap;
mod command;
mod compare;
mod dispatch;
mod examples;
mod explore;
pub mod index;
pub mod logging;
mod manual;
mod merge;
#[cfg(test)]
mod reference;
mod scenario;
mod series;
mod shrink;
mod soak;
mod status;
mod values;

use clap::error::ErrorKind;
use clap::{CommandFactory, FromArgMatches};
use plimsoll_broker::server::BrokerError;

use self::command::Cli;
use crate::exit::{Exit, error_chain, is_interruption};
use crate::usage::UsageError;

/// Parses the process's arguments and runs the subcommand. Usage errors are returned as clap errors
/// that end with the subcommand's usage line.
pub fn run() -> anyhow::Result<Exit> {
    let mut root = Cli::command();
    let matches = root.try_get_matches_from_mut(std::env::args_os())?;
    let name = matches.subcommand_name().unwrap_or_default();
    let mut command = root.find_subcommand(name).cloned().unwrap_or(root);
    let cli = Cli::from_arg_matches(&matches).map_err(|error| error.format(&mut command))?;
    cli.run()
        .map_err(|error| match error.downcast_ref::<UsageError>() {
            Some(usage) => command.error(ErrorKind::ValueValidation, usage).into(),
            None => error,
        })
}

/// Prints `error` and returns its exit code. Help and version requests, which clap reports as
/// errors, succeed.
pub fn report_error(error: &anyhow::Error) -> Exit {
    if let Some(error) = error.downcast_ref::<clap::Error>() {
        if error.use_stderr() {
            // The message may quote a file, so control characters must be escaped.
            say!("{}", error.render().to_string().trim_end());
            return Exit::Usage;
        }
        // A closed pipe must not change the exit code.
        let _ = error.print();
        return Exit::Valid;
    }
    say!("plimsoll: {}", error_chain(error));
    if error.is::<UsageError>() || matches!(error.downcast_ref(), Some(BrokerError::Usage(_))) {
        Exit::Usage
    } else if is_interruption(error) {
        Exit::Unknown
    } else {
        Exit::HarnessFailure
    }
}
