//! Sends the inputs of one partition.

use std::cell::RefCell;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;

use plimsoll_checkers::history::pipeline::FEEDER;
use plimsoll_checkers::history::{Outcome, SendMop, Value};
use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::tasks::ClientProcess;
use tokio::sync::mpsc::Receiver;
use tokio::time::sleep;

use super::Ledger;
use crate::pipeline::input::{BACKOFF, Batch};
use crate::pipeline::topic::Topic;
use crate::pipeline::{PipelineContext, Record};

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
            let leader = self.cx.writer.broker(&self.topic, self.partition).await;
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
                    self.cx.writer.pause().await;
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
            self.cx.output_reader.expect_id(id);
            let mut record = self.cx.subject.encode(id, format.record(id));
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
            if bytes >= self.cx.writer.batch_bytes() {
                break;
            }
        }
        (ids, records)
    }

    /// `node` is the leader of the partition, if the input goes to a broker.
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
        let batch = Batch {
            cx,
            topic: &self.topic,
            partition,
            broker: node,
            records,
        };
        match cx.writer.send(batch).await {
            Ok(offset) => {
                let base = offset.unwrap_or_else(|| self.accept(ids));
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

    /// Notes inputs that have no offset, and returns how many of this partition preceded them.
    fn accept(&self, ids: &[i64]) -> i64 {
        let mut ledger = self.ledger.borrow_mut();
        let accepted = ledger.accepted.entry(self.partition).or_default();
        let earlier = i64::try_from(accepted.len()).unwrap_or(i64::MAX);
        accepted.extend(ids);
        earlier
    }
}

pub fn fingerprint(record: &Record) -> u64 {
    let mut hasher = DefaultHasher::new();
    record.hash(&mut hasher);
    hasher.finish()
}
