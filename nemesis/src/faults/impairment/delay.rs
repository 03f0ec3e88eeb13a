//! The `delay` fault.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::behavior::{Behavior, Packet, PacketAction};
use super::probe_log::ProbeLog;
use crate::faults::strength::parse_ms;

/// Delays every packet without reordering.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delay {
    /// The mean delay in milliseconds.
    pub delay_ms: u32,
    /// The maximum deviation from the mean in milliseconds. Must not exceed `delay_ms`.
    #[serde(default)]
    pub jitter_ms: u32,
}

impl Delay {
    fn minimum(&self) -> Duration {
        Duration::from_millis((self.delay_ms - self.jitter_ms).into())
    }

    pub(super) fn parse(text: &str) -> Result<Delay, String> {
        let (delay, jitter) = text.split_once('/').unwrap_or((text, "0ms"));
        let parsed = parse_ms(delay).zip(parse_ms(jitter));
        parsed
            .filter(|(delay, jitter)| *delay > 0 && jitter <= delay)
            .map(|(delay_ms, jitter_ms)| Delay {
                delay_ms,
                jitter_ms,
            })
            .ok_or_else(|| {
                "expected a delay from 1ms to 5s and a jitter up to the delay, such as 100ms/20ms"
                    .to_owned()
            })
    }
}

impl Behavior for Delay {
    fn strength(&self) -> String {
        match self.jitter_ms {
            0 => format!("{}ms", self.delay_ms),
            jitter_ms => format!("{}ms/{jitter_ms}ms", self.delay_ms),
        }
    }

    fn apply(&self, packet: &Packet, action: &mut PacketAction, free_at: &mut Instant) {
        let spread_us = u64::from(self.jitter_ms) * 2000;
        let jitter = Duration::from_micros((spread_us * u64::from(packet.detail)) >> 32);
        action.due = (action.due + self.minimum() + jitter).max(*free_at);
        *free_at = action.due;
    }

    fn evidence(&self, log: &ProbeLog, _: Instant) -> Option<String> {
        let half = Duration::from_millis(self.delay_ms.into()) / 2;
        let late = log
            .latencies()
            .find(|latency| *latency >= self.minimum().max(half))?;
        Some(format!("a packet took {} ms", late.as_millis()))
    }

    fn probes_now(&self, log: &ProbeLog, now: Instant) -> usize {
        log.paced_probes(now)
    }

    fn is_healed(&self, log: &ProbeLog) -> bool {
        let limit = self.minimum().max(Duration::from_millis(1));
        log.latencies().any(|latency| latency < limit)
    }
}
