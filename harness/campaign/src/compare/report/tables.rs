//! The tables of a comparison. The column `#` is the number of the configuration.

use std::collections::BTreeSet;

use plimsoll_checkers::models::Unit;
use plimsoll_report::document::{Block, Cell, Section, Table};
use plimsoll_report::numbers::{after_ms, count, duration_ms, measured, outage_ms};
use plimsoll_report::text::{join, text_if};
use plimsoll_report::{ChangedTimers, row};

use crate::compare::format;
use crate::compare::result::ComparisonResult;
use crate::compare::statistics::CellSummary;

/// Shows each configuration's settings, verdicts, loss and outage.
pub fn overview(result: &ComparisonResult) -> Section {
    let settings = setting_columns(result);
    let mut header = vec!["#"];
    header.extend(settings.iter().map(|(name, _)| *name));
    header.extend(["runs", "writes", "loss rate", "write outage"]);
    let mut table = Table::new(&header);
    for (index, cell) in result.cells.iter().enumerate() {
        let mut row = row![(index + 1).to_string()];
        row.extend(
            settings
                .iter()
                .map(|(_, values)| Cell::from(&values[index])),
        );
        row.extend(row![
            Cell::from(format::runs(cell)).alert_if(cell.invalid > 0),
            format::lost_count(cell),
            format::lost_share(cell),
            format::outage(cell),
        ]);
        table.push(row);
    }
    let note = "Brackets are 95 % confidence intervals over runs. The write outage is the mean \
        over runs for the worst partition, or for a whole key-value store.";
    let note = match result.cells.iter().all(|cell| cell.settings.is_pipeline) {
        true => {
            "Brackets are 95 % confidence intervals over runs. Loss counts inputs end to end. \
            Write outage and latency are those of the input topic."
        }
        false => note,
    };
    let timers = ChangedTimers::union(result.cells.iter().map(|cell| &cell.changed_timers));
    Section::new(
        "Results",
        vec![table.into(), timers.note(), Block::Note(note.into())],
    )
}

/// Shows the duplicates and measurements of pipeline workloads, with a column per configuration.
pub fn metrics(cells: &[CellSummary]) -> Section {
    let all = || cells.iter().flat_map(|cell| &cell.metrics);
    if all().next().is_none() {
        return Section::default();
    }
    let numbers = Vec::from_iter((1..=cells.len()).map(|number| number.to_string()));
    let header = Vec::from_iter(["#"].into_iter().chain(numbers.iter().map(String::as_str)));
    let mut table = Table::new(&header).align_right(1..);
    let mut push = |label: &str, value: &dyn Fn(&CellSummary) -> String| {
        let mut row = row![label];
        row.extend(cells.iter().map(|cell| Cell::from(value(cell))));
        table.push(row);
    };
    push("duplicates in all runs", &|cell| {
        measured(cell.sums.duplicates)
    });
    if cells.iter().any(|cell| cell.sums.reordered.is_some()) {
        push("reordered in all runs", &|cell| {
            measured(cell.sums.reordered)
        });
    }
    let mut listed = BTreeSet::new();
    for metric in all().filter(|metric| listed.insert(&metric.label)) {
        push(&metric.label, &|cell| {
            let own = cell.metrics.iter().find(|own| own.label == metric.label);
            match own.map(|own| (own.value, own.unit)) {
                Some((Some(ms), Unit::Milliseconds)) => duration_ms(ms as f64),
                Some((value, _)) => measured(value),
                None => "-".to_owned(),
            }
        });
    }
    let note = "The other rows are means over the runs that report them.";
    Section::new("Processing", vec![table.into(), Block::Note(note.into())])
}

