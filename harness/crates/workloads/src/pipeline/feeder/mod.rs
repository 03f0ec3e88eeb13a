//! Writes the input. Each partition has one request in flight, and no record is stored twice.

mod irregular;
mod join;
mod transaction;
mod writer;

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::rc::Rc;
use std::time::Duration;

use plimsoll_checkers::clients::Probes;
use plimsoll_checkers::history::pipeline::{DeepBacklog, Malformed, Observation, PartitionRead};
use plimsoll_checkers::history::record_key;
use plimsoll_engine::session::ClientStage;
use plimsoll_nemesis::schedule::script::Feed;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use tokio::sync::mpsc::{Sender, UnboundedSender, channel};
use tokio::time::{sleep, timeout};

use self::join::{LaterPart, spawn_delay};
use self::writer::{PartitionWriter, fingerprint};
use super::context::Backlog;
use super::pacing::{QUIET, REQUEST_TIMEOUT, until};
use super::topic::Topic;
use super::visibility::PartitionLog;
use super::{PipelineContext, Record, batches};
use crate::pacing::next_due_ns;

/// Ids that wait for one partition. Further ids are skipped, which limits the burst after an outage.
const QUEUE_MAX: usize = 256;
/// How far the schedule catches up after a late wakeup, so that a busy machine keeps the rate.
const CATCH_UP_NS: u64 = 250_000_000;
/// How soon the feeder notices that a scenario has asked for a backlog.
const FEED_POLL_NS: u64 = 10_000_000;
/// The size of a backlog without control runs.
const DEFAULT_BACKLOG: usize = 500;
/// The size of a backlog is the number of inputs of a control run divided by this. A control run
/// takes the application 5 to 15 s.
const BACKLOGS_PER_CONTROL_RUN: usize = 8;

/// The inputs that have no output.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Missing {
    /// Their ids, if the outputs have any.
    pub ids: Vec<i64>,
    /// Whether they include the last input of a partition, so that they may be waiting in a buffer.
    pub has_newest: bool,
}

/// What has become of the inputs. The writers of all partitions share it.
#[derive(Default)]
struct Ledger {
    /// The id of every sent record, by the hash of its contents.
    ids: HashMap<u64, i64>,
    /// The acknowledged ids.
    acked: HashSet<i64>,
    /// The acknowledged ids of each partition in order, if the input gives them no offsets.
    accepted: HashMap<i32, Vec<i64>>,
    /// The ids whose record has, or will have, a value that no application can parse.
    malformed: BTreeSet<i64>,
    /// The number of ids that are queued or in flight.
    pending: usize,
    /// The number of parts of joins that are not queued yet.
    delayed: usize,
    /// Whether the delayed parts of joins are held back even when they are due.
    withholds_later_parts: bool,
    /// The parts that are sent a second time.
    resent: BTreeSet<i64>,
    last_error: Option<String>,
}

/// Numbers the inputs, and hands each to the writer of its partition.
///
/// The first inputs are probes, which only show whether the subject has started. [`Probes`] says which
/// of them need an output.
pub(super) struct Feeder {
    cx: PipelineContext,
    /// One for each partition of each input topic, in order.
    queues: Vec<Sender<i64>>,
    later_parts: UnboundedSender<LaterPart>,
    ledger: Rc<RefCell<Ledger>>,
    next_id: i64,
    /// The lowest id that is not a probe.
    first_id: i64,
    /// The number of records that it has fed for `burst` steps.
    burst_fed: u64,
}

impl Feeder {
    pub fn spawn(cx: &PipelineContext) -> Self {
        let ledger: Rc<RefCell<Ledger>> = Rc::default();
        let mut queues = Vec::new();
        for topic in cx.inputs.iter() {
            for partition in 0..topic.partitions {
                let (sender, queue) = channel(QUEUE_MAX);
                let writer = PartitionWriter {
                    cx: cx.clone(),
                    ledger: Rc::clone(&ledger),
                    topic: Rc::clone(topic),
                    partition,
                    queue,
                };
                cx.tasks.spawn(writer.run());
                queues.push(sender);
            }
        }
        Self {
            cx: cx.clone(),
            queues,
            later_parts: spawn_delay(cx, Rc::clone(&ledger)),
            ledger,
            next_id: 1,
            first_id: 1,
            burst_fed: 0,
        }
    }

