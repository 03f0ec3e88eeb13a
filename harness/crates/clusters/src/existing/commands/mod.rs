//! Faults on a cluster that the harness did not start, through the user's own commands.
//!
//! No command runs while the cluster is unhealthy. The heal command is on disk before the inject
//! command starts, and stays there until the broker has been seen to recover.

mod fault_file;
mod guard;
mod health;
mod nemesis;
mod pending;
mod shell;

pub(crate) use fault_file::FaultFile;
pub(crate) use guard::await_end_of_run;
pub use guard::{GUARD_COMMAND, HealGuard};
pub(crate) use health::Health;
pub(crate) use nemesis::CommandNemesis;
pub use pending::{Connection, HealStore};
