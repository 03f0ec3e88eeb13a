//! The built-in broker in virtual time, with the same settings as its real processes.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, anyhow};
use plimsoll_broker::core::config::NodeConfig;
use plimsoll_broker::server::{self, BrokerArgs, Role};
use plimsoll_broker::simulation::{self, Latency, Timing};
use plimsoll_engine::run_dir::RunDir;
use plimsoll_engine::runner::real::stop::StopFlags;
use plimsoll_engine::runner::simulated::{self, Inspector, Journal};
use plimsoll_engine::runner::{LiveChecker, RunOutcome};
use plimsoll_engine::session::{Placement, Side};
use plimsoll_engine::system::{Layout, NodeSpec};
use plimsoll_nemesis::faults::{Need, instance_name};
use plimsoll_spec::options::{Flush, Key, Options};
use plimsoll_spec::{Capabilities, RunSpec};

use crate::cluster::{BoundWorkload, Cluster, Execution};
use crate::effective::Effective;
use crate::evidence;
use crate::info::{Backup, ClusterInfo};
use crate::site_latency;
use crate::system::ResolvedSystem;

/// Separates the cluster's random stream from the others derived from the same seed.
const STREAM_CLUSTER: u64 = 0x0063_6c75_7374_6572;
const US: u64 = 1_000;
/// The id of a mirror's machine. Those of nodes start at 1.
const MIRROR_ID: i32 = 0;

/// A simulated cluster. As a [`Cluster`] it records a run. [`Self::simulate`] runs one without files.
pub struct Simulator {
    info: ClusterInfo,
    /// The nodes after the last run, with their disks.
    finished: Option<simulation::Cluster>,
}

/// Cancellation and optional instrumentation for a simulation.
pub struct Observer<'a> {
    /// Setting this flag cancels the run.
    pub canceled: &'a AtomicBool,
    /// Setting this flag makes the run heal its faults and do the final read.
    pub stopped: Option<&'a AtomicBool>,
    /// If set, stops the run at its first violation.
    pub live: Option<LiveChecker>,
    /// Sees the true state of the cluster after each step.
    pub inspector: Option<&'a mut dyn Inspector>,
}

impl<'a> Observer<'a> {
    /// Creates an observer that can only cancel the run.
    pub fn until(canceled: &'a AtomicBool) -> Self {
        Self {
            canceled,
            stopped: None,
            live: None,
            inspector: None,
        }
    }
}

pub fn capabilities(options: &Options) -> Capabilities {
    let mut cluster = Capabilities::new("the simulator");
    cluster.has_virtual_time = true;
    cluster.needs_fuse = |_| false;
    cluster.refuse_options(
        &[Key::System, Key::Client],
        "only the built-in broker and the raw client can be simulated; remove --simulate",
    );
    cluster.refuse_options(
        &[Key::Isolation, Key::TornWrites],
        "it configures real processes; remove it or --simulate",
    );
    if !options.workload.properties().can_be_simulated {
        cluster.refuse_options(
            &[Key::App, Key::AppService, Key::Workload],
            "this workload runs real clients; remove --simulate",
        );
    }
    if options
        .topic_config
        .iter()
        .any(|(name, value)| name == "compression.type" && value != "producer")
    {
        cluster.refuse_options(
            &[Key::TopicConfig],
            "it does not recompress; set compression.type in --client-config instead",
        );
    }
    if let Some(reason) = site_latency::simulated_obstacle(options) {
        cluster.refuse_options(&[Key::SiteLatency], reason);
    }
    cluster.refuse_faults(
        |kind| kind.needs(Need::Real),
        "it cannot be simulated; remove --simulate",
    );
    cluster
}

