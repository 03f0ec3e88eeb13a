//! Performs the maintenance operations of a scenario on Apache Kafka in KRaft mode.
//!
//! An operation is reported only after the cluster confirms its result. If the cluster rejects it or
//! does not finish in time, it is recorded as skipped, which makes the scenario incomplete.

mod progress;
mod tool;

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use plimsoll_engine::system::{Layout, NodeSpec};
use plimsoll_nemesis::faults::{
    ClusterView, Fault, FaultKind, Need, Operation, OperationKind, TargetSelector,
};
use plimsoll_nemesis::inject::{HealReport, InjectError, Injection, Nemesis, Targets};
use plimsoll_nemesis::schedule::PlannedFault;

use self::progress::{Environment, Progress, Task};
pub use self::tool::MaintenanceTool;
use crate::Topology;

/// The nemesis for maintenance operations.
pub struct Maintenance {
    environment: Environment,
    nodes: Vec<NodeSpec>,
    topic: String,
    topology: Topology,
    /// The operations by fault ID, or the reason that one could not start.
    active: BTreeMap<u64, Result<(OperationKind, Progress), String>>,
    /// A failure of the harness during a poll, which cannot return it.
    error: Option<io::Error>,
}

impl Maintenance {
    /// Creates the nemesis for a cluster whose brokers listen on `client_port`. Each operation may
    /// take `timeout`, and writes its log into `logs`.
    pub fn new(
        tool: MaintenanceTool,
        layout: &Layout,
        client_port: u16,
        topic: &str,
        topology: Topology,
        logs: PathBuf,
        timeout: Duration,
    ) -> Self {
        let brokers = layout.nodes.iter().filter(|node| node.is_broker);
        let bootstrap =
            Vec::from_iter(brokers.map(|node| node.socket(client_port).to_string())).join(",");
        Self {
            environment: Environment {
                tool,
                bootstrap,
                logs,
                timeout,
            },
            nodes: layout.nodes.clone(),
            topic: topic.to_owned(),
            topology,
            active: BTreeMap::new(),
            error: None,
        }
    }

    fn node(&self, selector: &TargetSelector, view: &ClusterView) -> Result<&NodeSpec, String> {
        let names = selector.resolve(view)?;
        let node = self.nodes.iter().find(|node| names == [node.name.as_str()]);
        node.ok_or_else(|| format!("{} is not a single node", selector.role))
    }

    /// Returns the operation's node, if it has one, and its tasks.
    fn plan(
        &mut self,
        operation: &Operation,
        view: &ClusterView,
        targets: &Targets,
    ) -> Result<(Option<String>, Vec<Task>), String> {
        let task = match operation.kind {
            OperationKind::FinalizeUpgrade => admin(&["finalize"]),
            OperationKind::ElectLeaders => admin(&["elect", &self.topic]),
            OperationKind::Reassign => Task::Admin(self.reassignment(operation, view)?),
            OperationKind::AddBroker | OperationKind::AddController => {
                return self.plan_addition(operation.kind == OperationKind::AddBroker);
            }
            _ => {
                let node = self.node(&operation.selector, view)?;
                if !targets.get(&node.name).is_some_and(|it| it.is_running()) {
                    return Err(format!("{} is not running", node.name));
                }
                let tasks = self.tasks_on(node, operation, view)?;
                return Ok((Some(node.name.clone()), tasks));
            }
        };
        Ok((None, vec![task]))
    }

    /// Takes a spare broker or controller, and returns it with the tasks that add it.
    fn plan_addition(&mut self, is_broker: bool) -> Result<(Option<String>, Vec<Task>), String> {
        let mut nodes = self.nodes.iter_mut();
        let spare = nodes.find(|node| node.is_spare && node.is_broker == is_broker);
        let spare = spare.ok_or("every spare node has been added")?;
        spare.is_spare = false;
        let joined = if is_broker {
            admin(&["await", &spare.id.to_string()])
        } else {
            admin(&["add-voter", &settings_file(spare)])
        };
        Ok((Some(spare.name.clone()), vec![Task::Start, joined]))
    }

