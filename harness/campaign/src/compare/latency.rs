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
    let column = |get: fn(&Latency) -> Option<f64>| {
        let ranges = cells.iter().map(|it| range(it.latencies.iter().map(get)));
        merge_within_noise(&Vec::from_iter(ranges))
    };
    let (p50, p99) = (column(|it| it.p50), column(|it| it.p99));
    let mut table = Table::new(&[key_column, "median write latency", "p99"]).align_right(1..);
    for ((cell, p50), p99) in cells.iter().zip(p50).zip(p99) {
        table.push(row![&cell.label, describe(p50), describe(p99)]);
    }
    let note =
        "Latency is a range over runs. Configurations that differ only by noise share one range.";
    vec![table.into(), Block::Note(note.to_owned())]
}

/// Merges latency ranges that differ only by noise, and returns the merged range of each input.
fn merge_within_noise(ranges: &[Option<Range>]) -> Vec<Option<Range>> {
    let mut sorted = Vec::from_iter(ranges.iter().flatten().copied());
    sorted.sort_by(|a, b| a[0].total_cmp(&b[0]));
    let mut groups: Vec<Range> = Vec::new();
    for next in sorted {
        match groups.last_mut() {
            Some(group) if !exceeds_noise(*group, next) => group[1] = group[1].max(next[1]),
            _ => groups.push(next),
        }
    }
    let group_of = |[low, _]: Range| groups.iter().rfind(|group| group[0] <= low).copied();
    ranges.iter().map(|it| it.and_then(group_of)).collect()
}

fn describe(range: Option<Range>) -> String {
    match range.map(|it| it.map(duration_ms)) {
        None => NOT_MEASURED.to_owned(),
        Some([low, high]) if low == high => low,
        Some([low, high]) => format!("{low} to {high}"),
    }
}
