//! `plimsoll scenario isr-recovery`: shows on real processes that a committed record survives
//! failover and an uncommitted one is truncated.
//!
//! The admin API holds followers at fixed offsets, which makes the walkthrough repeatable. Each
//! step verifies and prints every replica's log, log end offset (LEO), high watermark (HW) and ISR.
//!
//! A, B and C are the replicas in the order of their assignment.

mod cluster;
mod replica;
mod steps;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use plimsoll_engine::enter::{in_lab, own_exe};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::system::{Layout, NodeSet, System};
use plimsoll_nemesis::lab::{Fabric, Lab, LabPlan};
use plimsoll_spec::options::{Isolation, Options};
use plimsoll_systems::{ClusterSettings, Description, TomlSystem};

use self::cluster::Cluster;

/// The name on the command line.
pub const NAME: &str = "isr-recovery";
/// What it shows.
pub const TITLE: &str = "A committed record survives failover and an uncommitted one is truncated";
/// Long enough that held followers stay in the ISR.
const LAG_LIMIT_MS: u64 = 60_000;
const SESSION_TIMEOUT_MS: u64 = 1500;

/// Runs the walkthrough with the options `isolation` and `out`. Fails if a step has an unexpected
/// result.
pub fn run(options: &Options) -> anyhow::Result<Exit> {
    match options.isolation {
        Isolation::None => run_cluster(options, None),
        Isolation::Namespaces => in_lab(|| {
            let lab = Lab::build(
                &LabPlan::with_clients(Layout::new(3, 0).names()),
                Fabric::Switch,
            )?;
            run_cluster(options, Some(&lab))
        }),
    }
}

fn run_cluster(options: &Options, lab: Option<&Lab>) -> anyhow::Result<Exit> {
    let (dir, _) = RunDir::create_without_latest(&options.out, NAME, 0)
        .with_context(|| format!("creating a run directory in {}", options.out.display()))?;
    let description = Description::built_in("builtin")?;
    let ports = description.ports;
    let layout = Layout::new(3, 0);
    let layout = match lab {
        Some(lab) => layout.in_lab(lab)?,
        None => layout.on_loopback(&description.ports)?,
    };
    let settings = ClusterSettings {
        replica_lag_time_max_ms: LAG_LIMIT_MS,
        replica_lag_max_messages: None,
        session_timeout_ms: SESSION_TIMEOUT_MS,
        flush: "never".to_owned(),
        unclean_elections: false,
        flush_messages: String::new(),
        min_insync: 1,
        replication_factor: 3,
        elr: false,
        broker_config: String::new(),
        bug: None,
        seed: 0,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        topology: Default::default(),
    };
    let nodes_dir = std::path::absolute(dir.nodes())?;
    let exe = own_exe()?.display().to_string();
    let system: Arc<dyn System> = Arc::new(TomlSystem::new(
        description,
        &layout,
        &settings,
        nodes_dir.clone(),
        [("plimsoll".to_owned(), exe)].into(),
    ));
    let nodes = NodeSet::new(&system, &layout, lab, &nodes_dir)?;
    let running = nodes.start_all().context("starting the nodes")?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let result = runtime.block_on(async {
        let cluster = Cluster::connect(&layout, ports, lab, &nodes).await?;
        steps::run(cluster).await
    });
    runtime.shutdown_timeout(Duration::from_millis(100));
    let unexpected_exit = nodes.unexpected_exit();
    drop(running);
    match (result, unexpected_exit) {
        (Ok(()), _) => Ok(Exit::Valid),
        (Err(error), Some(unexpected_exit)) => Err(error.context(unexpected_exit)),
        (Err(error), None) if error.is::<steps::StepFailure>() => {
            say!(
                "{error:#}\nThe nodes' logs are in {}",
                dir.nodes().display()
            );
            Ok(Exit::Violation)
        }
        (Err(error), None) => Err(error),
    }
}
