//! The `reorder` fault.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::behavior::{Behavior, Packet, PacketAction};
use super::probe_log::{Arrival, ProbeLog};
use crate::faults::strength::{Percent, parse_ms};

/// Delaying every packet would reorder none.
const PERCENT_MAX: Percent = Percent::whole(90);

/// Delays a percentage of packets so that later packets overtake them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reorder {
    /// The percentage of packets to delay.
    pub percent: Percent,
    /// The delay in milliseconds.
    pub late_ms: u32,
}

impl Reorder {
    pub(super) fn parse(text: &str) -> Result<Reorder, String> {
        let (percent, late) = text.split_once('/').unwrap_or((text, "10ms"));
        let parsed = Percent::parse(percent).zip(parse_ms(late));
        parsed
            .filter(|(percent, late)| *late > 0 && *percent <= PERCENT_MAX)
            .map(|(percent, late_ms)| Reorder { percent, late_ms })
            .ok_or_else(|| {
                "expected a percentage up to 90% and an optional delay, such as 25%/10ms".to_owned()
            })
    }
}

impl Behavior for Reorder {
    fn strength(&self) -> String {
        format!("{}/{}ms", self.percent, self.late_ms)
    }

    fn apply(&self, packet: &Packet, action: &mut PacketAction, _: &mut Instant) {
        if self.percent.selects(packet.sample) {
            action.due += Duration::from_millis(self.late_ms.into());
        }
    }

    fn evidence(&self, log: &ProbeLog, _: Instant) -> Option<String> {
        let late = Duration::from_millis(self.late_ms.into());
        let held_back = |w: &&[Arrival]| {
            let sent = log.sent.get(w[1].number);
            w[1].number < w[0].number && sent.is_some_and(|sent| w[1].at - *sent >= late)
        };
        let overtaken = log.arrivals.windows(2).filter(held_back).count();
        (overtaken > 0).then(|| format!("{overtaken} packets were reordered"))
    }
}
