//! A line chart with a label at the end of each line.
//!
//! Heights are in pixels, so that labels can be spaced. Widths are percentages, to fit any screen.

use maud::{Markup, html};
use plimsoll_console::numbers::{duration_ms, round_step};

use super::labels::spread;

const LABEL_HEIGHT_PX: f64 = 17.0;
const MIN_HEIGHT_PX: f64 = 380.0;
/// Closer ticks would overlap on a phone.
const MIN_TICK_GAP_PERCENT: f64 = 20.0;
const MAX_GRID_LINES: u32 = 5;

/// A latency at one round-trip time.
#[derive(Clone, Copy)]
pub(crate) struct Point {
    pub rtt_ms: f64,
    pub latency_ms: f64,
}

/// The latency of one scheme.
pub(crate) struct Line<'a> {
    pub name: &'a str,
    /// By ascending round-trip time.
    pub points: Vec<Point>,
    pub is_highlighted: bool,
}

impl Line<'_> {
    fn class(&self) -> &'static str {
        if self.is_highlighted {
            "highlighted"
        } else {
            "muted"
        }
    }
}

/// The axes, which several charts can share.
pub(crate) struct Scale {
    rtts_ms: Vec<u64>,
    top_ms: f64,
    height_px: f64,
}

impl Scale {
    /// Returns a scale with room for `lines` labels. `rtts_ms` must be sorted.
    pub(crate) fn new(rtts_ms: Vec<u64>, max_ms: f64, lines: usize) -> Self {
        Self {
            rtts_ms,
            top_ms: max_ms.max(1.0) * 1.03,
            height_px: ((lines + 1) as f64 * LABEL_HEIGHT_PX).max(MIN_HEIGHT_PX),
        }
    }

    fn x(&self, rtt_ms: f64) -> f64 {
        rtt_ms / self.rtts_ms.last().map_or(1, |&rtt| rtt.max(1)) as f64 * 100.0
    }

    fn y(&self, ms: f64) -> f64 {
        self.height_px * (1.0 - ms / self.top_ms)
    }
}

/// Draws `lines`, with the highlighted ones on top.
pub(crate) fn chart(title: &str, lines: &[Line<'_>], scale: &Scale) -> Markup {
    let mut layers = Vec::from_iter(lines.iter().filter(|line| !line.points.is_empty()));
    layers.sort_by_key(|line| line.is_highlighted);
    let height = scale.height_px;
    html! {
        figure.chart {
            figcaption { (title) }
            div style={ "height:" (height) "px" } {
                div.plot {
                    (axes(scale))
                    svg viewBox={ "0 0 100 " (height) } preserveAspectRatio="none" aria-hidden="true" {
                        @for line in layers { (curve(line, scale)) }
                    }
                }
                (labels(lines, scale))
            }
        }
    }
}

fn axes(scale: &Scale) -> Markup {
    let step = round_step(scale.top_ms / f64::from(MAX_GRID_LINES));
    let y_ticks = (0..=MAX_GRID_LINES).map(|index| f64::from(index) * step);
    let mut x_ticks = Vec::from_iter(scale.rtts_ms.iter().map(|&rtt| (rtt, scale.x(rtt as f64))));
    x_ticks.dedup_by(|(_, x), (_, previous_x)| *x - *previous_x < MIN_TICK_GAP_PERCENT);
    html! {
        @for ms in y_ticks.filter(|ms| *ms <= scale.top_ms) {
            div.y-tick style=(format!("top:{:.1}px", scale.y(ms))) {
                @if ms > 0.0 { span { (duration_ms(ms)) } }
            }
        }
        @for (rtt, x) in x_ticks { span.x-tick style=(format!("left:{x:.2}%")) { (rtt) } }
        span.x-title { "RTT (ms)" }
    }
}

fn curve(line: &Line<'_>, scale: &Scale) -> Markup {
    let position = |point: &Point| {
        format!(
            "{:.2} {:.1}",
            scale.x(point.rtt_ms),
            scale.y(point.latency_ms)
        )
    };
    let points = Vec::from_iter(line.points.iter().map(position));
    html! {
        path.(line.class()) d={ "M" (points.join("L")) } {}
        path.dots.(line.class()) d={ @for point in &points { "M" (point) "h.001" } } {}
    }
}

/// Draws the labels, and a connector from each line to its label.
fn labels(lines: &[Line<'_>], scale: &Scale) -> Markup {
    let mut ends = Vec::from_iter(
        lines
            .iter()
            .filter_map(|line| Some((line, line.points.last()?.latency_ms))),
    );
    ends.sort_by(|(_, a_ms), (_, b_ms)| b_ms.total_cmp(a_ms));
    let preferred = Vec::from_iter(ends.iter().map(|(_, ms)| scale.y(*ms)));
    let positions = spread(&preferred, LABEL_HEIGHT_PX, scale.height_px);
    html! {
        svg.connectors width="26" height=(scale.height_px) aria-hidden="true" {
            @for ((line, ms), to) in ends.iter().zip(&positions) {
                @let from = scale.y(*ms);
                path.(line.class()) d=(format!("M4 {from:.1}C13 {from:.1} 13 {to:.1} 26 {to:.1}")) {}
            }
        }
        div.labels {
            @for ((line, ms), top) in ends.iter().zip(&positions) {
                span.(line.class()) style=(format!("top:{top:.1}px")) {
                    b { (duration_ms(*ms)) } " " (line.name)
                }
            }
        }
    }
}
