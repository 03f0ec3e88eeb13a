//! The builder through which other crates define and run tests.

mod child;

pub use child::TestResult;

use std::fmt::Display;
use std::process::ExitCode;
use std::sync::Arc;

use clap::{ArgAction, Args, FromArgMatches};
use plimsoll_checkers::Checker;
use plimsoll_engine::system::NodeSpec;
use plimsoll_engine::tasks::AsyncWorkload;
use plimsoll_engine::usage::UsageError;
use plimsoll_engine::{Client, System, Workload};
use plimsoll_nemesis::inject::Nemesis;
use plimsoll_nemesis::registry;
use plimsoll_plan::run::{self, Extensions};
use plimsoll_plan::settings::Overrides;
use plimsoll_plan::test_config::TestConfig;

use crate::cli::args::{GenericArgs, TestArgs, show_defaults};
use crate::cli::index::indexed;

/// The subcommands with which a run starts its own executable as a node or a helper.
const HELPER_COMMANDS: [&str; 4] = ["broker", "producer", "compose-helper", "compose-guard"];

/// A fault-injection test.
///
/// Without further calls it is the same as `plimsoll test`. Each method replaces or adds one part.
/// Finish with [`Test::main`] in a program, or with [`Test::run`] in a `#[test]`.
///
/// The executable is started again to enter the namespaces, so the code before either call runs
/// several times. Keep side effects in [`System::prepare`].
#[must_use]
pub struct Test {
    extensions: Extensions,
    defaults: Overrides,
}

impl Test {
    /// Creates a test. `name` appears in reports and in the name of the run directory.
    pub fn new(name: &'static str) -> Self {
        Self {
            extensions: Extensions::named(name),
            defaults: Overrides::default(),
        }
    }

    /// Tests `system` instead of a bundled one. It also needs a [`Test::workload`].
    pub fn system(mut self, system: impl System + 'static) -> Self {
        self.extensions.system = Some(Arc::new(system));
        self
    }

    /// Runs `workload` through `client` instead of a bundled workload.
    pub fn workload<W, C>(mut self, workload: W, client: C) -> Self
    where
        W: Workload,
        C: Client<Request = W::Request, Response = W::Response>,
    {
        self.extensions.set_workload(workload, client);
        self
    }

    /// Runs a workload of async tasks instead of a bundled one. `build` receives the nodes, which
    /// have been started but may not serve yet.
    pub fn async_workload<W: AsyncWorkload>(
        mut self,
        build: impl FnOnce(&[NodeSpec]) -> W + 'static,
    ) -> Self {
        self.extensions.set_async_workload(build);
        self
    }

    /// Adds a checker to those of the workload. The run is valid only if all of them pass.
    pub fn checker(mut self, checker: impl Checker + 'static) -> Self {
        self.extensions.checkers.push(Box::new(checker));
        self
    }

    /// Adds fault kinds. They join the default faults, and `--faults` and scenarios can name them.
    pub fn nemesis(mut self, nemesis: impl Nemesis + 'static) -> Self {
        self.extensions.nemeses.push(Box::new(nemesis));
        self
    }

    /// Sets an option of `plimsoll test` by its long name, as in `option("time-limit", "10s")`.
    /// The command line overrides it.
    ///
    /// Fault durations are based on `session-timeout`. For your own system, set it to the time that
    /// the system takes to detect a failed node.
    pub fn option(mut self, name: &str, value: impl Display) -> Self {
        self.defaults.set(name, value);
        self
    }

    /// Runs the test as a program with the standard options, prints the report and returns the exit
    /// code: 0 valid, 1 violation, 2 unknown, 3 harness failure or 64 usage error.
    pub fn main(mut self) -> ExitCode {
        if std::env::args_os()
            .nth(1)
            .is_some_and(|arg| HELPER_COMMANDS.iter().any(|name| arg == *name))
        {
            return crate::main();
        }
        crate::run_program(|| {
            self.register_faults()?;
            let overrides = self.parse_command_line()?;
            self.extensions.program = std::env::args().next();
            let config = self.resolve(overrides)?;
            indexed(&config.options.out, || {
                run::test_with(&config, self.extensions)
            })
        })
        .into()
    }

    /// Runs the test in a child process and returns its result. Call it on the thread of a `#[test]`.
    ///
    /// Tests may run in parallel, and each may call this several times. Set `PLIMSOLL_SEED` to repeat
    /// a fault schedule. The built-in broker needs `plimsoll` on the `PATH`, and compose clusters
    /// need [`Test::main`].
    ///
    /// # Errors
    /// If an option is invalid or the harness fails. A violation is a result, not an error.
    pub fn run(mut self) -> anyhow::Result<TestResult> {
        self.register_faults()?;
        let seed = std::env::var(child::SEED_VARIABLE)
            .ok()
            .map(|seed| ("seed", seed));
        let config = self.resolve(seed.into_iter().collect())?;
        child::run(config, self.extensions)
    }

    fn register_faults(&mut self) -> Result<(), UsageError> {
        let mut names = vec!["kill", "pause", "partition"];
        for nemesis in &self.extensions.nemeses {
            registry::register(nemesis.as_ref()).map_err(|error| UsageError(error.to_string()))?;
            names.extend(nemesis.kinds().iter().map(|kind| kind.name()));
        }
        if !self.extensions.nemeses.is_empty() && !self.defaults.contains("faults") {
            self.defaults.set("faults", names.join(","));
        }
        Ok(())
    }

    fn parse_command_line(&self) -> Result<Overrides, clap::Error> {
        let verbose = clap::Arg::new("verbose")
            .short('v')
            .long("verbose")
            .action(ArgAction::Count)
            .help("Log phases and faults; repeat for more detail");
        let command = clap::Command::new(self.extensions.name).arg(verbose);
        let is_custom = self.extensions.system.is_some();
        let command = if is_custom {
            GenericArgs::augment_args(command)
        } else {
            TestArgs::augment_args(command)
        };
        let matches = show_defaults(command, &self.defaults).try_get_matches()?;
        crate::cli::logging::init(matches.get_count("verbose"));
        Ok(if is_custom {
            GenericArgs::from_arg_matches(&matches)?.overrides
        } else {
            TestArgs::from_arg_matches(&matches)?.overrides
        })
    }

    /// The program's options count as explicit, so that a fault it asks for is never dropped.
    fn resolve(&self, command_line: Overrides) -> Result<TestConfig, UsageError> {
        self.extensions
            .resolve(&self.defaults.iter().chain(command_line.iter()).collect())
    }
}
