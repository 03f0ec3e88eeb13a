//! Draws a pipeline's consumer lag, outputs and lost inputs.

use std::collections::BTreeMap;

use maud::html;
use plimsoll_checkers::clients::lag_series;
use plimsoll_checkers::history::History;
use plimsoll_checkers::history::pipeline::{EndOffsets, Observation, PipelineInfo};
use plimsoll_checkers::{Anomaly, AnyVerdict};

use super::lane::{Lane, TimeAxis, millis};
use plimsoll_console::numbers::{count, counted, round_step};

const HEIGHT: f64 = 100.0;
const MAX_POINTS: u64 = 1_000;
/// Bounds the work for a history with an implausible time.
const MAX_SECONDS: usize = 1 << 20;
/// Offsets are recorded every second, so a longer silence means that the lag is unknown.
const GAP_NS: u64 = 2_500_000_000;

const SECOND_NS: u64 = 1_000_000_000;

/// Returns the lanes for which the run has data.
pub(super) fn lanes(
    history: &History,
    info: &PipelineInfo,
    verdict: &AnyVerdict,
    axis: TimeAxis,
) -> Vec<Lane> {
    let mut ends = BTreeMap::new();
    let mut outputs = Vec::new();
    for op in history.ops() {
        let observed = EndOffsets::from_op(op).into_iter().flat_map(|ends| ends.hw);
        for (key, end) in observed.filter(|(key, _)| !info.is_input(key)) {
            let known = ends.entry(key).or_insert(0);
            outputs.push((op.time, end.saturating_sub(*known).max(0).unsigned_abs()));
            *known = end.max(*known);
        }
    }
    let losses = verdict
        .findings()
        .iter()
        .filter(|finding| finding.anomaly == Anomaly::LostInput);
    let losses = losses.filter_map(|loss| Some((loss.time_ns, loss.count?)));
    let all = [
        (
            "Consumer lag",
            "uncommitted inputs; gaps were not observed",
            lag_series(history),
        ),
        (
            "Outputs/s",
            "growth of the output topic",
            per_second(outputs, axis),
        ),
        (
            "Lost inputs",
            "by the second of their commit",
            per_second(losses.collect(), axis),
        ),
    ];
    all.iter()
        .filter_map(|(title, subtitle, series)| lane(title, subtitle, series, axis))
        .collect()
}

/// Sums `counts` for every second of the run, unless there are none.
fn per_second(counts: Vec<(u64, u64)>, axis: TimeAxis) -> Vec<(u64, u64)> {
    let seconds =
        (0..=axis.end_ns / SECOND_NS).take(if counts.is_empty() { 0 } else { MAX_SECONDS });
    let mut sums = BTreeMap::from_iter(seconds.map(|second| (second * SECOND_NS, 0_u64)));
    for (time_ns, count) in counts {
        sums.entry(time_ns - time_ns % SECOND_NS)
            .and_modify(|sum| *sum = sum.saturating_add(count));
    }
    sums.into_iter().collect()
}

/// `series` holds times in nanoseconds with a number of records.
fn lane(title: &str, subtitle: &str, series: &[(u64, u64)], axis: TimeAxis) -> Option<Lane> {
    let peak = series.iter().map(|(_, lag)| *lag).max()?;
    let top = round_step(peak.max(1) as f64);
    let mut area = String::new();
    let mut line = String::new();
    let mut readout = Vec::new();
    for segment in segments(series, axis) {
        let &(from_ns, _) = segment.first()?;
        let &(to_ns, _) = segment.last()?;
        let y = |lag: u64| HEIGHT * (1.0 - lag as f64 / top);
        let point = |&(ns, lag): &(u64, u64)| format!(" {:.0} {:.1}", millis(ns), y(lag));
        let points = String::from_iter(segment.iter().map(point));
        area += &format!("M{:.0} {HEIGHT}{points}V{HEIGHT}z", millis(from_ns));
        line += &format!("M{points}");
        readout.extend(
            segment
                .iter()
                .map(|&(ns, lag)| (ns, counted(lag, "record"))),
        );
        readout.push((to_ns.saturating_add(1), "not observed".to_owned()));
    }
    let ticks = [(0.0, count(top as u64)), (HEIGHT, "0".to_owned())];
    let paths = html! { path.lag d=(area) {} path.median d=(line) {} };
    let label = format!("{title}: at most {}", counted(peak, "record"));
    Some(Lane {
        title: title.to_owned(),
        subtitle: subtitle.to_owned(),
        readout,
        plot: html! { div.plot style="--h:92px" { (axis.chart(&label, HEIGHT, &ticks, &paths)) } },
        ..Lane::default()
    })
}

/// Splits the series at its gaps, and keeps the highest point of each time bin.
fn segments(series: &[(u64, u64)], axis: TimeAxis) -> Vec<Vec<(u64, u64)>> {
    let bin_ns = (axis.end_ns / MAX_POINTS).max(1);
    let peaks = |segment: &[(u64, u64)]| {
        let bins = segment
            .chunk_by(|(earlier_ns, _), (later_ns, _)| earlier_ns / bin_ns == later_ns / bin_ns);
        bins.filter_map(|bin| bin.iter().copied().max_by_key(|(_, lag)| *lag))
            .collect()
    };
    series
        .chunk_by(|(earlier_ns, _), (later_ns, _)| earlier_ns.abs_diff(*later_ns) <= GAP_NS)
        .map(peaks)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_peaks_and_does_not_bridge_gaps() {
        let series = [(0, 1), (1, 9), (2, 3), (2 * GAP_NS, 4)];
        assert_eq!(
            segments(&series, TimeAxis { end_ns: 3 * GAP_NS }),
            [[(1, 9)], [(2 * GAP_NS, 4)]]
        );
    }
}
