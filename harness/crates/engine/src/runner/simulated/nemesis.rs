//! Injects faults into the simulated cluster. They take effect by construction and need no
//! verification.

use std::collections::BTreeMap;

use plimsoll_broker::core::ids::NodeId;
use plimsoll_broker::simulation::disk::Loss;
use plimsoll_broker::simulation::{self, ClientEvent, Cluster, Link, LinkImpairment, Side};
use plimsoll_nemesis::faults::{
    ClusterView, Fault, FaultKind, Grudge, Impairment, ImpairmentFault, Kill, KillMode,
    LinkSelection, NodePair, Partition, Plane,
};
use plimsoll_nemesis::inject::{HealReport, VerifiedFault};
use plimsoll_nemesis::lab::UNPINNED_NETNS;
use plimsoll_nemesis::schedule::PlannedFault;

use super::election::PendingElection;
use super::machine_faults::{self, NOT_SIMULATED};
use crate::session::{Event, FaultStep};

/// The state needed to heal a fault.
#[derive(Debug)]
enum ActiveFault {
    Down(Vec<String>),
    Paused(Vec<String>),
    Links,
    Machine(Fault, Vec<String>),
}

/// A shutdown fault whose nodes have not all completed their controlled shutdown.
#[derive(Debug)]
struct PendingShutdown {
    id: u64,
    names: Vec<String>,
    remaining: Vec<NodeId>,
}

/// Injects and heals simulated faults.
pub struct Nemesis {
    nodes: BTreeMap<String, NodeId>,
    selection: LinkSelection,
    active: BTreeMap<u64, ActiveFault>,
    stopping: Vec<PendingShutdown>,
    election: Option<PendingElection>,
}

impl Nemesis {
    pub fn new(nodes: BTreeMap<String, NodeId>, pinned_clients: bool) -> Nemesis {
        let selection = LinkSelection {
            pinned_clients,
            outside: Some(UNPINNED_NETNS),
        };
        Nemesis {
            nodes,
            selection,
            active: BTreeMap::new(),
            stopping: Vec::new(),
            election: None,
        }
    }

    /// Returns the node ids by name.
    pub fn names(&self) -> &BTreeMap<String, NodeId> {
        &self.nodes
    }

    fn id(&self, name: &str) -> NodeId {
        self.nodes.get(name).copied().unwrap_or(-1)
    }

    /// A node that is killed or paused during its controlled shutdown would never complete it.
    fn is_stopping(&self, name: &str) -> bool {
        let node = self.id(name);
        self.stopping
            .iter()
            .any(|shutdown| shutdown.remaining.contains(&node))
    }

    /// Injects a fault, or returns the reason to skip it. A shutdown or election completes later.
    pub fn inject(
        &mut self,
        cluster: &mut Cluster,
        planned: &PlannedFault,
        view: &ClusterView,
    ) -> Result<FaultStep, String> {
        let id = planned.id;
        let targets = planned.fault.selector().resolve(view).unwrap_or_default();
        let hits_instance = targets.iter().any(|target| view.instances.contains(target));
        if hits_instance && !planned.fault.kind().affects_links() {
            return Err("only the links of a simulated mirror can fail".to_owned());
        }
        match &planned.fault {
            Fault::Kill(kill) => self.kill(cluster, id, kill, view),
            Fault::Pause(pause) => {
                let mut paused = pause.selector.resolve(view)?;
                paused.retain(|name| !self.is_stopping(name) && cluster.pause(self.id(name)));
                if paused.is_empty() {
                    return Err("no target is running".to_owned());
                }
                self.active.insert(id, ActiveFault::Paused(paused.clone()));
                Ok(FaultStep::Installed(verified(paused)))
            }
            Fault::Partition(partition) => self.partition(cluster, id, partition, view),
            Fault::Impair(impair) => self.impair(cluster, id, impair, view),
            fault if fault.kind() == FaultKind::FORCE_ELECTION => {
                let mut brokers = view.brokers.iter().map(|name| self.id(name));
                let broker = brokers
                    .find(|broker| cluster.node(*broker).is_some() && !cluster.is_paused(*broker));
                let broker = broker.ok_or("no broker is running")?;
                self.election = Some(PendingElection::start(cluster, broker, id, view));
                Ok(FaultStep::Started)
            }
            fault => self.machine_fault(cluster, id, fault, view),
        }
    }

