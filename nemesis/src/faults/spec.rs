//! The properties by which a kind of fault describes itself.

/// The name and properties of a kind of fault.
///
/// The harness records its label, past tense, effect and data loss in the history, where checkers and
/// reports read them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct FaultSpec {
    /// The name used in options, scenario files and histories, such as `power`.
    pub name: &'static str,
    /// A short noun phrase for reports, such as `power loss`.
    pub label: &'static str,
    /// A phrase that follows a node name in reports, such as `lost power`.
    pub past_tense: &'static str,
    /// The effect on the target nodes.
    pub effect: Effect,
    /// The data that the fault can destroy.
    pub data_loss: DataLoss,
    /// One sentence about what the fault does. Empty for a custom fault.
    pub summary: &'static str,
    /// The smallest group that selects it.
    pub group: Option<FaultGroup>,
    /// What it can hit.
    pub targets: FaultTargets,
    /// What a run must have in order to inject it.
    pub needs: &'static [Need],
    /// Whether healing may restart a node, although the fault does not stop it.
    pub restarts_node: bool,
    /// The strengths of a packet fault from which random schedules choose.
    pub presets: &'static [&'static str],
    /// The strength of a packet fault in generated scenarios, which leave it out if it has none.
    pub soak_strength: Option<&'static str>,
}

/// A name that selects several faults in `--faults`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultGroup {
    /// Signals.
    Process,
    /// Partitions and [`Self::Packet`].
    Network,
    /// Impairments of links.
    Packet,
    /// The request faults that a client should survive.
    Request,
    /// Faults of a node's data directory.
    Storage,
    /// Faults of a node's clock.
    Clock,
    /// [`Self::Storage`] and [`Self::Clock`].
    Machine,
    /// Faults between the client instances and a service that they use.
    Dependency,
}

impl FaultGroup {
    /// Every group.
    pub const ALL: [Self; 8] = [
        Self::Process,
        Self::Network,
        Self::Packet,
        Self::Request,
        Self::Storage,
        Self::Clock,
        Self::Machine,
        Self::Dependency,
    ];

    /// Returns the name used in `--faults`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Process => "process",
            Self::Network => "network",
            Self::Packet => "packet",
            Self::Request => "request",
            Self::Storage => "storage",
            Self::Clock => "clock",
            Self::Machine => "machine",
            Self::Dependency => "dependency",
        }
    }

    pub(super) fn includes(self, other: Self) -> bool {
        match (self, other) {
            (Self::Network, Self::Packet) | (Self::Machine, Self::Storage | Self::Clock) => true,
            _ => self == other,
        }
    }
}

/// What a fault can hit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultTargets {
    /// Nodes and client instances.
    Any,
    /// Only the cluster's nodes.
    Nodes,
    /// Only client instances.
    Instances,
}

/// A prerequisite of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// A real cluster, because the simulator does not implement the fault.
    Real,
    /// The fault-injecting file system, if the nodes are real.
    Fuse,
    /// The lab, whose network namespaces tell the clients apart.
    Lab,
    /// A compose cluster.
    Compose,
    /// Apache Kafka in KRaft mode, and its admin client.
    Kafka,
    /// A workload that has client instances.
    Instances,
    /// A service that the instances use.
    Dependency,
}

/// The effect of a fault on its target nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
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
    /// Any other effect.
    Other,
}

/// The data that a fault can destroy on its target nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DataLoss {
    /// Everything written to a file survives.
    None,
    /// Data that a container keeps outside its volumes can be lost. No guarantee allows for that.
    Volatile,
    /// Writes that were not synced can be lost.
    Unsynced,
    /// Even synced data can be lost.
    Any,
}

impl FaultSpec {
    /// Describes a fault that cannot be simulated, destroys no data and uses its name as its label.
    pub const fn new(name: &'static str, effect: Effect) -> Self {
        let past_tense = match effect {
            Effect::Partition => "was partitioned from other nodes",
            Effect::Crash => "was killed",
            Effect::Shutdown => "was shut down",
            Effect::Freeze => "was paused",
            Effect::Impair => "had degraded links",
            Effect::Disk => "had a disk fault",
            Effect::Clock => "had a clock fault",
            Effect::Other => "had a fault",
        };
        Self {
            name,
            label: name,
            past_tense,
            effect,
            data_loss: DataLoss::None,
            summary: "",
            group: None,
            targets: FaultTargets::Any,
            needs: &[Need::Real],
            restarts_node: false,
            presets: &[],
            soak_strength: None,
        }
    }

    /// Sets the label shown in reports.
    #[must_use]
    pub(crate) const fn with_label(self, label: &'static str) -> Self {
        Self { label, ..self }
    }

    /// Sets the phrase that follows a node name in reports.
    #[must_use]
    pub(crate) const fn with_past_tense(self, past_tense: &'static str) -> Self {
        Self { past_tense, ..self }
    }

    /// Declares that the fault can destroy data, which can weaken the guarantees that are checked.
    #[must_use]
    pub(crate) const fn with_data_loss(self, data_loss: DataLoss) -> Self {
        Self { data_loss, ..self }
    }

    pub(super) const fn in_group(mut self, group: FaultGroup) -> Self {
        self.group = Some(group);
        self
    }

    pub(super) const fn with_targets(self, targets: FaultTargets) -> Self {
        Self { targets, ..self }
    }

    pub(super) const fn with_needs(self, needs: &'static [Need]) -> Self {
        Self { needs, ..self }
    }

    pub(super) const fn with_restart(mut self) -> Self {
        self.restarts_node = true;
        self
    }

    pub(super) const fn with_soak_strength(mut self, strength: &'static str) -> Self {
        self.soak_strength = Some(strength);
        self
    }
}
