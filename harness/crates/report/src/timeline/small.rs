//! Draws many runs as small timelines on one time axis, on which each run's first fault is at 0.

use maud::{Markup, html};
use plimsoll_checkers::AnyVerdict;
use plimsoll_checkers::history::History;
use serde::{Deserialize, Serialize};

use super::activity::Activity;
use super::lane::TimeAxis;
use crate::document::{Block, Cell, Item};
use crate::events::RunEvents;

const MS: u64 = 1_000_000;
const HEIGHT: f64 = 100.0;
/// Even a single lost record must be visible.
const LOST_HEIGHT_MIN: f64 = 15.0;
/// A later tick would have no room for its label on a phone.
const LAST_TICK_PERCENT: f64 = 92.0;
/// The CSS class and meaning of each symbol.
const LEGEND: [(&str, &str); 5] = [
    ("kept", "acknowledged writes per second"),
    ("lost", "acknowledged, and later lost"),
    ("unacked", "sent with acks=0"),
    ("fault", "fault"),
    ("outage", "outage of the worst partition"),
];

/// What a small timeline shows of one run. Times count from the start of the first bin.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SmallTimeline {
    bin_ms: u64,
    /// The number of bins, from the first write to the last.
    bin_count: u64,
    /// The writes in each bin that were acknowledged and not found lost. Trailing zeros are left out.
    kept: Vec<u64>,
    /// The same for those that were lost.
    lost: Vec<u64>,
    /// The same for sends with acks=0.
    unacknowledged: Vec<u64>,
    /// The start and end of each fault, in order.
    faults_ms: Vec<(u64, u64)>,
    /// The outages that add up to the downtime of a log.
    outages_ms: Vec<(u64, u64)>,
}

/// One run in [`small_timelines`].
#[derive(Debug)]
pub struct TimelineRow<'a> {
    /// Its name, with a link to its report.
    pub name: Cell,
    /// Its result and its figures.
    pub caption: Item,
    /// What happened in it.
    pub timeline: &'a SmallTimeline,
}

/// Runs that are shown under one heading.
#[derive(Debug)]
pub struct TimelineGroup<'a> {
    /// The heading, which may be empty.
    pub title: String,
    /// The runs.
    pub rows: Vec<TimelineRow<'a>>,
}

impl SmallTimeline {
    /// Summarizes a run. The timeline is empty if the history has no writes, as after a streaming
    /// check.
    pub(crate) fn new(history: &History, events: &RunEvents<'_>, verdict: &AnyVerdict) -> Self {
        let axis = TimeAxis {
            end_ns: events.end_ns,
        };
        let writes = Activity::select(history, verdict, axis, |operation| operation.is_write());
        let Some((first, last)) = active_bins(&writes) else {
            return Self::default();
        };
        let (bin_ms, bin_count) = (writes.bin_ns / MS, (last - first + 1) as u64);
        let clip = |ms: u64| {
            ms.saturating_sub(first as u64 * bin_ms)
                .min(bin_count * bin_ms)
        };
        let faults = events.faults.iter();
        let faults = faults.map(|fault| (fault.from_ns, fault.to_ns.unwrap_or(events.end_ns)));
        let outages = worst_outages_ms(verdict).iter();
        Self {
            bin_ms,
            bin_count,
            kept: without_trailing_zeros(&writes.ok[first..]),
            lost: without_trailing_zeros(&writes.lost[first..]),
            unacknowledged: without_trailing_zeros(&writes.unacknowledged[first..]),
            faults_ms: faults
                .map(|(from_ns, to_ns)| (clip(from_ns / MS), clip(to_ns / MS)))
                .collect(),
            outages_ms: outages.map(|&(from, to)| (clip(from), clip(to))).collect(),
        }
    }

    /// Returns the time before the first fault.
    fn lead_ms(&self) -> u64 {
        self.faults_ms.first().map_or(0, |(from_ms, _)| *from_ms)
    }

    /// Returns the time from the first fault to the end.
    fn rest_ms(&self) -> u64 {
        (self.bin_count * self.bin_ms).saturating_sub(self.lead_ms())
    }

