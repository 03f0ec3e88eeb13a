//! A run against a compose cluster. The cluster is removed or restored however the run ends.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use plimsoll_engine::exit::Exit;
use plimsoll_engine::runner::RunOutcome;
use plimsoll_engine::system::{Instances, Layout, NodeSet};
use plimsoll_engine::usage::usage_error;
use plimsoll_nemesis::faults::{FaultKind, TargetRole};
use plimsoll_nemesis::inject::{CompositeNemesis, Nemesis};
use plimsoll_systems::{AppService, Cluster, ClusterOptions};
use plimsoll_workloads::PipelineKind;

use super::extensions::Extensions;
use super::plan::Plan;
use super::series::{self, SharedCluster};
use super::system::ResolvedSystem;
use super::{RunResources, conclude, failure, run_workload};
use crate::settings::Options;
use crate::test_config::TestConfig;

/// Runs against the cluster of a compose file.
pub fn run(
    config: &TestConfig,
    system: ResolvedSystem,
    file: &Path,
    extensions: &mut Extensions,
) -> anyhow::Result<Exit> {
    let options = &config.options;
    let service = options.app_service.as_deref().map(|name| AppService {
        name,
        instances: options.app_instances.into(),
    });
    let overrides = options.compose_override.iter();
    let overrides = Vec::from_iter(overrides.flat_map(|files| files.split(',').map(PathBuf::from)));
    let cluster = Cluster::up(
        file,
        &ClusterOptions {
            variables: &variables(options),
            overrides: &overrides,
            service,
            storage_fault: config.find_fault(FaultKind::needs_node),
            disks: super::machines::disk_config(config, options.seed.unwrap_or(0)),
        },
    )?;
    run_on(&cluster, config, system, extensions)
}

/// Returns the environment variables that expose options to a compose file.
fn variables(options: &Options) -> [(String, String); 4] {
    [
        ("SESSION_TIMEOUT_MS", options.session_timeout.ms.to_string()),
        (
            "REPLICA_LAG_TIME_MAX_MS",
            options.replica_lag_time_max.ms.to_string(),
        ),
        ("MIN_INSYNC", options.min_insync().to_string()),
        ("FLUSH", options.flush.name().to_owned()),
    ]
    .map(|(name, value)| (format!("PLIMSOLL_{name}"), value))
}

fn run_on(
    cluster: &Cluster,
    config: &TestConfig,
    mut system: ResolvedSystem,
    extensions: &mut Extensions,
) -> anyhow::Result<Exit> {
    let nodes = cluster.topology.nodes.iter();
    let nodes = nodes.map(|(spec, member)| format!("{} ({})", spec.name, member.container.name));
    say!("found {}", Vec::from_iter(nodes).join(", "));
    let topic = cluster
        .was_running
        .then(|| format!("plimsoll-{}", cluster.run_id));
    let config = adapt_to_cluster(config, &cluster.layout(), topic)?;
    let config = super::library::prepare(&restrict_faults(cluster, config)?, &mut system)?;
    if cluster.was_running {
        say!(
            "writing to the new topic {}, which is kept",
            config.options.topic
        );
    }
    if !extensions.later_tests.is_empty() {
        let mut plan = plan(cluster, config, system, extensions)?;
        let exit = series::run(&mut plan, &Containers::new(cluster, Instances::default())?)?;
        return cluster.down().map(|()| exit);
    }
    let mut plan = plan(cluster, config, system, extensions)?;
    let result = execute(cluster, &mut plan);
    let down = cluster.down();
    let exit = result.and_then(|result| conclude::conclude(&mut plan, result));
    let exit = exit.map_err(|error| failure::report_failure(&plan, error))?;
    down.map(|()| exit)
}

/// Excludes the faults that would not work on these containers.
fn restrict_faults(cluster: &Cluster, mut config: TestConfig) -> anyhow::Result<TestConfig> {
    let spares_nodes =
        config.scenario.is_none() && config.options.fault_target.role() == TargetRole::App;
    if spares_nodes && !config.options.can_isolate_instances() {
        let reason =
            "a command shares the host's network, so only an --app-service can be isolated";
        exclude_faults(
            &mut config,
            "network faults",
            FaultKind::affects_links,
            reason,
        )?;
    }
    if let Some(reason) = cluster
        .topology
        .volatile_storage()
        .filter(|_| !spares_nodes)
    {
        exclude_faults(&mut config, "kills", FaultKind::stops_node, &reason)?;
    }
    if let Some(reason) = cluster.topology.network_bypass() {
        exclude_faults(
            &mut config,
            "network faults",
            FaultKind::affects_links,
            &reason,
        )?;
    }
    Ok(config)
}

