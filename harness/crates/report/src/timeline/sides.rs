//! Draws the reads and writes of a key-value store for each side of a network partition.

use plimsoll_checkers::key_value::{self, Side};

use super::bars::{BarChart, peak};
use super::lane::{Lane, TimeAxis};
use plimsoll_console::text::capitalize;

pub(super) fn lanes(series: &key_value::Series, axis: TimeAxis) -> Vec<Lane> {
    let mut charts = Vec::new();
    for side in &series.lanes {
        let chart = |above, errors| BarChart {
            bin_ns: series.width_ms * 1_000_000,
            above,
            below: vec![("failed", "errors", errors)],
        };
        let reads = vec![
            ("kept", "ok", &side.reads_ok[..]),
            ("lost", "stale", &side.reads_stale[..]),
        ];
        let writes = vec![("kept", "ok", &side.writes_ok[..])];
        charts.push((side, "reads/s", chart(reads, &side.reads_failed[..])));
        charts.push((side, "writes/s", chart(writes, &side.writes_failed[..])));
    }
    // A common scale makes the sides comparable.
    let max_count = charts.iter().map(|(.., chart)| peak(&chart.above)).max();
    let mut lanes = Vec::new();
    for (side, unit, chart) in charts {
        let nearby = format!("clients at {}", side.locations.join(", "));
        let (name, subtitle) = match side.side {
            Some(Side::Everywhere) => ("external", "clients that reach every node".to_owned()),
            Some(known) => (known.name(), nearby),
            None => ("either side", nearby),
        };
        let title = format!("{} {unit}", capitalize(name));
        let lane = chart.lane(&title, max_count.unwrap_or(0), axis);
        lanes.push(Lane { subtitle, ..lane });
    }
    lanes
}
