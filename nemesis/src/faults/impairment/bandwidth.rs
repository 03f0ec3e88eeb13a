//! The `bandwidth` fault. Packets queue up, and are dropped when the queue is full.

use serde::{Deserialize, Serialize};

/// A rate limit for each direction of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bandwidth {
    /// The rate in kbit/s.
    pub kbit_per_s: u32,
}

const UNITS: [(&str, f64); 3] = [("kbit", 1.0), ("mbit", 1000.0), ("gbit", 1_000_000.0)];

impl Bandwidth {
    pub(super) const PRESETS: [Bandwidth; 3] = [
        Bandwidth { kbit_per_s: 256 },
        Bandwidth { kbit_per_s: 2000 },
        Bandwidth { kbit_per_s: 20_000 },
    ];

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
    pub(crate) fn time_for(&self, bytes: usize) -> std::time::Duration {
        let bits = u64::try_from(bytes).unwrap_or(u64::MAX).saturating_mul(8);
        let nanos = bits.saturating_mul(1_000_000) / u64::from(self.kbit_per_s.max(1));
        std::time::Duration::from_nanos(nanos)
    }
}
