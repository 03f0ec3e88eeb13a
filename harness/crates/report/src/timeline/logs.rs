//! Draws the log end offsets and high watermark of one selectable partition.

use std::cmp::Reverse;

use maud::{Markup, html};
use plimsoll_checkers::LostRecord;

use super::labels::longest_fitting;
use super::lane::{Lane, TimeAxis, millis};
use super::log_curves::{Curve, PartitionCurves, collect};
use crate::events::RunEvents;
use plimsoll_console::numbers::{count, round_step};
use plimsoll_console::text::text_if;

/// The maximum number of partitions to draw. The stylesheet has a selector for each.
const MAX_PARTITIONS: usize = 8;
/// The minimum distance between two truncation notes, in percent of the axis.
const NOTE_SPACING: f64 = 20.0;
/// Browsers blur an SVG whose view box is much wider than it is tall.
const MAX_ASPECT_RATIO: i64 = 4;
const MAX_POINTS_PER_RANGE: usize = 300;

struct PartitionPlot<'e> {
    key: &'e str,
    curves: PartitionCurves<'e>,
    /// The offset and acknowledgment time of each lost record, in order.
    lost: Vec<(i64, u64)>,
}

pub(super) fn lane(events: &RunEvents<'_>, lost: &[LostRecord]) -> Option<Lane> {
    let mut plots = Vec::new();
    for (key, curves) in collect(events) {
        let records = lost.iter().filter(|record| record.key == key);
        let points = records.filter_map(|record| Some((record.offset?, record.acked_ns)));
        let mut lost = Vec::from_iter(points);
        lost.sort_unstable();
        plots.push(PartitionPlot { key, curves, lost });
    }
    let total = plots.len();
    plots.sort_by_key(|plot| Reverse((plot.lost.len(), plot.curves.truncations.len())));
    plots.truncate(MAX_PARTITIONS);
    let selected = plots.first()?.key;
    plots.sort_by_key(|plot| (plot.key.len(), plot.key));
    Some(Lane {
        class: "logs",
        title: "Log offsets".to_owned(),
        subtitle: text_if(
            total > MAX_PARTITIONS,
            format!("{MAX_PARTITIONS} of {total} partitions"),
        ),
        controls: html! {
            div.pick role="radiogroup" aria-label="Partition" {
                @for (index, plot) in plots.iter().enumerate() {
                    label {
                        input type="radio" name="partition" value=(index) checked[plot.key == selected];
                        span.has-loss[!plot.lost.is_empty()] { (plot.key) }
                    }
                }
            }
        },
        plot: html! { div { @for plot in &plots { (plot.draw(TimeAxis { end_ns: events.end_ns })) } } },
        legend: vec![
            ("log-end", "log end offset"),
            ("high-watermark", "high watermark"),
        ],
        ..Lane::default()
    })
}

impl PartitionPlot<'_> {
    fn draw(&self, axis: TimeAxis) -> Markup {
        let curves = &self.curves;
        let last_lost = self.lost.last().map_or(0, |(offset, _)| *offset);
        let top = curves.max_offset().max(last_lost.saturating_add(1)).max(1);
        let scale = (axis.end_ms() as i64 / MAX_ASPECT_RATIO / top).max(1);
        let y = |offset: i64| (top as f64 - offset as f64) * scale as f64;
        let offsets = (0..top).step_by(round_step(top as f64 / 4.5) as usize);
        let ticks = Vec::from_iter(offsets.map(|offset| (y(offset), count(offset.unsigned_abs()))));
        let paths = html! {
            path.lost-area d=(self.lost_path(&y)) {}
            @for (node, curve) in &curves.log_ends {
                path.log-end data-name=(node) d=(curve_path(curve, &y)) {}
            }
            path.high-watermark data-name="HW" d=(curve_path(&curves.high_watermark, &y)) {}
            @for (state, from, to) in &curves.truncations {
                path.truncation d={ "M" (millis(state.time_ns)) " " (y(*from)) "V" (y(*to)) } {}
            }
        };
        let ends = curves.leaders.iter().skip(1).map(|(_, next)| next.since_ns);
        html! {
            div.plot.log-plot.has-loss[!self.lost.is_empty()] data-top=(top) data-scale=(scale) {
                (axis.chart(&format!("Log offsets of {}", self.key), y(0), &ticks, &paths))
                b.partition-name { (self.key) }
                @for ((leader, state), to_ns) in curves.leaders.iter().zip(ends.chain([axis.end_ns])) {
                    @let in_sync = text_if(!state.isr.is_empty(), format!(", {} in sync", state.isr.len()));
                    @let label = format!("{leader} leads{in_sync}");
                    span.epoch style=(axis.span(state.since_ns, to_ns))
                        title={ (label) " (leader epoch " (state.epoch) ")" }
                    {
                        span { (longest_fitting(&label, leader)) }
                    }
                }
                (self.truncation_notes(top, axis))
            }
        }
    }

    /// Outlines each range of lost records, from its first acknowledgment to its last.
    fn lost_path(&self, y: &dyn Fn(i64) -> f64) -> String {
        let mut path = String::new();
        for range in self
            .lost
            .chunk_by(|(offset, _), (next, _)| offset.abs_diff(*next) <= 1)
        {
            let (first, first_ns) = range[0];
            path += &format!("M{:.0} {}", millis(first_ns), y(first));
            let stride = range.len().div_ceil(MAX_POINTS_PER_RANGE);
            for (offset, time_ns) in range.iter().step_by(stride).chain(range.last()) {
                path += &format!("L{:.0} {}", millis(*time_ns), y(offset.saturating_add(1)));
            }
            path += &format!("V{}Z", y(first));
        }
        path
    }

    /// Labels the largest truncations. A label has no size, because the log may have grown again before
    /// it was observed.
    fn truncation_notes(&self, top: i64, axis: TimeAxis) -> Markup {
        let mut truncations = self.curves.truncations.clone();
        truncations.sort_by_key(|(_, from, to)| Reverse(from - to));
        let mut taken: Vec<f64> = Vec::new();
        truncations.retain(|(state, ..)| {
            let x = axis.percent(state.time_ns);
            let is_free = taken.iter().all(|other| (other - x).abs() >= NOTE_SPACING);
            taken.extend(is_free.then_some(x));
            is_free
        });
        html! {
            @for (state, from, to) in truncations {
                @let middle = from.midpoint(to);
                @let y = format!(";--y:{:.4}", 1.0 - middle as f64 / top as f64);
                div.note.wide.left[axis.percent(state.time_ns) > 100.0 - NOTE_SPACING]
                    data-offset=(middle) style={ (axis.left(state.time_ns)) (y) }
                {
                    (state.node) " drops records"
                }
            }
        }
    }
}

/// Draws growth as a slope, and a truncation as a vertical drop at the time that it was observed.
pub(super) fn curve_path(curve: &Curve, y: &dyn Fn(i64) -> f64) -> String {
    let mut path = String::new();
    let mut previous = None;
    for &(time_ns, offset) in curve {
        let x = time_ns / 1_000_000;
        path += &match (previous, offset) {
            (_, None) => String::new(),
            (None, Some(offset)) => format!("M{x} {}", y(offset)),
            (Some(before), Some(offset)) if before == offset => format!("H{x}"),
            (Some(before), Some(offset)) if before > offset => format!("H{x}V{}", y(offset)),
            (Some(_), Some(offset)) => format!("L{x} {}", y(offset)),
        };
        previous = offset;
    }
    path
}
