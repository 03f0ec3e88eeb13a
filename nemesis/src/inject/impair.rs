//! Impairments of links: delay, loss, reorder, duplicate, corrupt, bandwidth
//! and flapping. Each is proved on every link by probes that show its sign,
//! and its end by probes that come as if nothing were wrong.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use super::link_map::LinkMap;
use super::places::Places;
use super::probe::{Probes, Seen, Way};
use super::reach::Reach;
use super::signs::{is_whole, probe_bytes, probes_now, probes_of_a_whole_link, shows};
use super::{
    Healed, ImpairedLink, InjectError, Injection, Installed, Nemesis, Targets, wrong_kind,
};
use crate::faults::{ClusterView, Fault, FaultKind, Impair, Impairment, PlanePorts};
use crate::lab::Lab;
use crate::links::{Link, Links};
use crate::schedule::Planned;
use crate::switch::LinkReport;

/// The rarest impairment shows itself within this, also on a busy machine.
const PROOF_MAX: Duration = Duration::from_secs(15);
const ROUND: Duration = Duration::from_micros(500);

/// A way to make links worse.
pub trait ImpairMeans: Send {
    /// Impairs links; each directed pair of addresses gets random numbers of its own from the seed.
    fn impair(
        &mut self,
        id: u64,
        links: &Links,
        impairment: Impairment,
        seed: u64,
        places: &Places,
    ) -> Result<(), InjectError>;
    /// Ends the impairment of this number; what was decided, where the means can tell.
    fn relieve(&mut self, id: u64, places: &Places) -> Result<Vec<LinkReport>, InjectError>;
    /// Whether a partition cuts this link now, so that no probe can pass.
    fn is_cut(&self, link: &Link) -> bool;
    /// Why an impairment cannot be had from these means, if so.
    fn refuses(&self, _impairment: &Impairment) -> Option<String> {
        None
    }
}

/// Makes links worse, and whole again.
pub struct ImpairNemesis {
    means: Box<dyn ImpairMeans>,
    installed: BTreeMap<u64, (Impairment, Links)>,
    reach: Reach,
}

impl ImpairNemesis {
    /// Impairs links of a lab that stands.
    pub fn new(
        means: Box<dyn ImpairMeans>,
        lab: &Lab,
        ports: PlanePorts,
        pinned_clients: bool,
    ) -> ImpairNemesis {
        ImpairNemesis {
            means,
            installed: BTreeMap::new(),
            reach: Reach::of_lab(lab, ports, pinned_clients),
        }
    }

    /// Impairs links of nodes that have namespaces of their own, which their targets tell.
    pub fn of_nodes(means: Box<dyn ImpairMeans>, links: LinkMap) -> ImpairNemesis {
        ImpairNemesis {
            means,
            installed: BTreeMap::new(),
            reach: Reach::of_nodes(links),
        }
    }

    /// Probes every way until each has shown what is wanted; tells what the last one showed, or
    /// which one shows nothing.
    fn await_sign(
        &self,
        ways: Vec<Way>,
        impairment: &Impairment,
        sign: impl Fn(&Seen) -> Option<String>,
        probes: impl Fn(&Seen) -> usize,
    ) -> Result<Result<Vec<String>, Way>, InjectError> {
        let probing = |e| InjectError::io("probing links", e);
        let mut trial = Probes::open(&self.reach.places.0, ways, probe_bytes(impairment))?;
        let deadline = Instant::now() + PROOF_MAX;
        loop {
            let wanted = |seen: &Seen| sign(seen).map_or_else(|| probes(seen), |_| 0);
            trial.send(wanted).map_err(probing)?;
            std::thread::sleep(ROUND);
            trial.receive().map_err(probing)?;
            let silent = trial.ways().find(|(_, seen)| sign(seen).is_none());
            match silent {
                None => return Ok(Ok(trial.ways().filter_map(|(_, s)| sign(s)).collect())),
                Some((way, _)) if Instant::now() >= deadline => return Ok(Err(*way)),
                Some(_) => {}
            }
        }
    }

    fn named(&self, link: LinkReport) -> ImpairedLink {
        let name = |addr: Ipv4Addr| match self.reach.places.0.get(&addr) {
            Some(place) => place.name().to_owned(),
            None => addr.to_string(),
        };
        ImpairedLink {
            from: name(link.from),
            to: name(link.to),
            seed: link.seed,
            tally: link.tally,
        }
    }