    /// Returns the CSS class and the counts of each series, from the bottom of the stack to its top.
    fn series(&self) -> [(&'static str, &[u64]); 3] {
        [
            ("kept", self.kept.as_slice()),
            ("unacked", self.unacknowledged.as_slice()),
            ("lost", self.lost.as_slice()),
        ]
    }

    /// Returns the height of the tallest stack, in writes per millisecond.
    fn peak_rate(&self) -> f64 {
        let series = self.series();
        let total = |bin: usize| -> u64 {
            let counts = series.iter().filter_map(|(_, counts)| counts.get(bin));
            counts.sum()
        };
        let peak = (0..self.bin_count as usize).map(total).max().unwrap_or(0);
        peak as f64 / self.bin_ms.max(1) as f64
    }

    /// Returns the CSS class and SVG path of each series. The first bin is drawn at `start_ms`.
    fn paths(&self, start_ms: u64, peak_rate: f64) -> Vec<(&'static str, String)> {
        let width = self.bin_ms;
        let mut floors = vec![HEIGHT; self.bin_count as usize];
        let mut paths = Vec::new();
        for (class, counts) in self.series() {
            let height_min = if class == "lost" {
                LOST_HEIGHT_MIN
            } else {
                0.0
            };
            let mut path = String::new();
            for ((count, floor), bin) in counts.iter().zip(&mut floors).zip(0_u64..) {
                if *count == 0 {
                    continue;
                }
                let height = (HEIGHT * *count as f64 / width as f64 / peak_rate).max(height_min);
                *floor = (*floor - height).max(0.0);
                let left = start_ms + bin * width;
                path += &format!("M{left} {floor:.0}h{width}v{height:.0}H{left}z");
            }
            paths.push((class, path));
        }
        paths
    }
}

/// Returns the first and the last bin in which a write ended.
fn active_bins(writes: &Activity) -> Option<(usize, usize)> {
    let outcomes = [
        &writes.ok,
        &writes.lost,
        &writes.unacknowledged,
        &writes.failed,
        &writes.indeterminate,
    ];
    let is_active = |bin: &usize| outcomes.iter().any(|counts| counts[*bin] > 0);
    let first = (0..writes.ok.len()).find(is_active)?;
    let last = (0..writes.ok.len()).rfind(is_active)?;
    Some((first, last))
}

fn without_trailing_zeros(counts: &[u64]) -> Vec<u64> {
    let last = counts.iter().rposition(|count| *count > 0);
    counts[..last.map_or(0, |last| last + 1)].to_vec()
}

fn worst_outages_ms(verdict: &AnyVerdict) -> &[(u64, u64)] {
    let AnyVerdict::Log(log) = verdict else {
        return &[];
    };
    let writes = &log.measures.unavailable.writes;
    let worst = writes.worst.as_ref();
    let outages = worst.and_then(|key| writes.outages_ms.get(key));
    outages.map_or(&[][..], Vec::as_slice)
}

/// The scales that all timelines of a figure share.
#[derive(Clone, Copy)]
struct Scales {
    axis: TimeAxis,
    /// The position of the first faults on the axis.
    origin_ms: u64,
    peak_rate: f64,
}

impl Scales {
    /// Returns `None` if no timeline has anything to show.
    fn new(timelines: &[&SmallTimeline]) -> Option<Self> {
        let origin_ms = timelines.iter().map(|run| run.lead_ms()).max()?;
        let rest_ms = timelines.iter().map(|run| run.rest_ms()).max()?;
        let rates = timelines.iter().map(|run| run.peak_rate());
        let end_ns = (origin_ms + rest_ms) * MS;
        (end_ns > 0).then(|| Self {
            axis: TimeAxis { end_ns },
            origin_ms,
            peak_rate: rates.fold(0.0, f64::max),
        })
    }

    /// Returns the time since the first fault and the CSS position of each tick.
    fn ticks(self) -> Vec<(u64, String)> {
        let origin_ns = self.origin_ms * MS;
        let times = self.axis.ticks();
        let visible = times.take_while(|ns| self.axis.percent(origin_ns + ns) < LAST_TICK_PERCENT);
        visible
            .map(|ns| (ns, self.axis.left(origin_ns + ns)))
            .collect()
    }

