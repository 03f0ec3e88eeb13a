//! Takes the containers of a run from their first start to a cluster that is ready for a test.
//!
//! With storage faults, the nodes start twice, because their data directories are known only once they run.

use std::collections::BTreeMap;

use super::discovery::{Discovery, Topology};
use super::project::DisposableProject;
use super::storage::{self, NodeDirs, Volume};
use super::volumes::{self, VolatileData};
use super::{ClusterOptions, inspect, jobs};

/// A cluster that serves, and whose jobs have run.
pub(super) struct Ready {
    pub topology: Topology,
    pub dirs: NodeDirs,
    /// The data of each service that a new container would not have.
    pub volatile_data: BTreeMap<String, VolatileData>,
    /// A sentence for each job that did not succeed.
    pub job_problems: Vec<String>,
}

/// Waits for the cluster and sets it up. A `copy` with storage faults has a `volume` for its data.
pub(super) fn complete(
    options: &ClusterOptions<'_>,
    discovery: &Discovery<'_>,
    copy: Option<&mut DisposableProject>,
    volume: Option<&Volume>,
) -> anyhow::Result<Ready> {
    let early = match &copy {
        Some(copy) if volume.is_some() => find_data_early(discovery, copy)?,
        _ => None,
    };
    let is_set_up = early.is_none();
    let (mut topology, mut job_problems) = match early {
        Some(topology) => (topology, Vec::new()),
        None => set_up(discovery, copy.as_deref())?,
    };
    for (_, member) in &mut topology.nodes {
        inspect::find_memory_volumes(&mut member.container)?;
    }
    options.check_topology(&topology)?;
    let mut dirs = storage::node_dirs(&topology);
    let volatile_data = volumes::find_volatile(&topology, &dirs)?;
    if let Some(copy) = copy {
        if let Some((volume, config)) = volume.zip(options.disks.as_ref()) {
            say!("moving the nodes' data to a fault-injecting file system");
            storage::attach(
                volume,
                copy,
                &topology,
                &mut dirs,
                config,
                discovery.interrupt,
            )?;
            // Compose gives the new containers the names of the old ones.
            if is_set_up {
                topology = discovery.wait()?;
            } else {
                (topology, job_problems) = set_up(discovery, Some(copy))?;
            }
            storage::verify(&topology, &dirs, discovery.helper)?;
        }
        copy.mark_started()?;
    }
    Ok(Ready {
        topology,
        dirs,
        volatile_data,
        job_problems,
    })
}

/// Returns the nodes as soon as their data directories exist, which saves most of their first start. Returns
/// `None` if a job or a mirror needs that start to finish.
fn find_data_early(
    discovery: &Discovery<'_>,
    copy: &DisposableProject,
) -> anyhow::Result<Option<Topology>> {
    let selection = &copy.plan.selection;
    if discovery.has_mirror || !selection.jobs.is_disjoint(&selection.first) {
        return Ok(None);
    }
    discovery.wait_for_data(&selection.nodes)
}

/// Waits for the cluster, and runs the jobs of a copy. Also returns a sentence for each job that
/// did not succeed.
fn set_up(
    discovery: &Discovery<'_>,
    copy: Option<&DisposableProject>,
) -> anyhow::Result<(Topology, Vec<String>)> {
    let topology = discovery.wait_for_brokers()?;
    let problems = match copy {
        Some(copy) => jobs::run(copy, discovery.helper, discovery.interrupt)?,
        None => Vec::new(),
    };
    problems.iter().for_each(|problem| say!("{problem}"));
    match topology {
        Some(topology) => Ok((topology, problems)),
        None => Ok((discovery.wait()?, problems)),
    }
}
