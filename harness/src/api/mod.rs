//! The builder through which other crates define and run tests.

mod child;

pub use child::TestResult;

use std::fmt::Display;
use std::process::ExitCode;
use std::sync::Arc;

use plimsoll_checkers::Checker;
use plimsoll_engine::system::NodeSpec;
use plimsoll_engine::tasks::AsyncWorkload;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_engine::{Client, System, Workload};
use plimsoll_kafka_client::messages::{Request, Response};
use plimsoll_nemesis::inject::Nemesis;
use plimsoll_nemesis::registry;
use plimsoll_run::{Components, LogTarget};
use plimsoll_spec::options::{Key, Setting};

use crate::cli::{self, Program};

/// A fault-injection test.
///
/// [`Test::default`] is the `plimsoll` command itself. Each method replaces or adds one part.
/// Finish with [`Test::main`] in a program, or with [`Test::run`] in a `#[test]`.
///
/// The executable is started again to enter the namespaces, so the code before either call runs
/// several times. Keep side effects in [`System::prepare`].
#[derive(Default)]
#[must_use]
pub struct Test {
    components: Components,
    /// Names and values. They can be parsed only after the custom faults are registered.
    options: Vec<(String, String)>,
}

impl Test {
    /// Creates a test. `name` appears in reports and in the name of the run directory.
    pub fn new(name: &'static str) -> Self {
        let mut test = Self::default();
        test.components.name = Some(name);
        test
    }

    /// Tests `system` instead of a bundled one. It also needs a [`Test::workload`].
    pub fn system(mut self, system: impl System + 'static) -> Self {
        self.components.system = Some(Arc::new(system));
        self
    }

    /// Runs `workload` through `client` instead of a bundled workload.
    pub fn workload<W, C>(mut self, workload: W, client: C) -> Self
    where
        W: Workload,
        C: Client<Request = W::Request, Response = W::Response>,
    {
        self.components.set_workload(workload, client);
        self
    }

    /// Runs a workload of async tasks instead of a bundled one. `build` receives the nodes, which
    /// have been started but may not serve yet.
    pub fn async_workload<W: AsyncWorkload>(
        mut self,
        build: impl FnOnce(&[NodeSpec]) -> W + 'static,
    ) -> Self {
        self.components.set_async_workload(build);
        self
    }

    /// Runs the log workload through the client that `build` returns, on a system description whose
    /// protocol has no bundled client. An error from `build` is a usage error, before any node starts.
    pub fn log_client<C>(mut self, build: impl Fn(LogTarget) -> anyhow::Result<C> + 'static) -> Self
    where
        C: Client<Request = Request, Response = Response>,
    {
        self.components.set_log_client(build);
        self
    }

    /// Adds a checker to those of the workload. The run is valid only if all of them pass.
    pub fn checker(mut self, checker: impl Checker + 'static) -> Self {
        self.components.checkers.push(Box::new(checker));
        self
    }

    /// Adds fault kinds. They join the default faults, and `--faults` and scenarios can name them.
    pub fn nemesis(mut self, nemesis: impl Nemesis + 'static) -> Self {
        self.components.nemeses.push(Box::new(nemesis));
        self
    }

    /// Sets an option by its name in `plimsoll.toml`, as in `option("time-limit", "10s")`.
    /// A config file and the command line override it.
    ///
    /// Fault durations are based on `broker-session-timeout`. For your own system, set it to the time that
    /// the system takes to detect a failed node.
    pub fn option(mut self, name: &str, value: impl Display) -> Self {
        self.options.push((name.to_owned(), value.to_string()));
        self
    }

    /// Runs the test as a program with the standard options, prints the report and returns the exit
    /// code: 0 if it passed or found only what is permitted, 1 for a violation, 2 if it is inconclusive
    /// or incomplete, 3 if the harness failed, and 64 for a usage error.
    ///
    /// The program also has the subcommands `scenario`, `compare` and `soak`, for its own system.
    pub fn main(self) -> ExitCode {
        cli::run_program(|| cli::run(self.into_program()?)).into()
    }

    /// Runs the test in a child process and returns its result. Call it on the thread of a `#[test]`.
    ///
    /// Tests may run in parallel, and each may call this several times. Set `PLIMSOLL_SEED` to repeat
    /// the same faults. The built-in broker needs `plimsoll` on the `PATH`, and compose clusters
    /// need [`Test::main`].
    ///
    /// # Errors
    /// If an option is invalid or the harness fails. A violation is a result, not an error.
    pub fn run(mut self) -> anyhow::Result<TestResult> {
        if let Ok(seed) = std::env::var(child::SEED_VARIABLE) {
            self = self.option(Key::Seed.name(), seed);
        }
        child::run(self.into_program()?)
    }

    /// Registers the custom faults, and parses the options. They count as explicit, so that a fault
    /// that the program asks for is never dropped.
    fn into_program(self) -> Result<Program, UsageError> {
        let Self {
            components,
            mut options,
        } = self;
        if components
            .name
            .is_some_and(|name| name.is_empty() || name.contains('/'))
        {
            return Err(usage_error(
                "the test's name is part of a directory name; it must not be empty or contain a slash",
            ));
        }
        let mut defaults = components.selection();
        if defaults.contains(Key::System) && !defaults.contains(Key::Workload) {
            return Err(usage_error(
                "a custom system needs a workload and a client; call `Test::workload`",
            ));
        }
        let mut faults = vec!["kill", "pause", "partition"];
        for nemesis in &components.nemeses {
            registry::register(nemesis.as_ref()).map_err(|error| UsageError(error.to_string()))?;
            faults.extend(nemesis.kinds().iter().map(|kind| kind.name()));
        }
        if !components.nemeses.is_empty() {
            options.insert(0, (Key::Faults.name().to_owned(), faults.join(",")));
        }
        for (name, value) in options {
            let setting = Setting::parse(&name, &value).map_err(UsageError::from)?;
            if !components.accepts(setting.key()) {
                return Err(UsageError(format!(
                    "{} applies only to the bundled systems and workloads; remove it",
                    setting.key()
                )));
            }
            defaults.set(setting);
        }
        Ok(Program {
            components,
            defaults,
        })
    }
}
