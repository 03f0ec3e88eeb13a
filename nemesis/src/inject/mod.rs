//! Carrying faults out. A fault is recorded as installed only after it was
//! proved to hold; one that does not apply now is skipped with a reason; one
//! that should have held and did not is a failure of the test bed.

mod cut;
mod fabric;
mod family;
mod feed;
mod impair;
mod kill;
mod link_map;
mod netem;
mod overlay;
mod pause;
mod places;
mod probe;
mod proc_state;
mod proof;
mod reach;
mod rules;
mod signs;
mod switched;
mod table;
mod target;

pub use cut::CutNemesis;
pub use fabric::usable_fabric;
pub use family::family;
pub use impair::{ImpairMeans, ImpairNemesis};
pub use kill::KillNemesis;
pub use link_map::LinkMap;
pub use netem::Netem;
pub use overlay::OverlayFaults;
pub use pause::PauseNemesis;
pub use places::Places;
pub use rules::RuleTable;
pub use table::{CutMeans, CutTable};
pub use target::{Target, Targets};

use std::io;

use serde::{Deserialize, Serialize};

use crate::faults::{ClusterView, Cut, Fault, FaultKind};
use crate::lab::LabError;
use crate::schedule::Planned;
use crate::switch::Tally;

/// A fault that holds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Installed {
    pub targets: Vec<String>,
    /// The directed links that are cut.
    pub cuts: Vec<Cut>,
    /// The directed links that are up and impaired.
    pub impaired: Vec<Cut>,
    /// How it was proved to hold.
    pub proof: String,
}

/// A fault that is over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Healed {
    /// What an impairment did to each link.
    pub links: Vec<ImpairedLink>,
}

/// One directed link that was impaired, between places by their names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImpairedLink {
    pub from: String,
    pub to: String,
    /// Of its random numbers: the nth packet meets the same decision under the same seed.
    pub seed: u64,
    #[serde(flatten)]
    pub tally: Tally,
}

/// What became of a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Injection {
    Installed(Installed),
    /// It does not apply now, and nothing was done.
    Skipped(String),
}

/// The test bed failed: a fault could not be carried out, or did not hold.
#[derive(Debug, thiserror::Error)]
pub enum InjectError {
    #[error("fault {id} ({name}) should have held and did not: {why}")]
    NotHeld {
        id: u64,
        name: &'static str,
        why: String,
    },
    #[error("fault {id} ({name}) could not be healed: {why}")]
    NotHealed {
        id: u64,
        name: &'static str,
        why: String,
    },
    #[error("{doing}: {error}")]
    Io { doing: String, error: io::Error },
    #[error("nft refused the cuts: {0}")]
    Nft(String),
    #[error("iptables refused the cuts: {0}")]
    Iptables(String),
    #[error("tc refused the impairment (is the kernel's module sch_netem there?): {0}")]
    Netem(String),
    #[error(transparent)]
    Lab(#[from] LabError),
}

impl InjectError {
    pub(crate) fn io(doing: impl Into<String>, error: io::Error) -> InjectError {
        InjectError::Io {
            doing: doing.into(),
            error,
        }
    }
}

/// Carries out one class of faults.
pub trait Nemesis: Send {
    fn supports(&self, kind: FaultKind) -> bool;
    /// Applies a fault without verifying it, so that several faults can take effect together.
    ///
    /// Returns whether it was applied. Either way, [`Nemesis::inject`] must follow with the same view.
    ///
    /// # Errors
    /// If the fault applies and could not be put into effect.
    fn start(
        &mut self,
        _planned: &Planned,
        _view: &ClusterView,
        _targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        Ok(false)
    }
    /// Whether a started fault is still taking effect, so that [`Nemesis::inject`] would block.
    fn is_pending(&mut self, _id: u64, _targets: &mut Targets) -> bool {
        false
    }
    /// Applies a fault unless it was started, and verifies it.
    fn inject(
        &mut self,
        planned: &Planned,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError>;
    /// Undoes the fault of this id; one that is not installed is no error.
    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<Healed, InjectError>;
}

/// Several nemeses as one: each fault goes to the first that supports it.
#[derive(Default)]
pub struct Composed {
    members: Vec<Box<dyn Nemesis>>,
}

impl Composed {
    pub fn new(members: Vec<Box<dyn Nemesis>>) -> Composed {
        Composed { members }
    }
}

impl Nemesis for Composed {
    fn supports(&self, kind: FaultKind) -> bool {
        self.members.iter().any(|member| member.supports(kind))
    }

    fn start(
        &mut self,
        planned: &Planned,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        let kind = planned.fault.kind();
        let member = self.members.iter_mut().find(|member| member.supports(kind));
        member.map_or(Ok(false), |member| member.start(planned, view, targets))
    }

    fn is_pending(&mut self, id: u64, targets: &mut Targets) -> bool {
        self.members
            .iter_mut()
            .any(|member| member.is_pending(id, targets))
    }

    fn inject(
        &mut self,
        planned: &Planned,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError> {
        let kind = planned.fault.kind();
        match self.members.iter_mut().find(|member| member.supports(kind)) {
            Some(member) => member.inject(planned, view, targets),
            None => Ok(Injection::Skipped(format!(
                "{} is not possible here (plain processes know kill and pause only)",
                planned.fault.name()
            ))),
        }
    }

    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<Healed, InjectError> {
        let mut healed = Healed::default();
        for member in &mut self.members {
            healed.links.extend(member.heal(id, targets)?.links);
        }
        Ok(healed)
    }
}

/// Every nemesis takes only its own kind; anything else is a routing mistake
/// of ours and is refused as skipped rather than half done.
fn wrong_kind(fault: &Fault) -> Injection {
    Injection::Skipped(format!("{} is not a fault of this nemesis", fault.name()))
}
