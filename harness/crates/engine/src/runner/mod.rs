//! Runners execute a session's commands: [`real`] with sockets and processes, and [`simulated`] in
//! virtual time.

mod live_checker;
mod outcome;
pub mod real;
pub mod simulated;

pub use live_checker::LiveChecker;
pub use outcome::{HarnessError, RunOutcome};
