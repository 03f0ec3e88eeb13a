//! What each impairment implements. None of it does any I/O.

use std::time::{Duration, Instant};

use super::probe_log::ProbeLog;

/// A packet that enters an impaired link of the switch.
pub(crate) struct Packet {
    pub bytes: usize,
    pub now: Instant,
    /// The time since the link was impaired.
    pub elapsed: Duration,
    /// A uniformly distributed number that selects packets.
    pub sample: u32,
    /// An independent one that chooses a jitter or a bit.
    pub detail: u32,
}

/// The action to take for one packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PacketAction {
    /// The number of copies to deliver. Zero drops the packet.
    pub copies: u32,
    pub due: Instant,
    /// A random number that selects a bit to flip.
    pub flipped: Option<u32>,
}

/// How an impairment is written, applied and verified.
pub(crate) trait Behavior {
    /// Returns the strength in command-line syntax.
    fn strength(&self) -> String;

    /// Updates the switch's `action` for a packet. `free_at` is when the last packet leaves the link.
    fn apply(&self, packet: &Packet, action: &mut PacketAction, free_at: &mut Instant);

    /// Describes the evidence that the impairment is active, or returns `None` if there is none yet.
    fn evidence(&self, log: &ProbeLog, now: Instant) -> Option<String>;

    /// Returns how many probes to send now.
    fn probes_now(&self, log: &ProbeLog, now: Instant) -> usize {
        log.rapid_probes(now)
    }

    /// Returns the size of a probe's payload.
    fn probe_bytes(&self) -> usize {
        0
    }

    /// Returns whether the probes show that the impairment has ended.
    fn is_healed(&self, log: &ProbeLog) -> bool {
        log.latencies().next().is_some()
    }
}
