//! Sends the inputs of one partition, to its leader or as HTTP requests.

use std::cell::RefCell;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;

use plimsoll_checkers::history::pipeline::FEEDER;
use plimsoll_checkers::history::{Outcome, SendMop, Value};
use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::tasks::ClientProcess;
use tokio::sync::mpsc::Receiver;
use tokio::time::{sleep, timeout};

use super::{BACKOFF, Ledger, REQUEST_TIMEOUT};
use crate::clients::records::ProduceBatch;
use crate::clients::{Request, outcome};
use crate::pipeline::topic::Topic;
use crate::pipeline::{PipelineContext, Record};

/// A batch is closed at this size, well below the default `max.message.bytes`.
const BATCH_BYTES: usize = 64 << 10;

const REPLICATION_TIMEOUT_MS: i32 = 2000;
/// Neither a number, JSON, UTF-8, nor a record of a schema registry.
const MALFORMED_VALUE: &[u8] = b"\xff{\"malformed";

pub(super) struct PartitionWriter {
    pub cx: PipelineContext,
    pub ledger: Rc<RefCell<Ledger>>,
    pub topic: Rc<Topic>,
    pub partition: i32,
    pub queue: Receiver<i64>,
}

impl PartitionWriter {
    pub async fn run(mut self) -> anyhow::Result<()> {
        let mut process = self.cx.tasks.process(FEEDER);
        while let Some(first) = self.queue.recv().await {
            let leader = loop {
                match self.topic.leader(self.partition) {
                    _ if self.cx.config.endpoint.is_some() => break None,
                    Some(leader) => break Some(leader),
                    None => sleep(BACKOFF).await,
                }
            };
            let (ids, records) = self.take_batch(first);
            let outcome = self.send(&mut process, leader, &ids, records).await;
            ids.iter().for_each(|_| self.cx.tasks.count_send(outcome));
            self.ledger.borrow_mut().pending -= ids.len();
            match outcome {
                Outcome::Ok => {
                    if Rc::ptr_eq(&self.topic, &self.cx.input) {
                        self.cx.tasks.acknowledged(self.partition);
                    }
                    self.ledger.borrow_mut().acked.extend(ids);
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
            let mut record = self.cx.subject.encode(id, default);
            if self.ledger.borrow().malformed.contains(&id) {
                record.value = Some(MALFORMED_VALUE.to_vec());
            }
            self.ledger
                .borrow_mut()
                .ids
                .insert(fingerprint(&record), id);
            bytes += record.value.as_ref().map_or(0, Vec::len);
            ids.push(id);
            records.push(record);
            if bytes >= BATCH_BYTES || self.cx.config.endpoint.is_some() {
                break;
            }
        }
        (ids, records)
    }

    /// `node` is the leader of the partition, which an HTTP request does not need.
    async fn send(
        &self,
        process: &mut ClientProcess,
        node: Option<NodeIndex>,
        ids: &[i64],
        records: Vec<Record>,
    ) -> Outcome {
        let (cx, partition) = (&self.cx, self.partition);
        let value = |base: Option<i64>| {
            let mops = ids.iter().zip(0..).map(|(id, delta)| SendMop {
                key: self.topic.key(partition),
                offset: base.map(|base| base.saturating_add(delta)),
                value: *id,
            });
            Value::Send(mops.collect())
        };
        let op = process.invoke_with("send", value(None), |op| {
            op.node = node.map(|node| cx.node_name(node));
            op.acks = node.map(|_| -1);
        });
        let result = match node {
            Some(node) => self.produce(node, records).await,
            None => self.post(ids, records).await,
        };
        match result {
            Ok(base) => {
                op.ok(value(Some(base)));
                let end = base.saturating_add_unsigned(ids.len() as u64);
                self.ledger
                    .borrow_mut()
                    .ends
                    .insert(self.topic.key(partition), end);
                Outcome::Ok
            }
            Err((outcome, error)) => {
                self.ledger.borrow_mut().last_error = Some(error.clone());
                op.complete(outcome, |op| op.error = Some(error));
                outcome
            }
        }
    }

    async fn produce(
        &self,
        node: NodeIndex,
        records: Vec<Record>,
    ) -> Result<i64, (Outcome, String)> {
        let request = Request::ProduceBatch(ProduceBatch {
            partition: self.partition,
            records,
            compression: self.cx.config.format.compression,
            timeout_ms: REPLICATION_TIMEOUT_MS,
        });
        outcome::base_offset(self.topic.call(node, request, REQUEST_TIMEOUT).await)
    }

    /// Posts one record, and returns how many requests of this partition were accepted before it.
    async fn post(&self, ids: &[i64], mut records: Vec<Record>) -> Result<i64, (Outcome, String)> {
        let running = Vec::from_iter(self.cx.instances.iter().filter(|it| it.status().is_running));
        let instance = running
            .iter()
            .cycle()
            .nth(self.partition.unsigned_abs() as usize);
        let (Some(endpoint), Some(instance), Some(record)) =
            (&self.cx.config.endpoint, instance, records.pop())
        else {
            return Err((Outcome::Fail, "no instance is running".to_owned()));
        };
        // Even an error status does not show that the request had no effect.
        let posted = timeout(REQUEST_TIMEOUT, endpoint.post(instance, record)).await;
        posted
            .unwrap_or_else(|elapsed| Err(elapsed.into()))
            .map_err(|error| (Outcome::Info, format!("{error:#}")))?;
        let mut ledger = self.ledger.borrow_mut();
        let accepted = ledger.requests.entry(self.partition).or_default();
        accepted.extend(ids);
        Ok(i64::try_from(accepted.len()).unwrap_or(i64::MAX) - 1)
    }
}

pub fn fingerprint(record: &Record) -> u64 {
    let mut hasher = DefaultHasher::new();
    record.hash(&mut hasher);
    hasher.finish()
}
