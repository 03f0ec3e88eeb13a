//! Formats counts, durations and sizes for display.

pub use plimsoll_checkers::with_separators as count;

/// The text for a value that was not measured.
pub const NOT_MEASURED: &str = "not measured";

/// Formats a count that may not have been measured.
pub fn measured(number: Option<u64>) -> String {
    number.map_or_else(|| NOT_MEASURED.to_owned(), count)
}

/// Formats "12 lost", or "lost: not measured".
pub fn labeled(number: Option<u64>, label: &str) -> String {
    match number {
        Some(number) => format!("{} {label}", count(number)),
        None => format!("{label}: {NOT_MEASURED}"),
    }
}

/// Sums the values that were measured. Returns `None` if none was.
pub fn sum_measured(values: impl IntoIterator<Item = Option<u64>>) -> Option<u64> {
    values.into_iter().flatten().reduce(u64::saturating_add)
}

/// Formats a count with a regular noun, as in "1 record" or "2 records".
pub fn counted(number: u64, noun: &str) -> String {
    match number {
        1 => format!("1 {noun}"),
        _ => format!("{} {noun}s", count(number)),
    }
}

/// Formats `part / whole` as a percentage. It never rounds to 0 or 100.
pub fn share(part: u64, whole: u64) -> String {
    if whole == 0 {
        return "none".to_owned();
    }
    let percent = part as f64 / whole as f64 * 100.0;
    if part < whole && percent > 99.9 {
        return "over 99.9 %".to_owned();
    }
    if part > 0 && percent < 0.1 {
        return "under 0.1 %".to_owned();
    }
    format!("{percent:.1} %")
}

/// Returns the median of sorted numbers. For an even count, it is the mean of the middle two.
pub fn median(ordered: &[u64]) -> Option<u64> {
    let half = ordered.len() / 2;
    let upper = *ordered.get(half)?;
    match ordered.len() % 2 {
        1 => Some(upper),
        _ => Some(ordered.get(half.checked_sub(1)?)?.midpoint(upper)),
    }
}

/// Formats milliseconds in a suitable unit.
pub fn duration_ms(ms: f64) -> String {
    match ms {
        100_000.0.. => format!("{:.0} s", ms / 1000.0),
        1000.0.. => format!("{:.1} s", ms / 1000.0),
        10.0.. => format!("{ms:.0} ms"),
        0.0 => "0 ms".to_owned(),
        _ => format!("{ms:.1} ms"),
    }
}

/// Formats the value of a timer, in minutes if it is a whole number of them.
pub fn setting_ms(ms: u64) -> String {
    const MINUTE_MS: u64 = 60_000;
    if ms >= MINUTE_MS && ms.is_multiple_of(MINUTE_MS) {
        counted(ms / MINUTE_MS, "minute")
    } else {
        duration_ms(ms as f64)
    }
}

/// Formats the time between two instants in nanoseconds.
pub fn elapsed(from_ns: u64, to_ns: u64) -> String {
    duration_ms(to_ns.saturating_sub(from_ns) as f64 / 1e6)
}

/// Formats a delay in milliseconds.
pub fn after_ms(ms: u64) -> String {
    match ms {
        0 => "under 1 ms".to_owned(),
        ms => duration_ms(ms as f64),
    }
}

/// Formats the length of an outage in milliseconds. Zero is "none".
pub fn outage_ms(ms: impl Into<Option<u64>>) -> String {
    match ms.into() {
        None => NOT_MEASURED.to_owned(),
        Some(0) => "none".to_owned(),
        Some(ms) => duration_ms(ms as f64),
    }
}

/// Formats nanoseconds as seconds with three decimals and no unit.
pub fn seconds(ns: u64) -> String {
    format!("{:.3}", ns as f64 / 1e9)
}

/// Formats nanoseconds since the start of the run, as in "6.1 s".
pub fn timestamp(ns: u64) -> String {
    format!("{:.1} s", ns as f64 / 1e9)
}

/// Formats bytes in a suitable binary unit.
pub fn size(bytes: u64) -> String {
    let kib = bytes as f64 / 1024.0;
    match bytes {
        0..=1023 => format!("{bytes} B"),
        1024..=1_048_575 => format!("{kib:.0} KiB"),
        1_048_576..=1_073_741_823 => format!("{:.1} MiB", kib / 1024.0),
        _ => format!("{:.1} GiB", kib / 1_048_576.0),
    }
}

/// Rounds up to the next number in the sequence 1, 2, 5, 10, 20, 50 and so on, for a chart axis.
pub fn round_step(minimum: f64) -> f64 {
    let power = 10_f64.powf(minimum.max(1.0).log10().floor());
    let mut steps = [power, 2.0 * power, 5.0 * power].into_iter();
    steps.find(|step| *step >= minimum).unwrap_or(10.0 * power)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_counts_and_durations() {
        assert_eq!(count(0), "0");
        assert_eq!(count(1_007), "1,007");
        assert_eq!(count(1_234_567), "1,234,567");
        assert_eq!(duration_ms(1.72), "1.7 ms");
        assert_eq!(duration_ms(29.4), "29 ms");
        assert_eq!(duration_ms(3_512.0), "3.5 s");
        assert_eq!(
            (after_ms(0), outage_ms(0)),
            ("under 1 ms".into(), "none".into())
        );
        assert_eq!(
            (after_ms(40), outage_ms(40)),
            ("40 ms".into(), "40 ms".into())
        );
        assert_eq!(seconds(6_090_000_000), "6.090");
    }

    #[test]
    fn formats_sizes() {
        assert_eq!(size(900), "900 B");
        assert_eq!(size(200_000), "195 KiB");
        assert_eq!(size(5_000_000), "4.8 MiB");
        assert_eq!(size(3 << 30), "3.0 GiB");
    }

    #[test]
    fn median_averages_the_middle_pair() {
        assert_eq!(median(&[]), None);
        assert_eq!(median(&[3]), Some(3));
        assert_eq!(median(&[2, 6]), Some(4));
        assert_eq!(median(&[1, 2, 9]), Some(2));
    }

    #[test]
    fn share_never_rounds_to_0_or_100_percent() {
        assert_eq!(share(520, 987), "52.7 %");
        assert_eq!(share(999_999, 1_000_000), "over 99.9 %");
        assert_eq!(share(1, 1_000_000), "under 0.1 %");
        assert_eq!(share(5, 5), "100.0 %");
        assert_eq!(share(0, 0), "none");
    }
}