    fn plot(self, timeline: &SmallTimeline) -> Markup {
        let start_ms = self.origin_ms - timeline.lead_ms();
        let span = |&(from_ms, to_ms): &(u64, u64)| {
            self.axis
                .span((start_ms + from_ms) * MS, (start_ms + to_ms) * MS)
        };
        html! {
            @for fault in &timeline.faults_ms { i.fault style=(span(fault)) {} }
            svg viewBox={ "0 0 " (self.axis.end_ms()) " " (HEIGHT) } preserveAspectRatio="none" {
                @for (class, path) in timeline.paths(start_ms, self.peak_rate) {
                    path.(class) d=(path) {}
                }
            }
            @for outage in &timeline.outages_ms { i.outage style=(span(outage)) {} }
        }
    }

    fn row(self, row: &TimelineRow<'_>) -> Markup {
        html! {
            div.run {
                div { b { (row.name) } (row.caption) }
                a.run-plot href=[&row.name.link] tabindex="-1" aria-hidden="true" {
                    (self.plot(row.timeline))
                }
            }
        }
    }
}

/// Draws every run of `groups` on the same scales. The block is empty if no run has writes to show.
pub fn small_timelines(groups: &[TimelineGroup<'_>]) -> Block {
    let rows = groups.iter().flat_map(|group| &group.rows);
    let timelines = Vec::from_iter(rows.map(|row| row.timeline));
    let Some(scales) = Scales::new(&timelines) else {
        return Block::Figure(Markup::default());
    };
    let ticks = scales.ticks();
    Block::Figure(html! {
        figure.runs aria-label="A timeline of each run" {
            p.cap { "All runs have the same scales, and time counts from the first fault. Each links to its report." }
            div.legend { @for (class, meaning) in LEGEND { span { i.sw.(class) {} (meaning) } } }
            @for group in groups.iter().filter(|group| !group.rows.is_empty()) {
                div.run.run-axis {
                    h3 { (group.title) }
                    div aria-hidden="true" {
                        @for (ns, left) in &ticks { span style=(left) { (*ns as f64 / 1e9) " s" } }
                    }
                }
                @for row in &group.rows { (scales.row(row)) }
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use maud::Render;

    use super::*;
    use crate::tests::log_verdict;
    use crate::tests::script::Script;

    fn timeline(script: Script) -> SmallTimeline {
        let history = script.history();
        let verdict = AnyVerdict::Log(log_verdict(&history));
        SmallTimeline::new(&history, &RunEvents::new(&history), &verdict)
    }

    #[test]
    fn it_counts_writes_by_their_outcome_and_leaves_out_the_final_read() {
        let timeline = timeline(Script::leader_killed().fail_over());
        assert_eq!(timeline.kept.iter().sum::<u64>(), 2);
        assert_eq!(timeline.lost.iter().sum::<u64>(), 1);
        assert_eq!((timeline.bin_ms, timeline.bin_count), (200, 14));
        assert_eq!(timeline.faults_ms, [(1000, 2800)]);
    }

    #[test]
    fn the_first_faults_of_all_runs_line_up() {
        let run = |fault_ms: u64| SmallTimeline {
            bin_ms: 1000,
            bin_count: 8,
            kept: vec![5; 8],
            faults_ms: vec![(fault_ms, fault_ms + 1000)],
            ..SmallTimeline::default()
        };
        let runs = [run(1000), run(3000)];
        let rows = runs.iter().map(|timeline| TimelineRow {
            name: Cell::from("acks=1").link("runs/1/report.html"),
            caption: Item::from("passed".to_owned()),
            timeline,
        });
        let groups = [TimelineGroup {
            title: String::new(),
            rows: rows.collect(),
        }];
        let page = small_timelines(&groups).render().into_string();
        assert_eq!(page.matches("left:30.000%;width:10.000%").count(), 2);
        assert_eq!(page.matches("runs/1/report.html").count(), 4, "{page}");
    }

    #[test]
    fn runs_without_writes_have_no_figure() {
        let timeline = timeline(Script::new().fault("kill", "n1", 1000, 2000));
        assert_eq!(timeline, SmallTimeline::default());
        assert!(Scales::new(&[&timeline]).is_none());
    }
}
