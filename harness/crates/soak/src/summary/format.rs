//! Formats the sizes in a summary.

pub(crate) fn kib_as_mib(kib: u64) -> String {
    format!("{:.1} MiB", kib as f64 / 1024.0)
}

/// Formats bytes in decimal units, like the option that limits disk usage.
pub(crate) fn bytes(bytes: u64) -> String {
    let (scale, unit) = if bytes < 1_000_000_000 {
        (1e6, "MB")
    } else {
        (1e9, "GB")
    };
    let number = format!("{:.1}", bytes as f64 / scale);
    format!("{} {unit}", number.trim_end_matches(".0"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_bytes_in_decimal_units() {
        assert_eq!(bytes(2_000_000_000), "2 GB");
        assert_eq!(bytes(1_540_000_000), "1.5 GB");
        assert_eq!(bytes(123_456_789), "123.5 MB");
        assert_eq!(bytes(0), "0 MB");
    }
}
