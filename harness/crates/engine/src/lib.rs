//! The test engine: the extension traits, the run lifecycle and the two runners.
//!
//! A [`Workload`] decides which requests to send and records operations. The [`session`] drives it
//! through the phases of a run and schedules faults; neither performs I/O. A [`runner`] executes
//! the session's commands, either through a [`Client`] against the processes of a [`System`], or in
//! virtual time against the simulated broker.

#[macro_use]
extern crate plimsoll_console;

mod client;
pub mod disk_evidence;
pub mod duration;
pub mod enter;
pub mod exit;
pub mod forward;
pub mod journal;
pub mod mutex;
pub mod net;
pub mod panics;
pub mod run_dir;
pub mod runner;
pub mod session;
pub mod signals;
pub mod system;
pub mod tasks;
pub mod usage;

pub use client::{
    Client, ClientError, NodeRole, RAW_CLIENT_TIMER, RAW_CONSUMER_TIMER, RAW_PRODUCER_TIMER,
};
pub use session::Workload;
pub use system::System;
