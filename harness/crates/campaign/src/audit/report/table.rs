//! The table of summaries that audits and comparisons share.

use plimsoll_report::document::{Cell, Table};
use plimsoll_report::numbers::{count, outage_ms};

use crate::audit::summary::{Status, Summary};
use crate::driver::Medium;

pub(super) const NOT_MEASURED: &str = "-";

const COLUMNS: [&str; 8] = [
    "result",
    "lost",
    "duplicated",
    "reordered",
    "producer downtime",
    "consumer downtime",
    "runs",
    "evidence",
];

const NARROW_COLUMNS: [&str; 7] = [
    "result",
    "lost",
    "dup",
    "reord",
    "writes down",
    "reads down",
    "runs",
];

/// Returns a table with one row of measurements per summary.
pub(crate) fn summary_table<'a>(
    key: &str,
    rows: impl Iterator<Item = (String, &'a Summary)>,
    medium: Medium,
) -> Table {
    let rows = Vec::from_iter(rows);
    let has_repeats = rows.iter().any(|(_, summary)| summary.runs > 1);
    let columns: &[&str] = match medium {
        Medium::NarrowTerminal if has_repeats => &NARROW_COLUMNS,
        // The longest names of incidents leave no room for the number of runs.
        Medium::NarrowTerminal => &NARROW_COLUMNS[..NARROW_COLUMNS.len() - 1],
        Medium::Terminal => &COLUMNS[..COLUMNS.len() - 1],
        Medium::Markdown | Medium::Html => &COLUMNS,
    };
    let mut table = Table::new(&[&[key], columns].concat()).align_right(2..8);
    for (name, summary) in rows {
        let number = |value: Option<u64>| value.map_or(NOT_MEASURED.to_owned(), count);
        let missing = summary.missing.map(|missing| count(missing) + " missing");
        let lost = missing.unwrap_or_else(|| number(summary.lost));
        let writes = match summary.sites.down_until_replaced_ms() {
            Some(_) => "until replaced".to_owned(),
            None => downtime(summary.producer_downtime_ms),
        };
        table.push(row![
            name,
            Cell::from(summary.status.label()).alert_if(summary.status == Status::Failed),
            Cell::from(lost).alert_if(summary.lost.or(summary.missing) > Some(0)),
            number(summary.duplicated),
            number(summary.reordered),
            writes,
            downtime(summary.consumer_downtime_ms),
            summary.runs.to_string(),
            evidence(summary, medium),
        ]);
    }
    table
}

fn evidence(summary: &Summary, medium: Medium) -> Cell {
    let cell = summary.evidence.as_ref().map(|path| match medium {
        Medium::Html => Cell::from("report").link(path),
        _ => Cell::from(path),
    });
    cell.unwrap_or_default()
}

fn downtime(ms: Option<u64>) -> String {
    ms.map_or(NOT_MEASURED.to_owned(), outage_ms)
}
