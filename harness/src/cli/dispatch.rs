//! From a subcommand to whoever does its work. Subcommands with the options of
//! `test` read these themselves, as the user wrote them.

use std::collections::BTreeMap;

use anyhow::Context;

use super::{Cli, Command, manual};
use crate::exit::Exit;
use crate::scenario::{isr_recovery, stories};
use crate::settings::usage;
use crate::systems::{serve_guard, serve_helper};
use crate::trial::{self, Invocation};
use crate::{
    bench, cap, check, clients, compare, convert, doctor, explore, merge, shrink, soak, status, zoo,
};

impl Cli {
    /// Does what the command line asks for.
    pub fn run(self) -> anyhow::Result<Exit> {
        match self.command {
            Command::Test(_) => {
                once_each(&words())?;
                trial::test(&Invocation::parse(&words())?)
            }
            Command::Compare(_) => compare::compare(&words()),
            Command::Cap(args) => cap::cap(&args),
            Command::Explore(_) => explore::explore(&words()),
            Command::Shrink(args) => shrink::shrink(&args),
            Command::Soak(args) => soak::soak(&args),
            Command::Merge(args) => merge::merge(&args),
            Command::Status(args) => status::status(&args),
            Command::Zoo(args) => zoo::zoo(&args),
            Command::Doctor(args) => doctor::doctor(&args),
            Command::Scenario(args) if args.list => {
                manual::print(crate::scenario::list()?.as_bytes())
            }
            Command::Scenario(_) => scenario(&words()),
            Command::Check(args) => Ok(check::command(&args)),
            Command::Convert(args) => Ok(convert::command(&args)),
            Command::Producer => clients::library::serve(),
            Command::ComposeHelper => serve_helper().map(|()| Exit::Valid),
            Command::ComposeGuard { project } => serve_guard(&project).map(|()| Exit::Valid),
            Command::Completions(args) => manual::completions(&args),
            Command::Man(args) => manual::man(&args),
            Command::Bench(args) => bench::bench(&args),
            Command::Broker(args) => {
                plimsoll_broker::server::run(*args)?;
                Ok(Exit::Valid)
            }
        }
    }
}

/// The words after the subcommand, as the user wrote them.
fn words() -> Vec<String> {
    std::env::args().skip(2).collect()
}

/// An option that is given twice with two values is a mistake, or meant for `compare`. What callers
/// set themselves may come again.
fn once_each(words: &[String]) -> Result<(), clap::Error> {
    const MAY_REPEAT: [&str; 3] = ["--seed", "--out", "--format"];
    let mut given: BTreeMap<&str, &str> = BTreeMap::new();
    let mut rest = words.iter().peekable();
    while let Some(word) = rest.next() {
        let (name, value) = match word.split_once('=') {
            Some((name, value)) => (name, value),
            None => match rest.peek().filter(|next| !next.starts_with("--")) {
                Some(next) => (word.as_str(), next.as_str()),
                None => (word.as_str(), ""),
            },
        };
        if !name.starts_with("--") || MAY_REPEAT.contains(&name) {
            continue;
        }
        if given
            .insert(name, value)
            .is_some_and(|before| before != value)
        {
            return Err(usage(&format!(
                "{name} is given twice; `plimsoll compare` runs every value of an option"
            )));
        }
    }
    Ok(())
}

/// Runs a scenario: a test with faults at set times, or one that is staged.
fn scenario(words: &[String]) -> anyhow::Result<Exit> {
    let (name, rest) = words.split_first().context("a scenario has a name")?;
    if name == isr_recovery::NAME {
        return isr_recovery::run(rest);
    }
    if stories::is_one(name) {
        return match rest.first() {
            None => stories::tell(name),
            Some(word) => Err(usage(&format!("{name} is a story and has no option {word}")).into()),
        };
    }
    let words = [&["--scenario".to_owned(), name.clone()], rest].concat();
    trial::test(&Invocation::parse(&words)?)
}
