//! A run against nodes that are child processes, in the lab or on the host's loopback.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use plimsoll_engine::exit::Exit;
use plimsoll_engine::runner::RunOutcome;
use plimsoll_engine::system::{NodeSet, System};
use plimsoll_nemesis::lab::Lab;

use super::plan::Plan;
use super::series::{self, SharedCluster};
use super::{RunResources, lab, run_workload};
use crate::evidence;
use crate::test_config::TestConfig;

/// The nodes of a system, which may not have been started yet.
struct Processes<'a> {
    system: Arc<dyn System>,
    nodes: NodeSet,
    lab: Option<&'a Lab>,
}

/// Starts the nodes, runs one test and stops them.
pub(super) fn run(plan: &mut Plan<'_>, lab: Option<&Lab>) -> anyhow::Result<RunOutcome> {
    plan.prepare_instances(lab)?;
    let namespaces = Vec::from_iter(
        plan.instances
            .iter()
            .filter_map(|instance| instance.netns()),
    );
    let _forwarding = plan.options().app_forward.listen_in(&namespaces)?;
    let cluster = Processes::new(plan, lab, &plan.dir.nodes())?;
    let result = run_workload(plan, cluster.resources(plan)?);
    let saved = match &result {
        Ok(result) if result.aborted => Ok(()),
        _ => cluster.save_disks(plan),
    };
    let result = result?;
    // The cause of a failed run matters more than its missing evidence.
    match (&result.failure, saved) {
        (None, Err(reason)) => Err(reason),
        (Some(_), Err(reason)) => {
            say!("plimsoll: {reason:#}");
            Ok(result)
        }
        (_, Ok(())) => Ok(result),
    }
}

/// Runs a series of tests on nodes whose files are in `dir`, and then removes it.
pub(super) fn run_series(
    plan: &mut Plan<'_>,
    lab: Option<&Lab>,
    dir: &Path,
) -> anyhow::Result<Exit> {
    let exit = series::run(plan, &Processes::new(plan, lab, dir)?)?;
    // A leftover directory only wastes space.
    let _ = fs::remove_dir_all(dir);
    Ok(exit)
}

impl<'a> Processes<'a> {
    fn new(plan: &Plan<'_>, lab: Option<&'a Lab>, dir: &Path) -> anyhow::Result<Self> {
        let system: Arc<dyn System> = match plan.extensions.system.clone() {
            Some(custom) => custom,
            None => Arc::new(plan.system.instantiate(
                &plan.layout,
                &plan.broker_settings(),
                std::path::absolute(dir)?,
            )),
        };
        let nodes = NodeSet::new(&system, &plan.layout, lab, dir)?
            .with_instances(plan.instances.clone())
            .with_machines(plan.machine_setup());
        Ok(Self { system, nodes, lab })
    }

    /// Saves the records on the nodes' disks for the report.
    fn save_disks(&self, plan: &Plan<'_>) -> anyhow::Result<()> {
        let (options, nodes) = (plan.options(), &plan.layout.nodes);
        let partitions = i32::from(options.partitions);
        match evidence::read(self.system.as_ref(), nodes, &options.topic, partitions) {
            Some(disks) => disks
                .store(plan.dir.path())
                .context("saving the disk evidence"),
            None => Ok(()),
        }
    }
}

impl SharedCluster for Processes<'_> {
    fn adapt(&self, config: TestConfig) -> anyhow::Result<TestConfig> {
        Ok(config)
    }

    fn nodes(&self) -> &NodeSet {
        &self.nodes
    }

    fn resources(&self, plan: &Plan<'_>) -> anyhow::Result<RunResources<'_>> {
        Ok(RunResources {
            nodes: &self.nodes,
            nemesis: lab::nemesis(plan, self.lab)?,
            lab: self.lab,
            title: self.system.describe(),
        })
    }

    fn save_evidence(&self, plan: &Plan<'_>) -> anyhow::Result<()> {
        for node in &plan.layout.nodes {
            let copy = plan.dir.nodes().join(&node.name);
            fs::create_dir_all(&copy)
                .and_then(|()| fs::copy(node.dir.join("broker.log"), copy.join("broker.log")))
                .with_context(|| format!("saving the log of {}", node.name))?;
        }
        self.save_disks(plan)
    }
}
