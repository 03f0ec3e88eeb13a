//! Generates shell completions and manual pages.

use std::io::{self, Write};

use anyhow::Context;
use clap::{Args, Command};
use clap_complete::Shell;

use crate::exit::Exit;
use crate::usage::UsageError;

/// Arguments of `plimsoll completions`.
#[derive(Debug, Args)]
pub struct CompletionsArgs {
    /// Shell to generate completions for
    #[arg(value_enum)]
    pub shell: Shell,
}

/// Arguments of `plimsoll man`.
#[derive(Debug, Args)]
pub struct ManArgs {
    /// Command whose page to print [default: plimsoll itself]
    pub command: Option<String>,
}

/// Prints the completion script for `root`.
pub fn completions(mut root: Command, args: &CompletionsArgs) -> anyhow::Result<Exit> {
    // Buffer the script, because the generator panics on a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut root, "plimsoll", &mut script);
    print(&script)
}

/// Prints the manual page of `root` or one of its subcommands.
pub fn man(root: Command, args: &ManArgs) -> anyhow::Result<Exit> {
    let (page, title) = match &args.command {
        None => (root, "plimsoll".to_owned()),
        Some(name) => {
            let unknown = || UsageError(format!("unknown command {name}; see `plimsoll --help`"));
            let command = root.find_subcommand(name).ok_or_else(unknown)?;
            (command.clone(), format!("plimsoll-{name}"))
        }
    };
    let mut text = Vec::new();
    clap_mangen::Man::new(page).title(title).render(&mut text)?;
    print(&text)
}

/// Writes to stdout. A closed pipe, as with `head`, is not an error.
pub(super) fn print(text: &[u8]) -> anyhow::Result<Exit> {
    match io::stdout().write_all(text) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(error).context("writing to stdout")
        }
        _ => Ok(Exit::Valid),
    }
}
