//! Sends the inputs of one partition.

use std::cell::RefCell;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::rc::Rc;

use plimsoll_checkers::history::Outcome;
use plimsoll_checkers::history::pipeline::{FEEDER, Malformed};
use plimsoll_engine::session::NodeIndex;
use plimsoll_engine::tasks::ClientProcess;
use plimsoll_kafka_client::messages::outcome::SendError;
use tokio::sync::mpsc::Receiver;
use tokio::time::sleep;

use super::{Ledger, QUEUE_MAX};
use crate::pipeline::input::{BACKOFF, Batch};
use crate::pipeline::pacing::STEADY_BATCH_INTERVAL;
use crate::pipeline::topic::Topic;
use crate::pipeline::{PipelineContext, Record, aim};

const ACKS_ALL: i16 = -1;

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
            let leader = self
                .cx
                .input_writer
                .broker(&self.topic, self.partition)
                .await;
            let (ids, records) = self.take_batch(first)?;
            let outcome = self.send(&mut process, leader, &ids, records).await;
            for _ in &ids {
                self.cx.tasks.count_send(outcome);
            }
            self.ledger.borrow_mut().pending -= ids.len();
            match outcome {
                Outcome::Ok => {
                    if Rc::ptr_eq(&self.topic, &self.cx.input) {
                        self.cx.tasks.acknowledged(self.partition);
                    }
                    self.ledger.borrow_mut().acked.extend(&ids);
                    self.pause(ids.len()).await;
                }
                Outcome::Fail | Outcome::Info => {
                    let is_part = self.cx.join().is_used();
                    self.cx.observed.borrow_mut().lacks_part |= is_part;
                    sleep(BACKOFF).await;
                }
            }
        }
        Ok(())
    }

    /// Waits before the next batch, after one of `size` records.
    async fn pause(&self, size: usize) {
        // A burst fills the queue, and must not be slowed down.
        let is_burst = size + self.queue.len() >= QUEUE_MAX;
        if self.cx.config.is_steady && !is_burst {
            sleep(STEADY_BATCH_INTERVAL).await;
            self.cx.back_off_if_stalled().await;
        }
        self.cx.input_writer.pause().await;
    }

    /// Returns the ids and the records of a batch that begins with `first` and goes on with the queue.
    fn take_batch(&mut self, first: i64) -> anyhow::Result<(Vec<i64>, Vec<Record>)> {
        let mut ids = Vec::new();
        let mut records = Vec::new();
        let mut bytes = 0;
        let queued = std::iter::from_fn(|| self.queue.try_recv().ok());
        for id in std::iter::once(first).chain(queued) {
            self.cx.output_reader.expect_id(id);
            let mut record = self.cx.input_record(id)?;
            if self.ledger.borrow().malformed.contains(&id) {
                record.value = Some(Malformed::VALUE.to_vec());
            }
            self.ledger
                .borrow_mut()
                .ids
                .insert(fingerprint(&record), id);
            bytes += record.value.as_ref().map_or(0, Vec::len);
            ids.push(id);
            records.push(record);
            if bytes >= self.cx.input_writer.batch_bytes() {
                break;
            }
        }
        Ok((ids, records))
    }

    /// Sends a batch, and records the operation. `leader` is `None` unless the input goes to a broker.
    async fn send(
        &self,
        process: &mut ClientProcess,
        leader: Option<NodeIndex>,
        ids: &[i64],
        records: Vec<Record>,
    ) -> Outcome {
        // A resent input gets no second `send`, because each value may be sent only once in a
        // history. No batch mixes resent inputs with new ones.
        let is_new = ids
            .iter()
            .all(|id| !self.ledger.borrow().resent.contains(id));
        let op = if is_new {
            let invocation = self.topic.send_value(self.partition, ids, None);
            Some(process.invoke_with("send", invocation, |op| {
                if let Some(leader) = leader {
                    op.node = Some(self.cx.node_name(leader));
                    op.acks = Some(ACKS_ALL);
                }
            }))
        } else {
            None
        };
        let batch = Batch {
            cx: &self.cx,
            topic: &self.topic,
            partition: self.partition,
            broker: leader,
            records,
        };
        match self.cx.input_writer.send(batch).await {
            Ok(offset) => {
                let base_offset = offset.unwrap_or_else(|| self.assign_offsets(ids));
                if let Some(op) = op {
                    op.ok(self
                        .topic
                        .send_value(self.partition, ids, Some(base_offset)));
                }
                let end = base_offset.saturating_add_unsigned(ids.len() as u64);
                let key = self.topic.key(self.partition);
                aim::note_inputs(&self.cx, &key, base_offset, ids);
                self.cx.observed.borrow_mut().acked_ends.insert(key, end);
                Outcome::Ok
            }
            Err(SendError { outcome, message }) => {
                self.ledger.borrow_mut().last_error = Some(message.clone());
                if let Some(op) = op {
                    op.complete(outcome, |op| op.error = Some(message));
                }
                outcome
            }
        }
    }

    /// Numbers accepted inputs that have no offset, as a partition would. Returns the first number.
    fn assign_offsets(&self, ids: &[i64]) -> i64 {
        let mut ledger = self.ledger.borrow_mut();
        let accepted = ledger.accepted.entry(self.partition).or_default();
        let earlier = i64::try_from(accepted.len()).unwrap_or(i64::MAX);
        accepted.extend(ids);
        earlier
    }
}

/// Returns the hash by which a record is recognized when it is read back.
pub fn fingerprint(record: &Record) -> u64 {
    let mut hasher = DefaultHasher::new();
    record.hash(&mut hasher);
    hasher.finish()
}
