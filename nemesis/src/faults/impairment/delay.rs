//! The `delay` fault.

use serde::{Deserialize, Serialize};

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
    /// Models a nearby region, another continent and a barely usable link.
    pub(super) const PRESETS: [Delay; 3] =
        [Delay::new(20, 5), Delay::new(150, 40), Delay::new(600, 200)];

    const fn new(delay_ms: u32, jitter_ms: u32) -> Delay {
        Delay {
            delay_ms,
            jitter_ms,
        }
    }

    pub(super) fn parse(text: &str) -> Result<Delay, String> {
        let (delay, jitter) = text.split_once('/').unwrap_or((text, "0ms"));
        let parsed = parse_ms(delay).zip(parse_ms(jitter));
        parsed
            .filter(|(delay, jitter)| *delay > 0 && jitter <= delay)
            .map(|(delay, jitter)| Delay::new(delay, jitter))
            .ok_or_else(|| {
                "expected a delay from 1ms to 5s and a jitter up to the delay, such as 100ms/20ms"
                    .to_owned()
            })
    }
}
