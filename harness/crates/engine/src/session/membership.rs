//! Changes to the list of brokers in a cluster that the harness did not start.

use plimsoll_checkers::history::events::{MemberChange, Membership};
use plimsoll_checkers::history::{Observation, Op};

use super::node::{NodeIndex, NodeInfo};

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
        let membership = Membership {
            node: self.info.name.clone(),
            id: self.info.id,
            change: self.change,
            address: self.address.clone(),
        };
        membership.to_op()
    }
}
