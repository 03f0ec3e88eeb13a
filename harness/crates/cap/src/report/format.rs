//! Formats the table cells that both reports use.

/// Formats a read and a write measurement as "1.4 / 2.1". A missing value is "-".
pub(crate) fn read_write(values: [Option<f64>; 2], decimals: usize) -> String {
    values
        .map(|value| value.map_or("-".into(), |value| format!("{value:.decimals$}")))
        .join(" / ")
}
