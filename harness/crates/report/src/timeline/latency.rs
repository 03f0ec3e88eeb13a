//! Draws the median latency within a band from p10 to p99, on a logarithmic scale.

use maud::html;
use plimsoll_checkers::quantile;

use super::activity::Activity;
use super::lane::{Lane, TimeAxis, millis};
use plimsoll_console::numbers::duration_ms;

const HEIGHT: f64 = 100.0;
/// The height of the plot below the markers for indeterminate operations.
const SCALE_HEIGHT: f64 = 90.0;
const MIN_LATENCY_NS: u64 = 1_000;

pub(super) fn lane(activity: &Activity, axis: TimeAxis) -> Lane {
    let quantiles = |sorted: &Vec<u64>| {
        let at = |q| Some(quantile(sorted, q)?.max(MIN_LATENCY_NS));
        Some([at(0.1)?, at(0.5)?, at(0.99)?])
    };
    let bins = Vec::from_iter(activity.latencies_ns.iter().map(quantiles));
    let exponents = || bins.iter().flatten().flatten().map(|ns| ns.ilog10());
    let bottom = exponents().min().unwrap_or(6);
    let top = exponents().max().unwrap_or(8) + 1;
    let y = |exponent: f64| {
        HEIGHT - (exponent - f64::from(bottom)) / f64::from(top - bottom) * SCALE_HEIGHT
    };
    let [mut band, mut median, mut timeouts] = [const { String::new() }; 3];
    let mut readout = Vec::new();
    for (index, bin) in bins.iter().enumerate() {
        let from_ns = index as u64 * activity.bin_ns;
        let from = millis(from_ns);
        let to = (from + millis(activity.bin_ns)).min(axis.end_ms());
        if activity.indeterminate[index] > 0 {
            timeouts += &format!("M{from} 0H{to}v4H{from}z");
        }
        let Some(quantiles) = bin else {
            readout.push((from_ns, "no responses".to_owned()));
            continue;
        };
        let [_, p50, p99] = quantiles.map(|ns| duration_ms(millis(ns)));
        readout.push((from_ns, format!("p50 {p50}\np99 {p99}")));
        let [p10, p50, p99] = quantiles.map(|ns| y((ns as f64).log10()));
        band += &format!("M{from} {p99:.1}H{to}V{p10:.1}H{from}z");
        let is_connected = index > 0 && bins[index - 1].is_some();
        let command = if is_connected { 'L' } else { 'M' };
        median += &format!("{command}{from} {p50:.1}H{to}");
    }
    let decades = (bottom..=top).step_by((top - bottom).div_ceil(6) as usize);
    let ticks = Vec::from_iter(decades.map(|exponent| (y(exponent.into()), tick_label(exponent))));
    let paths = html! { path.band d=(band) {} path.median d=(median) {} path.indeterminate d=(timeouts) {} };
    Lane {
        title: "Latency".to_owned(),
        subtitle: "p50, with a band from p10 to p99".to_owned(),
        readout,
        plot: html! { div.plot style="--h:100px" { (axis.chart("Latency", HEIGHT, &ticks, &paths)) } },
        legend: Vec::from_iter(
            (!timeouts.is_empty()).then_some(("indeterminate", "indeterminate")),
        ),
        ..Lane::default()
    }
}

/// Formats 10^`exponent` nanoseconds, from one microsecond up.
fn tick_label(exponent: u32) -> String {
    let (unit_exponent, unit) = match exponent {
        ..6 => (3, "µs"),
        6..9 => (6, "ms"),
        9.. => (9, "s"),
    };
    format!("{} {unit}", 10_u64.pow(exponent - unit_exponent))
}
