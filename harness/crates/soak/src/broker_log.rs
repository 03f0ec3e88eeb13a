//! Finds what the brokers logged around a violation, and do not log in healthy runs.
//!
//! Lines that differ only in their numbers and names are of one [`LineKind`]. A soak collects the kinds of
//! its healthy runs. Those have faults too, so an election or a lost connection is nothing unusual.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::SystemTime;

use plimsoll_driver::entries;
use serde::{Deserialize, Serialize};

use super::client_log::printable;

/// Far more than a page shows, because later healthy runs can have most of those of an early finding.
pub(crate) const STORED_LINES_MAX: usize = 300;
/// A cause precedes its violation, but a lost record is acknowledged before the election that loses it.
const BEFORE_MS: u64 = 10_000;
const AFTER_MS: u64 = 30_000;
/// The level, the logger and the start of the message tell a line's origin. The rest can list settings.
const KIND_WORDS: usize = 9;
/// The length of a time such as `2027-01-09T06:28:40.123`.
const TIME_LENGTH: usize = 23;
const TROUBLE: [&str; 5] = ["WARN", "ERROR", "FATAL", "Exception", "Error"];

/// A hash of the words that some lines have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LineKind(u32);

impl LineKind {
    fn of(line: &str) -> Self {
        let mut depth = 0_usize;
        let outside_brackets = String::from_iter(line.chars().filter(|c| {
            depth += usize::from(*c == '[');
            let is_outside = depth == 0;
            depth = depth.saturating_sub(usize::from(*c == ']'));
            is_outside
        }));
        let words = outside_brackets.split_whitespace();
        let words = words.filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
        let mut hasher = DefaultHasher::new();
        words
            .take(KIND_WORDS)
            .for_each(|word| word.hash(&mut hasher));
        Self(hasher.finish() as u32)
    }
}

/// The first line of its kind near a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokerLine {
    pub kind: LineKind,
    pub node: String,
    /// In milliseconds since the start of the run.
    pub time_ms: u64,
    /// The line without its time.
    pub text: String,
    /// How many lines of this kind all nodes logged near the violation.
    pub count: u64,
}

/// Keeps at most `count_max` of the `lines` whose kind is not `usual`, in the order of their times. Warnings
/// and errors are preferred.
pub(crate) fn keep_unusual(
    lines: &mut Vec<BrokerLine>,
    usual: &BTreeSet<LineKind>,
    count_max: usize,
) {
    lines.retain(|line| !usual.contains(&line.kind));
    lines.sort_by_key(|line| !TROUBLE.iter().any(|word| line.text.contains(word)));
    lines.truncate(count_max);
    lines.sort_by_key(|line| line.time_ms);
}

/// The output of the nodes of one run.
pub(crate) struct BrokerLogs {
    by_node: BTreeMap<String, String>,
    start: SystemTime,
}

impl BrokerLogs {
    /// Reads the logs of the run in `dir`. Returns `None` for a simulated run, which has no start time.
    pub(crate) fn read(dir: &Path, started_utc: &str) -> Option<Self> {
        let read = |node_dir: std::path::PathBuf| {
            let log = std::fs::read(node_dir.join("broker.log")).ok()?;
            let node = node_dir.file_name()?.to_string_lossy().into_owned();
            Some((node, String::from_utf8_lossy(&log).into_owned()))
        };
        Some(Self {
            start: humantime::parse_rfc3339_weak(started_utc).ok()?,
            by_node: entries(&dir.join("nodes")).filter_map(read).collect(),
        })
    }

    pub(crate) fn kinds(&self) -> BTreeSet<LineKind> {
        let lines = self.by_node.values().flat_map(|log| self.lines(log));
        lines.map(|(_, text)| LineKind::of(text)).collect()
    }

    /// Returns a line of each kind near `time_ns`. Without a time, as for a stall, the whole run counts.
    pub(crate) fn around(&self, time_ns: Option<u64>) -> Vec<BrokerLine> {
        let span_ms: RangeInclusive<u64> = match time_ns.map(|time_ns| time_ns / 1_000_000) {
            Some(time_ms) => time_ms.saturating_sub(BEFORE_MS)..=time_ms.saturating_add(AFTER_MS),
            None => 0..=u64::MAX,
        };
        let mut near = Vec::new();
        for (node, log) in &self.by_node {
            let lines = self
                .lines(log)
                .filter(|(time_ms, _)| span_ms.contains(time_ms));
            near.extend(lines.map(|(time_ms, text)| (time_ms, node, text)));
        }
        near.sort_by_key(|(time_ms, ..)| *time_ms);
        let mut positions = BTreeMap::new();
        let mut lines: Vec<BrokerLine> = Vec::new();
        for (time_ms, node, text) in near {
            let kind = LineKind::of(text);
            let position = *positions.entry(kind).or_insert_with(|| {
                lines.push(BrokerLine {
                    kind,
                    node: node.clone(),
                    time_ms,
                    text: printable(&with_relative_paths(text, node)),
                    count: 0,
                });
                lines.len() - 1
            });
            lines[position].count += 1;
        }
        lines
    }

