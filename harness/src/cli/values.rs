//! Value parsers for the limits of campaigns.

use std::time::Duration;

use clap::builder::RangedU64ValueParser;
use plimsoll_engine::duration::{DurationError, parse_duration};
use plimsoll_engine::usage::{UsageError, usage_error};

const TIME_MAX: Duration = Duration::from_secs(366 * 24 * 3600);

/// Returns a parser for integers from 1 to `max`.
pub fn count_up_to(max: u64) -> RangedU64ValueParser<usize> {
    (1..=max).into()
}

/// Parses a duration from zero to one day.
pub fn parse_budget(text: &str) -> Result<Duration, DurationError> {
    Ok(Duration::from_millis(parse_duration(text)?.ms))
}

/// Parses a duration from 100 ms to one year.
pub fn parse_time_limit(text: &str) -> Result<Duration, UsageError> {
    let hint = "expected a duration such as 90, 90s, 30m, 8h or 2d";
    let time = match text.parse::<f64>() {
        Ok(seconds) => Duration::try_from_secs_f64(seconds)
            .map_err(|error| UsageError(format!("{error}; {hint}")))?,
        Err(_) => humantime::parse_duration(text)
            .map_err(|error| UsageError(format!("{error}; {hint}")))?,
    };
    if time < Duration::from_millis(100) || time > TIME_MAX {
        return Err(usage_error("expected a duration from 100ms to one year"));
    }
    Ok(time)
}

/// Parses a size such as `500000000`, `500MB` or `1.5 GiB`.
pub fn parse_bytes(text: &str) -> Result<u64, UsageError> {
    const UNITS: [(&str, f64); 9] = [
        ("", 1.0),
        ("B", 1.0),
        ("KB", 1e3),
        ("MB", 1e6),
        ("GB", 1e9),
        ("TB", 1e12),
        ("KIB", 1024.0),
        ("MIB", 1_048_576.0),
        ("GIB", 1_073_741_824.0),
    ];
    let hint = || usage_error("expected a size such as 500MB, 2GB or 1.5GiB");
    let split = text.find(|c: char| !c.is_ascii_digit() && c != '.');
    let (number, unit) = text.split_at(split.unwrap_or(text.len()));
    let unit = unit.trim().to_ascii_uppercase();
    let (_, scale) = UNITS
        .iter()
        .find(|(name, _)| *name == unit)
        .ok_or_else(hint)?;
    let bytes = number.parse::<f64>().map_err(|_| hint())? * scale;
    if !(1e6..=1e15).contains(&bytes) {
        return Err(usage_error("expected a size from 1MB to 1000TB"));
    }
    Ok(bytes as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_sizes_with_units() {
        assert_eq!(parse_bytes("2GB"), Ok(2_000_000_000));
        assert_eq!(parse_bytes("1.5 MiB"), Ok(1_572_864));
        assert_eq!(parse_bytes("5000000"), Ok(5_000_000));
        for text in ["", "GB", "-1GB", "2 parsecs", "10", "1..2MB"] {
            assert!(parse_bytes(text).is_err(), "{text}");
        }
    }

    #[test]
    fn time_limits_are_positive_and_at_most_a_year() {
        assert_eq!(parse_time_limit("8h"), Ok(Duration::from_secs(8 * 3600)));
        assert_eq!(parse_time_limit("90"), Ok(Duration::from_secs(90)));
        for text in ["", "0", "-3", "NaN", "1e300", "soon", "800d"] {
            assert!(parse_time_limit(text).is_err(), "{text}");
        }
    }
}
