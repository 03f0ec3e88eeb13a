//! Writes and prints the reports of a comparison. docs/reference/compare.md describes the files.

use plimsoll_report::document::{Cell, Table};
use plimsoll_report::render;
use plimsoll_spec::options::Format;
use serde_json::{Value, json};

use super::manifest::CompareDir;
use super::result::{ComparisonResult, Downtime};
use super::speed::Measure;
use super::tradeoff::Tradeoff;
use crate::driver;

/// The keys of a result that are the first columns of `compare.csv`.
#[rustfmt::skip]
const CSV_COLUMNS: [&str; 14] = [
    "label", "incident", "result", "runs", "runs_with_loss", "acked", "lost", "missing", "checked",
    "unverified", "duplicated", "reordered", "producer_downtime_ms", "consumer_downtime_ms",
];
/// The columns of each measure of speed are its key with these endings.
const SPEED_SUFFIXES: [&str; 3] = ["", "_low", "_high"];

/// Writes the report files and prints the summary.
pub(crate) fn publish(
    dir: &CompareDir,
    result: &ComparisonResult<'_>,
    format: Format,
) -> anyhow::Result<()> {
    dir.write("compare.csv", &render::csv(&csv_table(result))?)?;
    driver::publish(
        dir.path(),
        "compare",
        &|medium| result.document(medium),
        &to_json(result),
        format,
    )
}

pub(super) fn to_json(result: &ComparisonResult<'_>) -> Value {
    let headline = result.headline();
    let best = Vec::from_iter(result.best().into_iter().map(Tradeoff::label));
    let configurations = Vec::from_iter(result.tradeoffs().into_iter().map(configuration_json));
    json!({
        "plimsoll": result.manifest.header.version,
        "started_utc": result.manifest.header.started_utc,
        "result": result.outcome,
        "exit_code": result.exit.code(),
        "headline": headline.text,
        "explanation": headline.explanation,
        "cause": headline.cause,
        "fix": headline.fix,
        "cost": headline.cost,
        "system": headline.system,
        "best": best,
        "unexercised": result.unexercised_names(),
        "configurations": configurations,
        "results": Vec::from_iter(result.results()),
        "changed_timers": result.changed_timers(),
        "failures": result.failures,
        "replay": result.manifest.replay_command(),
    })
}

fn configuration_json(tradeoff: Tradeoff<'_>) -> Value {
    let downtime = tradeoff.downtime();
    let downtime_ms = match downtime {
        Downtime::Millis(ms) => Some(ms),
        _ => None,
    };
    let mut json = json!({
        "label": tradeoff.label(),
        "result": tradeoff.outcome(),
        "lost": tradeoff.lost(),
        "missing": tradeoff.missing(),
        "downtime_ms": downtime_ms,
        "writes_stopped": downtime.is_endless(),
        "speed_not_measured": tradeoff.speed.not_measured,
        "load_run_dirs": tradeoff.speed.run_dirs,
    });
    for measure in Measure::ALL {
        json[measure.key()] = json!(tradeoff.speed.get(measure));
    }
    json
}

/// Returns a row for each configuration and incident. The speed of a configuration is in all its rows.
pub(super) fn csv_table(comparison: &ComparisonResult<'_>) -> Table {
    let mut columns = Vec::from(CSV_COLUMNS.map(str::to_owned));
    for measure in Measure::ALL {
        columns.extend(SPEED_SUFFIXES.map(|suffix| format!("{}{suffix}", measure.key())));
    }
    let mut table = Table::new(&columns);
    for tradeoff in comparison.tradeoffs() {
        for result in tradeoff.results {
            let result = json!(result);
            let mut row = Vec::from(CSV_COLUMNS.map(|name| field(&result[name])));
            for measure in Measure::ALL {
                let figure = json!(tradeoff.speed.get(measure));
                let range = &figure["range"];
                row.extend([&figure["value"], &range[0], &range[1]].map(field));
            }
            table.push(row);
        }
    }
    table
}

/// A value that was not measured is an empty field.
fn field(value: &Value) -> Cell {
    match value {
        Value::Null => "".into(),
        Value::String(text) => text.into(),
        number => number.to_string().into(),
    }
}
