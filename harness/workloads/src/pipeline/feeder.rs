//! Writes the input. Each partition has one request in flight, and no record is sent twice.

use std::cell::RefCell;
use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;
use std::time::Duration;

use plimsoll_checkers::history::pipeline::{FEEDER, Offsets};
use plimsoll_checkers::history::{Outcome, SendMop, Value, record_key};
use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::tasks::ClientProcess;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::time::sleep;

use super::{PipelineContext, Record};
use crate::clients::records::ProduceBatch;
use crate::clients::{Request, outcome};
use crate::pacing::next_due_ns;

/// Ids that wait for one partition. Further ids are skipped, which limits the burst after an outage.
const QUEUE_MAX: usize = 256;
/// A batch is closed at this size, well below the default `max.message.bytes`.
const BATCH_BYTES: usize = 64 << 10;
/// How far the schedule catches up after a late wakeup, so that a busy machine keeps the rate.
const CATCH_UP_NS: u64 = 250_000_000;
const REPLICATION_TIMEOUT_MS: i32 = 2000;
/// How long the raw producer of the input waits for a response.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
const BACKOFF: Duration = Duration::from_millis(100);

/// The inputs that have no output.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Missing {
    Nothing,
    /// Each is followed by an input that has one.
    Older,
    /// They include the last input of a partition, so they may be waiting in a buffer.
    Newest,
}

