//! Manages the nodes of a run, which are either child processes or attached containers.

use std::io;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::thread::Builder;
use std::time::Duration;

use anyhow::Context;
use plimsoll_checkers::history::events::NodeExit;
use plimsoll_nemesis::faults::TargetRole;
use plimsoll_nemesis::inject::{Target, Targets};
use plimsoll_nemesis::lab::Lab;

use super::process::Node;
use super::remote_tier::RemoteTier;
use super::{Instances, Layout, MachineSetup, Supervisor, System};

const CONTAINER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// All nodes of a run. Clones share their state. The default is empty, for a server that the harness
/// does not manage.
#[derive(Clone, Default)]
pub struct NodeSet {
    processes: Vec<Node>,
    containers: Vec<Arc<dyn AttachedNode>>,
    /// The first unexpected exit of a container. A background thread sets it, because Docker calls
    /// block. `None` unless the set [is attached](Self::is_attached).
    attached_exit: Option<Arc<OnceLock<String>>>,
    instances: Instances,
    machines: MachineSetup,
    /// Present once the nodes have started, if they have a remote tier and the run has storage faults.
    tier: Option<RemoteTier>,
}

impl NodeSet {
    /// Creates a directory for each node, without starting any process.
    ///
    /// # Errors
    /// If a directory cannot be created, or `lab` has no namespace or host name for a node.
    pub fn new(
        system: &Arc<dyn System>,
        layout: &Layout,
        lab: Option<&Lab>,
        dir: &Path,
    ) -> anyhow::Result<NodeSet> {
        let named = match lab {
            Some(lab) if system.has_host_names() => Some(lab.with_host_names(&layout.names())),
            _ => None,
        };
        let named = named.transpose().context(
            "cannot replace /etc/hosts in the lab; if the nodes need no host names, return false from `System::has_host_names`",
        )?;
        let lab = named.as_ref().or(lab);
        let nodes = layout.nodes.iter();
        let nodes = nodes.map(|spec| Node::new(system, spec, layout, lab, dir));
        Ok(NodeSet {
            processes: nodes.collect::<anyhow::Result<_>>()?,
            ..NodeSet::default()
        })
    }

    /// Attaches to running containers and monitors them for unexpected exits.
    ///
    /// # Errors
    /// If the monitoring thread cannot be spawned.
    pub fn from_containers(containers: Vec<Arc<dyn AttachedNode>>) -> io::Result<NodeSet> {
        let exit = Arc::default();
        watch(containers.clone(), &exit)?;
        Ok(NodeSet {
            containers,
            attached_exit: Some(exit),
            ..NodeSet::default()
        })
    }

    /// Returns an empty set for a cluster that outlives the run, so that every fault must be healed.
    pub fn external() -> NodeSet {
        NodeSet {
            attached_exit: Some(Arc::default()),
            ..NodeSet::default()
        }
    }

    /// Adds client instances, which become fault targets and are stopped before the nodes.
    #[must_use]
    pub fn with_instances(self, instances: Instances) -> NodeSet {
        NodeSet { instances, ..self }
    }

    /// Sets up the nodes' machines for storage and clock faults.
    #[must_use]
    pub fn with_machines(self, machines: MachineSetup) -> NodeSet {
        NodeSet { machines, ..self }
    }

    pub(crate) fn instances(&self) -> &Instances {
        &self.instances
    }

    /// Prepares all nodes in parallel and starts all but the spares. They run until the returned guard is
    /// dropped.
    ///
    /// # Errors
    /// If a node cannot be prepared or spawned, or [`System::after_start`] fails.
    pub fn start_all(&self) -> anyhow::Result<RunningNodes> {
        // Create the guard first, so that a failure kills the nodes that have already started.
        let mut running = RunningNodes {
            nodes: self.clone(),
            supervisor: None,
        };
        running.nodes.tier = self.mount_tier()?;
        let nodes = &self.processes;
        std::thread::scope(|scope| {
            let prepare = |node| {
                Builder::new().spawn_scoped(scope, move || Node::prepare(node, &self.machines))
            };
            let each = nodes.iter().map(prepare).collect::<io::Result<Vec<_>>>()?;
            let done = each.into_iter().map(|thread| {
                let panicked = || Err(anyhow::anyhow!("preparing a node panicked"));
                thread.join().unwrap_or_else(|_| panicked())
            });
            done.collect::<anyhow::Result<Vec<()>>>()
        })?;
        nodes
            .iter()
            .filter(|node| !node.spec().is_spare)
            .try_for_each(Node::start)?;
        if let Some(first) = nodes.first() {
            running.supervisor = Some(first.system().after_start(nodes)?);
        }
        Ok(running)
    }

    fn mount_tier(&self) -> anyhow::Result<Option<RemoteTier>> {
        let first = self.processes.first();
        let dir = first.and_then(|node| node.system().remote_tier());
        let (Some(dir), Some(_)) = (dir, &self.machines.disk) else {
            return Ok(None);
        };
        let nodes = self.processes.iter().map(Node::supervisor).cloned();
        RemoteTier::mount(&dir, nodes.collect()).map(Some)
    }

