//! Draws the ticks and fault labels above the lanes, and the fault bands and gaps behind them.

use maud::{Markup, html};
use plimsoll_checkers::FaultWindow;

use super::axis::{Segment, percent, text_width};
use super::scene::Scene;
use crate::events::fault_label;
use plimsoll_console::numbers::round_step;
use plimsoll_console::text::{join, truncate};

const ROW_PX: usize = 17;
const MAX_FAULT_ROWS: usize = 3;
const MAX_FAULT_CHARS: usize = 20;
/// The preferred distance between ticks, in percent of the axis.
const TICK_SPACING: f64 = 17.0;
const MAX_TICKS_PER_SEGMENT: u8 = 12;

pub(super) fn header(scene: &Scene<'_>) -> Markup {
    let axis = &scene.axis;
    // Below the ticks, the gap labels alternate between two rows so that they do not overlap.
    let bands_top = ROW_PX * axis.segments.len().min(3) + 2;
    let labels = fault_labels(scene);
    let rows = labels.iter().map(|(row, ..)| row + 1).max().unwrap_or(0);
    let lanes_top = bands_top + rows * ROW_PX;
    html! {
        svg.witness-background {
            @for fault in &scene.faults {
                @let from = axis.x(fault.from_ns as f64);
                @let width = (axis.x(fault.to_ns.unwrap_or(u64::MAX) as f64) - from).max(0.4);
                rect.fault x=(percent(from)) width=(percent(width)) y=(bands_top) height="100%" {
                    title { (join([&fault_label(fault), &fault.detail], ": ")) }
                }
            }
            @for x in axis.gaps().flat_map(|(before, after)| [before.right, after.left]) {
                line.gap x1=(percent(x)) x2=(percent(x)) y1=(lanes_top) y2="100%" {}
            }
        }
        div.witness-lane.witness-axis {
            div.witness-label { small { @if scene.has_times { "time (s)" } @else { "position" } } }
            svg.witness-ops height=(lanes_top) {
                @for (x, anchor, label) in ticks(scene) {
                    text.time text-anchor=(anchor) x=(percent(x)) y="13" { (label) }
                }
                @for ((before, after), row) in axis.gaps().zip([1, 2].into_iter().cycle()) {
                    @let x = percent(before.right.midpoint(after.left));
                    text.time.omitted text-anchor="middle" x=(x) y=(row * ROW_PX + 13) {
                        (scene.format_length(after.from - before.to))
                    }
                }
                @for (row, x, label) in labels {
                    text.fault x=(percent(x)) dx="3" y=(bands_top + row * ROW_PX + 13) { (label) }
                }
            }
        }
    }
}

/// Returns the position, text anchor and label of each tick. The labels do not overlap.
fn ticks(scene: &Scene<'_>) -> Vec<(f64, &'static str, String)> {
    let segments = &scene.axis.segments;
    let finest = segments.iter().map(tick_step).fold(f64::INFINITY, f64::min);
    let decimals = (9.0 - finest.log10().floor()).clamp(0.0, 9.0) as usize;
    let mut ticks = Vec::new();
    let mut free_from = 0.0;
    for segment in segments {
        let step = tick_step(segment);
        let first = (segment.from.max(0.0) / step).ceil();
        let times = (0..MAX_TICKS_PER_SEGMENT).map(|index| (first + f64::from(index)) * step);
        for time in times.take_while(|time| *time <= segment.to) {
            // A phone hides the axis title, so the first tick shows the unit.
            let unit = if ticks.is_empty() { " s" } else { "" };
            let label = if scene.has_times {
                format!("{:.decimals$}{unit}", time / 1e9)
            } else {
                format!("{time:.0}")
            };
            let x = scene.axis.x(time);
            let width = text_width(&label);
            let (anchor, left) = match width / 2.0 {
                half if x < half => ("start", x),
                half if x > 100.0 - half => ("end", x - width),
                half => ("middle", x - half),
            };
            if left >= free_from {
                ticks.push((x, anchor, label));
                free_from = left + width;
            }
        }
    }
    ticks
}

/// Returns a round distance between ticks that gives `segment` at least one tick.
fn tick_step(segment: &Segment) -> f64 {
    let ticks = ((segment.right - segment.left) / TICK_SPACING).max(1.0);
    let mut step = round_step((segment.to - segment.from) / ticks);
    while (segment.from / step).ceil() * step > segment.to && step > 1.0 {
        step /= 10.0;
    }
    step.max(1.0)
}

/// Returns the row, position and text of each fault label.
fn fault_labels(scene: &Scene<'_>) -> Vec<(usize, f64, String)> {
    let mut free_from = [0.0; MAX_FAULT_ROWS];
    let mut labels = Vec::new();
    for fault in &scene.faults {
        let label = label_with_period(fault);
        let width = text_width(&label).min(100.0);
        let x = scene.axis.x(fault.from_ns as f64).min(100.0 - width);
        if let Some(row) = free_from.iter().position(|free| *free <= x) {
            free_from[row] = x + width;
            labels.push((row, x, label));
        }
    }
    if let omitted @ 1.. = scene.faults.len() - labels.len() {
        labels.push((MAX_FAULT_ROWS, 0.0, format!("and {omitted} more")));
    }
    labels
}

/// Returns the label of `fault` with its start and end times. The axis cannot show those if the
/// fault begins or ends in a gap.
fn label_with_period(fault: &FaultWindow) -> String {
    let label = truncate(&fault_label(fault), MAX_FAULT_CHARS);
    let from = fault.from_ns as f64 / 1e9;
    match fault.to_ns.map(|to_ns| to_ns as f64 / 1e9) {
        Some(to) if to - from < 1.0 => format!("{label}, {from:.3} to {to:.3} s"),
        Some(to) => format!("{label}, {from:.1} to {to:.1} s"),
        None => format!("{label}, from {from:.1} s"),
    }
}
