//! The `packet-loss`, `duplicate` and `corrupt` faults, which each affect a share of the packets.

use std::time::Instant;

use serde::{Deserialize, Serialize};

use super::behavior::{Behavior, Packet, PacketAction};
use super::probe_log::ProbeLog;
use crate::faults::strength::Percent;

pub(super) fn parse(text: &str) -> Result<Percent, String> {
    Percent::parse(text)
        .ok_or_else(|| "expected a percentage from 0.1% to 100%, such as 5%".to_owned())
}

/// Drops packets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    /// The percentage of packets.
    pub percent: Percent,
}

impl Behavior for Loss {
    fn strength(&self) -> String {
        self.percent.to_string()
    }

    fn apply(&self, packet: &Packet, action: &mut PacketAction, _: &mut Instant) {
        if self.percent.selects(packet.sample) {
            action.copies = 0;
        }
    }

    fn evidence(&self, log: &ProbeLog, now: Instant) -> Option<String> {
        Some(format!("{} packets were lost", log.missing(now)?))
    }
}

/// Delivers packets twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Duplicate {
    /// The percentage of packets.
    pub percent: Percent,
}

impl Behavior for Duplicate {
    fn strength(&self) -> String {
        self.percent.to_string()
    }

    fn apply(&self, packet: &Packet, action: &mut PacketAction, _: &mut Instant) {
        if self.percent.selects(packet.sample) {
            action.copies *= 2;
        }
    }

    fn evidence(&self, log: &ProbeLog, _: Instant) -> Option<String> {
        let twice = log.arrivals.len() - log.arrived().len();
        (twice > 0).then(|| format!("{twice} packets were duplicated"))
    }
}

/// Flips a bit. The receiver detects the bad TCP checksum and drops the packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Corrupt {
    /// The percentage of packets.
    pub percent: Percent,
}

impl Behavior for Corrupt {
    fn strength(&self) -> String {
        self.percent.to_string()
    }

    fn apply(&self, packet: &Packet, action: &mut PacketAction, _: &mut Instant) {
        if self.percent.selects(packet.sample) {
            action.flipped = Some(packet.detail);
        }
    }

    fn evidence(&self, log: &ProbeLog, _: Instant) -> Option<String> {
        (log.corrupted > 0).then(|| format!("{} packets were corrupted", log.corrupted))
    }
}
