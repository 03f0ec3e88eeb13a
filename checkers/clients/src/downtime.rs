//! The downtime of the input topic's worst partition, for its producer and for its consumers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::measures::{MIN_OUTAGE_NS, TopicOutages};
use plimsoll_checkers_core::statistics::quantile;

use super::Facts;
use crate::pairs;
use crate::time::{MILLISECOND_NS, ms_to_ns};

/// The start or the end of a send to the input topic.
struct SendEvent {
    time_ns: u64,
    partition_id: usize,
    /// `None` at the start.
    outcome: Option<Outcome>,
}

/// An offset of one partition, and when it was sent or committed.
#[derive(Clone, Copy, Default)]
struct Progress {
    offset: i64,
    time_ns: u64,
}

/// Returns the milliseconds in which inputs were sent and none was acknowledged, or `None` if none
/// was sent.
pub(super) fn producer_ms(facts: &Facts<'_>) -> Option<u64> {
    let mut outages = TopicOutages::default();
    for event in send_events(facts) {
        match event.outcome {
            None => outages.request(event.partition_id, event.time_ns),
            Some(outcome) => {
                outages.complete(event.partition_id, event.time_ns, outcome == Outcome::Ok);
            }
        }
    }
    let partitions = outages.finish(&facts.timeline.faults).into_iter();
    let worst_ns: u64 = partitions
        .map(|(_, spans)| spans.iter().map(|(from_ns, to_ns)| to_ns - from_ns).sum())
        .max()?;
    Some(worst_ns / MILLISECOND_NS)
}

/// Returns the start and the end of each send, in order of time.
fn send_events(facts: &Facts<'_>) -> Vec<SendEvent> {
    let mut partition_ids = BTreeMap::new();
    let mut seen_sends = BTreeSet::new();
    let mut events = Vec::new();
    for input in &facts.inputs {
        // A send can have several records, and counts once.
        if !seen_sends.insert(input.op.index) {
            continue;
        }
        let next_id = partition_ids.len();
        let partition_id = *partition_ids.entry(input.partition).or_insert(next_id);
        events.push(SendEvent {
            time_ns: input.sent_ns,
            partition_id,
            outcome: None,
        });
        events.push(SendEvent {
            time_ns: input.op.time,
            partition_id,
            outcome: Some(input.outcome),
        });
    }
    events.sort_by_key(|event| event.time_ns);
    events
}

/// Returns the milliseconds in which input was waiting and the group committed nothing, or `None`
/// if it did not commit often enough to show its interval.
pub(super) fn consumer_ms(facts: &Facts<'_>) -> Option<u64> {
    let period_ns = steady_input_period(facts)?;
    let sends = sends_by_partition(facts);
    let worst_ns = advances_by_partition(facts)
        .iter()
        .filter_map(|(partition, commits)| {
            stalled_ns(commits, sends.get(partition).map(Vec::as_slice), &period_ns)
        })
        .max()?;
    Some(worst_ns / MILLISECOND_NS)
}

/// Returns the period after the startup and before the drain. Outside of it, inputs are too rare for a
/// missing commit to show an outage.
fn steady_input_period(facts: &Facts<'_>) -> Option<Range<u64>> {
    let start_ns = facts.inputs_after_startup().next()?.sent_ns;
    let last_event_ns = facts.history.ops().last()?.time;
    let end_ns = match &facts.drain {
        Some(drain) if drain.drained => drain.op.time.saturating_sub(ms_to_ns(drain.waited_ms)),
        // An application that never caught up was down until the end.
        _ => last_event_ns,
    };
    Some(start_ns..end_ns)
}

/// Returns the observations in which the committed offset was higher than in the previous one.
fn advances_by_partition<'f>(facts: &'f Facts<'_>) -> BTreeMap<&'f str, Vec<Progress>> {
    let mut latest = BTreeMap::new();
    let mut advances: BTreeMap<&str, Vec<Progress>> = BTreeMap::new();
    for commit in &facts.commits {
        for (partition, &offset) in &commit.offsets {
            let previous = latest.insert(partition, offset).unwrap_or(0);
            if offset > previous {
                let time_ns = commit.op.time;
                advances
                    .entry(partition)
                    .or_default()
                    .push(Progress { offset, time_ns });
            }
        }
    }
    advances
}

