//! Workloads that are written as async tasks instead of a state machine.
//!
//! The tasks run on the runner's thread, so they can share state through `Rc` and `RefCell`, and
//! must not block. They perform their own I/O and therefore cannot be simulated.

mod bridge;
mod context;
mod process;

use std::rc::Rc;

use plimsoll_checkers::Checker;
use plimsoll_checkers::history::Header;

pub use self::bridge::bind;
pub use self::context::TaskContext;
pub use self::process::{ClientProcess, OpenOp};
pub use crate::runner::real::LocalFuture;

/// A workload that drives its own clients.
pub trait AsyncWorkload: 'static {
    /// Returns the checkers. It is called once, after the run.
    fn checkers(&self) -> Vec<Box<dyn Checker>>;

    /// Adds what the checkers need to the history's header.
    fn describe(&self, _header: &mut Header) {}

    /// Runs the workload from setup to the final read.
    ///
    /// Faults start after [`TaskContext::ready`], and are healed when the settle phase is
    /// [reached](TaskContext::reached). The run ends once that has happened and the future has
    /// completed. Operations that are still open are then recorded as indeterminate.
    ///
    /// # Errors
    /// An error ends the run as a harness failure.
    fn run(self: Rc<Self>, cx: TaskContext) -> LocalFuture<'static, anyhow::Result<()>>;
}
