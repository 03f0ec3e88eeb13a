//! Manages the nodes of a run, which are either child processes or attached containers.

use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::Builder;
use std::time::Duration;

use anyhow::Context;
use plimsoll_nemesis::inject::{Target, Targets};
use plimsoll_nemesis::lab::Lab;

use super::process::Node;
use super::{Instances, Layout, MachineSetup, Supervisor, System};
use crate::session::NodeExit;

const CONTAINER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// All nodes of a run.
pub struct NodeSet {
    members: Members,
    instances: Instances,
    machines: MachineSetup,
}

#[derive(Clone)]
enum Members {
    Processes(Vec<Node>),
    Containers {
        containers: Vec<Arc<dyn AttachedNode>>,
        /// The first unexpected exit. A background thread sets it, because Docker calls block.
        unexpected_exit: Arc<Mutex<Option<String>>>,
    },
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
        let named = lab.filter(|_| system.has_host_names());
        let named = named.map(|lab| lab.with_host_names(&layout.names()));
        let named = named.transpose().context(
            "cannot replace /etc/hosts in the lab; if the nodes need no host names, return false from `System::has_host_names`",
        )?;
        let lab = named.as_ref().or(lab);
        let nodes = layout.nodes.iter();
        let nodes = nodes.map(|spec| Node::new(system, spec, layout, lab, dir));
        Ok(NodeSet {
            instances: Instances::default(),
            machines: MachineSetup::default(),
            members: Members::Processes(nodes.collect::<anyhow::Result<_>>()?),
        })
    }

    /// Attaches to running containers and monitors them for unexpected exits.
    ///
    /// # Errors
    /// If the monitoring thread cannot be spawned.
    pub fn from_containers(containers: Vec<Arc<dyn AttachedNode>>) -> io::Result<NodeSet> {
        let unexpected_exit = Arc::new(Mutex::new(None));
        watch(containers.clone(), &unexpected_exit)?;
        Ok(NodeSet {
            instances: Instances::default(),
            machines: MachineSetup::default(),
            members: Members::Containers {
                containers,
                unexpected_exit,
            },
        })
    }

    /// Returns an empty set, for a server that the harness does not manage.
    pub fn empty() -> NodeSet {
        NodeSet {
            instances: Instances::default(),
            machines: MachineSetup::default(),
            members: Members::Processes(Vec::new()),
        }
    }

    /// Returns an empty set for a cluster that outlives the run, so that every fault must be healed.
    pub fn external() -> NodeSet {
        NodeSet {
            members: Members::Containers {
                containers: Vec::new(),
                unexpected_exit: Arc::default(),
            },
            ..NodeSet::empty()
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
            nodes: self.handle(),
            supervisor: None,
        };
        let Members::Processes(nodes) = &self.members else {
            return Ok(running);
        };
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
            .filter(|node| !node.is_spare())
            .try_for_each(Node::start)?;
        if let Some(first) = nodes.first() {
            running.supervisor = Some(first.system().after_start(nodes)?);
        }
        Ok(running)
    }

    /// Returns whether the nodes may keep running after the test, as attached containers do.
    pub fn is_attached(&self) -> bool {
        matches!(self.members, Members::Containers { .. })
    }

    /// Returns whether this is the set of [`NodeSet::external`].
    pub(crate) fn is_external(&self) -> bool {
        matches!(&self.members, Members::Containers { containers, .. } if containers.is_empty())
    }

    /// Returns the nodes and instances as fault targets.
    pub fn targets(&self) -> Targets {
        let mut targets: Targets = match &self.members {
            Members::Processes(nodes) => process_targets(nodes).collect(),
            Members::Containers { containers, .. } => containers
                .iter()
                .map(|node| (node.name().to_owned(), node.target()))
                .collect(),
        };
        for instance in self.instances.iter() {
            targets.insert(instance.name().to_owned(), Box::new(instance.clone()));
        }
        targets
    }

    fn supervisors(&self) -> Vec<(&str, &Supervisor)> {
        match &self.members {
            Members::Processes(nodes) => nodes
                .iter()
                .map(|it| (it.name(), it.supervisor()))
                .collect(),
            Members::Containers { containers, .. } => containers
                .iter()
                .map(|it| (it.name(), it.supervisor()))
                .collect(),
        }
    }

    /// Returns each node's name and how many times it has been started.
    pub fn incarnations(&self) -> Vec<(String, u64)> {
        let all = self.supervisors().into_iter();
        all.map(|(name, it)| (name.to_owned(), it.incarnation()))
            .collect()
    }

    /// Records that the node at `index` has responded to a poll.
    pub(crate) fn responded(&self, index: usize) {
        if let Some((_, supervisor)) = self.supervisors().get(index) {
            supervisor.responded();
        }
    }

    /// Returns the exits of damaged nodes since the last call.
    pub(crate) fn take_exits(&self) -> Vec<NodeExit> {
        let all = self.supervisors().into_iter();
        all.flat_map(|(_, it)| it.take_exits()).collect()
    }

    /// Describes the first node that exited without a fault, including the end of its log.
    pub fn unexpected_exit(&self) -> Option<String> {
        match &self.members {
            Members::Processes(nodes) => nodes.iter().find_map(Node::unexpected_exit),
            Members::Containers {
                unexpected_exit, ..
            } => unexpected_exit
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .clone(),
        }
    }

    /// Limits the size of the log files that nodes write themselves.
    pub fn trim_log_files(&self) {
        if let Members::Processes(nodes) = &self.members {
            nodes.iter().for_each(Node::trim_log_files);
        }
    }

    /// Returns the end of the log of the node at index `node`.
    pub fn log_tail(&self, node: usize) -> Option<String> {
        match &self.members {
            Members::Processes(nodes) => nodes.get(node).map(Node::log_tails),
            Members::Containers { containers, .. } => containers.get(node)?.log_tail(),
        }
    }

    /// Returns another handle to the same nodes.
    pub fn handle(&self) -> NodeSet {
        NodeSet {
            members: self.members.clone(),
            instances: self.instances.clone(),
            machines: self.machines.clone(),
        }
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
        if let Members::Processes(nodes) = &self.nodes.members {
            nodes.iter().for_each(Node::end);
        }
    }
}

fn process_targets(nodes: &[Node]) -> impl Iterator<Item = (String, Box<dyn Target>)> {
    nodes.iter().map(|node| {
        (
            node.name().to_owned(),
            Box::new(node.clone()) as Box<dyn Target>,
        )
    })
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

/// Polls the containers for unexpected exits until `unexpected_exit` is dropped.
fn watch(
    containers: Vec<Arc<dyn AttachedNode>>,
    unexpected_exit: &Arc<Mutex<Option<String>>>,
) -> io::Result<()> {
    let slot = Arc::downgrade(unexpected_exit);
    let watching = move || {
        loop {
            std::thread::sleep(CONTAINER_POLL_INTERVAL);
            let Some(slot) = slot.upgrade() else { return };
            let found = containers.iter().find_map(|node| node.unexpected_exit());
            if found.is_some() {
                *slot.lock().unwrap_or_else(PoisonError::into_inner) = found;
                return;
            }
        }
    };
    Builder::new().spawn(watching).map(drop)
}
