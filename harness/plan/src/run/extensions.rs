//! The parts that a program using the public API adds to a run.

use std::rc::Rc;
use std::sync::Arc;

use anyhow::Context;
use plimsoll_checkers::Checker;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::session::Driver;
use plimsoll_engine::system::NodeSpec;
use plimsoll_engine::tasks::AsyncWorkload;
use plimsoll_engine::usage::{UsageError, usage_error};
use plimsoll_engine::{Client, System, Workload};
use plimsoll_nemesis::inject::Nemesis;
use plimsoll_systems::SystemChoice;
use plimsoll_workloads::WorkloadChoice;

use super::binding::{Binder, BoundWorkload};
use crate::settings::{Options, Overrides, PER_RUN_OPTIONS, shell_quote};
use crate::test_config::TestConfig;

type WorkloadFactory = Box<dyn FnOnce(Binder) -> BoundWorkload>;

/// Custom parts of a run. The default adds nothing.
#[derive(Default)]
pub struct Extensions {
    /// The name of the test.
    pub name: &'static str,
    /// Replaces `--system`.
    pub system: Option<Arc<dyn System>>,
    /// Checkers that run after those of the workload.
    pub checkers: Vec<Box<dyn Checker>>,
    /// Nemeses for registered custom faults.
    pub nemeses: Vec<Box<dyn Nemesis>>,
    /// Replaces `plimsoll test` in the replay command.
    pub program: Option<String>,
    /// Replaces the whole replay command.
    pub replay: Option<String>,
    /// A run directory that exists already, with its creation time.
    pub dir: Option<(RunDir, String)>,
    pub(super) workload: Option<WorkloadFactory>,
    /// Tests that run afterward on the same cluster.
    pub(super) later_tests: Vec<TestConfig>,
}

impl Extensions {
    /// Returns empty extensions for the test `name`.
    pub fn named(name: &'static str) -> Self {
        Self {
            name,
            ..Self::default()
        }
    }

    /// Replaces `--workload`.
    pub fn set_workload<W, C>(&mut self, workload: W, client: C)
    where
        W: Workload,
        C: Client<Request = W::Request, Response = W::Response>,
    {
        self.workload = Some(Box::new(|binder| binder.bind(workload, client)));
    }

    /// Replaces `--workload` by the one that `build` returns for the started nodes.
    pub fn set_async_workload<W: AsyncWorkload>(
        &mut self,
        build: impl FnOnce(&[NodeSpec]) -> W + 'static,
    ) {
        self.workload = Some(Box::new(|binder| {
            let workload = Rc::new(build(&binder.nodes));
            binder.bind_async(workload)
        }));
    }

    /// Resolves the options of a run with these extensions.
    ///
    /// # Errors
    /// If the name or an option is invalid, or an option does not apply to a custom part.
    pub fn resolve(&self, overrides: &Overrides) -> Result<TestConfig, UsageError> {
        self.validate(overrides)?;
        let mut defaults = Overrides::default();
        if self.workload.is_some() {
            defaults.set("partitions", 1);
        }
        if let (Some(_), Some(nodes)) = (&self.system, overrides.get("nodes")) {
            defaults.set("replication-factor", nodes);
        }
        let mut config = TestConfig::resolve_with_defaults(overrides, &defaults)?;
        if self.system.is_some() {
            config.options.system = SystemChoice::Custom;
        }
        if self.workload.is_some() {
            if config.options.simulate {
                return Err(usage_error(
                    "a custom workload cannot be simulated; remove --simulate",
                ));
            }
            config.options.workload = WorkloadChoice::Custom(self.name);
        }
        Ok(config)
    }

    fn validate(&self, overrides: &Overrides) -> Result<(), UsageError> {
        if self.name.is_empty() || self.name.contains('/') {
            return Err(usage_error(
                "the test's name is part of a directory name; it must not be empty or contain a slash",
            ));
        }
        if self.system.is_some() && self.workload.is_none() {
            return Err(usage_error(
                "a custom system needs a workload and a client; call `Test::workload`",
            ));
        }
        for (name, _) in overrides.iter() {
            let is_ignored = self.system.is_some() && !Options::spec(name)?.is_generic
                || self.workload.is_some()
                    && matches!(name, "workload" | "client" | "stop-at-violation");
            if is_ignored {
                return Err(UsageError(format!(
                    "--{name} applies only to the bundled systems and workloads; remove it"
                )));
            }
        }
        Ok(())
    }

    /// Returns the run's seed, directory and start time.
    pub(super) fn begin_run(&mut self, options: &Options) -> anyhow::Result<(u64, RunDir, String)> {
        let seed = options.seed.unwrap_or_else(super::random_seed);
        let name = if self.name.is_empty() {
            options.workload.name()
        } else {
            self.name
        };
        let (dir, started_utc) = self
            .dir
            .take()
            .map_or_else(|| RunDir::create(&options.out, name, seed), Ok)
            .with_context(|| format!("creating the run directory in {}", options.out.display()))?;
        Ok((seed, dir, started_utc))
    }

    pub(super) fn replay_command(&self, overrides: &Overrides, seed: u64) -> String {
        match (&self.replay, &self.program) {
            (Some(replay), _) => replay.clone(),
            (None, Some(program)) => overrides
                .clone()
                .without(&PER_RUN_OPTIONS)
                .with("seed", seed)
                .command_line(&shell_quote(program)),
            (None, None) => overrides.replay_command(seed),
        }
    }

    /// Returns the workload's checkers followed by the custom ones.
    pub(super) fn take_checkers(&mut self, session: &mut dyn Driver) -> Vec<Box<dyn Checker>> {
        session
            .checkers()
            .into_iter()
            .chain(self.checkers.drain(..))
            .collect()
    }
}
