//! The quantile definition and the formats of numbers, lists and arguments that verdicts and reports share.

/// Returns the `q`-quantile of `sorted`, or `None` if it is empty. The slice must be ascending.
///
/// This is the nearest-rank method: of `n` samples, it returns the one with 1-based rank
/// `max(1, ceil(q * n))`. It never interpolates, so the median of an even number of samples is the
/// lower middle one. `q` is clamped to `0.0..=1.0` and rounded to nine decimal places.
///
/// Source: Hyndman and Fan, "Sample Quantiles in Statistical Packages" (1996), definition 1.
pub fn quantile<T: Copy>(sorted: &[T], q: f64) -> Option<T> {
    let rank = nearest_rank(sorted.len() as u64, q);
    sorted.get(rank as usize - 1).copied()
}

/// Formats a number with thousands separators.
pub fn with_separators(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Returns the 1-based rank of the `q`-quantile among `count` samples.
pub(crate) fn nearest_rank(count: u64, q: f64) -> u64 {
    // Use fixed-point arithmetic: in floating point, `ceil(0.07 * 100.0)` is 8.
    const SCALE: u32 = 1_000_000_000;
    let scaled = (q.clamp(0.0, 1.0) * f64::from(SCALE)).round() as u128;
    (scaled * u128::from(count)).div_ceil(SCALE.into()).max(1) as u64
}

/// Joins items as in "a, b and c".
pub fn and_list(items: &[impl AsRef<str>]) -> String {
    let items = Vec::from_iter(items.iter().map(AsRef::as_ref));
    match items.split_last() {
        Some((last, rest @ [_, ..])) => format!("{} and {last}", rest.join(", ")),
        _ => items.concat(),
    }
}

/// Formats a time as in "2.5 s".
pub fn seconds(time_ns: u64) -> String {
    let tenths = time_ns.saturating_add(50_000_000) / 100_000_000;
    format!("{}.{} s", tenths / 10, tenths % 10)
}

/// Quotes an argument for a POSIX shell, if necessary.
pub fn shell_quote(arg: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "-_=./,:@+".contains(c);
    if !arg.is_empty() && arg.chars().all(is_safe) {
        return arg.to_owned();
    }
    // A command is shown on one line, and this form can spell a line break.
    if arg.contains('\n') {
        let escaped = arg.replace('\\', "\\\\").replace('\'', "\\'");
        return format!("$'{}'", escaped.replace('\n', "\\n"));
    }
    format!("'{}'", arg.replace('\'', "'\\''"))
}

#[cfg(test)]
mod tests {
    use super::quantile;

    #[test]
    fn every_percentile_has_its_exact_rank() {
        let samples: Vec<u32> = (1..=100).collect();
        for percent in 1..=100 {
            assert_eq!(
                quantile(&samples, f64::from(percent) / 100.0),
                Some(percent)
            );
        }
    }

    #[test]
    fn rounds_the_rank_up_and_clamps_it() {
        for (q, expected) in [(-1.0, 10), (0.0, 10), (0.5, 20), (0.51, 30), (2.0, 40)] {
            assert_eq!(quantile(&[10, 20, 30, 40], q), Some(expected), "{q}");
        }
        assert_eq!(quantile::<u64>(&[], 0.5), None);
    }
}
