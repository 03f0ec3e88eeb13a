//! The [`Nemesis`] trait and the results of its methods.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::error::InjectError;
use super::target::{DataDestroyed, Targets};
use crate::faults::{ClusterView, ErrorCode, Fault, FaultKind, FileClass, NodePair};
use crate::schedule::PlannedFault;
use crate::switch::PacketCounts;

/// Injects, verifies and heals faults.
///
/// Methods run on a dedicated thread and may block. For a fault that acts on each node separately,
/// [`NodeFault`](crate::inject::NodeFault) is easier to implement.
pub trait Nemesis: Send {
    /// Returns the kinds of faults that this nemesis injects.
    fn kinds(&self) -> Vec<FaultKind>;
    /// Applies a fault without verifying it, so that several faults can take effect together.
    ///
    /// Returns whether it was applied. Either way, [`Nemesis::inject`] must follow with the same view.
    ///
    /// # Errors
    /// If the fault applies and could not be put into effect.
    fn start(
        &mut self,
        _planned: &PlannedFault,
        _view: &ClusterView,
        _targets: &mut Targets,
    ) -> Result<bool, InjectError> {
        Ok(false)
    }
    /// Returns whether a started fault is still taking effect, so that [`Nemesis::inject`] would
    /// block.
    fn is_pending(&mut self, _id: u64, _targets: &mut Targets) -> bool {
        false
    }
    /// Applies a fault unless it was already started, and verifies it.
    ///
    /// # Errors
    /// Fails if the fault cannot be applied or verified. The run then ends as a harness failure.
    fn inject(
        &mut self,
        planned: &PlannedFault,
        view: &ClusterView,
        targets: &mut Targets,
    ) -> Result<Injection, InjectError>;
    /// Heals fault `id`. Every nemesis receives every ID, and must ignore those it does not know.
    ///
    /// # Errors
    /// Fails if the fault may still be active.
    fn heal(&mut self, id: u64, targets: &mut Targets) -> Result<HealReport, InjectError>;
}

/// A fault that was injected and verified.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerifiedFault {
    /// The names of the affected nodes.
    pub targets: Vec<String>,
    /// The blocked links.
    pub cuts: Vec<NodePair>,
    /// The impaired links.
    pub impaired: Vec<NodePair>,
    /// The evidence that the fault took effect. It is recorded in the history.
    pub proof: String,
    /// The API of the first request that it hit, if it acts on requests.
    pub first_api: Option<String>,
    /// The bytes that each node lost, if the fault destroys data and they were measured.
    pub bytes_lost: BTreeMap<String, u64>,
    /// The partitions whose records each node still has, if the fault destroyed only other data.
    pub spared: BTreeMap<String, Vec<String>>,
    /// The class of the files that it damaged, if it damages one on each node.
    pub file: Option<FileClass>,
    /// Whether it has started its targets, as an operation may.
    pub has_started_targets: bool,
}

impl VerifiedFault {
    /// Notes what the node `name` has lost, and what it has kept.
    pub fn add_loss(&mut self, name: &str, destroyed: DataDestroyed) {
        if let Some(bytes) = destroyed.bytes {
            self.bytes_lost.insert(name.to_owned(), bytes);
        }
        if !destroyed.spared.is_empty() {
            self.spared.insert(name.to_owned(), destroyed.spared);
        }
    }

    /// Reports that the controller has given a leader to each partition that is offline in `view`.
    pub fn forced_election(view: &ClusterView) -> Self {
        let offline = view.offline_partitions();
        let names = Vec::from_iter(offline.map(|(topic, number)| format!("{topic}-{number}")));
        Self {
            proof: format!("the controller confirmed a leader for {}", names.join(", ")),
            ..Self::default()
        }
    }
}

/// The result of healing a fault.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealReport {
    /// Per-link statistics, if the fault was an impairment.
    pub links: Vec<ImpairedLink>,
    /// The requests that a request fault or a disk fault hit.
    pub requests: Vec<String>,
    /// The number of held requests that a broker accepted after their planned release.
    pub applied_late: u64,
    /// The distinct errors with which it rejected requests.
    pub rejections: Vec<Rejection>,
}

/// An error that a fault returned to one client instead of applying its requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rejection {
    /// The name of the client's network namespace. `None` if all clients share the host's network.
    pub client: Option<String>,
    /// The error.
    pub error: ErrorCode,
    /// The numbers of the partitions that the fault selects. Empty for all.
    pub partitions: Vec<i32>,
}

/// Statistics for one impaired link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImpairedLink {
    /// The name of the source namespace.
    pub from: String,
    /// The name of the destination namespace.
    pub to: String,
    /// The seed that determines the action for the nth packet.
    pub seed: u64,
    /// The packet counts.
    #[serde(flatten)]
    pub counts: PacketCounts,
}

/// The outcome of an attempt to inject a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Injection {
    /// The fault is active and verified.
    Installed(VerifiedFault),
    /// Nothing was done, for the given reason.
    Skipped(String),
}

impl Injection {
    /// Reports a verified fault that affects no links and destroys no data.
    pub(super) fn installed(targets: Vec<String>, proof: String) -> Injection {
        Injection::Installed(VerifiedFault {
            targets,
            proof,
            ..VerifiedFault::default()
        })
    }
}

/// Returns the reason to skip a fault that was routed to the wrong nemesis.
pub(super) fn wrong_kind(fault: &Fault) -> String {
    format!("this nemesis does not support {}", fault.name())
}