    /// Returns the result of a forced election, if `event` ends its request.
    pub fn finish_election(&mut self, event: &ClientEvent) -> Option<Event> {
        let result = self.election.as_ref()?.finish(event)?;
        self.election = None;
        Some(result)
    }

    fn kill(
        &mut self,
        cluster: &mut Cluster,
        id: u64,
        kill: &Kill,
        view: &ClusterView,
    ) -> Result<FaultStep, String> {
        let targets = kill.selector.resolve(view)?;
        let runs =
            |name: &&String| cluster.node(self.id(name)).is_some() && !self.is_stopping(name);
        let running: Vec<String> = targets.iter().filter(runs).cloned().collect();
        if running.is_empty() {
            return Err(format!("no target is running: {}", targets.join(", ")));
        }
        let ids: Vec<NodeId> = running.iter().map(|name| self.id(name)).collect();
        if kill.mode == KillMode::Term && ids.iter().any(|node| cluster.is_paused(*node)) {
            return Err("a paused node cannot shut down gracefully".to_owned());
        }
        self.active.insert(id, ActiveFault::Down(running.clone()));
        let loss = match kill.mode {
            KillMode::Kill | KillMode::Recreate => Loss::Process,
            KillMode::Power => Loss::Power,
            KillMode::Wipe => Loss::Records,
            KillMode::Term => {
                ids.iter().for_each(|node| cluster.request_shutdown(*node));
                self.stopping.push(PendingShutdown {
                    id,
                    names: running,
                    remaining: ids,
                });
                return Ok(FaultStep::Started);
            }
        };
        for node in ids {
            if loss == Loss::Records {
                // Let the node restart with records missing. Otherwise a partition without a more
                // complete replica would stay offline.
                cluster.accept_losses(node);
            }
            cluster.kill(node, loss);
        }
        Ok(FaultStep::Installed(verified(running)))
    }

    fn machine_fault(
        &mut self,
        cluster: &mut Cluster,
        id: u64,
        fault: &Fault,
        view: &ClusterView,
    ) -> Result<FaultStep, String> {
        let kind = fault.kind();
        let salt = fault.selector().salt;
        let mut affected = Vec::new();
        let mut reason = "";
        for name in fault.selector().resolve(view)? {
            match machine_faults::inject(cluster, self.id(&name), kind, salt) {
                Ok(()) => affected.push(name),
                Err(refusal) => reason = refusal,
            }
        }
        if affected.is_empty() {
            return Err(reason.to_owned());
        }
        let active = ActiveFault::Machine(fault.clone(), affected.clone());
        self.active.insert(id, active);
        Ok(FaultStep::Installed(verified(affected)))
    }

    /// Returns whether an active disk fault explains a fatal error on `node`.
    pub fn explains_exit(&self, node: NodeId) -> bool {
        self.active.values().any(|active| match active {
            ActiveFault::Machine(fault, names) if machine_faults::is_fatal(fault.kind()) => {
                names.iter().any(|name| self.id(name) == node)
            }
            _ => false,
        })
    }

    /// Returns the nodes that the fault `id` has asked to shut down, and that are still running.
    pub fn stopping_nodes(&self, id: u64) -> Vec<NodeId> {
        let shutdown = self.stopping.iter().find(|shutdown| shutdown.id == id);
        shutdown.map_or_else(Vec::new, |shutdown| shutdown.remaining.clone())
    }

    /// Stops `node` after its controlled shutdown. Returns the fault if this was its last target.
    pub fn finish_shutdown(
        &mut self,
        cluster: &mut Cluster,
        node: NodeId,
    ) -> Option<(u64, FaultStep)> {
        cluster.kill(node, Loss::Process);
        for stopping in &mut self.stopping {
            stopping.remaining.retain(|remaining| *remaining != node);
        }
        let is_over = |shutdown: &mut PendingShutdown| shutdown.remaining.is_empty();
        let stopping = self.stopping.extract_if(.., is_over).next()?;
        Some((stopping.id, FaultStep::Installed(verified(stopping.names))))
    }

    fn partition(
        &mut self,
        cluster: &mut Cluster,
        id: u64,
        partition: &Partition,
        view: &ClusterView,
    ) -> Result<FaultStep, String> {
        let selection = self.selection;
        let (targets, grudge) =
            selection.choose(partition.shape, &partition.selector, partition.plane, view)?;
        cluster.block(id, self.links(&grudge, partition.plane));
        self.active.insert(id, ActiveFault::Links);
        Ok(FaultStep::Installed(VerifiedFault {
            cuts: grudge.into_iter().collect(),
            ..verified(targets)
        }))
    }

