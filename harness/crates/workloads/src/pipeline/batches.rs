//! Follows whether an application gets through its batches, and sizes the backlogs that test this.
//!
//! Two observations end a run before its input is processed. After a livelock, it never will be. And if a
//! full backlog is too large to wait for, its first full batch shows all that the run is going to check.
//!
//! A full backlog has the default `max.poll.records` in each partition. If the control runs show that the
//! application takes each fetch as one batch, the partitions together get a default fetch, if that is more.
//! A slow application then gets only as much as takes it 25% longer than the timeouts with which it joins
//! its group. An application that takes whole fetches must commit twice to show a full batch, because its
//! first batch may have only the response of one broker.
//!
//! A run that tests only progress passes as soon as the application commits part of the backlog, or has stayed
//! in its group and written outputs for 25% longer than its timeouts. The application has a livelock if it
//! drops out of its group twice in a row, and starts again at the same offset.

use std::time::Duration;

use plimsoll_checkers::clients::Expiries;
use plimsoll_checkers::history::pipeline::{FullBacklog, Observation, Offsets};
use plimsoll_engine::session::Phase;
use tokio::time::{Instant, sleep};

use super::pacing::POLL_INTERVAL;
use super::{PipelineContext, Record};

/// The default `max.poll.records` of the Java client and of kafka-python.
const POLL_RECORDS: usize = 500;
/// The default `max.partition.fetch.bytes`, which is all that limits a batch in KafkaJS or aiokafka.
const FETCH_BYTES: usize = 1 << 20;
/// The least that a record takes in a batch, besides its contents.
const RECORD_OVERHEAD_BYTES: usize = 7;
/// After this many exits of the application during a full backlog, the run stops waiting for a full
/// batch.
const EXITS_MAX: u64 = 3;
/// The most processing time that a deep backlog may need. One partition may have to wait for the
/// whole backlog, and a partition that waits for 30 s can be reported as stuck.
const DEEP_WORK_MAX: Duration = Duration::from_secs(20);
/// The most work in a full backlog that a run waits for. The incident then takes about as long as the
/// longest other one. With more, the report says that the outputs were not checked.
const AWAITED_WORK_MAX: Duration = Duration::from_secs(30);

/// What is known about the batches of an application.
#[derive(Default)]
pub(super) struct Batches {
    pub expiries: Expiries,
    /// Since when no fault has been active.
    calm_ns: u64,
    /// How many processes of the instances have ended.
    exits: u64,
    /// The size of the output topic.
    outputs: u64,
    /// The full backlog, if the run does not wait for all of it.
    backlog: Option<SentBacklog>,
}

struct SentBacklog {
    observation: FullBacklog,
    commits: BacklogCommits,
    /// When a livelock would have shown, if the application works at its usual speed.
    deadline: Instant,
    exits_before: u64,
}

/// Counts the commits of a full backlog, until one has covered a full batch.
struct BacklogCommits {
    /// The first offset of the backlog in each partition.
    starts: Offsets,
    /// Its inputs in each partition.
    size: i64,
    /// How many of them are committed, in all partitions together.
    committed: i64,
    /// The number of commits that are still needed.
    needed: u8,
}

impl BacklogCommits {
    /// Takes in the committed `offsets`, and returns whether they show a full batch.
    fn observe(&mut self, offsets: &Offsets) -> bool {
        let mut committed = 0;
        let mut has_rest = false;
        for (key, start) in &self.starts {
            let done: i64 = offsets.get(key).map_or(0, |offset| offset - start);
            committed += done.clamp(0, self.size);
            has_rest |= done < self.size;
        }
        if committed > self.committed {
            self.committed = committed;
            self.needed = if has_rest {
                self.needed.saturating_sub(1)
            } else {
                0
            };
        }
        self.needed == 0
    }
}

pub(super) fn spawn(cx: &PipelineContext) {
    cx.repeat(POLL_INTERVAL, async |cx| observe(cx));
}

