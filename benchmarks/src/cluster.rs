//! Clusters configured for throughput measurement, and their resource usage.

use std::iter::Sum;
use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use nix::time::ClockId;
use nix::unistd::Pid;
use plimsoll_clusters::ResolvedSystem;
use plimsoll_engine::system::{Layout, MachineSetup, NodeSet};
use plimsoll_nemesis::disk::DiskConfig;
use plimsoll_proxy::Proxy;
use plimsoll_spec::options::Options;
use plimsoll_systems::{ClusterSettings, Template};
use procfs_core::FromRead;
use procfs_core::process::SmapsRollup;

use crate::args::ComparisonArgs;

/// The flags of kafka-server-start.sh and kafka-run-class.sh. Fault tests use smaller JVMs that start
/// faster, which would understate Kafka's throughput.
const KAFKA_JVM_FLAGS: &str = "-Xms1G -Xmx1G -server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 \
    -XX:InitiatingHeapOccupancyPercent=35 -XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15 \
    -Djava.awt.headless=true";
/// Kafka's defaults for the settings that fault tests scale down.
const KAFKA_DEFAULTS: &str = "num.network.threads=3 num.io.threads=8 replica.fetch.wait.max.ms=500 \
    replica.fetch.backoff.ms=1000 replica.socket.timeout.ms=30000 controller.socket.timeout.ms=30000 \
    broker.heartbeat.interval.ms=2000";

/// Returns the settings to print below a table of results.
pub fn settings_note(comparison: &ComparisonArgs) -> String {
    format!(
        "Kafka JVM flags: {KAFKA_JVM_FLAGS}\nKafka settings: {KAFKA_DEFAULTS}\nWarm-up before each measurement: {} s",
        comparison.warm_up
    )
}

/// A cluster in which each broker has its own loopback address.
pub struct Cluster {
    /// The system's name and version.
    pub name: String,
    /// The Kafka version. For another system, this is the version of the Kafka clients.
    pub kafka_version: String,
    pub layout: Layout,
    pub client_port: u16,
    nodes: NodeSet,
}

impl Cluster {
    /// Prepares the nodes of `system`. [`NodeSet::start_all`] starts them.
    pub fn new(system: &str, comparison: &ComparisonArgs, dir: &Path) -> anyhow::Result<Cluster> {
        let brokers = comparison.nodes;
        let options = Options {
            system: plimsoll_systems::SystemChoice::parse(system).map_err(anyhow::Error::msg)?,
            kafka_home: comparison.kafka_home.clone(),
            ..Options::default()
        };
        let mut resolved = ResolvedSystem::find(&options, None)?;
        if resolved.description.needs_kafka {
            let command = &mut resolved.description.program.command;
            command.retain(|arg| !arg.starts_with("-X"));
            command.splice(1..1, KAFKA_JVM_FLAGS.split(' ').map(Template::plain));
        }
        let ports = &resolved.description.ports;
        let layout = Layout::new(brokers, 0).on_loopback(ports)?;
        let settings = ClusterSettings {
            replica_lag_time_max_ms: 30_000,
            session_timeout_ms: 9000,
            flush: "never".to_owned(),
            flush_messages: i64::MAX.to_string(),
            unclean_elections: false,
            min_insync: 1,
            replication_factor: brokers,
            elr: resolved.elr,
            broker_config: if resolved.description.needs_kafka {
                KAFKA_DEFAULTS.replace(' ', "\n")
            } else {
                String::new()
            },
            bug: None,
            replica_lag_max_messages: None,
            seed: 1,
            version: resolved.version.clone(),
            topology: Default::default(),
        };
        let system = resolved.instantiate(&layout, &settings, dir.to_path_buf());
        Ok(Cluster {
            name: system.describe(),
            kafka_version: options.system.kafka_version().to_owned(),
            client_port: ports.client,
            nodes: NodeSet::new(&system, &layout, None, dir)?,
            layout,
        })
    }

    /// Puts the nodes' data on the fault-injecting file system.
    pub fn on_fuse(self) -> Cluster {
        let machines = MachineSetup {
            disk: Some(DiskConfig::default()),
            ..MachineSetup::default()
        };
        Cluster {
            name: "on FUSE".to_owned(),
            nodes: self.nodes.with_machines(machines),
            ..self
        }
    }

    /// Returns the same cluster as its clients see it through `proxy`.
    pub fn behind(&self, proxy: &Proxy) -> Cluster {
        Cluster {
            name: "through the proxy".to_owned(),
            kafka_version: self.kafka_version.clone(),
            layout: proxy.layout().clone(),
            client_port: proxy.port(),
            nodes: self.nodes.clone(),
        }
    }

    pub fn nodes(&self) -> &NodeSet {
        &self.nodes
    }

    pub fn bootstrap(&self) -> String {
        let nodes = self.layout.nodes.iter();
        let addrs = nodes.map(|node| node.socket(self.client_port).to_string());
        addrs.collect::<Vec<_>>().join(",")
    }

    /// Returns the total memory of the brokers in bytes.
    pub fn resident_bytes(&self) -> anyhow::Result<u64> {
        self.sum(resident_bytes)
    }

    /// Returns the total CPU time of the brokers since they started.
    pub fn cpu(&self) -> anyhow::Result<Duration> {
        self.sum(cpu)
    }

    fn sum<T: Sum>(&self, metric: impl Fn(i32) -> anyhow::Result<T>) -> anyhow::Result<T> {
        let targets = self.nodes.targets();
        let pids = targets.values().flat_map(|target| target.pids());
        pids.map(metric).sum()
    }
}

fn cpu(pid: i32) -> anyhow::Result<Duration> {
    let clock = ClockId::pid_cpu_clock_id(Pid::from_raw(pid));
    let time = clock.and_then(ClockId::now);
    Ok(time
        .with_context(|| format!("reading the CPU time of process {pid}"))?
        .into())
}

/// Returns the proportional set size (PSS), which divides shared pages among their processes.
fn resident_bytes(pid: i32) -> anyhow::Result<u64> {
    let rollup = SmapsRollup::from_file(format!("/proc/{pid}/smaps_rollup"))?;
    let mut sums = rollup.memory_map_rollup.iter();
    let bytes = sums.find_map(|sum| sum.extension.map.get("Pss").copied());
    bytes.with_context(|| format!("/proc/{pid}/smaps_rollup has no Pss line"))
}
