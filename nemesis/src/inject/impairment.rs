//! Injects link impairments. Probe packets verify both the injection and the heal on each link.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Instant;

use super::error::InjectError;
use super::nemesis::{HealReport, ImpairedLink, Injection, Nemesis, VerifiedFault, wrong_kind};
use super::probe::{ProbePath, Probes, VERIFY_TIMEOUT};
use super::target::Targets;
use super::topology::{Selection, Topology};
use crate::faults::impairment::ProbeLog;
use crate::faults::{ClusterView, Fault, FaultGroup, FaultKind, Impairment, PlanePorts};
use crate::lab::Lab;
use crate::links::{Link, Links};
use crate::schedule::PlannedFault;
use crate::switch::{LinkReport, SwitchControl};

/// The nemesis for link impairments.
pub struct ImpairmentNemesis {
    switch: SwitchControl,
    installed: BTreeMap<u64, (Impairment, Links)>,
    pub(super) topology: Topology,
}

impl ImpairmentNemesis {
    /// Creates a nemesis for the nodes and clients in `lab`.
    pub fn new(
        switch: SwitchControl,
        lab: &Lab,
        ports: PlanePorts,
        pinned_clients: bool,
    ) -> ImpairmentNemesis {
        Self::with_topology(switch, Topology::from_lab(lab, ports, pinned_clients))
    }

    /// Sets whether a fault also impairs the links between its targets and the unpinned clients.
    #[must_use]
    pub fn with_unpinned_clients(mut self, are_impaired: bool) -> Self {
        self.topology.includes_unpinned = are_impaired;
        self
    }

    pub(super) fn with_topology(switch: SwitchControl, topology: Topology) -> Self {
        ImpairmentNemesis {
            switch,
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
        let bytes = impairment.behavior().probe_bytes();
        let mut batch = Probes::open(&self.topology.namespaces, paths, bytes)?;
        self.switch
            .rules()
            .map(|rules| batch.exclude_delays(|from, to| rules.base_delay(from, to)))
            .map_err(probing)?;
        let deadline = Instant::now() + VERIFY_TIMEOUT;
        loop {
            let wanted = |log: &ProbeLog| evidence(log).map_or_else(|| probes(log), |_| 0);
            batch.run_round(wanted).map_err(probing)?;
            let silent = batch.paths().find(|(_, log)| evidence(log).is_none());
            match silent {
                None => return Ok(Ok(batch.paths().filter_map(|(_, s)| evidence(s)).collect())),
                Some((path, _)) if Instant::now() >= deadline => return Ok(Err(*path)),
                Some(_) => {}
            }
        }
    }

    fn named(&self, link: LinkReport) -> ImpairedLink {
        let name = |addr: Ipv4Addr| match self.topology.namespaces.get(&addr) {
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

    /// Removes the impairment of fault `id`, and returns the statistics of its links.
    fn restore(&self, id: u64) -> Result<Vec<LinkReport>, InjectError> {
        let reports = self.switch.rules().map(|mut rules| rules.restore(id));
        reports.map_err(|e| InjectError::io("restoring links", e))
    }

    /// Returns whether a partition blocks `link`, so that it cannot be probed.
    fn is_blocked(&self, link: &Link) -> bool {
        self.switch.rules().is_ok_and(|rules| {
            let counts = rules.drop_counts();
            counts.requests.contains_key(link) || counts.replies.contains_key(link)
        })
    }

    /// Returns the paths on which no other fault would distort the probes.
    fn verifiable_paths(&self, id: u64, links: &Links) -> Vec<ProbePath> {
        let others = self.installed.iter().filter(|(other, _)| **other != id);
        let busy = Vec::from_iter(others.flat_map(|(_, (_, links))| links.iter()));
        ProbePath::from_links(&links.filter(|link| {
            let overlaps = |other: &&Link| (other.from, other.to) == (link.from, link.to);
            !self.is_blocked(link) && !busy.iter().any(overlaps)
        }))
    }

    /// Impairs the fault's links, unless it already did. The inner error says why the fault does
    /// not apply.
    fn impair(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
    ) -> Result<Result<(Impairment, Selection), String>, InjectError> {
        let fault @ Fault::Impair(impair) = &planned.fault else {
            return Ok(Err(wrong_kind(&planned.fault)));
        };
        let (id, impairment, seed) = (planned.id, impair.impairment, impair.selector.salt);
        let selected = self.topology.select(impair.shape, fault, view);
        if let Ok(Selection { links, .. }) = &selected {
            let previous = self.installed.insert(id, (impairment, links.clone()));
            if previous.is_none() {
                self.switch
                    .rules()
                    .map(|mut rules| rules.impair(id, links, impairment, seed))
                    .map_err(|e| InjectError::io("impairing links", e))?;
            }
        }
        Ok(selected.map(|selection| (impairment, selection)))
    }

    /// Returns the evidence that `links` are impaired. Without any, the fault is removed.
    fn verify(
        &mut self,
        planned: &PlannedFault,
        impairment: Impairment,
        links: &Links,
    ) -> Result<String, InjectError> {
        let id = planned.id;
        let paths = self.verifiable_paths(id, links);
        let evidence = |log: &ProbeLog| impairment.behavior().evidence(log, Instant::now());
        let probes = |log: &ProbeLog| impairment.behavior().probes_now(log, Instant::now());
        match self.await_evidence(paths, &impairment, evidence, probes)? {
            Ok(observations) => Ok(match observations.first() {
                Some(first) => format!("probed {} links; first link: {first}", observations.len()),
                None => "not probed because another fault affects the same links".to_owned(),
            }),
            Err(path) => {
                self.installed.remove(&id);
                self.restore(id)?;
                let reason = format!(
                    "packets from {} to {} show no {} ({impairment})",
                    path.from.ip(),
                    path.to,
                    impairment.kind().name()
                );
                Err(InjectError::not_verified(planned, reason))
            }
        }
    }
}

impl Nemesis for ImpairmentNemesis {
    fn kinds(&self) -> Vec<FaultKind> {
        FaultGroup::Packet.kinds()
    }

    fn start(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        _: &mut Targets,
    ) -> Result<bool, InjectError> {
        Ok(self.impair(planned, view)?.is_ok())
    }

    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        _: &mut Targets,
    ) -> Result<Injection, InjectError> {
        Ok(match self.impair(planned, view)? {
            Ok((impairment, selection)) => Injection::Installed(VerifiedFault {
                targets: selection.nodes,
                impaired: selection.pairs,
                proof: self.verify(planned, impairment, &selection.links)?,
                ..VerifiedFault::default()
            }),
            Err(reason) => Injection::Skipped(reason),
        })
    }

    fn heal(&mut self, id: u64, _: &mut Targets) -> Result<HealReport, InjectError> {
        let Some((impairment, links)) = self.installed.remove(&id) else {
            return Ok(HealReport::default());
        };
        let reports = self.restore(id)?;
        let paths = self.verifiable_paths(id, &links);
        let healthy = |log: &ProbeLog| impairment.behavior().is_healed(log).then(String::new);
        let probes = |log: &ProbeLog| log.paced_probes(Instant::now());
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