fn observe(cx: &PipelineContext) {
    let now_ns = cx.tasks.now_ns();
    let (state, committed) = (cx.group_state(), cx.committed());
    let (exits, outputs) = (exits(cx), cx.output_count());
    let may_have_faults = !cx.is_control_run() && cx.tasks.phase() < Phase::Settle;
    let batches = &mut cx.observed.borrow_mut().batches;
    if may_have_faults && batches.backlog.is_none() {
        batches.calm_ns = now_ns;
    }
    if std::mem::replace(&mut batches.exits, exits) < exits {
        batches.expiries.observe_exit();
    }
    batches.expiries.observe_commits(&committed, now_ns);
    if let Some(state) = &state {
        batches.expiries.observe_group(state, now_ns);
    }
    let is_working = std::mem::replace(&mut batches.outputs, outputs) < outputs;
    let is_safe = is_working && batches.expiries.has_outlasted_timeouts(now_ns);
    if let Some(backlog) = &mut batches.backlog
        && !backlog.observation.is_survived
        && (is_safe || backlog.commits.observe(&committed))
    {
        backlog.observation.is_survived = true;
        cx.tasks.record(backlog.observation.to_op());
    }
}

fn exits(cx: &PipelineContext) -> u64 {
    let statuses = cx.instances.iter().map(|instance| instance.status());
    statuses
        .map(|status| status.incarnation.saturating_sub(status.is_running.into()))
        .sum()
}

/// Records a full backlog that begins at `starts`, and returns how many inputs each partition must get.
/// `sample` is one of them. Only the outputs of `inputs_left` inputs can be checked.
pub(super) fn begin_backlog(
    cx: &PipelineContext,
    mut starts: Offsets,
    sample: &Record,
    inputs_left: usize,
) -> usize {
    let partitions = starts.len().max(1);
    if cx.has_committed() {
        // With `auto.offset.reset=latest`, the first commit in any other partition skips the backlog.
        let committed = cx.committed();
        starts.retain(|key, _| committed.get(key).is_some_and(|offset| *offset > 0));
    }
    let takes_whole_fetches = cx
        .control_runs()
        .is_some_and(|runs| runs.input_us.is_some() && !runs.limits_batches);
    let input_time = input_time(cx);
    let batches = &mut cx.observed.borrow_mut().batches;
    let limit = Duration::from_nanos(batches.expiries.batch_limit_ns());
    let size = if takes_whole_fetches {
        backlog_size(sample, partitions, input_time, limit)
    } else {
        POLL_RECORDS
    };
    let total = size * partitions;
    let work = input_time.mul_f64(total as f64);
    // Without control runs, it is unknown whether the application commits at all. Wait for the
    // whole backlog then, because the drain also handles an application that does not commit.
    let is_awaited =
        cx.control_runs().is_none() || (total <= inputs_left && work <= AWAITED_WORK_MAX);
    let observation = FullBacklog {
        inputs: size as u64,
        is_awaited,
        is_survived: false,
    };
    cx.tasks.record(observation.to_op());
    if !is_awaited {
        batches.backlog = Some(SentBacklog {
            observation,
            commits: BacklogCommits {
                starts,
                size: i64::try_from(size).unwrap_or(i64::MAX),
                committed: 0,
                // The first batch may have only the first response. The others arrive while it is processed.
                needed: if takes_whole_fetches { 2 } else { 1 },
            },
            deadline: Instant::now() + 2 * work + limit + cx.settle_limit(),
            exits_before: exits(cx),
        });
    }
    size
}

/// Returns how long the application needs for an input. If that was not measured, it is assumed to just
/// keep up with the rate of the run.
pub(super) fn input_time(cx: &PipelineContext) -> Duration {
    match cx.control_runs().and_then(|runs| runs.input_us) {
        Some(input_us) => Duration::from_micros(input_us),
        None => Duration::from_secs_f64(1.0 / cx.tasks.settings().rate.max(1.0)),
    }
}

/// Returns how many inputs the application gets through in `time`.
fn inputs_in(time: Duration, input_time: Duration) -> usize {
    let inputs = time.as_micros() / input_time.as_micros().max(1);
    usize::try_from(inputs).unwrap_or(usize::MAX)
}