impl Simulator {
    /// Describes the nodes of `spec`, which must run the built-in broker.
    pub fn new(spec: &RunSpec, system: ResolvedSystem) -> Self {
        let layout = spec.faults().layout(spec.options()).in_virtual_time();
        let backup = spec.options().mirror_site().map(|site| Backup {
            layout: backup_layout(&layout, site),
            port: system.description.ports.client,
            site: site.to_owned(),
            mirror: "the simulated mirror".to_owned(),
            is_two_way: false,
        });
        let info = ClusterInfo {
            backup,
            title: format!("built-in broker {}, simulated", system.version),
            ..ClusterInfo::new(system, layout, "simulated", capabilities(spec.options()))
        };
        Self {
            info,
            finished: None,
        }
    }

    /// Returns the simulated nodes, which are not started yet.
    ///
    /// # Errors
    /// If the broker rejects its settings.
    pub fn nodes(&self, effective: &Effective<'_>) -> anyhow::Result<simulation::Cluster> {
        let backup = self.info.backup.as_ref().map(|backup| &backup.layout);
        let mut configs = Vec::new();
        for layout in std::iter::once(&self.info.layout).chain(backup) {
            for node in &layout.nodes {
                configs.push(self.config(node, layout, effective)?);
            }
        }
        let seed = effective.seed ^ STREAM_CLUSTER;
        let mut cluster = simulation::Cluster::new(seed, timing(), configs);
        site_latency::simulate(&effective.options, &self.machines(), &mut cluster);
        Ok(cluster)
    }

    /// Returns the nodes, followed by those of a backup and by the machine of its mirror.
    fn machines(&self) -> Layout {
        let mirror = self.info.backup.as_ref().map(|backup| NodeSpec {
            is_broker: false,
            is_controller: false,
            rack: Some(backup.site.clone()),
            ..NodeSpec::new(instance_name(1), MIRROR_ID)
        });
        let mut machines = self.info.layout_with_backup();
        machines.nodes.extend(mirror);
        machines
    }

    /// Runs `workload` on new nodes, and records its operations in `journal`.
    ///
    /// # Errors
    /// If the workload cannot be simulated, or the broker rejects its settings.
    pub fn simulate(
        &self,
        effective: &Effective<'_>,
        workload: BoundWorkload,
        journal: &mut dyn Journal,
        observer: Observer<'_>,
    ) -> anyhow::Result<simulated::RunOutcome> {
        let nodes = self.machines().nodes;
        let side = |side| match side {
            Side::With(node) if node < nodes.len() => simulation::Side::Node(nodes[node].id),
            _ => simulation::Side::External,
        };
        Ok(simulated::run(simulated::Run {
            sides: workload
                .session
                .client_sides()
                .into_iter()
                .map(side)
                .collect(),
            session: workload.session,
            cluster: self.nodes(effective)?,
            nodes: nodes
                .iter()
                .map(|node| (node.name.clone(), node.id))
                .collect(),
            codec: workload
                .codec
                .context("this workload cannot be simulated")?,
            pinned_clients: effective.options.client_placement != Placement::Everywhere,
            journal,
            live: observer.live,
            dropped: observer.canceled,
            stop: observer.stopped,
            inspector: observer
                .inspector
                .map(|inspector| inspector as &mut dyn Inspector),
        }))
    }

