//! The specification of a run, and its resolution from options, a config file and a scenario.
//!
//! This crate parses no command line, and its only I/O is reading the files that options name.

mod capabilities;
mod invocation;
pub mod options;
mod planned_faults;
mod resolve;
mod run_spec;
pub mod scenario;

pub use capabilities::Capabilities;
pub use invocation::Invocation;
pub use planned_faults::PlannedFaults;
pub use resolve::{
    STRICT_REQUIRES_ACKS, UP_OPTIONS, check_nodes, conflict, resolve, system_before_upgrade,
};
pub use run_spec::RunSpec;
