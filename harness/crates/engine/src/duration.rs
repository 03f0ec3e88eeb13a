//! Durations in options and configuration files. A number without a unit means seconds.

use std::fmt;

/// A duration with millisecond resolution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Duration {
    /// Length in milliseconds.
    pub ms: u64,
}

impl fmt::Display for Duration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.ms.is_multiple_of(1000) {
            write!(f, "{}s", self.ms / 1000)
        } else {
            write!(f, "{}ms", self.ms)
        }
    }
}

/// Text that is not a valid [`Duration`].
#[derive(Debug, PartialEq, thiserror::Error)]
pub enum DurationError {
    /// It is neither a number nor a duration with a unit.
    #[error("{0}; expected a duration such as 30, 30s, 1500ms or 2m")]
    Malformed(humantime::DurationError),
    /// It is a number, but not one of seconds.
    #[error("a duration must be finite and not negative")]
    OutOfRange,
    /// It is longer than a day.
    #[error("a duration must be at most 24h")]
    TooLong,
}

/// Parses a duration such as `30`, `1.5`, `1500ms`, `2s` or `1m`.
///
/// # Errors
/// If the text is malformed, or the duration is negative or longer than a day.
pub fn parse_duration(text: &str) -> Result<Duration, DurationError> {
    let millis = match text.parse::<f64>() {
        Ok(seconds) if seconds.is_finite() && seconds >= 0.0 => (seconds * 1000.0).round(),
        Ok(_) => return Err(DurationError::OutOfRange),
        Err(_) => {
            let parsed = humantime::parse_duration(text).map_err(DurationError::Malformed)?;
            parsed.as_secs_f64() * 1000.0
        }
    };
    if millis > 86_400_000.0 {
        return Err(DurationError::TooLong);
    }
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the range was checked above"
    )]
    let ms = millis.round() as u64;
    Ok(Duration { ms })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_without_a_unit_is_seconds() {
        let ms = |text: &str| parse_duration(text).map(|d| d.ms);
        assert_eq!(ms("30"), Ok(30_000));
        assert_eq!(ms("1.5"), Ok(1500));
        assert_eq!(ms("1500ms"), Ok(1500));
        assert_eq!(ms("2m"), Ok(120_000));
    }

    #[test]
    fn rejects_invalid_durations() {
        for text in ["", "-1", "soon", "NaN", "1e9", "10 fortnights"] {
            assert!(parse_duration(text).is_err(), "{text}");
        }
    }
}