    /// Mirrors the command in `systems/builtin.toml`.
    fn config(
        &self,
        node: &NodeSpec,
        layout: &Layout,
        effective: &Effective<'_>,
    ) -> anyhow::Result<NodeConfig> {
        let (options, ports) = (&effective.options, self.info.system.description.ports);
        let address = |node: &NodeSpec, port: Option<u16>| Some(node.socket(port?).to_string());
        let controllers = layout.nodes.iter().filter(|node| node.is_controller);
        let voters = controllers
            .filter_map(|node| Some(format!("{}@{}", node.id, address(node, ports.controller)?)));
        let roles = [
            node.is_broker.then_some(Role::Broker),
            node.is_controller.then_some(Role::Controller),
        ];
        let bugs = options.bug.iter().flat_map(|names| names.split(','));
        let args = BrokerArgs {
            node_id: node.id,
            listen: node.socket(ports.client).to_string(),
            replication_listen: address(node, ports.replication),
            controller_listen: address(node, ports.controller),
            controllers: Vec::from_iter(voters).join(","),
            roles: roles.into_iter().flatten().collect(),
            data_dir: node.dir.clone(),
            replica_lag_time_max: Some(Duration::from_millis(options.replica_lag_time_max.ms)),
            replica_lag_max_messages: options.replica_lag_max_messages.map(i64::from),
            session_timeout: Some(Duration::from_millis(options.session_timeout.ms)),
            flush: (options.flush == Flush::Batch).then_some(server::Flush::Batch),
            min_insync: Some(options.min_insync().into()),
            unclean_elections: Some(options.unclean_elections),
            elr: Some(effective.elr),
            broker_config: Some(options.broker_config.lines()),
            bug: bugs
                .map(str::parse)
                .collect::<Result<_, _>>()
                .map_err(anyhow::Error::msg)?,
            ..BrokerArgs::default()
        };
        Ok(args
            .resolve()
            .map_err(|error| anyhow!("node {}: {error}", node.name))?
            .node)
    }
}

impl Cluster for Simulator {
    fn info(&self) -> &ClusterInfo {
        &self.info
    }

    fn start(&mut self, _: &mut Effective<'_>, _: &RunDir) -> anyhow::Result<()> {
        Ok(())
    }

    fn execute(
        &mut self,
        effective: &Effective<'_>,
        execution: Execution<'_>,
    ) -> anyhow::Result<RunOutcome> {
        let Execution {
            workload,
            mut recorder,
            live,
            ..
        } = execution;
        let signals = StopFlags::listen().context("installing signal handlers")?;
        let observer = Observer {
            stopped: Some(&signals.early),
            live,
            ..Observer::until(&signals.at_once)
        };
        let result = self.simulate(effective, workload, &mut recorder, observer)?;
        let aborted = signals.at_once.load(Ordering::Relaxed);
        self.finished = (!aborted && effective.options.workload.properties().explains_losses)
            .then_some(result.cluster);
        Ok(RunOutcome {
            session: result.session,
            recorder,
            stopped: result.violation.is_some() || signals.early.load(Ordering::Relaxed),
            aborted,
            violation: result.violation,
            failure: if aborted { None } else { result.failure },
        })
    }

    fn save_evidence(&mut self, effective: &Effective<'_>, dir: &RunDir) -> anyhow::Result<()> {
        let Some(finished) = self.finished.take() else {
            return Ok(());
        };
        let disks =
            evidence::read_simulated(&finished, &self.info.layout.nodes, &effective.options.topic);
        disks.store(dir.path()).context("saving the disk evidence")
    }
}

/// Returns a cluster in `site` with as many brokers as `primary`. The two share one network, so its
/// nodes have other ids and addresses.
fn backup_layout(primary: &Layout, site: &str) -> Layout {
    let last_id = primary.nodes.iter().map(|node| node.id).max().unwrap_or(0);
    let brokers = primary.nodes.iter().filter(|node| node.is_broker);
    let nodes = brokers.zip(1u8..).map(|(_, number)| NodeSpec {
        addr: Ipv4Addr::new(10, 0, 1, number),
        rack: Some(site.to_owned()),
        ..NodeSpec::new(format!("b{number}"), last_id + i32::from(number))
    });
    Layout {
        nodes: nodes.collect(),
    }
}

/// Returns network and disk latencies similar to those of a lab on an idle machine.
fn timing() -> Timing {
    Timing {
        latency: Latency {
            usual: 50 * US..300 * US,
            slow: Some((1_000, 1_000 * US..20_000 * US)),
        },
        disk: 10 * US..60 * US,
        disk_synced: 200 * US..2_000 * US,
    }
}
