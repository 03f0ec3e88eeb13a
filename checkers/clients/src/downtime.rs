//! The downtime of the input topic's worst partition, for its producer and for its consumers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::measures::{MIN_OUTAGE_NS, TopicOutages};
use plimsoll_checkers_core::statistics::quantile;

use super::Facts;

/// An offset, and a time in nanoseconds.
type Progress = (i64, u64);

/// Returns the milliseconds in which inputs were sent and none was acknowledged, or `None` if none
/// was sent.
pub(super) fn producer_ms(facts: &Facts<'_>) -> Option<u64> {
    let (mut ids, mut seen, mut events) = (BTreeMap::new(), BTreeSet::new(), Vec::new());
    // The first record of a request stands for it.
    for input in facts
        .inputs
        .iter()
        .filter(|input| seen.insert(input.op.index))
    {
        let next = ids.len();
        let partition = *ids.entry(input.partition).or_insert(next);
        events.push((input.sent_ns, partition, None));
        events.push((input.op.time, partition, Some(input.outcome)));
    }
    events.sort_by_key(|(time_ns, ..)| *time_ns);
    let mut outages = TopicOutages::default();
    for (time_ns, partition, outcome) in events {
        match outcome {
            None => outages.request(partition, time_ns),
            Some(outcome) => outages.complete(partition, time_ns, outcome == Outcome::Ok),
        }
    }
    let partitions = outages.finish(&facts.timeline.faults).into_iter();
    let totals_ns =
        partitions.map(|(_, spans)| spans.iter().map(|span| span.1 - span.0).sum::<u64>());
    totals_ns.max().map(|ns| ns / 1_000_000)
}

/// Returns the milliseconds in which input was waiting and the group committed nothing, or `None`
/// if it did not commit often enough to show its interval.
pub(super) fn consumer_ms(facts: &Facts<'_>) -> Option<u64> {
    let mut advances: BTreeMap<&str, (i64, Vec<Progress>)> = BTreeMap::new();
    for commit in &facts.commits {
        for (partition, &offset) in &commit.offsets {
            let (last, commits) = advances.entry(partition).or_default();
            if offset > std::mem::replace(last, offset) {
                commits.push((offset, commit.op.time));
            }
        }
    }
    // Startup probes are sparse, and so is the input after the faults.
    let mut fed = facts.inputs.iter();
    let start_ns = fed.find(|input| Some(input.id) >= facts.first_id)?.sent_ns;
    // An application that never caught up was down until the end.
    let drain = facts.drain.as_ref().filter(|drain| drain.drained);
    let end_ns = drain.map_or(u64::MAX, |drain| {
        let waited_ns = drain.waited_ms.saturating_mul(1_000_000);
        drain.op.time.saturating_sub(waited_ns)
    });
    let period_ns = start_ns..end_ns.min(facts.history.ops().last()?.time);
    let sends = sends_by_partition(facts);
    let downtimes = advances.iter().filter_map(|(partition, (_, commits))| {
        stalled_ns(commits, sends.get(partition).map(Vec::as_slice), &period_ns)
    });
    downtimes.max().map(|ns| ns / 1_000_000)
}

/// Returns the offset and time of each send, for the partitions that report offsets. A send without
/// one gets the offset after the previous record.
fn sends_by_partition<'h>(facts: &Facts<'h>) -> BTreeMap<&'h str, Vec<Progress>> {
    let mut partitions: BTreeMap<&str, (i64, Vec<Progress>)> = BTreeMap::new();
    for input in &facts.inputs {
        let (next, sends) = partitions.entry(input.partition).or_default();
        let offset = input.offset.unwrap_or(0).max(*next);
        sends.push((offset, input.sent_ns));
        *next = input
            .offset
            .map_or(offset, |stored| offset.max(stored.saturating_add(1)));
    }
    let partitions = partitions.into_iter().filter(|(_, (next, _))| *next > 0);
    partitions.map(|(key, (_, sends))| (key, sends)).collect()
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
    let intervals_ns = commits
        .windows(2)
        .map(|pair| pair[1].1.saturating_sub(pair[0].1));
    let mut intervals_ns = Vec::from_iter(intervals_ns);
    intervals_ns.sort_unstable();
    // The lower quartile, because a slow committer has few intervals and an outage is one of them.
    let usual_ns = quantile(&intervals_ns, 0.25).filter(|_| intervals_ns.len() >= 2)?;
    let limit_ns = usual_ns.saturating_mul(2).saturating_add(MIN_OUTAGE_NS);
    let first_sent_ns = |committed: i64| match sends {
        None => 0,
        Some(sends) => {
            let first = sends.partition_point(|(offset, _)| *offset < committed);
            sends.get(first).map_or(u64::MAX, |(_, time_ns)| *time_ns)
        }
    };
    let starts = [(0, 0)].into_iter().chain(commits.iter().copied());
    let ends_ns = commits.iter().map(|commit| commit.1).chain([u64::MAX]);
    let waits_ns = starts.zip(ends_ns).map(|((offset, since_ns), until_ns)| {
        let since_ns = since_ns.max(first_sent_ns(offset)).max(period_ns.start);
        until_ns.min(period_ns.end).saturating_sub(since_ns)
    });
    Some(waits_ns.filter(|ns| *ns > limit_ns).sum())
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: u64 = 1_000_000_000;

    /// Each send and each commit is for one more record.
    fn downtime_s(commits_s: &[u64], sends_s: Option<&[u64]>, end_s: u64) -> Option<u64> {
        let number = |first: i64, times_s: &[u64]| {
            Vec::from_iter((first..).zip(times_s.iter().map(|s| s * S)))
        };
        let sends = sends_s.map(|time_s| number(0, time_s));
        stalled_ns(&number(1, commits_s), sends.as_deref(), &(0..end_s * S)).map(|ns| ns / S)
    }

    #[test]
    fn the_commit_interval_is_not_downtime() {
        assert_eq!(downtime_s(&[5, 10, 15, 20], None, 24), Some(0));
    }

    #[test]
    fn a_long_gap_is_downtime_even_if_it_never_ends() {
        assert_eq!(downtime_s(&[1, 2, 3, 13, 14], None, 14), Some(10));
        assert_eq!(downtime_s(&[1, 2, 3], None, 33), Some(30));
    }

    #[test]
    fn a_gap_is_downtime_only_while_a_record_is_waiting() {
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
