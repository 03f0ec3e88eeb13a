//! Shows the write latency of each configuration, without the differences that are within noise.

use plimsoll_checkers::Latency;
use plimsoll_report::document::{Block, Table};
use plimsoll_report::numbers::{NOT_MEASURED, duration_ms};

use super::result::ConfigurationResult;
use crate::audit::cost::{RUNS_MIN, exceeds_noise, range};

/// The lowest and highest value over some runs, in milliseconds.
type Range = [f64; 2];

/// Returns a table with a row per result, or a note if there are too few runs to know the noise.
pub(crate) fn blocks(key_column: &str, results: &[&ConfigurationResult]) -> Vec<Block> {
    let measured = results.iter().filter(|result| !result.latencies.is_empty());
    let runs = measured.map(|result| result.latencies.len()).min();
    if runs.is_none() {
        return Vec::new();
    }
    if results.len() > 1 && runs < Some(RUNS_MIN) {
        return vec![Block::Note(format!(
            "Write latency is not compared. It takes --runs {RUNS_MIN} to tell a difference from noise."
        ))];
    }
    let (p50, p99) = (
        column(results, |latency| latency.p50),
        column(results, |latency| latency.p99),
    );
    let mut table = Table::new(&[key_column, "median write latency", "p99"]).align_right(1..);
    for ((result, p50), p99) in results.iter().zip(p50).zip(p99) {
        table.push(row![&result.label, p50, p99]);
    }
    let note = "Latency is a range over runs.";
    vec![table.into(), Block::Note(note.to_owned())]
}

/// Returns for each result its range, or a faster configuration from which it differs only by noise.
fn column(results: &[&ConfigurationResult], get: fn(&Latency) -> Option<f64>) -> Vec<String> {
    let range_of = |result: &ConfigurationResult| range(result.latencies.iter().map(get));
    let rows = results.iter().enumerate();
    let mut rows = Vec::from_iter(rows.filter_map(|(row, result)| Some((row, range_of(result)?))));
    rows.sort_by(|(_, [_, a]), (_, [_, b])| a.total_cmp(b));
    let mut texts = vec![NOT_MEASURED.to_owned(); results.len()];
    let mut shown: Vec<(&str, Range)> = Vec::new();
    for (row, own) in rows {
        if let Some((label, _)) = shown
            .iter()
            .find(|(_, faster)| !exceeds_noise(*faster, own))
        {
            texts[row] = format!("within noise of {label}");
        } else {
            texts[row] = describe(own);
            shown.push((&results[row].label, own));
        }
    }
    texts
}

/// Formats a range, or its only value.
pub(crate) fn describe(range: Range) -> String {
    match range.map(duration_ms) {
        [low, high] if low == high => low,
        [low, high] => format!("{low} to {high}"),
    }
}
