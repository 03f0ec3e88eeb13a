//! Shell completions and manual pages, made from the command line itself.

use std::io::{self, Write};

use anyhow::Context;
use clap::{Args, CommandFactory};
use clap_complete::Shell;

use super::Cli;
use crate::exit::Exit;
use crate::settings::{TestArgs, usage};

/// Which shell.
#[derive(Debug, Args)]
pub struct CompletionsArgs {
    #[arg(value_enum)]
    pub shell: Shell,
}

/// Which page.
#[derive(Debug, Args)]
pub struct ManArgs {
    /// A subcommand [default: the page of plimsoll itself]
    pub command: Option<String>,
}

/// The whole command line. `compare` and `scenario` pass the options of `test` on, which only this
/// knows of them.
fn whole() -> clap::Command {
    let with_test = |command: clap::Command| {
        let about = command.get_about().cloned().unwrap_or_default();
        TestArgs::augment_args(command)
            .about(about)
            .long_about(None)
    };
    let mut command = Cli::command()
        .mut_subcommand("compare", with_test)
        .mut_subcommand("scenario", with_test);
    command.build();
    command
}

pub fn completions(args: &CompletionsArgs) -> anyhow::Result<Exit> {
    // Written at once: the generator would panic where nobody reads.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut whole(), "plimsoll", &mut script);
    io::stdout()
        .write_all(&script)
        .context("writing to stdout")?;
    Ok(Exit::Valid)
}

pub fn man(args: &ManArgs) -> anyhow::Result<Exit> {
    let whole = whole();
    let (page, title) = match &args.command {
        None => (whole, "plimsoll".to_owned()),
        Some(name) => {
            let found = whole.find_subcommand(name).cloned();
            let known = || {
                usage(&format!(
                    "there is no command {name}; see `plimsoll --help`"
                ))
            };
            (found.ok_or_else(known)?, format!("plimsoll-{name}"))
        }
    };
    let mut text = Vec::new();
    clap_mangen::Man::new(page).title(title).render(&mut text)?;
    print(&text)
}

/// Where nobody reads on, as in `| head`, nothing has gone wrong.
pub(super) fn print(text: &[u8]) -> anyhow::Result<Exit> {
    match io::stdout().write_all(text) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(error).context("writing to stdout")
        }
        _ => Ok(Exit::Valid),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_option_of_test_is_completed_also_for_compare() {
        let mut script = Vec::new();
        clap_complete::generate(Shell::Bash, &mut whole(), "plimsoll", &mut script);
        let script = String::from_utf8(script).expect("text");
        let (_, compare) = script
            .split_once("plimsoll__subcmd__compare)")
            .expect("a case");
        assert!(compare.contains("--min-insync"));
    }

    #[test]
    fn the_help_of_scenario_names_every_one_that_is_built_in() {
        for (name, _) in crate::scenario::BUILT_IN {
            assert!(super::super::examples::SCENARIO.contains(name), "{name}");
        }
    }

    #[test]
    fn every_command_has_examples_at_the_end_of_its_help() {
        for command in Cli::command().get_subcommands() {
            let hidden = command.is_hide_set();
            let examples = command.get_after_help().map(ToString::to_string);
            let has = examples.is_some_and(|text| text.contains("Example"));
            assert!(hidden || has, "{}", command.get_name());
        }
    }
}
