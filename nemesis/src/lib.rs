//! Fault injection for distributed systems on one Linux machine.
//!
//! A fault that silently fails to take effect makes a weak system pass. So a fault is first plain data, is
//! aimed only when its time comes, and counts only after its effect has been seen. Take this step of a scenario:
//!
//! ```toml
//! { inject = "partition", target = "leader", shape = "isolate-one" }
//! ```
//!
//! 1. [`schedule`] decides when the step is due. People write such steps, or a seed generates them.
//! 2. [`faults`] resolves `leader` against the state of the cluster at that moment, say to n2, and works out
//!    which links to cut.
//! 3. [`inject`] cuts them, and then probes whether they are really cut. Only then is the fault reported as
//!    installed. If it does not apply now, it is skipped with a reason. If the probe gets through, the harness
//!    has failed.
//! 4. A later step heals it.
//!
//! Start with `faults/table.rs`, which has one row for each fault. To add a fault of your own, see
//! [`inject::NodeFault`]; [`registry`] looks up both kinds by name.
//!
//! Faults need something to act on:
//!
//! - [`lab`] creates the rootless namespaces in which nodes and clients run.
//! - [`switch`] blocks and degrades links in user space.
//! - [`disk`] and [`clock`] put a file system and a clock under a node.
//!
//! The crate never changes the host's network devices, firewall rules or clock.

pub use {plimsoll_clock as clock, plimsoll_disk as disk};

pub mod faults;
pub mod inject;
pub mod lab;
pub mod links;
pub mod registry;
pub mod schedule;
pub mod switch;
