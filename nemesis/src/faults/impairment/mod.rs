//! Faults that degrade a link without blocking it.
//!
//! Each has a strength, written as in `delay=100ms/20ms` or `packet-loss=5%`. If none is given, the
//! schedule chooses among the presets in the fault's row of the table.

mod bandwidth;
mod behavior;
mod delay;
mod flapping;
mod packet_share;
mod probe_log;
mod reorder;
#[cfg(test)]
mod tests;

pub use bandwidth::Bandwidth;
use behavior::Behavior;
pub(crate) use behavior::{Packet, PacketAction};
pub use delay::Delay;
pub use flapping::Flapping;
pub use packet_share::{Corrupt, Duplicate, Loss};
pub(crate) use probe_log::ProbeLog;
pub use reorder::Reorder;

use std::fmt;

use serde::{Deserialize, Serialize};

use super::grudge::GrudgeShape;
use super::plane::Plane;
use super::table::FaultKind;
use super::target_selector::TargetSelector;

/// A fault that impairs the links selected by a shape.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImpairmentFault {
    /// The links to impair, relative to the targets.
    pub shape: GrudgeShape,
    /// The target nodes.
    #[serde(rename = "aim")]
    pub selector: TargetSelector,
    /// The traffic to impair.
    pub plane: Plane,
    /// The impairment and its strength.
    #[serde(flatten)]
    pub impairment: Impairment,
}

/// An impairment and its strength.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "impairment", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Impairment {
    /// Added latency.
    Delay(Delay),
    /// Packet loss.
    #[serde(rename = "packet-loss")]
    Loss(Loss),
    /// Packet reordering.
    Reorder(Reorder),
    /// Packet duplication.
    Duplicate(Duplicate),
    /// Packet corruption.
    Corrupt(Corrupt),
    /// A rate limit.
    Bandwidth(Bandwidth),
    /// Intermittent connectivity.
    Flapping(Flapping),
}

impl Impairment {
    fn parts(&self) -> (FaultKind, &dyn Behavior) {
        match self {
            Self::Delay(behavior) => (FaultKind::Delay, behavior),
            Self::Loss(behavior) => (FaultKind::Loss, behavior),
            Self::Reorder(behavior) => (FaultKind::Reorder, behavior),
            Self::Duplicate(behavior) => (FaultKind::Duplicate, behavior),
            Self::Corrupt(behavior) => (FaultKind::Corrupt, behavior),
            Self::Bandwidth(behavior) => (FaultKind::Bandwidth, behavior),
            Self::Flapping(behavior) => (FaultKind::Flapping, behavior),
        }
    }

    /// Returns the corresponding fault kind.
    pub fn kind(&self) -> FaultKind {
        let (kind, _) = self.parts();
        kind
    }

    pub(crate) fn behavior(&self) -> &dyn Behavior {
        let (_, behavior) = self.parts();
        behavior
    }

    /// Returns the strengths that random schedules use. Empty if `kind` is not an impairment.
    pub fn presets(kind: FaultKind) -> Vec<Impairment> {
        let presets = kind.spec().presets.iter();
        presets
            .flat_map(|preset| Self::parse(kind, preset))
            .collect()
    }

    /// Parses a strength, such as `100ms/20ms` for [`FaultKind::Delay`].
    ///
    /// # Errors
    /// Fails if `kind` is not an impairment, or the strength is malformed or out of range.
    pub fn parse(kind: FaultKind, strength: &str) -> Result<Impairment, String> {
        let share = packet_share::parse(strength);
        match kind {
            FaultKind::Delay => Delay::parse(strength).map(Impairment::Delay),
            FaultKind::Loss => share.map(|percent| Self::Loss(Loss { percent })),
            FaultKind::Reorder => Reorder::parse(strength).map(Impairment::Reorder),
            FaultKind::Duplicate => share.map(|percent| Self::Duplicate(Duplicate { percent })),
            FaultKind::Corrupt => share.map(|percent| Self::Corrupt(Corrupt { percent })),
            FaultKind::Bandwidth => Bandwidth::parse(strength).map(Impairment::Bandwidth),
            FaultKind::Flapping => Flapping::parse(strength).map(Impairment::Flapping),
            _ => Err(format!(
                "{} does not take a strength; docs/reference/faults.md gives its fixed values",
                kind.name()
            )),
        }
    }
}

/// Formats the strength in command-line syntax.
impl fmt::Display for Impairment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.behavior().strength())
    }
}