    /// Returns whether the nodes may keep running after the test, as attached containers do.
    pub fn is_attached(&self) -> bool {
        self.attached_exit.is_some()
    }

    /// Returns whether this is the set of [`NodeSet::external`].
    pub(crate) fn is_external(&self) -> bool {
        self.is_attached() && self.containers.is_empty()
    }

    /// Returns the nodes, the instances and the remote tier as fault targets.
    pub fn targets(&self) -> Targets {
        let mut targets = Targets::new();
        for node in &self.processes {
            targets.insert(node.name().to_owned(), Box::new(node.clone()));
        }
        for node in &self.containers {
            targets.insert(node.name().to_owned(), node.target());
        }
        for instance in self.instances.iter() {
            targets.insert(instance.name().to_owned(), Box::new(instance.clone()));
        }
        if let Some(tier) = &self.tier {
            targets.insert(TargetRole::TIER.to_owned(), Box::new(tier.clone()));
        }
        targets
    }

    pub(super) fn supervisors(&self) -> impl Iterator<Item = (&str, &Supervisor)> {
        let processes = self
            .processes
            .iter()
            .map(|process| (process.name(), process.supervisor()));
        let containers = self.containers.iter();
        processes.chain(containers.map(|container| (container.name(), container.supervisor())))
    }

    /// Returns each node's name and how many times it has been started.
    pub fn incarnations(&self) -> Vec<(String, u64)> {
        self.supervisors()
            .map(|(name, supervisor)| (name.to_owned(), supervisor.incarnation()))
            .collect()
    }

    /// Records that the node at `index` has responded to a poll.
    pub(crate) fn responded(&self, index: usize) {
        if let Some((_, supervisor)) = self.supervisors().nth(index) {
            supervisor.responded();
        }
    }

    /// Returns the exits of damaged nodes since the last call.
    pub(crate) fn take_exits(&self) -> Vec<NodeExit> {
        self.supervisors()
            .flat_map(|(_, supervisor)| supervisor.take_exits())
            .collect()
    }

    /// Describes the first node that exited without a fault, including the end of its log.
    pub fn unexpected_exit(&self) -> Option<String> {
        // Once one node has damaged storage, an exit of any node is a result of the test: an intact
        // follower may exit rather than follow a leader that has lost data.
        if self
            .supervisors()
            .any(|(_, supervisor)| supervisor.is_damaged())
        {
            self.supervisors()
                .for_each(|(_, supervisor)| supervisor.mark_peer_damaged());
        }
        match &self.attached_exit {
            Some(exit) => exit.get().cloned(),
            None => self.processes.iter().find_map(Node::unexpected_exit),
        }
    }

    /// Limits the size of the log files that nodes write themselves.
    pub fn trim_log_files(&self) {
        self.processes.iter().for_each(Node::trim_log_files);
    }

    /// Returns the end of the log of the node at index `node`.
    pub fn log_tail(&self, node: usize) -> Option<String> {
        let process = self.processes.get(node).map(Node::log_tails);
        process.or_else(|| self.containers.get(node)?.log_tail())
    }
}

/// A guard that kills and reaps all node processes when dropped. It does not affect containers.
#[must_use]
pub struct RunningNodes {
    nodes: NodeSet,
    supervisor: Option<Box<dyn std::any::Any>>,
}

impl RunningNodes {
    /// Returns the nodes.
    pub fn nodes(&self) -> &NodeSet {
        &self.nodes
    }
}

impl Drop for RunningNodes {
    fn drop(&mut self) {
        // Stop the supervisor first, or it would react to the kills.
        self.supervisor = None;
        self.nodes.instances.end();
        self.nodes.processes.iter().for_each(Node::end);
    }
}

/// A node that the engine did not start, such as a container.
pub trait AttachedNode: Send + Sync {
    /// Returns the node's name.
    fn name(&self) -> &str;
    /// Returns the node's lifecycle.
    fn supervisor(&self) -> &Supervisor;
    /// Describes an exit that no fault caused. This may block.
    fn unexpected_exit(&self) -> Option<String>;
    /// Returns the end of the node's log.
    fn log_tail(&self) -> Option<String>;
    /// Returns the handle through which faults act on the node.
    fn target(&self) -> Box<dyn Target>;
}

/// Polls the containers for unexpected exits until `exit` is dropped.
fn watch(containers: Vec<Arc<dyn AttachedNode>>, exit: &Arc<OnceLock<String>>) -> io::Result<()> {
    let slot = Arc::downgrade(exit);
    let watching = move || {
        loop {
            std::thread::sleep(CONTAINER_POLL_INTERVAL);
            let Some(slot) = slot.upgrade() else { return };
            if let Some(found) = containers.iter().find_map(|node| node.unexpected_exit()) {
                slot.get_or_init(|| found);
                return;
            }
        }
    };
    Builder::new().spawn(watching).map(drop)
}