    fn impair(
        &mut self,
        cluster: &mut Cluster,
        id: u64,
        impair: &ImpairmentFault,
        view: &ClusterView,
    ) -> Result<FaultStep, String> {
        let selection = self.selection;
        let (targets, grudge) =
            selection.choose(impair.shape, &impair.selector, impair.plane, view)?;
        if let Some(link_impairment) = link_impairment(impair.impairment)? {
            cluster.impair(id, self.links(&grudge, impair.plane), link_impairment);
        }
        self.active.insert(id, ActiveFault::Links);
        Ok(FaultStep::Installed(VerifiedFault {
            impaired: grudge.into_iter().collect(),
            ..verified(targets)
        }))
    }

    /// Returns whether another fault keeps the node's process down.
    fn is_kept_down(&self, name: &String) -> bool {
        let mut others = self.active.values();
        others.any(|active| matches!(active, ActiveFault::Down(names) if names.contains(name)))
    }

    /// Expands `grudge` into directed links for each plane. Pinned clients share their node's
    /// links.
    fn links(&self, grudge: &Grudge, plane: Plane) -> Vec<Link> {
        let side = |name: &String| match self.nodes.get(name) {
            Some(node) => Side::Node(*node),
            None => Side::External,
        };
        let plane_links = |(from, to): &NodePair| {
            let (from, to) = (side(from), side(to));
            let planes = planes(plane).iter();
            planes.map(move |&plane| Link { from, to, plane })
        };
        grudge.iter().flat_map(plane_links).collect()
    }

    /// Undoes a fault.
    pub fn heal(&mut self, cluster: &mut Cluster, id: u64) -> FaultStep {
        let mut down = Vec::new();
        match self.active.remove(&id) {
            Some(ActiveFault::Down(names)) => down = names,
            Some(ActiveFault::Machine(fault, names)) => {
                let salt = fault.selector().salt;
                names.iter().for_each(|name| {
                    machine_faults::heal(cluster, self.id(name), fault.kind(), salt)
                });
                down = names;
            }
            Some(ActiveFault::Paused(names)) => {
                names.iter().for_each(|name| cluster.resume(self.id(name)));
            }
            Some(ActiveFault::Links) => cluster.heal(id),
            None => {}
        }
        let mut started = Vec::new();
        for name in down {
            let node = self.id(&name);
            if cluster.node(node).is_none() && !self.is_kept_down(&name) {
                cluster.start(node);
                started.push((name, cluster.starts(node)));
            }
        }
        FaultStep::Healed {
            started,
            report: HealReport::default(),
        }
    }
}

fn verified(targets: Vec<String>) -> VerifiedFault {
    VerifiedFault {
        targets,
        proof: "by construction, in virtual time".to_owned(),
        ..VerifiedFault::default()
    }
}

fn planes(plane: Plane) -> &'static [simulation::Plane] {
    use simulation::Plane::{Client, Controller, Replication};
    match plane {
        Plane::All => &[Client, Replication, Controller],
        Plane::Replication => &[Replication],
        Plane::Controller => &[Controller],
        Plane::Client => &[Client],
    }
}

/// Maps a packet impairment to its effect on a TCP stream. Duplication has none.
fn link_impairment(impairment: Impairment) -> Result<Option<LinkImpairment>, &'static str> {
    let ns = |ms: u32| u64::from(ms) * 1_000_000;
    Ok(Some(match impairment {
        Impairment::Delay(delay) => LinkImpairment::Delay {
            mean_ns: ns(delay.delay_ms),
            jitter_ns: ns(delay.jitter_ms),
        },
        Impairment::Loss(loss) => LinkImpairment::Loss(loss.percent.basis_points().into()),
        Impairment::Corrupt(corrupt) => LinkImpairment::Loss(corrupt.percent.basis_points().into()),
        Impairment::Reorder(reorder) => LinkImpairment::Reorder {
            share: reorder.percent.basis_points().into(),
            delay_ns: ns(reorder.late_ms),
        },
        Impairment::Bandwidth(bandwidth) => {
            LinkImpairment::Bandwidth(u64::from(bandwidth.kbit_per_s) * 1_000)
        }
        Impairment::Flapping(flapping) => LinkImpairment::Flapping {
            up_ns: ns(flapping.up_ms),
            down_ns: ns(flapping.down_ms),
        },
        Impairment::Duplicate(_) => return Ok(None),
        _ => return Err(NOT_SIMULATED),
    }))
}
