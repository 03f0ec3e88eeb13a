//! compare.csv: one row per cell. A value that was not measured is an empty field.

use plimsoll_report::document::Table;
use plimsoll_report::row;

use crate::compare::format::extra_axes;
use crate::compare::result::ComparisonResult;
use crate::compare::statistics::CellSummary;

type Column = (&'static str, fn(&CellSummary) -> String);

const COLUMNS: &[Column] = &[
    ("acks", |c| c.settings.acks.name().to_owned()),
    ("min_insync", |c| c.settings.min_insync.to_string()),
    ("unclean_elections", |c| {
        c.settings.unclean_elections.to_string()
    }),
    ("runs", |c| c.runs.to_string()),
    ("stopped", |c| c.stopped.name().to_owned()),
    ("valid", |c| c.valid.to_string()),
    ("invalid", |c| c.invalid.to_string()),
    ("unknown", |c| c.unknown.to_string()),
    ("attempted", |c| field(c.sums.attempted)),
    ("acked", |c| field(c.sums.acked)),
    ("failed", |c| field(c.sums.failed)),
    ("indeterminate", |c| field(c.sums.indeterminate)),
    ("unacknowledged", |c| field(c.sums.unacknowledged)),
    ("missing_unacknowledged", |c| {
        field(c.sums.missing_unacknowledged)
    }),
    ("lost_acked", |c| field(c.sums.lost_acked)),
    ("runs_with_loss", |c| c.runs_with_loss.to_string()),
    ("lost_share", |c| field(c.lost_share)),
    ("lossy_run_share_bound", |c| {
        c.lossy_run_share_bound.to_string()
    }),
    ("duplicates", |c| field(c.sums.duplicates)),
    ("reordered", |c| field(c.sums.reordered)),
    ("vanished_reads", |c| field(c.sums.vanished_reads)),
    ("divergent", |c| field(c.sums.divergent)),
    ("stale_reads", |c| field(c.sums.stale_reads)),
    ("unacked_but_present", |c| field(c.sums.unacked_but_present)),
    ("unavailable_ms_mean", |c| field(c.unavailable_ms_mean)),
    ("reads_unavailable_ms_mean", |c| {
        field(c.reads_unavailable_ms_mean)
    }),
    ("faults", |c| field(c.sums.faults)),
    ("leader_changes", |c| field(c.sums.leader_changes)),
    ("smallest_isr", |c| field(c.breakdown.smallest_isr)),
    ("guarantee", |c| c.guarantee.name().to_owned()),
    ("observed", |c| c.observed.clone()),
    ("lost_share_low", |c| {
        field(c.lost_share_interval.map(|it| it.low))
    }),
    ("lost_share_high", |c| {
        field(c.lost_share_interval.map(|it| it.high))
    }),
    ("unavailable_ms_low", |c| {
        field(c.unavailable_ms_interval.map(|it| it.low))
    }),
    ("unavailable_ms_high", |c| {
        field(c.unavailable_ms_interval.map(|it| it.high))
    }),
    ("latency_ms_p50", |c| field(c.latency_ms.p50)),
    ("latency_ms_p99", |c| field(c.latency_ms.p99)),
    ("failed_runs", |c| c.failed_runs.to_string()),
];

/// Builds the table of unformatted values.
pub fn table(result: &ComparisonResult) -> Table {
    let axes = extra_axes(&result.axes);
    let mut header = vec!["cell"];
    header.extend(axes.iter().map(|(_, name)| name.as_str()));
    header.extend(COLUMNS.iter().map(|(name, _)| *name));
    let mut table = Table::new(&header);
    for (index, cell) in result.cells.iter().enumerate() {
        let mut row = row![(index + 1).to_string()];
        row.extend(
            axes.iter()
                .map(|(axis, _)| cell.settings.varied[*axis].as_str().into()),
        );
        row.extend(COLUMNS.iter().map(|(_, value)| value(cell).into()));
        table.push(row);
    }
    table
}

fn field(value: Option<impl ToString>) -> String {
    value.map_or_else(String::new, |value| value.to_string())
}
