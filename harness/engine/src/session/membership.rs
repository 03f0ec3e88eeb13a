//! Changes to the list of brokers in a cluster that the harness did not start.

use plimsoll_checkers::history::Op;
use serde::Serialize;
use serde_json::json;

use super::config::{NodeIndex, NodeInfo};
use super::record;

/// A change to one broker's entry in the cluster's metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberChange {
    /// The broker is listed, either for the first time or again.
    Joined,
    /// The broker is no longer listed.
    Left,
    /// The broker advertises another address.
    Moved,
    /// The broker is a replica, but has not been listed since the run began.
    Offline,
}

/// A broker and what happened to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberEvent {
    /// The broker's position. A new broker gets the next unused one.
    pub node: NodeIndex,
    /// The broker's identity.
    pub info: NodeInfo,
    /// What happened.
    pub change: MemberChange,
    /// The advertised host and port, if they are known.
    pub address: Option<String>,
}

impl MemberEvent {
    pub(super) fn is_listed(&self) -> bool {
        matches!(self.change, MemberChange::Joined | MemberChange::Moved)
    }

    pub(super) fn to_op(&self) -> Op {
        let value = json!({ "node": self.info.name, "id": self.info.id,
            "change": self.change, "address": self.address });
        record::nemesis("member", value)
    }
}
