//! Injects link impairments. Probe packets verify both the injection and the heal on each link.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use super::backend::ImpairmentBackend;
use super::error::InjectError;
use super::nemesis::{HealReport, ImpairedLink, Injection, Nemesis, VerifiedFault, wrong_kind};
use super::probe::{ProbeLog, ProbePath, Probes};
use super::probe_criteria::{find_evidence, heal_probes_now, is_healed, probe_bytes, probes_now};
use super::target::Targets;
use super::topology::Topology;
use crate::faults::{ClusterView, Fault, FaultKind, Impairment, ImpairmentFault, PlanePorts};
use crate::lab::Lab;
use crate::links::{Link, Links};
use crate::schedule::PlannedFault;
use crate::switch::LinkReport;

/// Long enough to observe the lowest impairment rate on a busy machine.
const VERIFY_TIMEOUT: Duration = Duration::from_secs(15);
const ROUND: Duration = Duration::from_micros(500);

/// The nemesis for link impairments.
pub struct ImpairmentNemesis {
    backend: Box<dyn ImpairmentBackend>,
    installed: BTreeMap<u64, (Impairment, Links)>,
    topology: Topology,
}

impl ImpairmentNemesis {
    /// Creates a nemesis for the nodes and clients in `lab`.
    pub fn new(
        backend: Box<dyn ImpairmentBackend>,
        lab: &Lab,
        ports: PlanePorts,
        pinned_clients: bool,
    ) -> ImpairmentNemesis {
        Self::with_topology(backend, Topology::from_lab(lab, ports, pinned_clients))
    }

    pub(super) fn with_topology(backend: Box<dyn ImpairmentBackend>, topology: Topology) -> Self {
        ImpairmentNemesis {
            backend,
            installed: BTreeMap::new(),
            topology,
        }
    }

    /// Probes until every path yields evidence. The inner error is a path that timed out.
    fn await_evidence(
        &self,
        paths: Vec<ProbePath>,
        impairment: &Impairment,
        evidence: impl Fn(&ProbeLog) -> Option<String>,
        probes: impl Fn(&ProbeLog) -> usize,
    ) -> Result<Result<Vec<String>, ProbePath>, InjectError> {
        let probing = |e| InjectError::io("probing links", e);
        let mut batch = Probes::open(&self.topology.namespaces.0, paths, probe_bytes(impairment))?;
        let deadline = Instant::now() + VERIFY_TIMEOUT;
        loop {
            let wanted = |log: &ProbeLog| evidence(log).map_or_else(|| probes(log), |_| 0);
            batch.send(wanted).map_err(probing)?;
            std::thread::sleep(ROUND);
            batch.receive().map_err(probing)?;
            let silent = batch.paths().find(|(_, log)| evidence(log).is_none());
            match silent {
                None => return Ok(Ok(batch.paths().filter_map(|(_, s)| evidence(s)).collect())),
                Some((path, _)) if Instant::now() >= deadline => return Ok(Err(*path)),
                Some(_) => {}
            }
        }
    }

    fn named(&self, link: LinkReport) -> ImpairedLink {
        let name = |addr: Ipv4Addr| match self.topology.namespaces.0.get(&addr) {
            Some(netns) => netns.name().to_owned(),
            None => addr.to_string(),
        };
        ImpairedLink {
            from: name(link.from),
            to: name(link.to),
            seed: link.seed,
            counts: link.counts,
        }
    }

    /// Returns the paths on which no other fault would distort the probes.
    fn verifiable_paths(&self, id: u64, links: &Links) -> Vec<ProbePath> {
        let others = self.installed.iter().filter(|(other, _)| **other != id);
        let others: Vec<&Links> = others.map(|(_, (_, links))| links).collect();
        let free = |link: &&Link| {
            let busy = |links: &&Links| {
                let all = links.requests.iter().chain(&links.replies);
                all.into_iter()
                    .any(|other| (other.from, other.to) == (link.from, link.to))
            };
            !self.backend.is_blocked(link) && !others.iter().any(busy)
        };
        ProbePath::from_links(&Links {
            requests: links.requests.iter().filter(free).copied().collect(),
            replies: links.replies.iter().filter(free).copied().collect(),
        })
    }

