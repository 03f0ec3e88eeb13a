//! Shows the write latency of each configuration, without the differences that are within noise.

use plimsoll_checkers::Latency;
use plimsoll_report::document::{Block, Table};
use plimsoll_report::numbers::{NOT_MEASURED, duration_ms};

use super::result::Cell;
use crate::audit::cost::{TRIALS_MIN, exceeds_noise, range};

/// The lowest and highest value over some runs, in milliseconds.
type Range = [f64; 2];

/// Returns a table with a row per cell, or a note if there are too few runs to know the noise.
pub fn blocks(key_column: &str, cells: &[&Cell]) -> Vec<Block> {
    let measured = cells.iter().filter(|it| !it.latencies.is_empty());
    let runs = measured.map(|it| it.latencies.len()).min();
    if runs.is_none() {
        return Vec::new();
    }
    if cells.len() > 1 && runs < Some(TRIALS_MIN) {
        return vec![Block::Note(format!(
            "Write latency is not compared. It takes --runs {TRIALS_MIN} to tell a difference from noise."
        ))];
    }
    let (p50, p99) = (column(cells, |it| it.p50), column(cells, |it| it.p99));
    let mut table = Table::new(&[key_column, "median write latency", "p99"]).align_right(1..);
    for ((cell, p50), p99) in cells.iter().zip(p50).zip(p99) {
        table.push(row![&cell.label, p50, p99]);
    }
    let note = "Latency is a range over runs.";
    vec![table.into(), Block::Note(note.to_owned())]
}

/// Returns for each cell its range, or a faster configuration from which it differs only by noise.
fn column(cells: &[&Cell], get: fn(&Latency) -> Option<f64>) -> Vec<String> {
    let range_of = |cell: &Cell| range(cell.latencies.iter().map(get));
    let rows = cells.iter().enumerate();
    let mut rows = Vec::from_iter(rows.filter_map(|(row, cell)| Some((row, range_of(cell)?))));
    rows.sort_by(|(_, [_, a]), (_, [_, b])| a.total_cmp(b));
    let mut texts = vec![NOT_MEASURED.to_owned(); cells.len()];
    let mut shown: Vec<(&str, Range)> = Vec::new();
    for (row, own) in rows {
        if let Some((label, _)) = shown.iter().find(|(_, it)| !exceeds_noise(*it, own)) {
            texts[row] = format!("within noise of {label}");
        } else {
            texts[row] = describe(own);
            shown.push((&cells[row].label, own));
        }
    }
    texts
}

/// Formats a range, or its only value.
pub fn describe(range: Range) -> String {
    match range.map(duration_ms) {
        [low, high] if low == high => low,
        [low, high] => format!("{low} to {high}"),
    }
}
