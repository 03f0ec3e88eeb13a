//! The report on latency by round-trip time between nodes.

use maud::html;
use plimsoll_console::numbers::{counted, duration_ms};
use plimsoll_report::document::{Block, Document, Headline, Section, Table};
use plimsoll_report::row;

use super::chart::{Line, Point, Scale, chart};
use super::format::read_write;
use crate::latency::{Curve, Latency};
use crate::rows::wrappable;

const EXPLANATION: &str = "Even without faults, a store trades latency for consistency (PACELC). \
    A node either waits for other replicas, or responds immediately and risks stale reads and lost \
    writes.";

/// An operation counts as synchronous if it takes at least this many round trips between nodes.
const MIN_SYNCHRONOUS_ROUND_TRIPS: f64 = 0.5;

type Metric = fn(&Latency) -> Option<f64>;
const READ: Metric = |point| point.read_ms;
const WRITE: Metric = |point| point.write_ms;

/// Builds the report.
pub(crate) fn document(curves: &[Curve]) -> Document {
    let mut curves = curves.to_vec();
    for curve in &mut curves {
        curve.points.sort_by_key(|point| point.rtt_ms);
        curve.points.dedup_by_key(|point| point.rtt_ms);
    }
    Document {
        headline: Headline {
            text: headline(&curves),
            explanation: EXPLANATION.into(),
            context: format!(
                "PACELC, {}, no faults",
                counted(curves.len() as u64, "scheme")
            ),
            ..Headline::default()
        },
        links: Vec::new(),
        summary: Vec::new(),
        sections: vec![
            Section::new("", vec![charts(&curves)]),
            Section::new("Median read / write latency", vec![table(&curves).into()]),
        ],
        stylesheet: include_str!("chart.css"),
    }
}

/// Estimates the round trips per operation from the slope of the curve.
fn round_trips(curve: &Curve, metric: Metric) -> Option<f64> {
    let points = measured_points(curve, metric);
    let [first, .., last] = points[..] else {
        return None;
    };
    Some(((last.latency_ms - first.latency_ms) / (last.rtt_ms - first.rtt_ms)).max(0.0))
}

fn measured_points(curve: &Curve, metric: Metric) -> Vec<Point> {
    let point = |point: &Latency| {
        Some(Point {
            rtt_ms: point.rtt_ms as f64,
            latency_ms: metric(point)?,
        })
    };
    curve.points.iter().filter_map(point).collect()
}

fn is_synchronous(curve: &Curve, metric: Metric) -> bool {
    round_trips(curve, metric) >= Some(MIN_SYNCHRONOUS_ROUND_TRIPS)
}

fn headline(curves: &[Curve]) -> String {
    let points = curves.iter().flat_map(|curve| &curve.points);
    let Some(rtt_ms) = points.map(|point| point.rtt_ms).max() else {
        return "Nothing was measured.".into();
    };
    let describe = |synchronous: bool| {
        let group = curves
            .iter()
            .filter(|curve| is_synchronous(curve, WRITE) == synchronous);
        let mut times = Vec::from_iter(group.filter_map(|curve| curve.points.last()?.write_ms));
        times.sort_by(f64::total_cmp);
        let range = range(*times.first()?, *times.last()?);
        Some(format!(
            "{range} in {}",
            counted(times.len() as u64, "scheme")
        ))
    };
    let groups = Vec::from_iter([true, false].into_iter().filter_map(describe));
    if groups.is_empty() {
        return "No write was acknowledged.".into();
    }
    format!(
        "At a round-trip time of {rtt_ms} ms, writes took {}.",
        groups.join(" and ")
    )
}

fn range(min_ms: f64, max_ms: f64) -> String {
    // Local operations take no virtual time.
    let [min, max] = [min_ms, max_ms].map(|ms| match ms {
        ..0.1 => "under 0.1 ms".into(),
        _ => duration_ms(ms),
    });
    if min == max {
        min
    } else {
        format!("{min} to {max}")
    }
}

fn charts(curves: &[Curve]) -> Block {
    let points = curves.iter().flat_map(|curve| &curve.points);
    let latencies = points
        .flat_map(|point| [point.read_ms, point.write_ms])
        .flatten();
    let scale = Scale::new(rtts_ms(curves), latencies.fold(0.0, f64::max), curves.len());
    let lines = |metric| {
        Vec::from_iter(curves.iter().map(|curve| Line {
            name: &curve.scheme,
            points: measured_points(curve, metric),
            is_highlighted: is_synchronous(curve, metric),
        }))
    };
    Block::Figure(html! {
        div.charts {
            (chart("Writes", &lines(WRITE), &scale))
            (chart("Reads", &lines(READ), &scale))
        }
        p.cap { "Median latency. Schemes that wait for other replicas are blue." }
    })
}

/// Returns the round-trip times, which are the same in every curve.
fn rtts_ms(curves: &[Curve]) -> Vec<u64> {
    let points = curves.iter().take(1).flat_map(|curve| &curve.points);
    points.map(|point| point.rtt_ms).collect()
}

fn table(curves: &[Curve]) -> Table {
    let mut header = vec!["scheme".to_owned()];
    header.extend(
        rtts_ms(curves)
            .iter()
            .map(|rtt| format!("ms at RTT {rtt} ms")),
    );
    header.push("round trips".into());
    let mut table = Table::new(&header).align_right(1..);
    for curve in curves {
        let mut row = row![wrappable(&curve.scheme)];
        for point in &curve.points {
            row.push(read_write([point.read_ms, point.write_ms], 1).into());
        }
        row.push(read_write([READ, WRITE].map(|metric| round_trips(curve, metric)), 1).into());
        table.push(row);
    }
    table
}