    /// The ways that nothing else keeps from showing what this fault does.
    fn provable(&self, id: u64, links: &Links) -> Vec<Way> {
        let others = self.installed.iter().filter(|(other, _)| **other != id);
        let others: Vec<&Links> = others.map(|(_, (_, links))| links).collect();
        let free = |link: &&Link| {
            let busy = |links: &&Links| {
                let all = links.requests.iter().chain(&links.replies);
                all.into_iter()
                    .any(|other| (other.from, other.to) == (link.from, link.to))
            };
            !self.means.is_cut(link) && !others.iter().any(busy)
        };
        Way::of(&Links {
            requests: links.requests.iter().filter(free).copied().collect(),
            replies: links.replies.iter().filter(free).copied().collect(),
        })
    }

    /// Impairs the links, unless this fault already did.
    fn apply(&mut self, id: u64, impair: &Impair, links: &Links) -> Result<(), InjectError> {
        let impairment = impair.impairment;
        if self
            .installed
            .insert(id, (impairment, links.clone()))
            .is_some()
        {
            return Ok(());
        }
        self.means
            .impair(id, links, impairment, impair.aim.salt, &self.reach.places)
    }

    fn install(
        &mut self,
        planned: &Planned,
        impair: &Impair,
        links: Links,
    ) -> Result<String, InjectError> {
        let (id, impairment) = (planned.id, impair.impairment);
        self.apply(id, impair, &links)?;
        let ways = self.provable(id, &links);
        let sign = |seen: &Seen| shows(&impairment, seen, Instant::now());
        let probes = |seen: &Seen| probes_now(&impairment, seen, Instant::now());
        let shown = self.await_sign(ways, &impairment, sign, probes)?;
        match shown {
            Ok(signs) => Ok(match signs.first() {
                Some(first) => format!("{} links probed; on the first {first}", signs.len()),
                None => "another fault of these links leaves nothing to be probed".to_owned(),
            }),
            Err(way) => {
                self.installed.remove(&id);
                self.means.relieve(id, &self.reach.places)?;
                let why = format!(
                    "packets from {} to {} show no {} ({impairment})",
                    way.from.ip(),
                    way.to,
                    impairment.kind().name()
                );
                let name = planned.fault.name();
                Err(InjectError::NotHeld { id, name, why })
            }
        }
    }
}

impl Nemesis for ImpairNemesis {
    fn supports(&self, kind: FaultKind) -> bool {
        kind.is_impairment()
    }

    fn start(
        &mut self,
        planned: &Planned,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        let Fault::Impair(impair) = &planned.fault else {
            return Ok(false);
        };
        let chosen = self
            .reach
            .choose(impair.shape, &impair.aim, impair.plane, view);
        let (Ok((_, grudge)), None) = (chosen, self.means.refuses(&impair.impairment)) else {
            return Ok(false);
        };
        self.reach.places.follow(targets);
        let links = self.reach.links(&grudge, impair.plane);
        self.apply(planned.id, impair, &links).map(|()| true)
    }

    fn inject(
        &mut self,
        planned: &Planned,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let Fault::Impair(impair) = &planned.fault else {
            return Ok(wrong_kind(&planned.fault));
        };
        if let Some(reason) = self.means.refuses(&impair.impairment) {
            return Ok(Injection::Skipped(reason));
        }
        let chosen = self
            .reach
            .choose(impair.shape, &impair.aim, impair.plane, view);
        let (aimed, grudge) = match chosen {
            Ok(chosen) => chosen,
            Err(reason) => return Ok(Injection::Skipped(reason)),
        };
        self.reach.places.follow(targets);
        let links = self.reach.links(&grudge, impair.plane);
        let proof = self.install(planned, impair, links)?;
        Ok(Injection::Installed(Installed {
            targets: aimed,
            cuts: Vec::new(),
            impaired: grudge.into_iter().collect(),
            proof,
        }))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<Healed, InjectError> {
        self.reach.places.follow(targets);
        let Some((impairment, links)) = self.installed.remove(&id) else {
            return Ok(Healed::default());
        };
        let reports = self.means.relieve(id, &self.reach.places)?;
        let ways = self.provable(id, &links);
        let whole = |seen: &Seen| is_whole(&impairment, seen).then(String::new);
        let probes = |seen: &Seen| probes_of_a_whole_link(seen, Instant::now());
        match self.await_sign(ways, &impairment, whole, probes)? {
            Ok(_) => Ok(Healed {
                links: reports.into_iter().map(|link| self.named(link)).collect(),
            }),
            Err(way) => Err(InjectError::NotHealed {
                id,
                name: impairment.kind().name(),
                why: format!(
                    "packets from {} to {} are still impaired",
                    way.from.ip(),
                    way.to
                ),
            }),
        }
    }
}
