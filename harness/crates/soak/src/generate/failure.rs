//! What a template does to a node, and which node it means.

use plimsoll_nemesis::faults::{Effect, FaultKind, TargetRole};

/// A kind of fault, or a variant of one that the search counts separately.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Failure {
    Of(FaultKind),
    /// A kill with SIGTERM.
    Shutdown,
    /// A partition of only the replication traffic, during which the node keeps its session.
    Lag,
}

impl Failure {
    pub(crate) const KILL: Self = Self::Of(FaultKind::Kill);
    pub(crate) const PAUSE: Self = Self::Of(FaultKind::Pause);
    pub(crate) const POWER: Self = Self::Of(FaultKind::Power);

    pub(crate) fn kind(self) -> FaultKind {
        match self {
            Self::Of(kind) => kind,
            Self::Shutdown => FaultKind::Kill,
            Self::Lag => FaultKind::Partition,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Of(kind) => kind.name(),
            Self::Shutdown => "shutdown",
            Self::Lag => "lag",
        }
    }

    /// Returns the name of the feature that counts as unsupported if a system refuses the fault.
    pub(crate) fn need(self) -> &'static str {
        match self {
            Self::Lag => "plane",
            _ => self.name(),
        }
    }

    /// Returns whether the node may have to start again when the fault is healed.
    pub(crate) fn restarts_node(self) -> bool {
        self.kind().stops_node() || self.kind().spec().restarts_node
    }

    /// Returns whether the controllers stop hearing from the node.
    pub(crate) fn silences_node(self) -> bool {
        let kind = self.kind();
        self != Self::Lag && (kind.disables_node() || kind.spec().effect == Effect::Partition)
    }
}

/// The nodes or the instance that a step refers to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    /// A replica of the first partition, by the name that it got at the start of the part.
    Replica(char),
    Leader,
    Controller,
    Coordinator,
    App,
    Tier,
    All,
}

/// The leader at the start of the part.
pub(crate) const A: Target = Target::Replica('A');

impl Target {
    pub(crate) fn role(self) -> TargetRole {
        match self {
            Self::Replica(name) => TargetRole::Node(name.to_string()),
            Self::Leader => TargetRole::Leader,
            Self::Controller => TargetRole::Controller,
            Self::Coordinator => TargetRole::Coordinator,
            Self::App => TargetRole::App,
            Self::Tier => TargetRole::Tier,
            Self::All => TargetRole::All,
        }
    }
}
