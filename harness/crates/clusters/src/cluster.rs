//! The interface through which a run uses its nodes.

use std::time::Instant;

use plimsoll_engine::exit::Exit;
use plimsoll_engine::journal::Recorder;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::runner::real::{Monitor, Transport, Watcher};
use plimsoll_engine::runner::simulated::Codec;
use plimsoll_engine::runner::{LiveChecker, RunOutcome};
use plimsoll_engine::session::Driver;
use plimsoll_nemesis::inject::Nemesis;
use plimsoll_spec::RunSpec;

use crate::effective::Effective;
use crate::info::ClusterInfo;
use crate::loan::BrokerLoan;
use crate::system::ResolvedSystem;

/// Nodes to test, however they came to exist.
///
/// Each test calls [`adapt`](Self::adapt), [`start`](Self::start), [`execute`](Self::execute) and
/// [`save_evidence`](Self::save_evidence) in that order. [`stop`](Self::stop) follows the last test.
pub trait Cluster {
    /// Returns the nodes, how to reach them, and what they support.
    fn info(&self) -> &ClusterInfo;

    /// Fills in the values that depend on discovered nodes.
    ///
    /// # Errors
    /// A usage error if the nodes contradict an option.
    fn adapt(&self, _effective: &mut Effective<'_>) -> anyhow::Result<()> {
        Ok(())
    }

    /// Starts the nodes unless they run already, creates the topics, and records the configuration that
    /// the cluster reports.
    ///
    /// # Errors
    /// A usage error if the cluster rejects or contradicts an option, or else a harness failure.
    fn start(&mut self, effective: &mut Effective<'_>, dir: &RunDir) -> anyhow::Result<()>;

    /// Runs a session and its faults to completion.
    ///
    /// # Errors
    /// If it cannot begin. A later failure is in [`RunOutcome::failure`].
    fn execute(
        &mut self,
        effective: &Effective<'_>,
        execution: Execution<'_>,
    ) -> anyhow::Result<RunOutcome>;

    /// Copies the nodes' logs and records to `dir`, as far as they can be read.
    ///
    /// # Errors
    /// If the files cannot be written.
    fn save_evidence(&mut self, _effective: &Effective<'_>, _dir: &RunDir) -> anyhow::Result<()> {
        Ok(())
    }

    /// Removes what the run created and restores what it changed. A second call does nothing.
    ///
    /// # Errors
    /// If something may be left behind.
    fn stop(&mut self) -> anyhow::Result<()> {
        Ok(())
    }
}

/// A session and the clients that connect it to real or simulated nodes.
pub struct BoundWorkload {
    /// The workload with its fault schedule.
    pub session: Box<dyn Driver>,
    /// Delivers requests to real nodes.
    pub transport: Box<dyn Transport>,
    /// Polls real nodes.
    pub monitor: Monitor,
    /// Delivers requests to simulated nodes. `None` if the workload cannot be simulated.
    pub codec: Option<Box<dyn Codec>>,
}

/// The inputs of [`Cluster::execute`].
pub struct Execution<'a> {
    /// What to run.
    pub workload: BoundWorkload,
    /// Writes the history.
    pub recorder: Recorder,
    /// If set, stops the run at its first violation.
    pub live: Option<LiveChecker>,
    /// The nemeses of custom faults.
    pub nemeses: Vec<Box<dyn Nemesis>>,
    /// The origin of the history's timestamps.
    pub start: Instant,
    /// When a run on real nodes is stopped, if it still injects faults.
    pub stop_time: Option<Instant>,
    /// Displays progress.
    pub watcher: &'a mut dyn Watcher,
}

/// The inputs of [`open`](crate::open).
pub struct OpenRequest<'a> {
    /// The first test.
    pub spec: &'a RunSpec,
    /// The system under test.
    pub system: ResolvedSystem,
    /// Whether further tests follow on the same nodes.
    pub is_reused: bool,
    /// The broker to use instead of starting one.
    pub loan: Option<&'a BrokerLoan>,
    /// Runs the same tests in a new process inside a lab.
    pub relaunch: &'a dyn Fn() -> anyhow::Result<Exit>,
}

/// The result of [`open`](crate::open).
pub enum Opened {
    /// The cluster is ready for its first test.
    Cluster(Box<dyn Cluster>),
    /// Nothing is left to do: the tests ran in a lab, or this was a dry run.
    Finished(Exit),
}
