//! Developer benchmarks for plimsoll: throughput of the harness and the built-in broker, and how
//! quickly known bugs are found.
//!
//! The harness starts brokers and test runs by executing its own binary again. This binary
//! therefore forwards those invocations to [`plimsoll::Test::main`].

#[macro_use]
extern crate plimsoll_console;

mod args;
mod broker;
mod check;
mod cluster;
mod harness;
mod java;
mod null_server;
mod raw_producer;
mod results;
mod rounds;
mod session;
mod zoo;

use std::process::ExitCode;

use anyhow::Context;
use clap::Parser;
use plimsoll_engine::exit::Exit;
use plimsoll_nemesis::lab;

/// The `plimsoll` subcommands that the benchmarks run in child processes.
const FORWARDED_COMMANDS: [&str; 3] = ["broker", "disk-server", plimsoll_run::JOB_COMMAND];

/// Benchmarks for plimsoll developers. Use a release build on an idle machine
#[derive(Debug, Parser)]
#[command(name = "plimsoll-bench", version, max_term_width = 100)]
enum Command {
    /// Measure the harness's throughput against a server that does no work
    Harness(harness::HarnessArgs),
    /// Compare the built-in broker with Apache Kafka. Requires a JDK and Maven
    Brokers(broker::BrokerBenchArgs),
    /// Compare throughput with and without the proxy for request faults. Requires a JDK and Maven
    Proxy(broker::BrokerBenchArgs),
    /// Compare Kafka's throughput on the fault-injecting file system and without it. Requires root,
    /// a JDK and Maven
    Storage(broker::BrokerBenchArgs),
    /// Measure the time and memory to check log, group and transaction histories
    Check(check::CheckArgs),
    /// Measure how quickly each known bug is found, and count false positives
    Zoo(zoo::ZooArgs),
}

fn main() -> ExitCode {
    let name = std::env::args_os().nth(1).unwrap_or_default();
    if lab::stage() != lab::Stage::Launcher
        || FORWARDED_COMMANDS.iter().any(|command| name == *command)
    {
        return plimsoll::Test::default().main();
    }
    run()
        .unwrap_or_else(|error| plimsoll::report_error(&error))
        .into()
}

fn run() -> anyhow::Result<Exit> {
    let command = Command::try_parse()?;
    plimsoll_clusters::descriptors::raise_limit();
    let dir = tempfile::TempDir::with_prefix("plimsoll-bench-")
        .context("creating a temporary directory")?;
    match command {
        Command::Harness(args) => harness::run(&args, dir.path()),
        Command::Brokers(args) => broker::run(&args, dir.path()),
        Command::Proxy(args) => broker::run_proxy(&args, dir.path()),
        Command::Storage(args) => broker::run_storage(&args, dir.path()),
        Command::Check(args) => check::run(&args, dir.path()),
        Command::Zoo(args) => zoo::run(&args, dir.path()),
    }
}
