//! The description that the nemesis records with each fault.
//!
//! Checkers and reports use the description instead of the fault's name, so that they also work with
//! user-defined faults.

use serde::{Deserialize, Serialize};

use crate::statistics::and_list;

/// The properties of a kind of fault.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FaultDescription {
    /// A short noun phrase, such as `power loss`.
    pub label: String,
    /// A phrase that follows a node name, such as `lost power`.
    pub past_tense: String,
    /// The effect on the target nodes.
    pub effect: FaultEffect,
    /// The data that the fault can destroy.
    pub data_loss: DataLoss,
    /// What the fault does, if a checker treats that specially.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub action: Option<FaultAction>,
}

/// Something that a fault does which its [`FaultEffect`] does not say.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultAction {
    /// It starts a spare instance of an application or a group.
    AddInstance,
    /// It drops the response to a request that the broker has applied.
    DropResponse,
    /// It replaces the response to a request that the broker has applied with an error.
    ReplaceResponse,
    /// It responds with an error, and the broker never sees the request.
    RejectRequest,
    /// It holds a response back for some time.
    DelayResponse,
    /// It delays or discards requests, or responds with old metadata.
    DisturbRequest,
    /// It kills an instance at a request that the proxy chooses.
    KillAtRequest,
    /// It leaves the requests to a dependency unanswered.
    HangDependency,
    /// It elects a replica from outside the ISR, as an operator can.
    ForceElection,
    /// It restarts a node with another version.
    Upgrade,
    /// It changes stored records in place.
    CorruptRecords,
    /// It makes a disk slow, and none of its operations fails.
    DelayDisk,
    /// It changes a file other than those of the records, such as an index.
    CorruptFile,
    /// It makes the remote tier fail or slow.
    DisturbTier,
    /// It moves replicas between the disks of a broker.
    MoveReplicas,
    /// It adds a voter to the controller quorum.
    AddVoter,
    /// It removes a voter from the controller quorum.
    RemoveVoter,
    /// It replaces a voter with one that has the same id and an empty disk.
    ReplaceVoter,
}

/// The effect of a fault on its target nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultEffect {
    /// Links are blocked.
    Partition,
    /// The node stops abruptly, and restarts when the fault is healed.
    Crash,
    /// The node shuts down cleanly, and restarts when the fault is healed.
    Shutdown,
    /// The node keeps its memory but makes no progress.
    Freeze,
    /// Links stay up but are degraded.
    Impair,
    /// The node's disk misbehaves.
    Disk,
    /// The node's clock is wrong.
    Clock,
    /// Any other effect, or an unknown one.
    #[default]
    #[serde(other)]
    Other,
}

/// The data that a fault can destroy on its target nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DataLoss {
    /// Everything written to a file survives.
    #[default]
    None,
    /// Data that a container keeps outside its volumes can be lost.
    Volatile,
    /// Writes that were not synced can be lost.
    Unsynced,
    /// Even synced data can be lost.
    Any,
}

impl FaultDescription {
    /// Says what the fault did to `targets`, as in "n1 and n2 were killed".
    pub fn happened_to(&self, targets: &[String]) -> String {
        let names = and_list(targets);
        // A history records only the singular.
        let singular = &self.past_tense;
        if targets.len() == 1 {
            format!("{names} {singular}")
        } else if let Some(participle) = singular.strip_prefix("was ") {
            format!("{names} were {participle}")
        } else if let Some(verb) = singular.strip_suffix(" its disk") {
            format!("{names} {verb} their disks")
        } else {
            format!("{names} {singular}")
        }
    }

    /// Describes a fault in a third-party or handwritten history, which records only its name.
    ///
    /// The list is frozen: a new fault records its description and needs no entry here.
    pub fn from_name(name: &str) -> Self {
        use FaultEffect::{Clock, Crash, Disk, Freeze, Impair, Other, Partition, Shutdown};
        let generic = format!("was affected by {name}");
        let (label, past_tense, effect) = match name {
            "kill" => (name, "was killed", Crash),
            "shutdown" => (name, "was shut down", Shutdown),
            "power" => ("power loss", "lost power", Crash),
            "wipe" => ("disk loss", "lost its disk", Crash),
            "pause" => (name, "was paused", Freeze),
            "partition" => (
                "network partition",
                "was partitioned from other nodes",
                Partition,
            ),
            "packet-loss" | "loss" => ("packet loss", "had degraded links", Impair),
            "delay" | "reorder" | "duplicate" | "corrupt" | "bandwidth" | "flapping" => {
                (name, "had degraded links", Impair)
            }
            "io-error" | "disk-full" | "slow-disk" | "bit-flip" => (name, "had a disk fault", Disk),
            "clock-drift" | "clock-jump" => (name, "had a clock fault", Clock),
            _ => (name, generic.as_str(), Other),
        };
        let data_loss = match name {
            "power" => DataLoss::Unsynced,
            "wipe" | "bit-flip" => DataLoss::Any,
            _ => DataLoss::None,
        };
        Self {
            label: label.to_owned(),
            past_tense: past_tense.to_owned(),
            effect,
            data_loss,
            action: action_of(name),
        }
    }

