//! Draws the consumer lag, summed over the input partitions.

use maud::html;

use super::lane::{Lane, TimeAxis, millis};
use crate::numbers::{count, counted, round_step};

const HEIGHT: f64 = 100.0;
const MAX_POINTS: u64 = 1_000;
/// Offsets are recorded every second, so a longer silence means that the lag is unknown.
const GAP_NS: u64 = 2_500_000_000;

/// `series` holds times in nanoseconds with the lag in records.
pub(super) fn lane(series: &[(u64, u64)], axis: TimeAxis) -> Option<Lane> {
    let peak = series.iter().map(|(_, lag)| *lag).max()?;
    let top = round_step(peak.max(1) as f64);
    let (mut area, mut line, mut readout) = (String::new(), String::new(), Vec::new());
    for segment in segments(series, axis) {
        let (from_ns, to_ns) = (segment.first()?.0, segment.last()?.0);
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
    let label = format!("Consumer lag: at most {}", counted(peak, "record"));
    Some(Lane {
        title: "Consumer lag".to_owned(),
        subtitle: "uncommitted inputs; gaps were not observed".to_owned(),
        readout,
        plot: html! { div.plot style="--h:92px" { (axis.chart(&label, HEIGHT, &ticks, &paths)) } },
        ..Lane::default()
    })
}

/// Splits the series at its gaps, and keeps the highest point of each time bin.
fn segments(series: &[(u64, u64)], axis: TimeAxis) -> Vec<Vec<(u64, u64)>> {
    let bin_ns = (axis.0 / MAX_POINTS).max(1);
    let peaks = |segment: &[(u64, u64)]| {
        let bins = segment.chunk_by(|a, b| a.0 / bin_ns == b.0 / bin_ns);
        bins.filter_map(|bin| bin.iter().copied().max_by_key(|(_, lag)| *lag))
            .collect()
    };
    series
        .chunk_by(|a, b| a.0.abs_diff(b.0) <= GAP_NS)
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
            segments(&series, TimeAxis(3 * GAP_NS)),
            [[(1, 9)], [(2 * GAP_NS, 4)]]
        );
    }
}
