//! Calls the implementation of each subcommand.

use super::command::{Cli, Command};
use super::{index, logging, manual, scenario};
use crate::exit::Exit;
use crate::{check, convert, doctor, zoo};
use plimsoll_systems::{serve_guard, serve_helper};

impl Cli {
    /// Runs the selected subcommand.
    pub fn run(self) -> anyhow::Result<Exit> {
        // The broker installs a subscriber for its log file.
        if !matches!(self.command, Command::Broker(_)) {
            logging::init(self.verbose);
        }
        match self.command {
            Command::Test(args) => index::test(&args.overrides),
            Command::Audit(args) => args.run(),
            Command::Series { tests } => super::series::run(&tests),
            Command::Compare(args) => args.run(),
            Command::Cap(args) => args.run(),
            Command::Explore(args) => args.run(),
            Command::Shrink(args) => args.run(),
            Command::Soak(args) => args.run(),
            Command::Merge(args) => args.run(),
            Command::Index(args) => args.run(),
            Command::Status(args) => args.run(),
            Command::Zoo(args) => zoo::zoo(&args),
            Command::Doctor(args) => doctor::doctor(&args),
            Command::Scenario(args) => scenario::run(&args),
            Command::Check(args) => Ok(check::command(&args)),
            Command::Convert(args) => Ok(convert::command(&args)),
            Command::ComposeHelper => serve_helper().map(|()| Exit::Valid),
            Command::DiskServer => Ok(plimsoll_nemesis::disk::serve().map(|()| Exit::Valid)?),
            Command::ComposeGuard { project } => serve_guard(&project).map(|()| Exit::Valid),
            Command::Heal { dry_run } => plimsoll_plan::run::heal(dry_run),
            Command::HealGuard { dir } => plimsoll_plan::run::guard_heals(dir),
            Command::Completions(args) => manual::completions(Cli::documented(), &args),
            Command::Man(args) => manual::man(Cli::documented(), &args),
            Command::Broker(args) => {
                plimsoll_broker::server::run(*args)?;
                Ok(Exit::Valid)
            }
        }
    }
}
