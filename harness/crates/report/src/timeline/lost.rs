//! Draws each lost record at the time of its acknowledgment, with one row per partition.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use maud::html;
use plimsoll_checkers::LostRecord;

use super::lane::{Lane, TimeAxis, millis};
use crate::losses::LostRange;
use plimsoll_console::numbers::{count, counted};
use plimsoll_console::text::truncate;

const ROW_PX: usize = 15;
/// With more partitions than this, all of them share one row.
const MAX_ROWS: usize = 16;
/// The number of distinct positions on the axis. Records at the same position share a mark.
const RESOLUTION: u64 = 20_000;
const MAX_NAME_CHARS: usize = 7;

pub(super) fn lane(lost: &[LostRecord], ranges: &[LostRange], axis: TimeAxis) -> Option<Lane> {
    let keys: BTreeSet<&str> = lost.iter().map(|record| record.key.as_str()).collect();
    let rows = match keys.len() {
        0 => return None,
        1..=MAX_ROWS => Vec::from_iter(keys),
        _ => vec!["all"],
    };
    let top = |key: &str| rows.binary_search(&key).unwrap_or(0) * ROW_PX;
    let mut marks = BTreeMap::new();
    for record in lost {
        let time_ns = record.acked_ns - record.acked_ns % (axis.end_ns / RESOLUTION);
        *marks.entry((time_ns, top(&record.key))).or_insert(0) += 1;
    }
    let mut path = String::new();
    let mut readout = Vec::new();
    let mut total = 0;
    for ((time_ns, y), records) in marks {
        total += records;
        path += &format!("M{:.1} {}v9", millis(time_ns), y + 3);
        readout.push((time_ns, format!("{} so far", count(total))));
    }
    let mut links = Vec::new();
    for (index, range) in ranges.iter().enumerate() {
        let records = range.records(lost);
        let times = || records.iter().map(|record| record.acked_ns);
        links.push((times().min()?, times().max()?, index + 1, records));
    }
    // Draw short ranges last, so that they stay clickable on top of longer ones.
    links.sort_by_key(|(from_ns, to_ns, ..)| Reverse(to_ns - from_ns));
    let tick = |key: &&str| ((top(key) + ROW_PX / 2) as f64, short_name(key));
    let ticks = Vec::from_iter(rows.iter().map(tick));
    let height = rows.len() * ROW_PX;
    Some(Lane {
        title: "Lost records".to_owned(),
        subtitle: "by time of ack".to_owned(),
        readout,
        plot: html! {
            div.plot style={ "--h:" (height + 16) "px" } {
                (axis.chart("Lost records", height as f64, &ticks, &html! { path.loss d=(path) {} }))
                @for (from_ns, to_ns, number, records) in links {
                    @let key = &records[0].key;
                    a.lost-link href={ "#lost-" (number) }
                        style={ (axis.span(from_ns, to_ns)) ";top:" (top(key) + 8) "px" }
                        title={ (key) ": " (counted(records.len() as u64, "record")) " lost" } {}
                }
            }
        },
        ..Lane::default()
    })
}

/// Shortens a partition name from the front, because its number is at the end.
fn short_name(key: &str) -> String {
    let reversed: String = key.chars().rev().collect();
    truncate(&reversed, MAX_NAME_CHARS).chars().rev().collect()
}

/// Returns the shortest interval that contains 90% of `times`, so that outliers do not widen it.
pub(super) fn densest_interval(mut times: Vec<u64>) -> Option<(u64, u64)> {
    times.sort_unstable();
    let covered = (times.len() - times.len() / 10).max(1);
    times
        .windows(covered)
        .map(|window| (window[0], window[covered - 1]))
        .min_by_key(|(first, last)| last - first)
}
