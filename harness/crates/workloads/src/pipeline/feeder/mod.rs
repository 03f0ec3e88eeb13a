//! Writes the input. Each partition has one request in flight, and no record is sent twice.

mod writer;

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::rc::Rc;
use std::time::Duration;

use plimsoll_checkers::history::pipeline::{
    ControlRuns, Malformed, Observation, Offsets, PartitionRead,
};
use plimsoll_checkers::history::record_key;
use plimsoll_nemesis::schedule::script::Feed;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use tokio::sync::mpsc::{Sender, channel};
use tokio::time::{sleep, timeout};

use self::writer::{PartitionWriter, fingerprint};
use super::context::Backlog;
use super::input::{BACKOFF, REQUEST_TIMEOUT};
use super::pacing::QUIET;
use super::topic::Topic;
use super::visibility::PartitionLog;
use super::{PipelineContext, Record};
use crate::pacing::next_due_ns;

/// Ids that wait for one partition. Further ids are skipped, which limits the burst after an outage.
const QUEUE_MAX: usize = 256;
/// How far the schedule catches up after a late wakeup, so that a busy machine keeps the rate.
const CATCH_UP_NS: u64 = 250_000_000;
/// How soon the feeder notices that a scenario has asked for a backlog.
const ORDER_INTERVAL_NS: u64 = 10_000_000;
/// The size of a backlog without control runs.
const DEFAULT_BACKLOG: usize = 500;
/// A backlog is this part of the control runs' inputs, which took the application 5 to 15 s. It is half
/// of that if the inputs are limited.
const BACKLOGS_PER_CONTROL_RUN: usize = 8;

/// The inputs that have no output.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Missing {
    /// Their ids, if the outputs have any.
    pub ids: Vec<i64>,
    /// Whether they include the last input of a partition, so that they may be waiting in a buffer.
    pub has_newest: bool,
}

#[derive(Default)]
struct Ledger {
    /// The id of every sent record, by the hash of its contents.
    ids: HashMap<u64, i64>,
    acked: HashSet<i64>,
    /// The acknowledged ids of each partition in order, if the input gives them no offsets.
    accepted: HashMap<i32, Vec<i64>>,
    malformed: BTreeSet<i64>,
    /// The end offset of each partition's latest acknowledged batch.
    ends: Offsets,
    /// The number of ids that are queued or in flight.
    pending: usize,
    last_error: Option<String>,
}

pub(super) struct Feeder {
    cx: PipelineContext,
    queues: Vec<Sender<i64>>,
    ledger: Rc<RefCell<Ledger>>,
    next_id: i64,
    /// The lowest id that is not a probe.
    first_id: i64,
}

impl Feeder {
    pub fn spawn(cx: &PipelineContext) -> Self {
        let ledger = Rc::default();
        let partitions = cx
            .inputs
            .iter()
            .flat_map(|topic| (0..topic.partitions).map(move |index| (topic, index)));
        let queues = partitions.map(|(topic, partition)| {
            let (sender, queue) = channel(QUEUE_MAX);
            let writer = PartitionWriter {
                cx: cx.clone(),
                ledger: Rc::clone(&ledger),
                topic: Rc::clone(topic),
                partition,
                queue,
            };
            cx.tasks.spawn(writer.run());
            sender
        });
        Self {
            cx: cx.clone(),
            queues: queues.collect(),
            ledger,
            next_id: 1,
            first_id: 1,
        }
    }

    /// Returns the next id, which is the first that is not a probe.
    pub fn end_probes(&mut self) -> i64 {
        self.first_id = self.next_id;
        self.first_id
    }

    /// Returns the number of acknowledged inputs, without any probes that have ended.
    pub fn acked_since_start(&self) -> usize {
        self.ledger
            .borrow()
            .acked
            .iter()
            .filter(|id| **id >= self.first_id)
            .count()
    }

    pub fn malformed(&self) -> BTreeSet<i64> {
        self.ledger.borrow().malformed.clone()
    }

    /// Returns the accepted inputs without offsets, as if they had been stored in the input topic.
    pub fn accepted(&self) -> Vec<PartitionLog> {
        let ledger = self.ledger.borrow();
        let log = |partition| {
            let ids = ledger.accepted.get(&partition).into_iter().flatten();
            let visible = Vec::from_iter((0..).zip(ids.copied()));
            let (key, hw) = (
                self.cx.input.key(partition),
                visible.last().map_or(0, |(offset, _)| offset + 1),
            );
            let summary = PartitionRead {
                key,
                hw,
                lso: hw,
                ..PartitionRead::default()
            };
            PartitionLog {
                visible,
                summary,
                contents: Vec::new(),
            }
        };
        (0..self.cx.input.partitions).map(log).collect()
    }

