//! The `bandwidth` fault. Packets queue up, and are dropped when the queue is full.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::behavior::{Behavior, Packet, PacketAction};
use super::probe_log::ProbeLog;

/// A rate limit for each direction of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bandwidth {
    /// The rate in kbit/s.
    pub kbit_per_s: u32,
}

const UNITS: [(&str, f64); 3] = [("kbit", 1.0), ("mbit", 1000.0), ("gbit", 1_000_000.0)];
/// The maximum queueing delay. Packets that would wait longer are dropped.
const WAIT_MAX: Duration = Duration::from_millis(500);
/// The intended transmission time of a burst of probes.
const BURST: Duration = Duration::from_millis(60);
const PROBE_BYTES: usize = 1000;
const BURST_PROBES_MIN: usize = 4;
const BURST_PROBES_MAX: usize = 1000;

impl Bandwidth {
    pub(super) fn parse(text: &str) -> Result<Bandwidth, String> {
        let text = text.trim();
        let with_unit = |(unit, factor): (&str, f64)| Some((text.strip_suffix(unit)?, factor));
        let parsed = UNITS.into_iter().find_map(with_unit);
        let kbit = parsed.and_then(|(number, factor)| {
            let number: f64 = number.trim().parse().ok()?;
            Some((number * factor).round())
        });
        kbit.filter(|kbit| (64.0..=1e6).contains(kbit))
            .map(|kbit| Bandwidth {
                kbit_per_s: kbit as u32,
            })
            .ok_or_else(|| {
                "expected a rate from 64kbit to 1gbit, such as 256kbit or 10mbit".to_owned()
            })
    }

    /// Returns the time needed to transmit `bytes` bytes.
    fn time_for(&self, bytes: usize) -> Duration {
        let bits = u64::try_from(bytes).unwrap_or(u64::MAX).saturating_mul(8);
        let nanos = bits.saturating_mul(1_000_000) / u64::from(self.kbit_per_s.max(1));
        Duration::from_nanos(nanos)
    }

    /// Returns the number of probes that saturates the link for about [`BURST`].
    fn burst(&self) -> usize {
        let each = self.time_for(PROBE_BYTES).as_nanos().max(1);
        let fits = usize::try_from(BURST.as_nanos() / each).unwrap_or(BURST_PROBES_MAX);
        fits.clamp(BURST_PROBES_MIN, BURST_PROBES_MAX)
    }
}

impl Behavior for Bandwidth {
    fn strength(&self) -> String {
        format!("{}kbit", self.kbit_per_s)
    }

    fn apply(&self, packet: &Packet, action: &mut PacketAction, free_at: &mut Instant) {
        let begins = packet.now.max(*free_at);
        if begins - packet.now > WAIT_MAX {
            action.copies = 0;
            return;
        }
        *free_at = begins + self.time_for(packet.bytes);
        action.due += *free_at - packet.now;
    }

    fn evidence(&self, log: &ProbeLog, _: Instant) -> Option<String> {
        let minimum = self.time_for(PROBE_BYTES * self.burst()) / 2;
        let late = log.latencies().find(|latency| *latency >= minimum)?;
        Some(format!("a packet was queued for {} ms", late.as_millis()))
    }

    fn probes_now(&self, log: &ProbeLog, now: Instant) -> usize {
        let is_idle = log.since_last(now) > self.time_for(BURST_PROBES_MIN * PROBE_BYTES) + BURST;
        if is_idle { self.burst() } else { 0 }
    }

    fn probe_bytes(&self) -> usize {
        PROBE_BYTES
    }
}
