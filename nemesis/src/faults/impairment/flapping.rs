//! The `flapping` fault.

use serde::{Deserialize, Serialize};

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
    pub(super) const PRESETS: [Flapping; 3] = [
        Flapping::new(400, 100),
        Flapping::new(300, 300),
        Flapping::new(500, 1500),
    ];

    const fn new(up_ms: u32, down_ms: u32) -> Flapping {
        Flapping { up_ms, down_ms }
    }

    pub(super) fn parse(text: &str) -> Result<Flapping, String> {
        let times = text
            .split_once('/')
            .and_then(|(up, down)| parse_ms(up).zip(parse_ms(down)));
        times
            .filter(|(up, down)| *up.min(down) >= MIN_MS)
            .map(|(up, down)| Flapping::new(up, down))
            .ok_or_else(|| {
                "expected up and down times from 50ms to 5s, such as 300ms/300ms".to_owned()
            })
    }
}