/// Returns the offset and time of each send, for the partitions that report offsets. A send without
/// one gets the offset after the previous record.
fn sends_by_partition<'h>(facts: &Facts<'h>) -> BTreeMap<&'h str, Vec<Progress>> {
    let mut next_offsets: BTreeMap<&str, i64> = BTreeMap::new();
    let mut sends: BTreeMap<&str, Vec<Progress>> = BTreeMap::new();
    for input in &facts.inputs {
        let next_offset = next_offsets.entry(input.partition).or_default();
        let mut offset = *next_offset;
        if let Some(acked) = input.offset {
            offset = offset.max(acked);
            *next_offset = offset.max(acked.saturating_add(1));
        }
        let time_ns = input.sent_ns;
        sends
            .entry(input.partition)
            .or_default()
            .push(Progress { offset, time_ns });
    }
    sends.retain(|partition, _| next_offsets[partition] > 0);
    sends
}

/// Sums the waits for a commit within `period_ns` that are over twice the usual interval.
///
/// A wait starts when the first uncommitted record is sent. If the `sends` are unknown, it starts at
/// the previous commit. Returns `None` if there are too few commits to know what is usual.
fn stalled_ns(
    commits: &[Progress],
    sends: Option<&[Progress]>,
    period_ns: &Range<u64>,
) -> Option<u64> {
    let limit_ns = usual_interval_ns(commits)?
        .saturating_mul(2)
        .saturating_add(MIN_OUTAGE_NS);
    let previous_commits = std::iter::once(Progress::default()).chain(commits.iter().copied());
    let ends_ns = commits
        .iter()
        .map(|commit| commit.time_ns)
        .chain([u64::MAX]);
    let mut total_ns = 0;
    for (previous, end_ns) in previous_commits.zip(ends_ns) {
        let sent_ns = sends.map_or(0, |sends| first_sent_ns(sends, previous.offset));
        let start_ns = previous.time_ns.max(sent_ns).max(period_ns.start);
        let wait_ns = end_ns.min(period_ns.end).saturating_sub(start_ns);
        if wait_ns > limit_ns {
            total_ns += wait_ns;
        }
    }
    Some(total_ns)
}

fn usual_interval_ns(commits: &[Progress]) -> Option<u64> {
    let mut intervals_ns: Vec<u64> = pairs(commits)
        .map(|(earlier, later)| later.time_ns.saturating_sub(earlier.time_ns))
        .collect();
    if intervals_ns.len() < 2 {
        return None;
    }
    intervals_ns.sort_unstable();
    // The lower quartile, because a slow committer has few intervals and an outage is one of them.
    quantile(&intervals_ns, 0.25)
}

/// Returns when the first record at or after `offset` was sent, or `u64::MAX` if there is none.
fn first_sent_ns(sends: &[Progress], offset: i64) -> u64 {
    let index = sends.partition_point(|send| send.offset < offset);
    sends.get(index).map_or(u64::MAX, |send| send.time_ns)
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: u64 = 1_000_000_000;

    /// Each send and each commit is for one more record.
    fn downtime_s(commits_s: &[u64], sends_s: Option<&[u64]>, end_s: u64) -> Option<u64> {
        let number = |first: i64, times_s: &[u64]| {
            Vec::from_iter((first..).zip(times_s).map(|(offset, s)| Progress {
                offset,
                time_ns: s * S,
            }))
        };
        let sends = sends_s.map(|time_s| number(0, time_s));
        stalled_ns(&number(1, commits_s), sends.as_deref(), &(0..end_s * S)).map(|ns| ns / S)
    }

    #[test]
    fn the_commit_interval_is_not_downtime() {
        assert_eq!(downtime_s(&[5, 10, 15, 20], None, 24), Some(0));
    }

    #[test]
    fn a_long_wait_is_downtime_even_if_it_never_ends() {
        assert_eq!(downtime_s(&[1, 2, 3, 13, 14], None, 14), Some(10));
        assert_eq!(downtime_s(&[1, 2, 3], None, 33), Some(30));
    }

    #[test]
    fn a_wait_is_downtime_only_while_a_record_is_waiting() {
        for (sent_s, expected_s) in [(3, 10), (8, 5), (12, 0)] {
            let downtime = downtime_s(&[1, 2, 3, 13], Some(&[0, 1, 2, sent_s]), 30);
            assert_eq!(downtime, Some(expected_s));
        }
    }

    #[test]
    fn downtime_is_not_measured_without_a_known_interval() {
        assert_eq!(downtime_s(&[5, 60], None, 60), None);
    }
}