    /// Iterates over the times and texts of the lines since the start of the run, without stack frames. A line
    /// without a time, such as an exception, has that of the one before it.
    fn lines<'l>(&self, log: &'l str) -> impl Iterator<Item = (u64, &'l str)> {
        let start = self.start;
        let mut last_time = None;
        log.lines().filter_map(move |line| {
            let text = match split_time(line) {
                Some((time, text)) => {
                    last_time = Some(time);
                    text
                }
                None => line,
            };
            let elapsed = last_time?.duration_since(start).ok()?;
            let is_detail = text.is_empty() || text.starts_with(['\t', ' ']);
            (!is_detail).then_some((elapsed.as_millis() as u64, text))
        })
    }
}

/// Shortens the paths in the directory of `node`. In full, they would displace the rest of a line.
fn with_relative_paths(line: &str, node: &str) -> String {
    let node_dir = format!("/nodes/{node}/");
    let (mut shortened, mut rest) = (String::new(), line);
    while let Some((before, after)) = rest.split_once(&node_dir) {
        let word_start = before.rfind(' ').map_or(0, |space| space + 1);
        let slash = before[word_start..].find('/');
        shortened += &before[..slash.map_or(before.len(), |slash| word_start + slash)];
        rest = after;
    }
    shortened + rest
}

/// Splits a line that begins with its time in UTC, as those of the bundled systems and of Docker do.
fn split_time(line: &str) -> Option<(SystemTime, &str)> {
    let time = humantime::parse_rfc3339_weak(line.get(..TIME_LENGTH)?).ok()?;
    let (_, text) = line.get(TIME_LENGTH..)?.split_once(' ')?;
    Some((time, text.strip_prefix(' ').unwrap_or(text)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ELECTION: &str = "[data-plane-3] INFO state.change.logger - [Broker id=1] Leader log-0 starts at leader epoch";
    const UNUSUAL: &str = "[txn-2] INFO kafka.coordinator.transaction.TransactionMarkerChannelManager - Couldn't find leader endpoint for partitions";

    fn logs(n1: &str) -> BrokerLogs {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(dir.path().join("nodes/n1")).unwrap();
        std::fs::write(dir.path().join("nodes/n1/broker.log"), n1).unwrap();
        BrokerLogs::read(dir.path(), "2027-01-09T06:00:00Z").unwrap()
    }

    #[test]
    fn only_the_lines_near_a_violation_that_no_healthy_run_has_are_kept() {
        let healthy = logs(&format!("2027-01-09T06:00:09.000 {ELECTION} 1\n"));
        let failed = logs(&format!(
            "2027-01-09T05:59:00.000 ERROR in an earlier run on this cluster
2027-01-09T06:00:01.000 ERROR long before the violation
2027-01-09T06:00:58.000 {ELECTION} 7
2027-01-09T06:00:59.500 {UNUSUAL} Set(log-0)
2027-01-09T06:01:01.000 {UNUSUAL} Set(log-1)
java.io.IOException: closed
\tat kafka.Kafka.main(Kafka.scala:1)
"
        ));
        let mut lines = failed.around(Some(60_000_000_000));
        keep_unusual(&mut lines, &healthy.kinds(), 10);
        let shown = lines
            .iter()
            .map(|line| (line.time_ms, line.count, line.text.clone()));
        assert_eq!(
            Vec::from_iter(shown),
            [
                (59_500, 2, format!("{UNUSUAL} Set(log-0)")),
                (61_000, 1, "java.io.IOException: closed".to_owned()),
            ]
        );
    }

    #[test]
    fn paths_are_relative_to_the_directory_of_their_node() {
        let logs = logs(
            "2027-01-09T06:00:01.000 Input/output error in /runs/1/nodes/n1/data/disk-1 (to=/runs/1/nodes/n1/data/disk-2)\n",
        );
        assert_eq!(
            logs.around(None)[0].text,
            "Input/output error in data/disk-1 (to=data/disk-2)"
        );
    }

    #[test]
    fn a_warning_displaces_other_lines_and_dockers_times_are_read() {
        let logs = logs(
            "2027-01-09T06:00:01.000000001Z [2027-01-09 07:00:01,000] INFO started
2027-01-09T06:00:02.000000001Z [2027-01-09 07:00:02,000] WARN truncating
",
        );
        let mut lines = logs.around(None);
        keep_unusual(&mut lines, &BTreeSet::new(), 1);
        assert_eq!(
            Vec::from_iter(lines.iter().map(|line| line.time_ms)),
            [2000]
        );
    }
}