    /// Returns the id of a record that was read back from the input.
    pub fn id_of(&self, record: &Record) -> Option<i64> {
        self.ledger.borrow().ids.get(&fingerprint(record)).copied()
    }

    /// Returns which acknowledged ids, other than the probes, need an output and are not in `outputs`.
    pub fn missing_from(
        &self,
        needs_output: &dyn Fn(i64) -> bool,
        outputs: &BTreeSet<i64>,
    ) -> Option<Missing> {
        let ledger = self.ledger.borrow();
        let acked = ledger
            .acked
            .iter()
            .copied()
            .filter(|id| *id >= self.first_id && needs_output(*id));
        let needed = BTreeSet::from_iter(acked);
        let newest: HashMap<usize, &i64> =
            needed.iter().map(|id| (self.queue_of(*id), id)).collect();
        let missing = Missing {
            ids: needed.difference(outputs).copied().collect(),
            has_newest: !newest.values().all(|id| outputs.contains(id)),
        };
        (!missing.ids.is_empty()).then_some(missing)
    }

    /// Returns the end offsets of the input. The polled ones can predate an acknowledgment.
    pub fn end_offsets(&self) -> Offsets {
        let acked = &self.ledger.borrow().ends;
        let mut ends = self.cx.input_ends();
        for (key, end) in &mut ends {
            *end = acked.get(key).copied().unwrap_or(0).max(*end);
        }
        ends
    }

    pub fn last_error(&self) -> String {
        let error = self.ledger.borrow().last_error.clone();
        error.unwrap_or_else(|| "a partition has no leader".to_owned())
    }

    /// Feeds records at the run's rate.
    pub async fn feed_forever(&mut self) {
        let tasks = self.cx.tasks.clone();
        let mut rng = ChaCha8Rng::seed_from_u64(tasks.settings().seed);
        let mut due_ns = tasks.now_ns();
        loop {
            let now_ns = tasks.now_ns();
            while due_ns <= now_ns {
                if !tasks.is_idle() {
                    self.feed_next();
                }
                let earliest_ns = now_ns.saturating_sub(CATCH_UP_NS);
                due_ns = next_due_ns(due_ns, earliest_ns, tasks.settings().rate, &mut rng);
            }
            while let Some(feed) = self.take_order() {
                self.follow(feed).await;
            }
            sleep(Duration::from_nanos(
                (due_ns - now_ns).min(ORDER_INTERVAL_NS),
            ))
            .await;
        }
    }

    fn take_order(&self) -> Option<Feed> {
        let mut observed = self.cx.observed.borrow_mut();
        let feed = (!observed.feeds.is_empty()).then(|| observed.feeds.remove(0))?;
        observed.backlog = Backlog::Sending;
        Some(feed)
    }

    async fn follow(&mut self, feed: Feed) {
        let size = self.backlog_size();
        match feed {
            Feed::Backlog => self.feed_backlog(size).await,
            Feed::DeepBacklog => self.feed_backlog(size * BACKLOGS_PER_CONTROL_RUN).await,
            Feed::Malformed => {
                let id = self.next_id + i64::from(self.cx.input.partitions);
                self.ledger.borrow_mut().malformed.insert(id);
                self.cx.tasks.record(Malformed { id }.to_op());
                self.feed_backlog(size).await;
            }
            Feed::Trickle => self.trickle().await,
        }
    }

    fn backlog_size(&self) -> usize {
        let size = |control_runs: &ControlRuns| {
            let size = usize::try_from(control_runs.inputs).ok()? / BACKLOGS_PER_CONTROL_RUN;
            Some(if control_runs.limits_inputs() {
                size / 2
            } else {
                size
            })
        };
        let size = self.cx.config.control_runs.as_ref().and_then(size);
        // Records of the same partition must follow a malformed one.
        size.unwrap_or(DEFAULT_BACKLOG).max(4 * self.queues.len())
    }