#[derive(Default)]
struct Ledger {
    /// The id of every sent record, by the hash of its contents.
    ids: HashMap<u64, i64>,
    acked: HashSet<i64>,
    /// The last acknowledged id of each partition.
    newest: HashMap<i32, i64>,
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
        let queues = (0..cx.input.partitions).map(|partition| {
            let (sender, queue) = channel(QUEUE_MAX);
            let writer = PartitionWriter {
                cx: cx.clone(),
                process: cx.tasks.process(FEEDER),
                ledger: Rc::clone(&ledger),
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

    pub fn next_id(&self) -> i64 {
        self.next_id
    }

    /// Returns the id of a record that was read back from the input.
    pub fn id_of(&self, record: &Record) -> Option<i64> {
        self.ledger.borrow().ids.get(&fingerprint(record)).copied()
    }

    /// Returns which acknowledged ids, other than the probes, are not in `outputs`.
    pub fn missing_from(&self, outputs: &HashSet<i64>) -> Missing {
        let Ledger { acked, newest, .. } = &*self.ledger.borrow();
        if acked.difference(outputs).all(|id| *id < self.first_id) {
            Missing::Nothing
        } else if newest.values().all(|id| outputs.contains(id)) {
            Missing::Older
        } else {
            Missing::Newest
        }
    }

    /// Returns the end offsets of the input. The polled ones can predate an acknowledgment.
    pub fn end_offsets(&self) -> Offsets {
        let acked = &self.ledger.borrow().ends;
        let mut ends = self.cx.high_watermarks(&self.cx.input);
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
        self.first_id = self.next_id;
        let tasks = self.cx.tasks.clone();
        let mut rng = ChaCha8Rng::seed_from_u64(tasks.settings().seed);
        let mut due_ns = tasks.now_ns();
        loop {
            let now_ns = tasks.now_ns();
            while due_ns <= now_ns {
                self.feed_next();
                let earliest_ns = now_ns.saturating_sub(CATCH_UP_NS);
                due_ns = next_due_ns(due_ns, earliest_ns, tasks.settings().rate, &mut rng);
            }
            sleep(Duration::from_nanos(due_ns - now_ns)).await;
        }
    }

    /// Feeds records until every partition that has a key acknowledges a new one.
    pub async fn feed_each_partition(&mut self) {
        let indexes = (0..i64::from(self.cx.input.partitions)).map(|id| self.queue_of(id));
        let mut missing: HashSet<usize> = indexes.collect();
        while !missing.is_empty() {
            let first = self.next_id;
            (0..self.queues.len()).for_each(|_| self.feed_next());
            while self.ledger.borrow().pending > 0 {
                sleep(BACKOFF).await;
            }
            for id in (first..self.next_id).filter(|id| self.ledger.borrow().acked.contains(id)) {
                missing.remove(&self.queue_of(id));
            }
        }
    }

    fn feed_next(&mut self) {
        let id = self.next_id;
        self.next_id += 1;
        if self.queues[self.queue_of(id)].try_send(id).is_ok() {
            self.ledger.borrow_mut().pending += 1;
        }
    }

    fn queue_of(&self, id: i64) -> usize {
        let key = self
            .cx
            .config
            .format
            .keys
            .map_or(id, |keys| record_key(id, keys));
        usize::try_from(key).unwrap_or(0) % self.queues.len()
    }
}

struct PartitionWriter {
    cx: PipelineContext,
    process: ClientProcess,
    ledger: Rc<RefCell<Ledger>>,
    partition: i32,
    queue: Receiver<i64>,
}

impl PartitionWriter {
    async fn run(mut self) -> anyhow::Result<()> {
        while let Some(first) = self.queue.recv().await {
            let leader = loop {
                match self.cx.input.leader(self.partition) {
                    Some(leader) => break leader,
                    None => sleep(BACKOFF).await,
                }
            };
            let (ids, records) = self.take_batch(first);
            let outcome = self.send(leader, &ids, records).await;
            ids.iter().for_each(|_| self.cx.tasks.count_send(outcome));
            self.ledger.borrow_mut().pending -= ids.len();
            match outcome {
                Outcome::Ok => {
                    self.cx.tasks.acknowledged(self.partition);
                    let mut ledger = self.ledger.borrow_mut();
                    ledger
                        .newest
                        .extend(ids.last().map(|id| (self.partition, *id)));
                    ledger.acked.extend(ids);
                }
                Outcome::Fail | Outcome::Info => sleep(BACKOFF).await,
            }
        }
        Ok(())
    }

    fn take_batch(&mut self, first: i64) -> (Vec<i64>, Vec<Record>) {
        let (mut ids, mut records, mut bytes) = (Vec::new(), Vec::new(), 0);
        let format = self.cx.config.format;
        let queued = std::iter::from_fn(|| self.queue.try_recv().ok());
        for id in std::iter::once(first).chain(queued) {
            let default = Record {
                key: format.key(id).map(String::into_bytes),
                value: Some(format.payload(id).into_bytes()),
                headers: Vec::new(),
            };
            let record = self.cx.subject.encode(id, default);
            self.ledger
                .borrow_mut()
                .ids
                .insert(fingerprint(&record), id);
            bytes += record.value.as_ref().map_or(0, Vec::len);
            ids.push(id);
            records.push(record);
            if bytes >= BATCH_BYTES {
                break;
            }
        }
        (ids, records)
    }

    async fn send(&mut self, node: NodeIndex, ids: &[i64], records: Vec<Record>) -> Outcome {
        let (cx, partition) = (&self.cx, self.partition);
        let value = |base: Option<i64>| {
            let mops = ids.iter().zip(0..).map(|(id, delta)| SendMop {
                key: cx.input.key(partition),
                offset: base.map(|base| base.saturating_add(delta)),
                value: *id,
            });
            Value::Send(mops.collect())
        };
        let op = self.process.invoke_with("send", value(None), |op| {
            op.node = Some(cx.node_name(node));
            op.acks = Some(-1);
        });
        let request = Request::ProduceBatch(ProduceBatch {
            partition,
            records,
            compression: cx.config.format.compression,
            timeout_ms: REPLICATION_TIMEOUT_MS,
        });
        match outcome::base_offset(cx.input.call(node, request, REQUEST_TIMEOUT).await) {
            Ok(base) => {
                op.ok(value(Some(base)));
                let end = base.saturating_add_unsigned(ids.len() as u64);
                self.ledger
                    .borrow_mut()
                    .ends
                    .insert(cx.input.key(partition), end);
                Outcome::Ok
            }
            Err((outcome, error)) => {
                self.ledger.borrow_mut().last_error = Some(error.clone());
                op.complete(outcome, |op| op.error = Some(error));
                outcome
            }
        }
    }
}

fn fingerprint(record: &Record) -> u64 {
    let mut hasher = DefaultHasher::new();
    record.hash(&mut hasher);
    hasher.finish()
}
