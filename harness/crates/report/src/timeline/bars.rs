//! Draws operation rates as stacked bars, with successes above a baseline and errors below it.

use maud::html;

use super::lane::{Lane, TimeAxis, millis};
use plimsoll_console::numbers::round_step;
use plimsoll_console::text::{breakdown, join};

const HEIGHT: f64 = 100.0;
const BASELINE: f64 = 74.0;
/// Even a single error must be visible.
const MIN_ERROR_HEIGHT: f64 = 3.0;
/// The share of a bin that its bar covers.
const BAR_WIDTH: f64 = 0.88;

/// The CSS class, label and count per bin of one outcome.
pub(super) type Series<'a> = (&'static str, &'static str, &'a [u64]);

pub(super) struct BarChart<'a> {
    pub bin_ns: u64,
    pub above: Vec<Series<'a>>,
    pub below: Vec<Series<'a>>,
}

fn bin_count(stack: &[Series<'_>]) -> usize {
    stack.first().map_or(0, |(.., counts)| counts.len())
}

/// Returns the height of the tallest stack, in operations.
pub(super) fn peak(stack: &[Series<'_>]) -> u64 {
    let total = |bin| stack.iter().map(|(.., counts)| counts[bin]).sum();
    (0..bin_count(stack)).map(total).max().unwrap_or(0)
}

impl BarChart<'_> {
    /// Draws the chart on a scale that has room for `max_count` successes per bin.
    pub fn lane(&self, title: &str, max_count: u64, axis: TimeAxis) -> Lane {
        let bin_seconds = self.bin_ns as f64 / 1e9;
        let max_rate = round_step(max_count as f64 / bin_seconds);
        let scale = BASELINE / (max_rate * bin_seconds);
        // Errors use the same scale if they fit.
        let error_scale = scale.min((HEIGHT - BASELINE) / peak(&self.below).max(1) as f64);
        let mut paths = self.paths(&self.above, &|count| -count * scale, axis);
        let error_height = |count: f64| (count * error_scale).max(MIN_ERROR_HEIGHT);
        paths.extend(self.paths(&self.below, &error_height, axis));
        paths.push(("baseline", format!("M0 {BASELINE}H{}", axis.end_ms())));
        let paths = html! { @for (class, path) in paths { path.(class) d=(path) {} } };

        let all = self.above.iter().chain(&self.below);
        let used = Vec::from_iter(all.filter(|(.., counts)| counts.iter().any(|count| *count > 0)));
        let totals = used
            .iter()
            .map(|(_, name, counts)| (counts.iter().sum(), *name));
        let label = format!("{title}: {} in total", breakdown(totals));
        let ticks = [(0.0, max_rate.to_string()), (BASELINE, "0".to_owned())];
        let readout = |bin: usize| {
            let rates = used.iter().map(|(_, name, counts)| {
                let rate = (counts[bin] as f64 / bin_seconds * 10.0).round() / 10.0;
                format!("{rate} {name}")
            });
            (bin as u64 * self.bin_ns, join(rates, "\n"))
        };
        Lane {
            title: title.to_owned(),
            subtitle: "errors below zero".to_owned(),
            readout: (0..bin_count(&self.above)).map(readout).collect(),
            plot: html! { div.plot style="--h:92px" { (axis.chart(&label, HEIGHT, &ticks, &paths)) } },
            legend: Vec::from_iter(used.iter().map(|&&(class, name, _)| (class, name))),
            ..Lane::default()
        }
    }

    /// Returns the CSS class and SVG path of each series. A negative `height` points up.
    fn paths(
        &self,
        stack: &[Series<'_>],
        height: &dyn Fn(f64) -> f64,
        axis: TimeAxis,
    ) -> Vec<(&'static str, String)> {
        let bin_ms = millis(self.bin_ns);
        let mut edges = vec![BASELINE; bin_count(stack)];
        let draw = |&(class, _, counts): &Series<'_>| {
            let mut path = String::new();
            for (bin, count) in counts.iter().enumerate().filter(|(_, count)| **count > 0) {
                let left = bin as f64 * bin_ms;
                let right = (left + bin_ms * BAR_WIDTH).min(axis.end_ms());
                let (y, height) = (edges[bin], height(*count as f64));
                path += &format!("M{left:.1} {y:.2}H{right:.1}v{height:.2}H{left:.1}z");
                edges[bin] += height;
            }
            (class, path)
        };
        stack.iter().map(draw).collect()
    }
}
