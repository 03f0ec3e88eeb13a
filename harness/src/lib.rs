//! Jepsen-style fault injection for Kafka and other replicated systems.
//!
//! A [`Test`] combines five parts:
//!
//! | Trait | Responsibility | Shortcut |
//! |---|---|---|
//! | [`System`] | Starts the nodes. | The bundled systems, through `--system` |
//! | [`Client`] | Sends a request to a node. | Any async client library |
//! | [`Workload`] | Generates operations and does the final read. | [`GeneratedWorkload`], [`AsyncWorkload`] |
//! | [`Nemesis`] | Injects, verifies and heals faults. | [`NodeFault`] with [`PerNode`] |
//! | [`Checker`] | Maps a history to a verdict. | The built-in [`Model`]s |
//!
//! Every test gets network namespaces, the standard faults, a journal, reports and a command line
//! with scenarios, `compare` and `soak`. The `plimsoll` command is itself a [`Test`].
//!
//! # An example
//!
//! Suppose that you want to know whether Redis keeps acknowledged writes when it crashes. You write a
//! `System` that starts `redis-server`, and a `Client` that sends `SADD` and `SMEMBERS`. The rest exists:
//!
//! ```text
//! let adds = GeneratedWorkload::new(|generator| Request::write("add", generator.unique()))
//!     .finally([Request::read("read")])
//!     .model(Model::Set);
//! let test = Test::new("redis-set").system(Redis).workload(adds, RedisClient);
//! test.option("faults", "kill").run()?.assert_valid();
//! ```
//!
//! The run adds unique elements while it kills nodes, then heals the faults and reads the set once.
//! If element 7 was acknowledged and is not in that read, the model reports a `lost-write`. If the
//! connection broke before the response came, the add is recorded as `info`, and either result is valid.
//! `docs/tutorial/test-your-own-system.md` walks through the whole program, `examples/redis_set.rs`.
//!
//! This crate has only the builder, in `api`, and the command line, in `cli`. To follow a command into
//! the other crates, start at `cli/dispatch.rs`.

#[macro_use]
extern crate plimsoll_console;

mod api;
mod check;
mod cli;
mod convert;
mod doctor;
mod walkthrough;

use plimsoll_console::say;
use plimsoll_engine::{exit, usage};

pub use nix::sys::signal::Signal;
pub use plimsoll_checkers::history::{History, Operation};
pub use plimsoll_checkers::models::Model;
pub use plimsoll_checkers::{
    self as checkers, Anomaly, AnyVerdict, CheckError, Checker, Finding, Timeline, Validity,
};
pub use plimsoll_clusters::{self as clusters, Cluster};
pub use plimsoll_engine::system::{DataDir, Layout, Node, NodeSpec, Ports};
pub use plimsoll_engine::tasks::{AsyncWorkload, ClientProcess, LocalFuture, OpenOp, TaskContext};
pub use plimsoll_engine::{Client, ClientError, NodeRole, System, Workload, session};
pub use plimsoll_nemesis as nemesis;
pub use plimsoll_nemesis::faults::{Effect, FaultSpec};
pub use plimsoll_nemesis::inject::{FaultResult, Nemesis, NodeFault, PerNode, TargetNode};
pub use plimsoll_report::{Outcome, RunSummary};
pub use plimsoll_spec::{self as spec, Capabilities, RunSpec};
pub use plimsoll_workloads::generated::{GeneratedWorkload, Generator, Request};
pub use serde_json::{Value, json};

pub use crate::api::{Test, TestResult};
#[doc(hidden)]
pub use crate::cli::report_error;

/// The requests and responses of the log workload, for [`Test::log_client`].
pub mod log {
    pub use plimsoll_checkers::history::error_code::TOPIC_ALREADY_EXISTS;
    pub use plimsoll_kafka_client::codec::number;
    pub use plimsoll_kafka_client::messages::{
        Fetch, Fetched, Metadata, NewTopic, PartitionMetadata, Produce, Request, Response,
    };
    pub use plimsoll_run::LogTarget;
}
