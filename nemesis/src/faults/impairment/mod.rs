//! Faults that degrade a link without blocking it.
//!
//! Each has a strength, written as in `delay=100ms/20ms` or `packet-loss=5%`. If none is given, the
//! schedule chooses among three presets.

mod bandwidth;
mod delay;
mod flapping;
mod packet_share;
mod reorder;

pub use bandwidth::Bandwidth;
pub use delay::Delay;
pub use flapping::Flapping;
pub use packet_share::PacketShare;
pub use reorder::Reorder;

use std::fmt;

use serde::{Deserialize, Serialize};

use super::grudge::GrudgeShape;
use super::kind::FaultKind;
use super::plane::Plane;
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
pub enum Impairment {
    /// Added latency.
    Delay(Delay),
    /// Packet loss.
    #[serde(rename = "packet-loss", alias = "loss")]
    Loss(PacketShare),
    /// Packet reordering.
    Reorder(Reorder),
    /// Packet duplication.
    Duplicate(PacketShare),
    /// A flipped bit. The receiver detects the bad TCP checksum and drops the packet.
    Corrupt(PacketShare),
    /// A rate limit.
    Bandwidth(Bandwidth),
    /// Intermittent connectivity.
    Flapping(Flapping),
}

impl Impairment {
    /// Returns the corresponding fault kind.
    pub fn kind(&self) -> FaultKind {
        match self {
            Impairment::Delay(_) => FaultKind::Delay,
            Impairment::Loss(_) => FaultKind::Loss,
            Impairment::Reorder(_) => FaultKind::Reorder,
            Impairment::Duplicate(_) => FaultKind::Duplicate,
            Impairment::Corrupt(_) => FaultKind::Corrupt,
            Impairment::Bandwidth(_) => FaultKind::Bandwidth,
            Impairment::Flapping(_) => FaultKind::Flapping,
        }
    }

    /// Returns the strengths that random schedules use. Empty if `kind` is not an impairment.
    pub fn presets(kind: FaultKind) -> Vec<Impairment> {
        match kind {
            FaultKind::Delay => Delay::PRESETS.map(Impairment::Delay).to_vec(),
            FaultKind::Loss => PacketShare::LOSS_PRESETS.map(Impairment::Loss).to_vec(),
            FaultKind::Reorder => Reorder::PRESETS.map(Impairment::Reorder).to_vec(),
            FaultKind::Duplicate => PacketShare::DUPLICATE_PRESETS
                .map(Impairment::Duplicate)
                .to_vec(),
            FaultKind::Corrupt => PacketShare::CORRUPT_PRESETS
                .map(Impairment::Corrupt)
                .to_vec(),
            FaultKind::Bandwidth => Bandwidth::PRESETS.map(Impairment::Bandwidth).to_vec(),
            FaultKind::Flapping => Flapping::PRESETS.map(Impairment::Flapping).to_vec(),
            _ => Vec::new(),
        }
    }

    /// Parses a strength, such as `100ms/20ms` for [`FaultKind::Delay`].
    ///
    /// # Errors
    /// Fails if `kind` is not an impairment, or the strength is malformed or out of range.
    pub fn parse(kind: FaultKind, strength: &str) -> Result<Impairment, String> {
        match kind {
            FaultKind::Delay => Delay::parse(strength).map(Impairment::Delay),
            FaultKind::Loss => PacketShare::parse(strength).map(Impairment::Loss),
            FaultKind::Reorder => Reorder::parse(strength).map(Impairment::Reorder),
            FaultKind::Duplicate => PacketShare::parse(strength).map(Impairment::Duplicate),
            FaultKind::Corrupt => PacketShare::parse(strength).map(Impairment::Corrupt),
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
        match self {
            Self::Delay(it) if it.jitter_ms == 0 => write!(f, "{}ms", it.delay_ms),
            Self::Delay(it) => write!(f, "{}ms/{}ms", it.delay_ms, it.jitter_ms),
            Self::Loss(it) | Self::Duplicate(it) | Self::Corrupt(it) => it.percent.fmt(f),
            Self::Reorder(it) => write!(f, "{}/{}ms", it.percent, it.late_ms),
            Self::Bandwidth(it) => write!(f, "{}kbit", it.kbit_per_s),
            Self::Flapping(it) => write!(f, "{}ms/{}ms", it.up_ms, it.down_ms),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn presets_round_trip_through_text_and_json() {
        for kind in FaultKind::PROCESS_AND_NETWORK {
            for impairment in Impairment::presets(kind) {
                let written = impairment.to_string();
                assert_eq!(
                    Impairment::parse(kind, &written),
                    Ok(impairment),
                    "{written}"
                );
                let json = serde_json::to_string(&impairment).expect("serializable");
                let parsed: Impairment = serde_json::from_str(&json).expect("valid JSON");
                assert_eq!(parsed, impairment);
            }
        }
    }

    #[test]
    fn invalid_strength_is_rejected_with_an_example() {
        let cases = [
            (FaultKind::Delay, ["", "5", "fast", "2h"]),
            (FaultKind::Loss, ["", "101%", "0%", "-1%"]),
            (FaultKind::Bandwidth, ["", "0kbit", "10", "1 parsec"]),
            (FaultKind::Flapping, ["", "10ms", "1ms/1ms", "a/b"]),
            (FaultKind::Reorder, ["", "100%/5ms", "x%/5ms", "10%/0ms"]),
        ];
        for (kind, texts) in cases {
            for text in texts {
                let message = Impairment::parse(kind, text).expect_err(text);
                assert!(message.contains("such as"), "{text}: {message}");
            }
        }
        assert!(Impairment::parse(FaultKind::Kill, "9").is_err());
    }
}
