//! The probes that show whether an impairment is active or healed.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The time after which an overtaken probe counts as lost. It may have been waiting for ARP.
const OVERDUE: Duration = Duration::from_millis(30);
/// The time after which probes count as lost if none has arrived.
pub(super) const SILENCE: Duration = Duration::from_millis(200);
/// The number of probes that must be sent before silence counts as loss.
pub(super) const SILENT_PROBES_MIN: usize = 20;
/// The interval between single probes.
const PACE: Duration = Duration::from_millis(2);
/// The maximum number of probes in flight on one link.
const RECENT_MAX: usize = 100;

/// The probes sent and received on one path.
#[derive(Debug, Default)]
pub(crate) struct ProbeLog {
    /// Send times by sequence number.
    pub sent: Vec<Instant>,
    /// Intact probes in arrival order.
    pub arrivals: Vec<Arrival>,
    /// The number of corrupted probes. Their sequence numbers are unreliable.
    pub corrupted: usize,
    /// The delay of the path without any fault. Arrival times and ages exclude it.
    pub base_delay: Duration,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Arrival {
    pub number: usize,
    pub at: Instant,
}

impl ProbeLog {
    /// Records an intact probe that was received at `now`.
    pub(crate) fn record_arrival(&mut self, number: usize, now: Instant) {
        let at = now.checked_sub(self.base_delay).unwrap_or(now);
        self.arrivals.push(Arrival { number, at });
    }

    pub(crate) fn since_last(&self, now: Instant) -> Duration {
        self.sent.last().map_or(Duration::MAX, |sent| now - *sent)
    }

    /// Returns how many probes to send now, if a single one can show the effect.
    pub(crate) fn paced_probes(&self, now: Instant) -> usize {
        usize::from(self.since_last(now) >= PACE)
    }

    /// Returns how many probes to send now: enough to observe a low rate quickly, without overloading a
    /// busy machine.
    pub(crate) fn rapid_probes(&self, now: Instant) -> usize {
        let recent = self.sent.iter().rev().take(RECENT_MAX);
        let recent = recent.filter(|sent| now - **sent < OVERDUE).count();
        (RECENT_MAX - recent).min(4)
    }

    pub fn latencies(&self) -> impl Iterator<Item = Duration> {
        let latency =
            |arrival: &Arrival| Some(arrival.at.duration_since(*self.sent.get(arrival.number)?));
        self.arrivals.iter().filter_map(latency)
    }

    /// Returns the sequence numbers of the probes that have arrived.
    pub fn arrived(&self) -> BTreeSet<usize> {
        self.arrivals.iter().map(|arrival| arrival.number).collect()
    }

    /// Returns the number of probes that count as lost, or `None` if it is zero.
    pub fn missing(&self, now: Instant) -> Option<usize> {
        let arrived = self.arrived();
        let age = |sent: Instant| now.saturating_duration_since(sent + self.base_delay);
        let lost = match (arrived.last(), self.sent.get(SILENT_PROBES_MIN - 1)) {
            (Some(latest), _) => {
                let before = self.sent.iter().take(*latest).enumerate();
                before
                    .filter(|(number, sent)| !arrived.contains(number) && age(**sent) >= OVERDUE)
                    .count()
            }
            (None, Some(sent)) if age(*sent) >= SILENCE => self.sent.len(),
            (None, _) => 0,
        };
        (lost > 0).then_some(lost)
    }
}
