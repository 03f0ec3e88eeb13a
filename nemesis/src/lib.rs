//! Fault injection for distributed systems on one Linux machine.
//!
//! - [`faults`] defines faults as plain data.
//! - [`schedule`] decides when they occur, in steps that are written or generated from a seed.
//! - [`inject`] applies, verifies and heals them. To add a fault, see [`inject::NodeFault`].
//! - [`registry`] looks up built-in and user-defined faults by name.
//! - [`lab`] creates the rootless namespaces in which nodes and clients run.
//! - [`disk`] and [`clock`] put a file system and a clock under a node, for faults to act on.
//! - [`switch`] blocks and degrades links in user space.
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