/// Returns the size of a deep backlog, which is meant to fill the queues of an application.
///
/// A queue usually holds either several seconds of work, as a control run has, or one poll of each
/// partition. The backlog is the larger of the two, but at most [`DEEP_WORK_MAX`] of work.
pub(super) fn deep_backlog_size(
    control_run_inputs: usize,
    partitions: usize,
    input_time: Duration,
) -> usize {
    let wanted = control_run_inputs.max(POLL_RECORDS * partitions);
    wanted.min(inputs_in(DEEP_WORK_MAX, input_time))
}

/// Returns each partition's share of a full fetch, or the size of a smaller batch that already takes the
/// application longer than the `limit` of its timeouts. It is never less than a full poll.
fn backlog_size(
    sample: &Record,
    partitions: usize,
    input_time: Duration,
    limit: Duration,
) -> usize {
    let headers = sample.headers.iter();
    let header_bytes: usize = headers.map(|(name, value)| name.len() + value.len()).sum();
    let content_bytes: usize = sample.key.iter().chain(&sample.value).map(Vec::len).sum();
    let fetch = FETCH_BYTES.div_ceil(RECORD_OVERHEAD_BYTES + header_bytes + content_bytes);
    let in_limit = inputs_in(limit, input_time);
    fetch.div_ceil(partitions).min(in_limit).max(POLL_RECORDS)
}

/// Returns whether the run ends at the first batch of a full backlog, and that batch may yet come.
pub(super) fn awaits_batch(cx: &PipelineContext) -> bool {
    let batches = &cx.observed.borrow().batches;
    batches.conclusion().is_none()
        && batches.backlog.as_ref().is_some_and(|backlog| {
            Instant::now() < backlog.deadline && batches.exits < backlog.exits_before + EXITS_MAX
        })
}

/// Waits until there is no point in waiting for the rest of the input, and returns why.
pub(super) async fn conclusion(cx: &PipelineContext) -> String {
    loop {
        let conclusion = cx.observed.borrow().batches.conclusion();
        if let Some(reason) = conclusion {
            return reason.to_owned();
        }
        sleep(POLL_INTERVAL).await;
    }
}

impl Batches {
    fn conclusion(&self) -> Option<&'static str> {
        let backlog = self.backlog.as_ref();
        if backlog.is_some_and(|backlog| backlog.observation.is_survived) {
            Some("the rest of the backlog was not awaited")
        } else if self.expiries.is_livelock(self.calm_ns) {
            Some("the consumer dropped out of its group twice without a commit")
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backlog_fills_a_poll_and_outlasts_the_timeouts_unless_a_fetch_is_smaller() {
        let sample = Record {
            value: Some(vec![0; 128 - RECORD_OVERHEAD_BYTES]),
            ..Record::default()
        };
        let size = |input_ms: u64| {
            let input_time = Duration::from_millis(input_ms);
            backlog_size(&sample, 2, input_time, Duration::from_secs(75))
        };
        assert_eq!([2_000, 100, 1, 0].map(size), [500, 750, 4_096, 4_096]);
    }

    #[test]
    fn a_deep_backlog_fills_the_poll_of_each_partition_unless_that_takes_too_long() {
        for (control_run_inputs, input_ms, expected) in [
            (6_300, 1, 6_300),
            (1_500, 5, 2_000),
            (700, 10, 2_000),
            (300, 25, 800),
            (100, 1_000, 20),
        ] {
            let input_time = Duration::from_millis(input_ms);
            assert_eq!(
                deep_backlog_size(control_run_inputs, 4, input_time),
                expected
            );
        }
    }

    #[test]
    fn a_first_batch_of_whole_fetches_is_full_only_if_it_leaves_nothing() {
        let offsets = |a, b| Offsets::from([("in-0".to_owned(), a), ("in-1".to_owned(), b)]);
        for (needed, polls, expected) in [
            (1, [(10, 9), (10, 10)], false),
            (1, [(10, 10), (11, 10)], true),
            (2, [(510, 10), (520, 10)], false),
            (2, [(510, 10), (510, 200)], true),
            (2, [(10, 10), (510, 510)], true),
        ] {
            let mut commits = BacklogCommits {
                starts: offsets(10, 10),
                size: 500,
                committed: 0,
                needed,
            };
            let results = polls.map(|(a, b)| commits.observe(&offsets(a, b)));
            assert_eq!(results, [false, expected], "{polls:?}");
        }
    }
}
