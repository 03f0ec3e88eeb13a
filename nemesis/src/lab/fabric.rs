//! The choice of network fabric for a lab.

use super::steps::Step;

/// The device that forwards packets between the lab's namespaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fabric {
    /// A kernel bridge. Partitions require `nft`.
    Bridge,
    /// The user-space switch, which requires only packet sockets.
    Switch,
}

impl Fabric {
    /// Returns the name that reports use.
    pub fn name(self) -> &'static str {
        match self {
            Fabric::Bridge => "bridge",
            Fabric::Switch => "switch",
        }
    }

    pub(super) fn step(self) -> Step {
        match self {
            Fabric::Bridge => Step::Bridge,
            Fabric::Switch => Step::Veth,
        }
    }
}
