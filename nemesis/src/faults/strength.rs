//! Percentages and durations in the strengths of faults.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The longest allowed duration. A longer one could not be observed during a typical fault.
const MAX_MS: u32 = 5000;

/// A percentage from 0.1% to 100%, in steps of 0.01%.
///
/// Probes could not verify a lower rate before the fault ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Percent(u16);

impl Percent {
    /// Returns a whole `percent`.
    ///
    /// # Panics
    /// Unless it is from 1 to 100.
    pub const fn whole(percent: u16) -> Percent {
        assert!(percent >= 1 && percent <= 100);
        Percent(percent * 100)
    }

    /// Returns the value in hundredths of a percent.
    pub fn basis_points(self) -> u16 {
        self.0
    }

    /// Returns `true` for this percentage of all `u32` values.
    pub fn selects(self, random: u32) -> bool {
        u64::from(random) * 10_000 < u64::from(self.0) << 32
    }

    /// Parses a value such as `2.5%`.
    pub fn parse(text: &str) -> Option<Percent> {
        let number: f64 = text.trim().strip_suffix('%')?.trim().parse().ok()?;
        Percent::new(number)
    }

    fn new(number: f64) -> Option<Percent> {
        let hundredths = (number * 100.0).round();
        (10.0..=10_000.0)
            .contains(&hundredths)
            .then_some(Percent(hundredths as u16))
    }

    fn number(self) -> f64 {
        f64::from(self.0) / 100.0
    }
}

impl fmt::Display for Percent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}%", self.number())
    }
}

impl Serialize for Percent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(self.number())
    }
}

impl<'de> Deserialize<'de> for Percent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Percent, D::Error> {
        let number = f64::deserialize(deserializer)?;
        let wrong = || serde::de::Error::custom("expected a percentage from 0.1 to 100");
        Percent::new(number).ok_or_else(wrong)
    }
}

/// Parses a duration of up to 5 s, such as `250ms` or `1.5s`, into milliseconds.
pub(super) fn parse_ms(text: &str) -> Option<u32> {
    let text = text.trim();
    let (number, factor) = match (text.strip_suffix("ms"), text.strip_suffix('s')) {
        (Some(number), _) => (number, 1.0),
        (None, Some(number)) => (number, 1000.0),
        (None, None) => return None,
    };
    let ms = (number.trim().parse::<f64>().ok()? * factor).round();
    (0.0..=f64::from(MAX_MS)).contains(&ms).then_some(ms as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selects_the_given_percentage() {
        assert!(Percent::whole(100).selects(u32::MAX));
        assert!(
            Percent::whole(50).selects(u32::MAX / 2)
                && !Percent::whole(50).selects(u32::MAX / 2 + 2)
        );
        assert!(!Percent::whole(1).selects(u32::MAX / 50));
        assert_eq!(Percent::parse("0.5%").map(Percent::basis_points), Some(50));
    }

    #[test]
    fn durations_need_a_unit_and_are_bounded() {
        assert_eq!(parse_ms("250ms"), Some(250));
        assert_eq!(parse_ms("1.5s"), Some(1500));
        for text in ["", "5", "ms", "-1ms", "5.1s", "NaNms"] {
            assert_eq!(parse_ms(text), None, "{text}");
        }
    }
}