/// Returns the name and values of each setting that varies, or the main settings of a single cell.
fn setting_columns(result: &ComparisonResult) -> Vec<(&str, Vec<String>)> {
    let values =
        |value: &dyn Fn(&CellSummary) -> String| Vec::from_iter(result.cells.iter().map(value));
    let mut columns = Vec::new();
    let mut axes = Vec::from_iter(result.axes.iter().enumerate());
    if result.cells.iter().any(|cell| cell.settings.is_log) {
        // These can vary without being axes, because their defaults depend on other options.
        columns = vec![
            ("acks", values(&|cell| cell.settings.acks.name().into())),
            (
                "min ISR",
                values(&|cell| cell.settings.min_insync.to_string()),
            ),
            (
                "unclean",
                values(&|cell| cell.settings.unclean_elections.to_string()),
            ),
        ];
        axes = format::extra_axes(&result.axes);
    }
    for (axis, name) in axes {
        columns.push((
            name.as_str(),
            values(&|cell| cell.settings.varied[axis].clone()),
        ));
    }
    columns
        .retain(|(_, values)| values.len() == 1 || values.iter().any(|value| *value != values[0]));
    columns
}

fn fuse_note(cells: &[CellSummary]) -> Block {
    let uses_fuse = cells.iter().any(|cell| cell.settings.uses_fuse);
    Block::Note(text_if(uses_fuse, plimsoll_report::FUSE_LATENCY_NOTE))
}

/// Shows each configuration's duplicates and latency, in a table that fits a terminal.
pub fn latency(cells: &[CellSummary]) -> Section {
    let mut table = Table::new(&["#", "duplicates", "reordered", "p50", "p99"]).align_right(1..);
    for (index, cell) in cells.iter().enumerate() {
        table.push(row![
            (index + 1).to_string(),
            measured(cell.sums.duplicates),
            measured(cell.sums.reordered),
            format::time(cell.latency_ms.p50),
            format::time(cell.latency_ms.p99)
        ]);
    }
    Section::new(
        "Duplicates and latency",
        vec![table.into(), fuse_note(cells)],
    )
}

/// Shows each configuration's guarantee, duplicates and latency.
pub fn details(cells: &[CellSummary]) -> Section {
    let header = [
        "#",
        "result",
        "guarantee",
        "observed",
        "lost per run",
        "duplicates",
        "reordered",
        "p50",
        "p99",
    ];
    let mut table = Table::new(&header).align_right(5..);
    for (index, cell) in cells.iter().enumerate() {
        let losses = cell.per_run.lost_or_missing_each.iter();
        table.push(row![
            (index + 1).to_string(),
            format::status_name(format::status(cell)),
            cell.guarantee.name(),
            &cell.observed,
            join(losses.map(|lost| lost.map_or("?".into(), count)), " "),
            measured(cell.sums.duplicates),
            measured(cell.sums.reordered),
            format::time(cell.latency_ms.p50),
            format::time(cell.latency_ms.p99),
        ]);
    }
    Section::new(
        "Guarantees and latency",
        vec![table.into(), fuse_note(cells)],
    )
}

/// Shows recovery times and loss by configuration and type of fault.
pub fn faults(cells: &[CellSummary]) -> Section {
    if cells.iter().all(|cell| cell.breakdown.by_kind.is_empty()) {
        return Section::default();
    }
    let header = [
        "#",
        "fault",
        "count",
        "to new leader",
        "to first ack",
        "heal to full ISR",
        "write outage",
        "lost",
    ];
    let mut table = Table::new(&header).align_right(2..);
    let delay = |ms: Option<u64>| ms.map_or("not observed".into(), after_ms);
    for (index, cell) in cells.iter().enumerate() {
        let if_acked = |text: String| {
            if cell.writes_measurable {
                text
            } else {
                "not measurable".into()
            }
        };
        for (kind, cost) in &cell.breakdown.by_kind {
            table.push(row![
                (index + 1).to_string(),
                kind,
                count(cost.faults),
                delay(cost.to_new_leader_ms_median),
                if_acked(delay(cost.to_first_ack_ms_median)),
                delay(cost.heal_to_full_isr_ms_median),
                if_acked(outage_ms(cost.unavailable_ms_median)),
                count(cost.lost),
            ]);
        }
    }
    let note = "Times are medians over all runs. A record lost during two faults counts for both.";
    Section::new(
        "By type of fault",
        vec![table.into(), Block::Note(note.into())],
    )
}