    /// Returns the tasks of an operation on a `node` that is running.
    fn tasks_on(
        &self,
        node: &NodeSpec,
        operation: &Operation,
        view: &ClusterView,
    ) -> Result<Vec<Task>, String> {
        let (id, kind) = (node.id.to_string(), operation.kind);
        if kind.changes_voters() && !view.voters.contains(&node.name) {
            return Err(format!("{} is not a controller", node.name));
        }
        if kind == OperationKind::ReplaceController && view.voters.len() < 3 {
            return Err(format!(
                "the quorum would have no majority without {}",
                node.name
            ));
        }
        Ok(match kind {
            OperationKind::Upgrade => vec![Task::ShutDown, Task::Upgrade],
            OperationKind::ReplaceDisk => {
                self.disk_replacement(node, operation.selector.partitions(view))
            }
            OperationKind::ReplaceController => self.disk_replacement(node, Vec::new()),
            OperationKind::RemoveController if node.is_broker => {
                vec![admin(&["remove-voter", &id])]
            }
            OperationKind::RemoveController => vec![admin(&["remove-voter", &id]), Task::ShutDown],
            _ if !node.is_broker => return Err(format!("{} is not a broker", node.name)),
            OperationKind::MoveReplicas => vec![admin(&["move", &self.topic, &id])],
            _ => vec![
                admin(&["drain", &id]),
                Task::ShutDown,
                admin(&["unregister", &id]),
            ],
        })
    }

    /// A dynamic quorum knows a voter by its disk, so one with a new disk has no vote until it is added again.
    fn disk_replacement(&self, node: &NodeSpec, partitions: Vec<String>) -> Vec<Task> {
        let mut tasks = vec![Task::ShutDown, Task::ReplaceDisk(partitions)];
        if self.topology.has_dynamic_quorum && node.is_controller {
            tasks.extend([Task::Start, admin(&["replace-voter", &settings_file(node)])]);
        }
        tasks
    }

    /// Returns the arguments of the admin program's `reassign` command.
    fn reassignment(
        &self,
        operation: &Operation,
        view: &ClusterView,
    ) -> Result<Vec<String>, String> {
        let partition = operation.selector.partition.as_deref();
        let number = partition
            .and_then(|name| name.rsplit('-').next())
            .unwrap_or("all");
        let mut args = vec!["reassign".to_owned(), self.topic.clone(), number.to_owned()];
        for role in &operation.replicas {
            let selector = TargetSelector {
                role: role.clone(),
                ..operation.selector.clone()
            };
            args.push(self.node(&selector, view)?.id.to_string());
        }
        Ok(args)
    }
}

fn admin(args: &[&str]) -> Task {
    Task::Admin(args.iter().map(|&arg| arg.to_owned()).collect())
}

fn settings_file(node: &NodeSpec) -> String {
    node.dir.join("server.properties").display().to_string()
}

impl Nemesis for Maintenance {
    fn kinds(&self) -> Vec<FaultKind> {
        let kinds = OperationKind::ROWS
            .iter()
            .map(|kind| FaultKind::Operation(*kind));
        kinds.filter(|kind| kind.needs(Need::Kafka)).collect()
    }

    fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        let Fault::Operation(operation) = &planned.fault else {
            return Ok(false);
        };
        let plan = self.plan(operation, view, targets);
        let started =
            plan.map(|(node, tasks)| (operation.kind, Progress::new(planned.id, node, tasks)));
        let has_started = started.is_ok();
        self.active.insert(planned.id, started);
        Ok(has_started)
    }

    fn is_pending(&mut self, id: u64, targets: &mut Targets) -> bool {
        let Some(Ok((_, progress))) = self.active.get_mut(&id) else {
            return false;
        };
        progress
            .advance(&self.environment, targets)
            .unwrap_or_else(|error| {
                self.error = Some(error);
                false
            })
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        _: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        if let Some(error) = self.error.take() {
            return Err(InjectError::io(planned.fault.name(), error));
        }
        let result = match self.active.get_mut(&planned.id) {
            Some(Ok((_, progress))) => progress.finish(),
            Some(Err(reason)) => Err(reason.clone()),
            None => Err("the operation was not started".to_owned()),
        };
        match result {
            Ok(verified) => Ok(Injection::Installed(verified)),
            // The engine does not heal a skipped fault, so heal it here.
            Err(reason) => self
                .heal(planned.id, targets)
                .map(|_| Injection::Skipped(reason)),
        }
    }

    /// Restarts a node that the operation shut down, unless it has removed the node.
    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        if let Some(Ok((kind, mut progress))) = self.active.remove(&id)
            && progress.has_stopped_node
            && !(matches!(
                kind,
                OperationKind::Decommission | OperationKind::RemoveController
            ) && progress.finish().is_ok())
            && let Some(name) = progress.verified.targets.first()
            && let Some(node) = targets.get_mut(name)
        {
            // The node still runs only if its controlled shutdown hangs.
            let restarted = node
                .signal(nix::libc::SIGKILL)
                .and_then(|()| node.wait_for_exit(self.environment.timeout))
                .and_then(|_| node.restart());
            restarted.map_err(|error| InjectError::io(format!("restarting {name}"), error))?;
        }
        Ok(HealReport::default())
    }
}
