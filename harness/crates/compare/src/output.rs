//! Writes and prints the reports of a comparison. docs/reference/compare.md describes the files.

use plimsoll_report::document::{Cell, Table};
use plimsoll_report::render;
use plimsoll_spec::options::Format;
use serde_json::{Value, json};

use super::manifest::CompareDir;
use super::result::ComparisonResult;
use super::speed::Measure;
use super::tradeoff::Tradeoff;

/// The keys of a result that are the first columns of `compare.csv`.
#[rustfmt::skip]
const CSV_COLUMNS: [&str; 12] = [
    "label", "incident", "result", "runs", "runs_with_loss", "acked", "lost_acked",
    "missing_unacknowledged", "checked", "unverified", "duplicates", "reordered",
];
/// The next columns, each with the JSON pointer to its value in a result.
const FIGURE_COLUMNS: [(&str, &str); 5] = [
    ("loss_kind", "/loss/kind"),
    ("write_downtime_kind", "/write_downtime/kind"),
    ("write_downtime_ms", "/write_downtime/ms"),
    ("read_downtime_kind", "/read_downtime/kind"),
    ("read_downtime_ms", "/read_downtime/ms"),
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
    plimsoll_driver::publish(
        dir.path(),
        "compare",
        &|medium| result.document(medium),
        result.brief(),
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
    let lossy = tradeoff.results.iter().filter(|result| result.has_loss());
    let mut json = json!({
        "label": tradeoff.label(),
        "result": tradeoff.outcome(),
        "has_loss": tradeoff.lost().or(tradeoff.missing()).map(|_| tradeoff.has_loss()),
        "incidents_with_loss": Vec::from_iter(lossy.flat_map(|result| &result.incident)),
        "writes_stopped": tradeoff.has_stopped(),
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
    columns.extend(FIGURE_COLUMNS.map(|(name, _)| name.to_owned()));
    for measure in Measure::ALL {
        columns.extend(SPEED_SUFFIXES.map(|suffix| format!("{}{suffix}", measure.key())));
    }
    let mut table = Table::new(&columns);
    for tradeoff in comparison.tradeoffs() {
        for result in tradeoff.results {
            let result = json!(result);
            let mut row = Vec::from(CSV_COLUMNS.map(|name| field(&result[name])));
            row.extend(
                FIGURE_COLUMNS.map(|(_, path)| result.pointer(path).map(field).unwrap_or_default()),
            );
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
