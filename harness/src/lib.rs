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
//! Every test gets network namespaces, the standard faults, a journal, reports and a command line.
//! `docs/tutorial/test-your-own-system.md` walks through `examples/redis_set.rs`.

#[macro_use]
extern crate plimsoll_report;

mod api;
mod check;
mod cli;
mod convert;
mod doctor;
#[doc(hidden)]
pub mod fuzzing;
mod walkthrough;
mod zoo;

use std::process::ExitCode;

use plimsoll_engine::{exit, usage};
use plimsoll_nemesis::lab;
use plimsoll_plan::{descriptors, settings, test_config};
use plimsoll_report::say;

pub use nix::sys::signal::Signal;
pub use plimsoll_checkers::history::{History, Operation};
pub use plimsoll_checkers::models::Model;
pub use plimsoll_checkers::{self as checkers, Anomaly, AnyVerdict, CheckError, Checker, Validity};
pub use plimsoll_engine::system::{DataDir, Layout, NodeSpec, Ports};
pub use plimsoll_engine::tasks::{AsyncWorkload, ClientProcess, LocalFuture, OpenOp, TaskContext};
pub use plimsoll_engine::{Client, ClientError, NodeRole, System, Workload, session};
pub use plimsoll_nemesis as nemesis;
pub use plimsoll_nemesis::faults::{Effect, FaultSpec};
pub use plimsoll_nemesis::inject::{FaultResult, Nemesis, NodeFault, PerNode, TargetNode};
pub use plimsoll_workloads::generated::{GeneratedWorkload, Generator, Request};
pub use serde_json::{Value, json};

pub use crate::api::{Test, TestResult};
#[doc(hidden)]
pub use crate::cli::report_error;
use crate::exit::Exit;

/// Runs the `plimsoll` command line.
pub fn main() -> ExitCode {
    run_program(cli::run).into()
}

/// Prepares the process, runs `program` and reports its error.
fn run_program(program: impl FnOnce() -> anyhow::Result<Exit>) -> Exit {
    if std::env::args_os().any(|arg| arg.to_str().is_none()) {
        say!("plimsoll: the arguments must be UTF-8");
        return Exit::Usage;
    }
    descriptors::raise_limit();
    let result = match lab::stage() {
        // PID 1 of a lab only supervises the runner and forwards its exit code.
        lab::Stage::Init => lab::run_init()
            .map(|code| std::process::exit(code))
            .map_err(Into::into),
        _ => program(),
    };
    result.unwrap_or_else(|error| cli::report_error(&error))
}
