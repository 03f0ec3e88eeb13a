//! Writes and prints the reports of a comparison.

use plimsoll_report::document::Table;

use plimsoll_report::render;
use plimsoll_spec::options::Format;
use serde_json::{Value, json};

use super::manifest::CompareDir;
use super::result::ComparisonResult;
use crate::driver;

/// The keys of a result that are the columns of `compare.csv`.
#[rustfmt::skip]
const CSV_COLUMNS: [&str; 19] = [
    "label", "incident", "status", "runs", "invalid", "unknown", "harness_failures", "runs_with_loss",
    "acked", "lost", "missing", "unverified", "duplicated", "reordered", "producer_downtime_ms",
    "consumer_downtime_ms", "latency_p50_ms", "latency_p99_ms", "checked",
];

/// Writes the report files and prints the summary.
pub(crate) fn publish(
    dir: &CompareDir,
    result: &ComparisonResult<'_>,
    format: Format,
) -> anyhow::Result<()> {
    let results = Vec::from_iter(result.results().map(|result| json!(result)));
    let json = json!({
        "plimsoll": result.manifest.header.version,
        "started_utc": result.manifest.header.started_utc,
        "exit_code": result.exit.code(),
        "headline": result.headline(),
        "summary": result.tradeoffs(),
        "unexercised": result.unexercised_names(),
        "results": results,
        "changed_timers": result.changed_timers(),
        "failures": result.failures,
        "replay": result.manifest.replay_command(),
    });

    dir.write("compare.csv", &render::csv(&csv_table(&results))?)?;
    driver::publish(
        dir.path(),
        "compare",
        &|medium| result.document(medium),
        &json,
        format,
    )
}

/// A value that was not measured is an empty field.
fn csv_table(results: &[Value]) -> Table {
    let mut table = Table::new(&CSV_COLUMNS);
    for result in results {
        table.push(Vec::from(CSV_COLUMNS.map(|name| match &result[name] {
            Value::Null => "".into(),
            Value::String(text) => text.into(),
            number => number.to_string().into(),
        })));
    }
    table
}