    async fn feed_backlog(&mut self, size: usize) {
        let starts = self.end_offsets();
        self.feed_burst(size).await;
        // A partition without a leader must not hold up the others.
        let _ = timeout(REQUEST_TIMEOUT, self.flush()).await;
        let is_visible = self.cx.has_fetched();
        self.cx.observed.borrow_mut().backlog = if is_visible && starts != self.end_offsets() {
            Backlog::Sent(starts)
        } else {
            Backlog::Done
        };
    }

    /// Feeds one input at a time, until the future is dropped. A filter or a buffer may write nothing for
    /// one input, so the number doubles for as long as the output does not grow.
    async fn trickle(&mut self) {
        self.cx.observed.borrow_mut().backlog = Backlog::Done;
        let interval_ms = self
            .cx
            .config
            .control_runs
            .as_ref()
            .and_then(|control_runs| control_runs.commit_interval_ms);
        let pause = QUIET + interval_ms.map_or(2 * QUIET, Duration::from_millis);
        let (mut size, size_max) = (1, self.backlog_size() * BACKLOGS_PER_CONTROL_RUN);
        sleep(pause).await;
        loop {
            let outputs = self.cx.output_count();
            self.feed_burst(size).await;
            sleep(pause).await;
            if self.cx.output_count() == outputs {
                size = (2 * size).min(size_max);
            }
        }
    }

    /// Feeds `count` records as fast as they are accepted.
    pub async fn feed_burst(&mut self, count: usize) {
        for _ in 0..count {
            if self.is_exhausted() {
                return;
            }
            // Waiting for room first keeps the id unused if this future is dropped.
            if let Ok(room) = self.queues[self.queue_of(self.next_id)].reserve().await {
                room.send(self.next_id);
                self.ledger.borrow_mut().pending += 1;
            }
            self.next_id += 1;
        }
    }

    /// Feeds the remaining inputs of control runs that can be compared only as a whole. That includes a
    /// sink that looks like a filter, because later inputs may overwrite its rows.
    pub async fn feed_rest(&mut self) {
        let may_overwrite = self.cx.output_reader.properties.may_overwrite;
        let mut control_runs = self.cx.config.control_runs.iter();
        if control_runs.any(|control_runs| {
            control_runs.needs_all_inputs() || control_runs.limits_inputs() && may_overwrite
        }) {
            self.feed_burst(usize::MAX).await;
        }
        self.flush().await;
    }

    fn is_exhausted(&self) -> bool {
        let control_runs = self.cx.config.control_runs.as_ref();
        control_runs.is_some_and(|control_runs| {
            control_runs.limits_inputs() && self.next_id > control_runs.inputs
        })
    }

    async fn flush(&self) {
        while self.ledger.borrow().pending > 0 {
            sleep(BACKOFF).await;
        }
    }

    /// Feeds records until every partition that has a key acknowledges a new one.
    pub async fn feed_each_partition(&mut self) {
        let ids = (1..).take(self.queues.len() * self.cx.inputs.len());
        let indexes = ids.map(|id| self.queue_of(id));
        let mut missing: HashSet<usize> = indexes.collect();
        while !missing.is_empty() && !self.is_exhausted() {
            let first = self.next_id;
            (0..self.queues.len()).for_each(|_| self.feed_next());
            self.flush().await;
            for id in (first..self.next_id).filter(|id| self.ledger.borrow().acked.contains(id)) {
                missing.remove(&self.queue_of(id));
            }
        }
    }

    fn feed_next(&mut self) {
        let id = self.next_id;
        if self.is_exhausted() {
            return;
        }
        let is_queued = self.queues[self.queue_of(id)].try_send(id).is_ok();
        self.ledger.borrow_mut().pending += usize::from(is_queued);
        // A gap would make the input differ from that of the control runs.
        self.next_id += i64::from(is_queued || self.cx.config.control_runs.is_none());
    }

    /// The topics take turns, as the lines of `--input-file` do. The key selects the partition.
    fn queue_of(&self, id: i64) -> usize {
        let key = self
            .cx
            .config
            .format
            .keys
            .map_or(id, |keys| record_key(id, keys));
        let [turn, key] = [id - 1, key].map(|number| usize::try_from(number).unwrap_or(0));
        let turn = turn % self.cx.inputs.len();
        let size = |topic: &Rc<Topic>| topic.partitions.unsigned_abs() as usize;
        self.cx.inputs[..turn].iter().map(size).sum::<usize>() + key % size(&self.cx.inputs[turn])
    }
}