/// Fills in the options that depend on the discovered nodes, and checks the others against them.
fn adapt_to_cluster(
    requested: &TestConfig,
    layout: &Layout,
    topic: Option<String>,
) -> anyhow::Result<TestConfig> {
    let brokers = u16::try_from(layout.nodes.iter().filter(|node| node.is_broker).count())?;
    let mismatch = |advice: &str| {
        usage_error(&format!(
            "the compose file has {brokers} broker(s); {advice}"
        ))
    };
    if requested.overrides.contains("nodes") && requested.options.nodes != brokers {
        bail!(mismatch("omit --nodes"));
    }
    let mut overrides = requested.overrides.clone().with("nodes", brokers);
    if requested.options.replication_factor > brokers {
        if requested.is_set("replication-factor") {
            bail!(mismatch("lower --replication-factor"));
        }
        overrides.set("replication-factor", brokers);
    }
    // An application decides which topic it reads.
    let is_named = requested.is_set("topic")
        || requested.is_set("input")
        || requested.options.workload.pipeline() == Some(PipelineKind::App);
    if let Some(topic) = topic.filter(|_| !is_named) {
        overrides.set("topic", topic);
    }
    let mut adapted = TestConfig::resolve(&overrides)?;
    // The replay command must not name this run's topic.
    adapted.overrides.clone_from(&requested.overrides);
    adapted.options.workload = requested.options.workload;
    adapted.options.controllers = u16::try_from(layout.nodes.len())? - brokers;
    adapted.validate_racks(layout)?;
    adapted.validate_scenario(Some(layout.names()))?;
    Ok(adapted)
}

/// Removes unsupported faults from the defaults. Fails if they were requested explicitly.
fn exclude_faults(
    config: &mut TestConfig,
    name: &str,
    is_excluded: fn(FaultKind) -> bool,
    reason: &str,
) -> anyhow::Result<()> {
    let loses_nodes = config.options.lost_nodes > 0 && is_excluded(FaultKind::Kill);
    if !loses_nodes && !config.has_fault(is_excluded) {
        return Ok(());
    }
    if loses_nodes || config.is_set("faults") || config.scenario.is_some() {
        bail!(usage_error(&format!(
            "{reason}; change the compose file or run without {name}"
        )));
    }
    say!("plimsoll: this run has no {name}: {reason}");
    config
        .options
        .faults
        .kinds
        .retain(|kind| !is_excluded(*kind));
    Ok(())
}

fn nemesis(cluster: &Cluster, config: &TestConfig) -> anyhow::Result<Box<dyn Nemesis>> {
    let mut members = plimsoll_nemesis::registry::process_nemeses();
    if config.has_fault(FaultKind::affects_links) {
        members.push(cluster.network_nemesis()?);
    }
    Ok(Box::new(CompositeNemesis::new(members)))
}

fn plan(
    cluster: &Cluster,
    config: TestConfig,
    mut system: ResolvedSystem,
    extensions: &mut Extensions,
) -> anyhow::Result<Plan<'static>> {
    system.description = cluster
        .open_gateway(system.library.is_some() || config.options.workload.has_instances())?;
    system.version = String::new();
    let layout = cluster.layout();
    Plan::attached(config, system, layout, "container network", extensions)
}

fn execute(cluster: &Cluster, plan: &mut Plan<'_>) -> anyhow::Result<RunOutcome> {
    plan.dir.write_json("test.json", &plan.test_json())?;
    if plan.options().app_service.is_some() {
        let logs = plan.dir.path().join(super::instances::LOG_DIR);
        plan.instances = Instances::attach(
            plan.options().app_instances.into(),
            cluster.instances(),
            &logs,
        )?;
    } else {
        plan.prepare_instances(None)?;
    }
    let containers = Containers::new(cluster, plan.instances.clone())?;
    let result = run_workload(plan, containers.resources(plan)?);
    let saved = containers.save_evidence(plan);
    // The cause of a failed run matters more than its missing logs.
    result.and_then(|result| saved.map(|()| result))
}

/// A compose cluster whose containers are monitored.
struct Containers<'a> {
    cluster: &'a Cluster,
    nodes: NodeSet,
}

impl<'a> Containers<'a> {
    fn new(cluster: &'a Cluster, instances: Instances) -> anyhow::Result<Self> {
        let containers = cluster.containers.iter();
        let attached = containers.map(|container| std::sync::Arc::new(container.clone()) as _);
        let nodes = NodeSet::from_containers(attached.collect())?.with_instances(instances);
        Ok(Self { cluster, nodes })
    }
}

impl SharedCluster for Containers<'_> {
    fn adapt(&self, config: TestConfig) -> anyhow::Result<TestConfig> {
        let adapted = adapt_to_cluster(&config, &self.cluster.layout(), None)?;
        restrict_faults(self.cluster, adapted)
    }

    fn nodes(&self) -> &NodeSet {
        &self.nodes
    }

    fn resources(&self, plan: &Plan<'_>) -> anyhow::Result<RunResources<'_>> {
        let cluster = self.cluster;
        plan.dir.write_json("containers.json", &cluster.to_json())?;
        let nemesis = nemesis(cluster, &plan.config)?;
        cluster.interrupt.check()?;
        Ok(RunResources {
            nodes: &self.nodes,
            nemesis,
            lab: None,
            title: cluster.title()?,
        })
    }

    fn save_evidence(&self, plan: &Plan<'_>) -> anyhow::Result<()> {
        self.cluster
            .save_logs(&plan.dir.nodes())
            .context("saving the containers' logs")
    }
}
