//! The specification of a run, and its resolution from options, a config file and a scenario.
//!
//! An option can come from several places, and two options can contradict each other. If each part of the
//! harness sorted that out for itself, a mistake would show only after a cluster had started. So everything is
//! decided here, once, and the result is a [`RunSpec`] that never changes again. It can be serialized, and is
//! all that a child process needs to know.
//!
//! Take `plimsoll scenario isolated-leader --acks 1`:
//!
//! | Option | Value | From |
//! |---|---|---|
//! | `acks` | `1` | The user, who has the last word |
//! | `client-placement` | `everywhere` | The table `[test]` of the [`scenario`] |
//! | Any other | | The system description, or else the cluster's defaults, or else the option's declaration |
//!
//! The settings of one source are [`Overrides`](options::Overrides). [`resolve()`] merges them into
//! [`Options`](options::Options), which has a typed value for every option, and refuses combinations that
//! cannot work. The cluster's [`Capabilities`] refuse a fault or an option that it does not support. What a
//! started cluster reports about itself does not go into the spec, but into `Effective` in `plimsoll-clusters`.
//!
//! Start with `options/declarations.rs`, where each option is one entry, and then read `resolve/mod.rs`. This
//! crate parses no command line, and its only I/O is reading the files that options name.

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
