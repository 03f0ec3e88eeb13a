//! The `flapping` fault.

use std::time::Instant;

use serde::{Deserialize, Serialize};

use super::behavior::{Behavior, Packet, PacketAction};
use super::probe_log::ProbeLog;
use crate::faults::strength::parse_ms;

/// Probes cannot distinguish shorter periods from packet loss.
const MIN_MS: u32 = 50;

/// Takes a link down and up repeatedly, starting with down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flapping {
    /// The length of each up period in milliseconds.
    pub up_ms: u32,
    /// The length of each down period in milliseconds.
    pub down_ms: u32,
}

impl Flapping {
    pub(super) fn parse(text: &str) -> Result<Flapping, String> {
        let times = text
            .split_once('/')
            .and_then(|(up, down)| parse_ms(up).zip(parse_ms(down)));
        times
            .filter(|(up, down)| *up.min(down) >= MIN_MS)
            .map(|(up_ms, down_ms)| Flapping { up_ms, down_ms })
            .ok_or_else(|| {
                "expected up and down times from 50ms to 5s, such as 300ms/300ms".to_owned()
            })
    }
}

impl Behavior for Flapping {
    fn strength(&self) -> String {
        format!("{}ms/{}ms", self.up_ms, self.down_ms)
    }

    fn apply(&self, packet: &Packet, action: &mut PacketAction, _: &mut Instant) {
        let (down_ms, up_ms) = (u128::from(self.down_ms), u128::from(self.up_ms));
        if packet.elapsed.as_millis() % (down_ms + up_ms).max(1) < down_ms {
            action.copies = 0;
        }
    }

    fn evidence(&self, log: &ProbeLog, now: Instant) -> Option<String> {
        log.missing(now)?;
        let back = log.arrivals.iter().find(|arrival| arrival.number > 0)?;
        let down = back.at.saturating_duration_since(*log.sent.first()?);
        Some(format!("down for {} ms, then up", down.as_millis()))
    }

    fn probes_now(&self, log: &ProbeLog, now: Instant) -> usize {
        log.paced_probes(now)
    }
}
