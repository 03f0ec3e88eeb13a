//! A session with its workload type erased, so that each runner is compiled only once.

use plimsoll_checkers::Checker;
use plimsoll_checkers::history::Header;
use plimsoll_checkers::history::events::Phase;

use super::messages::{Command, Event};
use super::placement::Side;
use super::stats::Stats;

/// The interface of a [`Session`](super::Session) to its runner.
pub trait Driver {
    /// Handles an event and appends the resulting commands to `out`.
    fn step(&mut self, now_ns: u64, event: Event, out: &mut Vec<Command>);

    /// Completes all open operations and records a harness failure. No step may follow.
    fn abandon(&mut self, now_ns: u64, reason: &str, out: &mut Vec<Command>);

    /// Returns the current phase.
    fn phase(&self) -> Phase;

    /// Returns the counts so far.
    fn stats(&self) -> &Stats;

    /// See [`Workload::client_sides`](super::Workload::client_sides).
    fn client_sides(&self) -> Vec<Side>;

    /// See [`Workload::describe`](super::Workload::describe).
    fn describe(&self, header: &mut Header);

    /// See [`Workload::checkers`](super::Workload::checkers).
    fn checkers(&mut self) -> Vec<Box<dyn Checker>>;
}
