//! Draws faults as labeled bars. Each kind of effect has its own rows and texture.
//!
//! Rows are assigned for three screen widths, and the stylesheet selects one assignment.

use std::collections::BTreeSet;
use std::ops::Range;

use maud::{Markup, html};
use plimsoll_checkers::{FaultEffect, FaultWindow};

use super::labels;
use super::lane::{Lane, TimeAxis};
use crate::events::fault_label;
use plimsoll_console::numbers::{counted, timestamp};
use plimsoll_console::text::{join, truncate};

/// The CSS prefix and minimum plot width in pixels of a wide, medium and narrow screen.
pub(super) const SCREENS: [(char, f64); 3] = [('w', 850.0), ('m', 470.0), ('n', 310.0)];
/// Labels are shortened, and then omitted, to stay within this number of rows.
pub(super) const MAX_ROWS: usize = 14;
const ROW_PX: usize = 20;
const MIN_BAR_PX: f64 = 3.0;
const SPACING_PX: f64 = 4.0;

/// The position of a bar on one screen.
pub(super) struct Placement {
    pub row: usize,
    /// The side of a label that does not fit inside the bar: `left`, `right` or `off`.
    pub side: &'static str,
    /// The text of that label.
    pub label: String,
    /// The horizontal extent of the bar and its label, in pixels.
    pub extent: Range<f64>,
}

fn symbol(fault: &FaultWindow) -> (&'static str, &'static str) {
    match fault.description.effect {
        FaultEffect::Partition => ("bar partition", "network partition"),
        FaultEffect::Crash | FaultEffect::Shutdown => ("bar", "node stopped"),
        FaultEffect::Freeze => ("bar pause", "node paused"),
        FaultEffect::Impair => ("bar impair", "degraded links"),
        FaultEffect::Disk | FaultEffect::Clock | FaultEffect::Other => ("bar other", "other fault"),
    }
}

/// Returns the label of a bar, which counts the targets if their names do not fit. The tooltip has them.
fn full_label(fault: &FaultWindow) -> String {
    let label = fault_label(fault);
    if label.chars().count() <= labels::MAX_CHARS {
        return label;
    }
    let nodes = counted(fault.targets.len() as u64, "node");
    let counted_label = format!("{} of {nodes}", fault.description.label);
    truncate(&counted_label, labels::MAX_CHARS)
}

pub(super) fn lane(faults: &[FaultWindow], axis: TimeAxis) -> Lane {
    let mut sorted = Vec::from_iter(faults);
    sorted.sort_by_key(|fault| symbol(fault));
    let layouts = SCREENS.map(|(screen, plot_px)| (screen, layout(&sorted, axis, plot_px)));
    let heights = layouts
        .iter()
        .map(|(screen, layout)| format!("--h{screen}:{}px", row_count(layout).max(2) * ROW_PX + 3));
    Lane {
        class: "faults",
        title: "Faults".to_owned(),
        readout: readout(faults),
        plot: html! {
            div.plot style=(join(heights, ";")) {
                @for (index, fault) in sorted.iter().enumerate() {
                    @let placements = layouts.each_ref().map(|(screen, all)| (screen, &all[index]));
                    (bar(fault, placements, axis))
                }
                @if faults.is_empty() { span.note style="left:0;top:3px" { "none" } }
            }
        },
        legend: sorted.into_iter().map(symbol).collect(),
        ..Lane::default()
    }
}

fn readout(faults: &[FaultWindow]) -> Vec<(u64, String)> {
    let mut times: BTreeSet<u64> = faults.iter().map(|fault| fault.from_ns).collect();
    times.extend(faults.iter().filter_map(|fault| fault.to_ns));
    let step = |ns| {
        let is_active = |fault: &&FaultWindow| fault.contains(ns) && fault.to_ns != Some(ns);
        let labels = faults.iter().filter(is_active).map(fault_label);
        (ns, join(labels, "\n"))
    };
    times.into_iter().map(step).collect()
}

fn row_count(layout: &[Placement]) -> usize {
    layout.iter().map(|bar| bar.row + 1).max().unwrap_or(0)
}

/// Places the bars with the longest labels that fit into [`MAX_ROWS`].
pub(super) fn layout(faults: &[&FaultWindow], axis: TimeAxis, plot_px: f64) -> Vec<Placement> {
    [full_label, |fault: &FaultWindow| fault.targets.join(", ")]
        .into_iter()
        .map(|label| pack(faults, label, axis, plot_px))
        .find(|layout| row_count(layout) <= MAX_ROWS)
        .unwrap_or_else(|| pack(faults, |_| String::new(), axis, plot_px))
}

/// Puts each bar into the first row where neither it nor its label overlaps another.
fn pack(
    faults: &[&FaultWindow],
    label: fn(&FaultWindow) -> String,
    axis: TimeAxis,
    plot_px: f64,
) -> Vec<Placement> {
    let x = |time_ns| axis.percent(time_ns) / 100.0 * plot_px;
    // The texture and the first free position of each row.
    let mut rows: Vec<(&str, f64)> = Vec::new();
    let mut placements = Vec::new();
    for fault in faults {
        let label = label(fault);
        let (texture, _) = symbol(fault);
        let from = x(fault.from_ns);
        let to = x(fault.to_ns.unwrap_or(axis.end_ns)).max(from + MIN_BAR_PX);
        let fits_inside = to - from >= labels::width_px(&full_label(fault));
        let needs_label = !fits_inside && !label.is_empty();
        let width = labels::width_px(&label);
        let (side, left, right) = if needs_label && to + width <= plot_px {
            ("right", from, to + width)
        } else if needs_label && width <= from {
            ("left", from - width, to)
        } else {
            ("off", from, to)
        };
        let is_free = |&(kind, free): &(&str, f64)| kind == texture && free <= left;
        let row = rows.iter().position(is_free).unwrap_or(rows.len());
        let placement = Placement {
            row,
            side,
            label,
            extent: left..right,
        };
        rows.resize(rows.len().max(row + 1), (texture, 0.0));
        rows[row] = (texture, placement.extent.end + SPACING_PX);
        placements.push(placement);
    }
    placements
}

fn bar(fault: &FaultWindow, placements: [(&char, &Placement); 3], axis: TimeAxis) -> Markup {
    let label = full_label(fault);
    let end = fault.to_ns.map_or("the end".to_owned(), timestamp);
    let period = format!("{} to {end}", timestamp(fault.from_ns));
    let title = join([&fault_label(fault), &fault.detail, &period], ", ");
    let span = axis.span(fault.from_ns, fault.to_ns.unwrap_or(axis.end_ns));
    let rows = placements.map(|(screen, bar)| format!(";--{screen}:{}", bar.row));
    let (texture, _) = symbol(fault);
    html! {
        div.(texture) style={ (span) (rows.concat()) } title=(title) {
            (labels::longest_fitting(&label, ""))
            @for (screen, bar) in placements.iter().filter(|(_, bar)| bar.side != "off") {
                span class={ "beside on-" (screen) " " (bar.side) " lt" (labels::steps(&label)) } {
                    (bar.label)
                }
            }
        }
    }
}
