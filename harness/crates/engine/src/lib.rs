//! Executes one test: drives the clients, injects the faults at the right moments, and records all of it.
//!
//! The same test has to run against real processes, and against the simulator, where a seed must replay
//! exactly. So all decisions are in a state machine without I/O, the [`session`]. Events go in and commands
//! come out, and a [`runner`] executes the commands.
//!
//! Here is a part of a run whose scenario waits for an acknowledged record, and then kills the leader:
//!
//! | The runner delivers | The session answers |
//! |---|---|
//! | `Timer` | `Record` that a send was invoked, and `Send` it to n1 |
//! | `Reply`: offset 0 | `Record` the send as `ok`. The wait is over, so `Inject` a kill of the leader |
//! | `Fault`: it is installed | `Record` the fault |
//! | `Reply` to the next send: the connection was reset | `Record` that send as `info`, because n1 may have applied it |
//! | `Node`: n2 says that it leads | `Record` the new leader |
//!
//! The real runner uses sockets, threads and the nemesis. The simulated runner uses virtual time and the core
//! of the built-in broker. Both append each `Record` to the [`journal`], which becomes the history. The engine
//! checks nothing and reports nothing: later crates read the history for that.
//!
//! # The traits
//!
//! - A [`Workload`] decides which requests to send, and what their responses mean as operations. The session
//!   takes it through setup, warm-up, faults, heal, settle and final read. It performs no I/O either.
//! - A [`Client`] sends one request to one node.
//! - A [`System`] says how to start a node.
//!
//! Start with `session/messages.rs`, which has the events and commands, and then read `session/lifecycle.rs`.
//!
//! # The monitor
//!
//! The monitor (`runner/real/monitor.rs`) polls every node for the whole run. Systems differ only in their
//! `Probe`: the Kafka protocol, the built-in broker's admin API, or the role that a store's node claims. The
//! session merges the reports into an `ObservedCluster`, which scenarios wait on, and records each change.
//!
//! Workloads do not route their requests by it. They look up leaders and coordinators themselves, because a
//! client must act on what it has been told, even when that is stale.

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
