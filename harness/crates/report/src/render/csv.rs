//! Renders a table as CSV (RFC 4180).

use std::io;
use std::iter::repeat;

use crate::document::{Cell, Table};
use plimsoll_console::escape::one_line;

/// Renders `table` with one line per row. A spreadsheet will not evaluate any field as a formula.
///
/// # Errors
/// Returns any error from the CSV writer.
pub fn csv(table: &Table) -> io::Result<String> {
    let mut bytes = Vec::new();
    write_csv(&mut bytes, &table.header, &table.rows)?;
    String::from_utf8(bytes).map_err(io::Error::other)
}

/// Writes rows like [`csv()`], one at a time.
pub(crate) fn write_csv(
    out: impl io::Write,
    header: &[impl AsRef<str>],
    rows: impl IntoIterator<Item = impl AsRef<[Cell]>>,
) -> io::Result<()> {
    let mut writer = csv::Writer::from_writer(out);
    writer.write_record(header.iter().map(|name| escape_formulas(name.as_ref())))?;
    for row in rows {
        let texts = row.as_ref().iter().map(|cell| escape_formulas(&cell.text));
        writer.write_record(texts.chain(repeat(String::new())).take(header.len()))?;
    }
    writer.flush()
}

fn escape_formulas(field: &str) -> String {
    let mut escaped = String::new();
    // In some locales, spreadsheets also split fields at semicolons.
    for part in one_line(field).split_inclusive(';') {
        if part.trim_start().starts_with(['=', '+', '-', '@']) && part.parse::<f64>().is_err() {
            escaped.push('\'');
        }
        escaped += part;
    }
    escaped
}
