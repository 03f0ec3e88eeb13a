//! A grid of configurations that plots each run's loss rate on a logarithmic axis.

use maud::{Markup, html};
use plimsoll_report::document::Status;
use plimsoll_report::render::html::status_class;
use plimsoll_spec::options::Acks;

use crate::compare::format;
use crate::compare::result::ComparisonResult;
use crate::compare::statistics::CellSummary;

// Positions in percent of the width. The axis has a slot for zero, followed by 0.01% to 100%.
const ZERO_X: f64 = 3.0;
const FIRST_X: f64 = 14.0;
const LAST_X: f64 = 98.0;
const DECADES: f64 = 4.0;
const TICKS: [(f64, &str); 6] = [
    (0.0, "0"),
    (1e-4, ".01"),
    (1e-3, ".1"),
    (0.01, "1"),
    (0.1, "10"),
    (1.0, "100 %"),
];
const MAX_OUTAGE_BAR_PX: f64 = 40.0;

const CAPTION: &str = "Share of acknowledged records that were lost (acks=0: of sent records), on \
    a logarithmic axis. Each mark is one run, and all configurations use the same seeds. The bar \
    is the 95 % confidence interval over runs, because a failover loses many records at once. It \
    takes 59 lossless runs to show that at most 5 % of runs lose data.";

/// Draws the grid. Its columns are the values of `unclean-elections`, or else of the last axis.
pub fn figure(result: &ComparisonResult) -> Markup {
    let ComparisonResult { axes, cells, .. } = result;
    let unclean = axes.iter().position(|axis| axis == "unclean-elections");
    let column_axis = unclean.or((axes.len() > 1).then(|| axes.len() - 1));
    let same_row = |a: usize, b: usize| {
        let (a, b) = (&cells[a].settings.varied, &cells[b].settings.varied);
        (0..axes.len()).all(|axis| Some(axis) == column_axis || a[axis] == b[axis])
    };
    let mut rows: Vec<Vec<usize>> = Vec::new();
    for index in 0..cells.len() {
        match rows.iter_mut().find(|row| same_row(row[0], index)) {
            Some(row) => row.push(index),
            None => rows.push(vec![index]),
        }
    }
    let max_outage_ms = cells
        .iter()
        .filter_map(|cell| cell.unavailable_ms_mean)
        .fold(1.0, f64::max);
    html! {
        figure.matrix {
            @for row in rows {
                div { @for index in row { (panel(index + 1, &cells[index], max_outage_ms)) } }
            }
            figcaption.cap {
                (CAPTION)
                @if cells.iter().any(|cell| cell.settings.acks != Acks::All) {
                    " min.insync.replicas applies only to acks=all."
                }
            }
        }
    }
}

fn panel(number: usize, cell: &CellSummary, max_outage_ms: f64) -> Markup {
    let status = format::status(cell);
    let result = match status {
        Status::Permitted if !cell.writes_measurable => "missing, never acknowledged",
        _ => format::status_name(status),
    };
    html! {
        article.(status_class(status)) {
            h3 { (number) ". " (cell.label) }
            p { b { (status) " " (result) } span { "loss rate: " (format::lost_share(cell)) } }
            (plot(cell))
            p {
                span { (format::lost_count(cell)) }
                span {
                    @if let Some(ms) = cell.unavailable_ms_mean {
                        i.outage style=(format!("width:{:.0}px", ms / max_outage_ms * MAX_OUTAGE_BAR_PX)) {}
                    }
                    "write outage " (format::outage(cell))
                }
                span { "p99 " (format::time(cell.latency_ms.p99)) }
            }
            p {
                span { (format::runs(cell)) }
                @for run in cell.run_dirs.iter().zip(&cell.per_run.seeds) {
                    @if let (Some(dir), Some(seed)) = run {
                        a href={ "./" (dir) "/report.html" } { "seed " (seed) }
                    }
                }
            }
        }
    }
}

/// Draws a mark for each run over the confidence interval.
fn plot(cell: &CellSummary) -> Markup {
    let rates = cell.per_run.lost_share_each.iter().flatten();
    let (lossy, lossless): (Vec<f64>, Vec<f64>) = rates.partition(|rate| **rate > 0.0);
    // Lossless runs are spread over the slot for zero, so that they can be counted.
    let zeros = (0..lossless.len()).map(|index| (1.2 + index as f64 * 0.9).min(9.0));
    let marks = zeros.chain(lossy.into_iter().map(position));
    let interval = cell
        .lost_share_interval
        .filter(|_| cell.runs_with_loss > 0 && cell.runs > 1);
    html! {
        svg.rates viewBox="0 0 100 20" preserveAspectRatio="none" role="img" aria-label="Loss rate of each run" {
            path.axis d={
                "M" (FIRST_X) " 10H" (LAST_X)
                @for (rate, _) in &TICKS[1..] { "M" (position(*rate)) " 7v6" }
            } {}
            @if let Some(rate) = interval {
                path.interval d=(format!("M{:.1} 10H{:.1}", position(rate.low), position(rate.high))) {}
            }
            path d={ @for x in marks { (format!("M{x:.1} 3v14")) } } {}
        }
        div.ticks aria-hidden="true" {
            @for (rate, label) in TICKS { span style={ "left:" (position(rate)) "%" } { (label) } }
        }
    }
}

fn position(rate: f64) -> f64 {
    if rate <= 0.0 {
        return ZERO_X;
    }
    (LAST_X + rate.log10() / DECADES * (LAST_X - FIRST_X)).clamp(FIRST_X, LAST_X)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn axis_is_logarithmic_with_a_slot_for_zero() {
        let positions = [0.0, 1e-9, 1e-4, 0.01, 1.0].map(|rate| position(rate).round());
        assert_eq!(positions, [ZERO_X, FIRST_X, FIRST_X, 56.0, LAST_X]);
    }
}
