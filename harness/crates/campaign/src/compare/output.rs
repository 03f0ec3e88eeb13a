//! Writes and prints the reports of a comparison.

use plimsoll_report::document::Table;
use plimsoll_report::escape::printable_json;
use plimsoll_report::{ChangedTimers, render};
use plimsoll_spec::options::Format;
use serde_json::{Value, json};

use super::manifest::CompareDir;
use super::result::ComparisonResult;
use crate::audit::report::publish_document;
use crate::engine::print_json;

/// The keys of a cell that are the columns of `compare.csv`.
#[rustfmt::skip]
const CSV_COLUMNS: [&str; 19] = [
    "label", "incident", "status", "trials", "invalid", "unknown", "failed_runs", "runs_with_loss",
    "acked", "lost", "missing", "unverified", "duplicated", "reordered", "producer_downtime_ms",
    "consumer_downtime_ms", "latency_p50_ms", "latency_p99_ms", "checked",
];

/// Writes the report files and prints the summary.
pub fn publish(
    dir: &CompareDir,
    result: &ComparisonResult<'_>,
    format: Format,
) -> anyhow::Result<()> {
    let cells = Vec::from_iter(result.cells().map(|it| json!(it)));
    let json = json!({
        "plimsoll": result.manifest.header.version,
        "started_utc": result.manifest.header.started_utc,
        "exit_code": result.exit.code(),
        "headline": result.headline(),
        "summary": result.tradeoffs(),
        "unexercised": Vec::from_iter(result.unexercised().iter().map(|it| it.0)),
        "cells": cells,
        "changed_timers": ChangedTimers::union(result.runs.iter().map(|it| &it.facts.changed_timers)),
    "failures": result.failures,
        "replay": result.manifest.replay_command(),
    });
    let json = format!("{json:#}");
    dir.write("compare.json", &(printable_json(&json) + "\n"))?;
    dir.write("compare.csv", &render::csv(&csv_table(&cells))?)?;
    publish_document(dir, |medium| result.document(medium))?;
    print_json(format, &json)
}

/// A value that was not measured is an empty field.
fn csv_table(cells: &[Value]) -> Table {
    let mut table = Table::new(&CSV_COLUMNS);
    for cell in cells {
        table.push(Vec::from(CSV_COLUMNS.map(|name| match &cell[name] {
            Value::Null => "".into(),
            Value::String(text) => text.into(),
            number => number.to_string().into(),
        })));
    }
    table
}
