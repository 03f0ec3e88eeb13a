//! The `reorder` fault.

use serde::{Deserialize, Serialize};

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
    pub(super) const PRESETS: [Reorder; 3] = [
        Reorder::new(Percent::whole(2), 5),
        Reorder::new(Percent::whole(25), 10),
        Reorder::new(Percent::whole(50), 40),
    ];

    const fn new(percent: Percent, late_ms: u32) -> Reorder {
        Reorder { percent, late_ms }
    }

    pub(super) fn parse(text: &str) -> Result<Reorder, String> {
        let (percent, late) = text.split_once('/').unwrap_or((text, "10ms"));
        let parsed = Percent::parse(percent).zip(parse_ms(late));
        parsed
            .filter(|(percent, late)| *late > 0 && *percent <= PERCENT_MAX)
            .map(|(percent, late)| Reorder::new(percent, late))
            .ok_or_else(|| {
                "expected a percentage up to 90% and an optional delay, such as 25%/10ms".to_owned()
            })
    }
}