    /// Completes the `recorded` description of a fault from its `name`.
    pub(crate) fn of(name: &str, recorded: Option<Self>) -> Self {
        let Some(recorded) = recorded else {
            return Self::from_name(name);
        };
        Self {
            action: recorded.action.or_else(|| action_of(name)),
            ..recorded
        }
    }

    /// Returns whether the target's processes exit, cleanly or not.
    pub fn stops_node(&self) -> bool {
        matches!(self.effect, FaultEffect::Crash | FaultEffect::Shutdown)
    }

    /// Returns whether the target's processes may exit uncleanly. A broker does that after a disk error.
    pub(crate) fn can_crash_node(&self) -> bool {
        let fails_disk = self.effect == FaultEffect::Disk && !self.does(FaultAction::DelayDisk);
        self.effect == FaultEffect::Crash || fails_disk || self.can_destroy_data()
    }

    /// Returns whether the target's processes are suspended.
    pub fn freezes_node(&self) -> bool {
        self.effect == FaultEffect::Freeze
    }

    /// Returns whether the fault blocks or degrades network links.
    pub fn affects_links(&self) -> bool {
        matches!(self.effect, FaultEffect::Partition | FaultEffect::Impair)
    }

    /// Returns whether the fault does `action`.
    pub fn does(&self, action: FaultAction) -> bool {
        self.action == Some(action)
    }

    /// Returns whether the fault acts only in the proxy, so that the request log shows all of its effects.
    pub fn affects_only_requests(&self) -> bool {
        use FaultAction::{
            DelayResponse, DisturbRequest, DropResponse, RejectRequest, ReplaceResponse,
        };
        matches!(
            self.action,
            Some(DelayResponse | DisturbRequest | DropResponse | RejectRequest | ReplaceResponse)
        )
    }

    /// Returns whether the fault can destroy data that was written to a file.
    pub fn can_destroy_data(&self) -> bool {
        self.data_loss != DataLoss::None
    }
}

fn action_of(name: &str) -> Option<FaultAction> {
    Some(match name {
        "rescale" => FaultAction::AddInstance,
        "drop-response" => FaultAction::DropResponse,
        "delay-response" => FaultAction::DelayResponse,
        "error-response" => FaultAction::ReplaceResponse,
        "reject-request" => FaultAction::RejectRequest,
        "kill-client" => FaultAction::KillAtRequest,
        "dependency-hangs" => FaultAction::HangDependency,
        "force-election" => FaultAction::ForceElection,
        "upgrade" => FaultAction::Upgrade,
        "bit-flip" => FaultAction::CorruptRecords,
        "slow-disk" => FaultAction::DelayDisk,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::history::{Op, OpType, Process, Value};
    use crate::timeline::FaultWindow;

    fn describe(name: &str, mut value: serde_json::Value) -> FaultDescription {
        value["phase"] = "installed".into();
        let op = Op::new(Process::Nemesis, OpType::Info, name, Value::Other(value));
        FaultWindow::from_op(&op).unwrap().description
    }

    #[test]
    fn prefers_the_recorded_description() {
        let value = json!({ "description": { "label": "abort", "effect": "crash" } });
        assert!(describe("abort", value).stops_node());
    }

    #[test]
    fn a_description_without_an_action_takes_it_from_the_name() {
        let value = json!({ "description": { "label": "forced election" } });
        assert!(describe("force-election", value).does(FaultAction::ForceElection));
    }

    #[test]
    fn falls_back_to_the_name() {
        let wipe = describe("wipe", json!({}));
        assert!(wipe.stops_node() && wipe.can_destroy_data());
        assert_eq!(describe("abort", json!({})).effect, FaultEffect::Other);
    }
}