    /// Makes all later inputs count, and returns the first of their ids.
    pub fn end_probes(&mut self) -> i64 {
        self.first_id = self.next_id;
        self.first_id
    }

    /// Returns the number of acknowledged inputs. The probes count only until [`Self::end_probes`].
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
            let end = visible.last().map_or(0, |(offset, _)| offset + 1);
            let summary = PartitionRead {
                key: self.cx.input.key(partition),
                hw: end,
                lso: end,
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

    /// Reads the inputs back, if that is possible.
    pub async fn read_back(&self) -> Option<Vec<PartitionLog>> {
        let id = |record: &Record| self.ledger.borrow().ids.get(&fingerprint(record)).copied();
        let ids = |record: &Record| Vec::from_iter(id(record));
        self.cx.input_writer.read(&self.cx, &ids).await
    }

    /// Returns which acknowledged ids need an output and are not in `outputs`.
    pub fn missing_from(
        &self,
        needs_output: &dyn Fn(i64) -> bool,
        outputs: &BTreeSet<i64>,
    ) -> Option<Missing> {
        let ledger = self.ledger.borrow();
        let observed = self.cx.observed.borrow();
        let mut probes = Probes::new(self.first_id);
        let mut needed = BTreeSet::from_iter(ledger.acked.iter().copied());
        needed.retain(|id| {
            let was_handled = outputs.contains(id) || observed.writes.attempted.contains(id);
            !probes.is_skipped(self.queue_of(*id), *id, was_handled) && needs_output(*id)
        });
        let ids = Vec::from_iter(needed.difference(outputs).copied());
        if ids.is_empty() {
            return None;
        }
        // The ids ascend, so the last one of each partition replaces the others.
        let newest_by_queue: HashMap<usize, i64> =
            needed.iter().map(|id| (self.queue_of(*id), *id)).collect();
        let has_newest = newest_by_queue.values().any(|id| !outputs.contains(id));
        Some(Missing { ids, has_newest })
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
        // Each turn feeds all parts of a join.
        let rate = tasks.settings().rate / self.cx.join().size() as f64;
        loop {
            let now_ns = tasks.now_ns();
            let awaits_start =
                tasks.control().stage == ClientStage::Absent && tasks.phase().runs_clients();
            while due_ns <= now_ns {
                if !tasks.is_idle() && !awaits_start {
                    self.feed_next();
                }
                let earliest_ns = now_ns.saturating_sub(CATCH_UP_NS);
                due_ns = next_due_ns(due_ns, earliest_ns, rate, &mut rng);
            }
            while let Some(feed) = self.take_requested_feed() {
                self.feed_as_requested(feed).await;
            }
            self.feed_ordered_bursts().await;
            let pause_ns = (due_ns - now_ns).min(FEED_POLL_NS);
            sleep(Duration::from_nanos(pause_ns)).await;
        }
    }

    /// Feeds the records that `burst` steps have asked for, and confirms them once they are written.
    async fn feed_ordered_bursts(&mut self) {
        let ordered = self.cx.tasks.control().burst_ordered;
        if self.burst_fed == ordered {
            return;
        }
        while self.burst_fed < ordered {
            self.feed_when_accepted().await;
            self.burst_fed += 1;
        }
        self.await_queued().await;
        let tasks = &self.cx.tasks;
        tasks.confirm(move |control| control.burst_taken = ordered);
    }

    /// Takes the next extra input that the scenario has asked for.
    fn take_requested_feed(&self) -> Option<Feed> {
        let mut observed = self.cx.observed.borrow_mut();
        let feed = observed.feeds.pop_front()?;
        observed.backlog = Backlog::Sending;
        Some(feed)
    }

    async fn feed_as_requested(&mut self, feed: Feed) {
        let size = self.backlog_size();
        match feed {
            Feed::Backlog => self.feed_backlog(size).await,
            Feed::DeepBacklog => self.feed_deep_backlog().await,
            Feed::FullBacklog => self.feed_full_backlog().await,
            Feed::Malformed => {
                let id = self.next_id + i64::from(self.cx.input.partitions);
                self.ledger.borrow_mut().malformed.insert(id);
                self.cx.tasks.record(Malformed { id }.to_op());
                self.feed_backlog(size).await;
            }
            Feed::Irregular => {
                if let Err(error) = self.feed_irregular().await {
                    self.cx.tasks.fail(format!("{error:#}"));
                }
                self.cx.observed.borrow_mut().backlog = Backlog::Done;
            }
            Feed::Trickle => self.trickle().await,
        }
    }

    fn backlog_size(&self) -> usize {
        let mut size = DEFAULT_BACKLOG;
        if let Some(control_runs) = self.cx.control_runs()
            && let Ok(inputs) = usize::try_from(control_runs.inputs)
        {
            size = inputs / BACKLOGS_PER_CONTROL_RUN;
            // This run may not send more inputs than the control runs did, so use smaller backlogs.
            if control_runs.limits_inputs() {
                size /= 2;
            }
        }
        // Records of the same partition must follow a malformed one.
        size.max(4 * self.queues.len())
    }

    fn deep_backlog_size(&self) -> usize {
        let usual = self.backlog_size();
        let size = batches::deep_backlog_size(
            usual * BACKLOGS_PER_CONTROL_RUN,
            self.queues.len(),
            batches::input_time(&self.cx),
        );
        // The later steps of the scenario need inputs too.
        size.min(self.inputs_left() / 2).max(usual)
    }

    async fn feed_backlog(&mut self, size: usize) {
        let starts = self.cx.input_ends();
        self.feed_burst(size).await;
        // A partition without a leader must not hold up the others.
        let _ = timeout(REQUEST_TIMEOUT, self.await_queued()).await;
        // A step cannot wait for the backlog to be fetched if the request log shows no fetches, or
        // if none of the backlog was written.
        let can_be_awaited = self.cx.has_fetched() && self.cx.input_ends() != starts;
        self.cx.observed.borrow_mut().backlog = if can_be_awaited {
            Backlog::Sent(starts)
        } else {
            Backlog::Done
        };
    }

    async fn feed_deep_backlog(&mut self) {
        let starts = self.cx.input_ends();
        self.feed_backlog(self.deep_backlog_size()).await;
        let ends = self.cx.input_ends();
        self.cx.tasks.record(DeepBacklog { starts, ends }.to_op());
    }

    /// Feeds enough to fill a poll in each partition. If that is more than the run may have, it is sent
    /// anyway, and the outputs are not checked.
    async fn feed_full_backlog(&mut self) {
        // If the record cannot be encoded, its writer ends the run.
        let sample = self.cx.input_record(self.next_id).unwrap_or_default();
        let size =
            batches::begin_backlog(&self.cx, self.cx.input_ends(), &sample, self.inputs_left());
        for _ in 0..size * self.queues.len() / self.cx.join().size() {
            self.feed_when_accepted().await;
        }
        self.flush().await;
        self.cx.observed.borrow_mut().backlog = Backlog::Done;
    }

    /// Feeds one input at a time, until the future is dropped. A filter or a buffer may write nothing for
    /// one input, so the number doubles for as long as the output does not grow.
    async fn trickle(&mut self) {
        self.cx.observed.borrow_mut().backlog = Backlog::Done;
        let commit_interval_ms = self
            .cx
            .control_runs()
            .and_then(|control_runs| control_runs.commit_interval_ms);
        let pause = QUIET + commit_interval_ms.map_or(2 * QUIET, Duration::from_millis);
        let size_max = self.backlog_size() * BACKLOGS_PER_CONTROL_RUN;
        let mut size = 1;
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
        for _ in 0..count.div_ceil(self.cx.join().size()) {
            if self.is_exhausted() {
                return;
            }
            self.feed_when_accepted().await;
        }
    }

    /// Queues the next input as soon as its partition has room.
    async fn feed_when_accepted(&mut self) {
        // Waiting for room first keeps the id unused if this future is dropped.
        if let Ok(room) = self.queues[self.queue_of(self.next_id)].reserve().await {
            room.send(self.next_id);
            self.ledger.borrow_mut().pending += 1;
        }
        self.advance();
    }

    /// Feeds the remaining inputs if the outputs can be compared with the control runs only as a whole,
    /// and waits until all inputs have been sent.
    pub async fn feed_rest(&mut self) {
        if self.needs_all_inputs() {
            self.feed_burst(usize::MAX).await;
        }
        self.flush().await;
        self.complete_joins().await;
    }

    fn needs_all_inputs(&self) -> bool {
        let Some(control_runs) = self.cx.control_runs() else {
            return false;
        };
        // A sink can look like a filter only because later inputs have overwritten its rows.
        let may_overwrite = self.cx.output_reader.properties.may_overwrite;
        control_runs.needs_all_inputs() || (control_runs.limits_inputs() && may_overwrite)
    }

    /// Returns whether the run may have only the inputs of the control runs, and has sent them all.
    pub fn is_exhausted(&self) -> bool {
        self.inputs_left() == 0
    }

    /// Returns how many more inputs the run may have. Most runs have no limit.
    fn inputs_left(&self) -> usize {
        match self.cx.control_runs() {
            Some(control_runs) if control_runs.limits_inputs() => {
                usize::try_from(control_runs.inputs - self.next_id + 1).unwrap_or(0)
            }
            _ => usize::MAX,
        }
    }

    /// Waits until all inputs so far have been sent.
    async fn flush(&self) {
        self.await_later_parts().await;
        self.await_queued().await;
    }

    /// Waits until no input is queued or in flight. The later parts of joins may still be to come.
    async fn await_queued(&self) {
        until(|| self.ledger.borrow().pending == 0).await;
    }

    /// Feeds records until every partition has acknowledged a new one, unless no key leads to it.
    pub async fn feed_each_partition(&mut self) {
        // With few keys, some partitions get no input. These ids show which ones do.
        let sample_ids = (1..).take(self.queues.len() * self.cx.inputs.len());
        let mut waiting: HashSet<usize> = sample_ids.map(|id| self.queue_of(id)).collect();
        while !waiting.is_empty() && !self.is_exhausted() {
            let first_id = self.next_id;
            for _ in 0..self.queues.len() {
                self.feed_next();
            }
            self.flush().await;
            for id in first_id..self.next_id {
                if self.ledger.borrow().acked.contains(&id) {
                    waiting.remove(&self.queue_of(id));
                }
            }
        }
    }

    /// Queues the next input without waiting. If the queue of its partition is full, its id is skipped.
    fn feed_next(&mut self) {
        if self.is_exhausted() {
            return;
        }
        let queue = &self.queues[self.queue_of(self.next_id)];
        if queue.try_send(self.next_id).is_ok() {
            self.ledger.borrow_mut().pending += 1;
        } else if self.cx.control_runs().is_some() {
            // A skipped id would make the input differ from that of the control runs.
            return;
        }
        self.advance();
    }

    /// Returns the index of the queue for input `id`.
    ///
    /// The topics take turns, as the lines of `--input-file` do. The key selects the partition.
    fn queue_of(&self, id: i64) -> usize {
        let number = self.cx.join().key_number(id);
        let key = match self.cx.config.format.keys {
            Some(keys) => record_key(number, keys),
            None => number,
        };
        let topics = &self.cx.inputs;
        let partition_count = |topic: &Rc<Topic>| topic.partitions.unsigned_abs() as usize;
        let turn = usize::try_from(id - 1).unwrap_or(0) % topics.len();
        let first_queue: usize = topics[..turn].iter().map(partition_count).sum();
        let partition = usize::try_from(key).unwrap_or(0) % partition_count(&topics[turn]);
        first_queue + partition
    }
}