    /// Impairs the links, unless this fault already did.
    fn apply(
        &mut self,
        id: u64,
        impair: &ImpairmentFault,
        links: &Links,
    ) -> Result<(), InjectError> {
        let impairment = impair.impairment;
        if self
            .installed
            .insert(id, (impairment, links.clone()))
            .is_some()
        {
            return Ok(());
        }
        self.backend.impair(
            id,
            links,
            impairment,
            impair.selector.salt,
            &self.topology.namespaces,
        )
    }

    fn install(
        &mut self,
        planned: &PlannedFault,
        impair: &ImpairmentFault,
        links: Links,
    ) -> Result<String, InjectError> {
        let (id, impairment) = (planned.id, impair.impairment);
        self.apply(id, impair, &links)?;
        let paths = self.verifiable_paths(id, &links);
        let evidence = |log: &ProbeLog| find_evidence(&impairment, log, Instant::now());
        let probes = |log: &ProbeLog| probes_now(&impairment, log, Instant::now());
        let shown = self.await_evidence(paths, &impairment, evidence, probes)?;
        match shown {
            Ok(observations) => Ok(match observations.first() {
                Some(first) => format!("probed {} links; first link: {first}", observations.len()),
                None => "not probed because another fault affects the same links".to_owned(),
            }),
            Err(path) => {
                self.installed.remove(&id);
                self.backend.restore(id, &self.topology.namespaces)?;
                let reason = format!(
                    "packets from {} to {} show no {} ({impairment})",
                    path.from.ip(),
                    path.to,
                    impairment.kind().name()
                );
                let name = planned.fault.name();
                Err(InjectError::NotVerified { id, name, reason })
            }
        }
    }
}

impl Nemesis for ImpairmentNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        FaultKind::PROCESS_AND_NETWORK
            .into_iter()
            .filter(|kind| kind.is_impairment())
            .collect()
    }

    fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        let Fault::Impair(impair) = &planned.fault else {
            return Ok(false);
        };
        let chosen = self
            .topology
            .choose(impair.shape, &impair.selector, impair.plane, view);
        let (Ok((_, grudge)), None) = (chosen, self.backend.unsupported_reason(&impair.impairment))
        else {
            return Ok(false);
        };
        self.topology.namespaces.refresh(targets);
        let links = self.topology.links(&grudge, impair.plane);
        self.apply(planned.id, impair, &links).map(|()| true)
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let Fault::Impair(impair) = &planned.fault else {
            return Ok(wrong_kind(&planned.fault));
        };
        if let Some(reason) = self.backend.unsupported_reason(&impair.impairment) {
            return Ok(Injection::Skipped(reason));
        }
        let chosen = self
            .topology
            .choose(impair.shape, &impair.selector, impair.plane, view);
        let (selected, grudge) = match chosen {
            Ok(chosen) => chosen,
            Err(reason) => return Ok(Injection::Skipped(reason)),
        };
        self.topology.namespaces.refresh(targets);
        let links = self.topology.links(&grudge, impair.plane);
        let proof = self.install(planned, impair, links)?;
        Ok(Injection::Installed(VerifiedFault {
            targets: selected,
            impaired: grudge.into_iter().collect(),
            proof,
            ..VerifiedFault::default()
        }))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError> {
        self.topology.namespaces.refresh(targets);
        let Some((impairment, links)) = self.installed.remove(&id) else {
            return Ok(HealReport::default());
        };
        let reports = self.backend.restore(id, &self.topology.namespaces)?;
        let paths = self.verifiable_paths(id, &links);
        let healthy = |log: &ProbeLog| is_healed(&impairment, log).then(String::new);
        let probes = |log: &ProbeLog| heal_probes_now(log, Instant::now());
        match self.await_evidence(paths, &impairment, healthy, probes)? {
            Ok(_) => Ok(HealReport {
                links: reports.into_iter().map(|link| self.named(link)).collect(),
                ..HealReport::default()
            }),
            Err(path) => Err(InjectError::NotHealed {
                id,
                name: impairment.kind().name(),
                reason: format!(
                    "packets from {} to {} are still impaired",
                    path.from.ip(),
                    path.to
                ),
            }),
        }
    }
}
