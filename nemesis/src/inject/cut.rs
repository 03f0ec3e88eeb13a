//! partition: directed cuts in the table of cuts, proved link by link, lifted
//! when the fault heals.

use std::collections::BTreeMap;

use super::link_map::LinkMap;
use super::proof::prove;
use super::reach::Reach;
use super::table::CutMeans;
use super::{Healed, InjectError, Injection, Installed, Nemesis, Targets, wrong_kind};
use crate::faults::{ClusterView, Fault, FaultKind, Grudge, Partition, PlanePorts};
use crate::lab::Lab;
use crate::links::Links;
use crate::schedule::Planned;

/// Cuts nodes off from each other.
pub struct CutNemesis {
    means: Box<dyn CutMeans>,
    /// The cuts of all faults that are on, by their number.
    installed: BTreeMap<u64, Links>,
    reach: Reach,
}

impl CutNemesis {
    /// Cuts in a lab that stands.
    pub fn new(
        means: Box<dyn CutMeans>,
        lab: &Lab,
        ports: PlanePorts,
        pinned_clients: bool,
    ) -> CutNemesis {
        CutNemesis {
            means,
            installed: BTreeMap::new(),
            reach: Reach::of_lab(lab, ports, pinned_clients),
        }
    }

    /// Cuts nodes that have namespaces of their own, which their targets tell.
    pub fn of_nodes(means: Box<dyn CutMeans>, links: LinkMap) -> CutNemesis {
        CutNemesis {
            means,
            installed: BTreeMap::new(),
            reach: Reach::of_nodes(links),
        }
    }

    /// What must be cut now, on the way into the places that stand.
    fn wanted(&self) -> Links {
        let mut all = Links::default();
        self.installed.values().for_each(|links| all.extend(links));
        all.requests
            .retain(|link| self.reach.places.0.contains_key(&link.to));
        all.replies
            .retain(|link| self.reach.places.0.contains_key(&link.to));
        all
    }

    /// Makes the kernel cut what must be cut now.
    fn apply(&mut self) -> Result<Links, InjectError> {
        let wanted = self.wanted();
        self.means.apply(&wanted, &self.reach.places.0)?;
        Ok(wanted)
    }

    fn install(
        &mut self,
        planned: &Planned,
        cut: &Partition,
        grudge: Grudge,
    ) -> Result<Installed, InjectError> {
        let links = self.reach.links(&grudge, cut.plane);
        let mut requests = links.requests.clone();
        requests.retain(|link| self.reach.places.0.contains_key(&link.to));
        self.installed.insert(planned.id, links);
        let wanted = self.apply()?;
        match prove(
            self.means.as_ref(),
            &self.reach.places.0,
            &requests,
            &wanted,
        )? {
            Ok(probes) => {
                let proof = format!("{probes} connections tried, all dropped");
                let cuts = grudge.into_iter().collect();
                Ok(Installed {
                    cuts,
                    proof,
                    ..Installed::default()
                })
            }
            Err(why) => {
                self.installed.remove(&planned.id);
                self.apply()?;
                Err(InjectError::NotHeld {
                    id: planned.id,
                    name: planned.fault.name(),
                    why,
                })
            }
        }
    }
}

impl Nemesis for CutNemesis {
    fn supports(&self, kind: FaultKind) -> bool {
        kind == FaultKind::Partition
    }

    fn start(
        &mut self,
        planned: &Planned,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        let Fault::Partition(cut) = &planned.fault else {
            return Ok(false);
        };
        let Ok((_, grudge)) = self.reach.choose(cut.shape, &cut.aim, cut.plane, view) else {
            return Ok(false);
        };
        self.reach.places.follow(targets);
        self.installed
            .insert(planned.id, self.reach.links(&grudge, cut.plane));
        self.apply().map(|_| true)
    }

    fn inject(
        &mut self,
        planned: &Planned,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let Fault::Partition(cut) = &planned.fault else {
            return Ok(wrong_kind(&planned.fault));
        };
        let chosen = self.reach.choose(cut.shape, &cut.aim, cut.plane, view);
        let (aimed, grudge) = match chosen {
            Ok(chosen) => chosen,
            Err(reason) => return Ok(Injection::Skipped(reason)),
        };
        self.reach.places.follow(targets);
        let mut installed = self.install(planned, cut, grudge)?;
        installed.targets = aimed;
        Ok(Injection::Installed(installed))
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<Healed, InjectError> {
        // Another fault's heal may have started a node: in its new namespace nothing is cut yet.
        let moved = self.reach.places.follow(targets);
        let lifted = self.installed.remove(&id).is_some();
        if !lifted && (!moved || self.installed.is_empty()) {
            return Ok(Healed::default());
        }
        let wanted = self.apply()?;
        if lifted && !self.means.read_back()?.holds_just(&wanted) {
            let why = "the kernel still holds cuts that were lifted".to_owned();
            return Err(InjectError::NotHealed {
                id,
                name: "partition",
                why,
            });
        }
        Ok(Healed::default())
    }
}
