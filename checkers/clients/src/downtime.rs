//! The downtime of the input topic's worst partition, for its producer and for its consumers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use plimsoll_checkers_core::history::Outcome;
use plimsoll_checkers_core::history::pipeline::{DeepBacklog, Offsets, Resent};
use plimsoll_checkers_core::measures::{MIN_OUTAGE_NS, PartitionOutages, Spans, TopicOutages};
use plimsoll_checkers_core::statistics::quantile;

use super::Facts;
use crate::pairs;
use crate::time::ms_to_ns;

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

/// Returns the times in which inputs were sent and none was acknowledged.
pub(super) fn of_producer(facts: &Facts<'_>) -> PartitionOutages {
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
    PartitionOutages((partitions.map(|(id, spans)| (id.to_string(), spans))).collect())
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

/// Returns the times in which input was waiting and the group committed nothing. A partition is left out
/// if it did not get enough commits to show their interval.
pub(super) fn of_consumers(facts: &Facts<'_>) -> PartitionOutages {
    let Some(period_ns) = steady_input_period(facts) else {
        return PartitionOutages::default();
    };
    // A join may hold back its commits until the harness sends a missing part again, which is no downtime.
    if facts.history.observations::<Resent>().next().is_some() {
        return PartitionOutages::default();
    }
    let sends = sends_by_partition(facts);
    let work_ns = backlog_work(facts);
    let advances = advances_by_partition(facts).into_iter();
    let outages = advances.filter_map(|(partition, commits)| {
        let sends = sends.get(partition).map(Vec::as_slice);
        let spans = stalls(&commits, sends, &period_ns, &work_ns)?;
        Some((partition.to_owned(), spans))
    });
    PartitionOutages(outages.collect())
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

/// Returns the periods in which the application worked on a deep backlog, in the order of their starts.
///
/// The harness causes that work, so a partition that only waits for its turn is not down. Each period ends
/// with a commit, and is as long as the application usually needs for the inputs that the commit covers.
fn backlog_work(facts: &Facts<'_>) -> Vec<Range<u64>> {
    let observations = facts.history.observations::<DeepBacklog>();
    let backlogs = Vec::from_iter(observations.map(|(_, backlog)| backlog));
    // If its speed is not known, the commits alone show when it worked.
    let input_us = facts.control_runs().and_then(|runs| runs.input_us);
    let input_ns = input_us.unwrap_or(0).saturating_mul(1_000);
    let mut done_before = 0;
    let mut periods_ns = Vec::new();
    for commit in &facts.commits {
        let done_in = |backlog| committed_inputs(backlog, &commit.offsets);
        let done: u64 = backlogs.iter().map(done_in).sum();
        if done > done_before {
            let work_ns = input_ns.saturating_mul(done - done_before);
            periods_ns.push(commit.op.time.saturating_sub(work_ns)..commit.op.time);
            done_before = done;
        }
    }
    periods_ns.sort_by_key(|period| period.start);
    periods_ns
}

/// Counts the inputs of `backlog` that are below the `committed` offsets.
fn committed_inputs(backlog: &DeepBacklog, committed: &Offsets) -> u64 {
    let in_partition = |(partition, start): (&String, &i64)| {
        let end = committed.get(partition)?.min(backlog.ends.get(partition)?);
        u64::try_from(end.saturating_sub(*start)).ok()
    };
    backlog.starts.iter().filter_map(in_partition).sum()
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

/// Returns the waits for a commit within `period_ns` that are over twice the usual interval.
///
/// A wait starts when the first uncommitted record is sent. If the `sends` are unknown, it starts at
/// the previous commit. Each period of `work_ns` interrupts it. Returns `None` if there are too few
/// commits to know what is usual.
fn stalls(
    commits: &[Progress],
    sends: Option<&[Progress]>,
    period_ns: &Range<u64>,
    work_ns: &[Range<u64>],
) -> Option<Spans> {
    let limit_ns = usual_interval_ns(commits)?
        .saturating_mul(2)
        .saturating_add(MIN_OUTAGE_NS);
    let previous_commits = std::iter::once(Progress::default()).chain(commits.iter().copied());
    let ends_ns = commits
        .iter()
        .map(|commit| commit.time_ns)
        .chain([u64::MAX]);
    let mut spans = Spans::new();
    for (previous, end_ns) in previous_commits.zip(ends_ns) {
        let sent_ns = sends.map_or(0, |sends| first_sent_ns(sends, previous.offset));
        let start_ns = previous.time_ns.max(sent_ns).max(period_ns.start);
        // An outage that has begun lasts until its commit, even if the inputs end before that.
        let has_begun = period_ns.end.saturating_sub(start_ns) > limit_ns && end_ns != u64::MAX;
        let end_ns = if has_begun {
            end_ns
        } else {
            end_ns.min(period_ns.end)
        };
        let idle = idle_spans(start_ns..end_ns, work_ns).into_iter();
        spans.extend(idle.filter(|(from_ns, to_ns)| to_ns.saturating_sub(*from_ns) > limit_ns));
    }
    Some(spans)
}

/// Returns each part of `wait_ns` that is outside the periods of `work_ns`.
fn idle_spans(wait_ns: Range<u64>, work_ns: &[Range<u64>]) -> Spans {
    let mut spans = Spans::new();
    let mut idle_since_ns = wait_ns.start;
    for work in work_ns.iter().take_while(|work| work.start < wait_ns.end) {
        if work.start > idle_since_ns {
            spans.push((idle_since_ns, work.start));
        }
        idle_since_ns = idle_since_ns.max(work.end);
    }
    spans.push((idle_since_ns, wait_ns.end));
    spans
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
    use plimsoll_checkers_core::history::History;
    use plimsoll_checkers_core::history::pipeline::{CommittedOffsets, ControlRuns, Observation};
    use plimsoll_checkers_core::timeline::Timeline;
    use serde_json::json;

    use super::*;
    use crate::test_run::TestRun;
    use crate::time::MILLISECOND_NS;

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
        let commits = number(1, commits_s);
        let spans = stalls(&commits, sends.as_deref(), &(0..end_s * S), &[])?;
        Some(spans.iter().map(|(from, to)| to - from).sum::<u64>() / S)
    }

    /// Returns the downtime of a run in which input-0 waits for 3 s, while the application commits
    /// `inputs_per_step` inputs of input-1 every 100 ms. That partition has a deep backlog of `backlog` inputs.
    fn downtime_beside_ms(backlog: i64, inputs_per_step: i64) -> Option<u64> {
        let history = history_with_backlog(backlog, inputs_per_step, None);
        of_consumers(&Facts::new(&history, &Timeline::new(&history)).unwrap()).worst_ms()
    }

    fn history_with_backlog(backlog: i64, inputs_per_step: i64, input_us: Option<u64>) -> History {
        let offsets = |first, second| {
            Offsets::from([
                ("input-0".to_owned(), first),
                ("input-1".to_owned(), second),
            ])
        };
        let commit = |offsets| CommittedOffsets {
            offsets,
            ..Default::default()
        };
        let mut run = TestRun::new("app", json!({"expect": "at-least-once", "ordered": false}));
        let control_runs = ControlRuns {
            input_us,
            ..Default::default()
        };
        run.push(control_runs.to_op());
        run.feed(&[1, 2, 3, 4]).commit(1).commit(2);
        let (starts, ends) = (offsets(4, 0), offsets(4, backlog));
        run.push(DeepBacklog { starts, ends }.to_op()).commit(3);
        for step in 1..30 {
            run.push(commit(offsets(3, step * inputs_per_step)).to_op());
        }
        run.push(commit(offsets(4, 30 * inputs_per_step)).to_op());
        History::new(Some(run.header), run.ops).unwrap()
    }

    #[test]
    fn a_wait_for_a_part_that_the_harness_sent_late_is_not_measured() {
        assert!(downtime_beside_ms(0, 1).is_some());
        let history = history_with_backlog(0, 1, None);
        let mut ops = history.ops().to_vec();
        let last = ops.last().unwrap();
        let mut resent = Resent { ids: vec![1] }.to_op();
        (resent.index, resent.time) = (last.index + 1, last.time);
        ops.push(resent);
        let history = History::new(history.header().cloned(), ops).unwrap();
        let outages = of_consumers(&Facts::new(&history, &Timeline::new(&history)).unwrap());
        assert_eq!(outages.worst_ms(), None);
    }

    #[test]
    fn an_outage_outlasts_the_inputs_only_if_it_began_while_they_were_sent() {
        assert_eq!(downtime_s(&[1, 2, 3, 4, 64], None, 19), Some(60));
        assert_eq!(downtime_s(&[1, 2, 3, 4, 64], None, 5), Some(0));
    }

    #[test]
    fn the_work_before_a_commit_lasts_as_long_as_its_inputs_usually_take() {
        let history = history_with_backlog(25, 10, Some(4_000));
        let periods_ns = backlog_work(&Facts::new(&history, &Timeline::new(&history)).unwrap());
        let length_ms = |period: &Range<u64>| (period.end - period.start) / MILLISECOND_NS;
        assert_eq!(
            Vec::from_iter(periods_ns.iter().map(length_ms)),
            [40, 40, 20]
        );
    }

    #[test]
    fn waiting_for_the_deep_backlog_of_another_partition_is_not_downtime() {
        assert_eq!(downtime_beside_ms(300, 10), Some(0));
    }

    #[test]
    fn a_wait_is_downtime_unless_the_application_works_on_a_deep_backlog() {
        assert_eq!(downtime_beside_ms(300, 0), Some(3000));
        assert_eq!(downtime_beside_ms(100, 10), Some(2000));
        assert_eq!(downtime_beside_ms(0, 10), Some(3000));
    }

    #[test]
    fn the_work_on_a_large_batch_is_left_out_of_a_wait() {
        assert_eq!(
            idle_spans(10..30, &[5..12, 15..25, 20..22]),
            [(12, 15), (25, 30)]
        );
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
