//! Calls the implementation of each subcommand.

use nix::sys::signal::{SigSet, Signal};
use plimsoll_clusters::{announce_project, resolve};
use plimsoll_run::Components;
use plimsoll_spec::options::{Key, Overrides, Setting};
use plimsoll_workloads::WorkloadChoice;

use super::args::OptionArgs;
use super::command::{Cli, Command};
use super::index::indexed;
use super::tree::documented;
use super::{logging, manual};
use crate::exit::Exit;
use crate::usage::usage_error;
use crate::{check, convert, doctor};

impl Cli {
    /// Runs the selected subcommand.
    pub fn run(self, options: &OptionArgs<'_>, components: Components) -> anyhow::Result<Exit> {
        // The broker installs a subscriber for its log file.
        if !matches!(self.command, Command::Broker(_)) {
            logging::init(self.verbose);
        }
        match self.command {
            Command::Test => test(&options.overrides()?, components),
            Command::Watch => watch(&options.overrides()?, components),
            Command::Up => {
                let workload = Setting::Workload(WorkloadChoice::External);
                test(&options.overrides()?.with(workload), components)
            }
            Command::Audit(args) => args.run(options),
            Command::Compare(args) => args.run(options),
            Command::Cap(args) => args.run(options),
            Command::Shrink(args) => args.run(options),
            Command::Soak(args) => args.run(options),
            Command::Accept(args) => args.run(),
            Command::Merge(args) => args.run(),
            Command::Index(args) => args.run(),
            Command::Status(args) => plimsoll_results::status::run(args.dir, args.follow),
            Command::List(args) => args.run(),
            Command::Doctor(args) => doctor::doctor(&args),
            Command::Scenario(args) => args.run(options, |given| test(given, components)),
            Command::Check(args) => Ok(check::command(&args)),
            Command::Convert(args) => Ok(convert::command(&args)),
            Command::Heal { dry_run } => plimsoll_clusters::heal(dry_run),
            Command::Completions(args) => manual::completions(documented(), &args),
            Command::Man(args) => manual::man(documented(), &args),
            Command::Broker(args) => {
                plimsoll_broker::server::run(*args)?;
                Ok(Exit::Valid)
            }
        }
    }
}

/// Runs one test and adds it to the index.
fn test(given: &Overrides, components: Components) -> anyhow::Result<Exit> {
    let spec = resolve(&announce_project(given.clone())?)?;
    // Only warn, because a config file may set these options for its runs without a scenario.
    if spec.scenario().is_some()
        && let Some(key) = given.first_of(&[Key::Faults, Key::FaultTarget])
    {
        say!("{key} has no effect, because the scenario chooses the faults");
    }
    indexed(&spec.options().out, || {
        let result = plimsoll_run::run(&spec, components);
        // A repeated Ctrl-C must not replace the run's exit code. The process exits after the update.
        let _ = SigSet::from_iter([Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP]).thread_block();
        result
    })
}

fn watch(given: &Overrides, components: Components) -> anyhow::Result<Exit> {
    anyhow::ensure!(
        given.contains(Key::BootstrapServer),
        usage_error("name a broker of the cluster, as in `plimsoll watch HOST:PORT`")
    );
    test(given, components)
}
