//! Writes what a real topic has besides plain records: a gap in the offsets, an aborted transaction and a tombstone.
//!
//! None of these takes the place of an input. The inputs stay those of the control runs, so a correct
//! application has the same outputs. It gets past each kind before the next one is written, which tells the
//! checker at which of them it failed.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use plimsoll_checkers::clients::gap_patience_ms;
use plimsoll_checkers::history::pipeline::{IrregularInput, Irregularity, Observation, Offsets};
use plimsoll_kafka_client::messages::RecordFormat;
use tokio::time::{Instant, sleep};

use super::Feeder;
use super::transaction::{self, Write};
use crate::pipeline::Record;

/// The ids of the aborted records follow this one, which no run reaches. Any usual number of input topics
/// divides it, so the topics take the same turns as from id 1.
const ABORTED_IDS_AFTER: i64 = 9_000_000;
/// The id in the tombstone's key and header.
const TOMBSTONE_ID: i64 = 9_900_001;
/// Enough for some of them to pass a filter.
const ABORTED_PER_PARTITION: usize = 5;
/// The inputs that follow an irregularity at once, so that some share a batch with it.
const FOLLOWING_PER_PARTITION: usize = 4;
/// The pause between two rounds of inputs. Many consumers commit only when they receive another record.
const ROUND: Duration = Duration::from_millis(500);
/// How long an application gets if its commits cannot show its progress. It also lets the observer of the
/// commits look once more after a longer wait.
const SHORT_WAIT: Duration = Duration::from_secs(3);

impl Feeder {
    pub(super) async fn feed_irregular(&mut self) -> Result<()> {
        let mut patience = gap_patience_ms(self.cx.control_runs()).map(Duration::from_millis);
        let kinds = self.cx.config.declared.irregularities.clone();
        let following = self.following_inputs(kinds.len());
        for (done, kind) in kinds.iter().copied().enumerate() {
            let reserve = (kinds.len() - done) * (self.queues.len() + following);
            // An application that gets an irregularity together with older inputs could fail at either.
            self.flush().await;
            if !self.await_commits(patience, reserve).await {
                patience = None;
            }
            match kind {
                Irregularity::Tombstones => self.write_tombstone().await?,
                _ => (self.write_transaction(kind).await)
                    .context("cannot write a transaction to the input")?,
            }
            self.feed_each_partition().await;
            self.feed_burst(following).await;
        }
        // The drain waits for what follows a tombstone, and notices a crash loop sooner.
        if !kinds.contains(&Irregularity::Tombstones) {
            self.flush().await;
            self.await_commits(patience, 0).await;
        }
        Ok(())
    }

    /// Returns the size of the burst after each of that many `kinds`. A run that may have only the inputs of the
    /// control runs keeps at least half of them for its waits.
    fn following_inputs(&self, kinds: usize) -> usize {
        let share = self.inputs_left() / (2 * kinds.max(1));
        (FOLLOWING_PER_PARTITION * self.queues.len()).min(share.saturating_sub(self.queues.len()))
    }

    /// Feeds a few inputs at a time, until those before the call are committed or the `patience` has run out.
    /// It leaves a `reserve` of inputs for later steps. Returns whether they are committed.
    async fn await_commits(&mut self, patience: Option<Duration>, reserve: usize) -> bool {
        let ends = self.cx.acked_ends();
        let deadline = Instant::now() + patience.unwrap_or_default() + SHORT_WAIT;
        while Instant::now() < deadline {
            sleep(ROUND).await;
            if has_reached(&self.cx.committed(), &ends) {
                return true;
            }
            if self.inputs_left() >= reserve + self.queues.len() {
                self.feed_each_partition().await;
            }
        }
        false
    }

    /// Writes a transaction to each partition that gets inputs. Only one that is aborted has records.
    async fn write_transaction(&self, kind: Irregularity) -> Result<()> {
        let is_aborted = kind == Irregularity::AbortedTransactions;
        let mut ids_by_queue: BTreeMap<usize, Vec<i64>> = BTreeMap::new();
        let count = ABORTED_PER_PARTITION * self.queues.len();
        for id in (ABORTED_IDS_AFTER + 1..).take(count) {
            let ids = ids_by_queue.entry(self.queue_of(id)).or_default();
            ids.extend(is_aborted.then_some(id));
        }
        let mut writes = Vec::new();
        let mut starts = Vec::new();
        for (queue, ids) in &ids_by_queue {
            let records = ids.iter().map(|id| self.cx.input_record(*id));
            let write = self.write_to(*queue, records.collect::<Result<_>>()?)?;
            starts.push(write.stable_end(&self.cx, 0).await?);
            writes.push(write);
        }
        let sent_ns = self.cx.tasks.now_ns();
        transaction::run(&self.cx, &writes, !is_aborted).await?;
        for ((write, start), ids) in writes.iter().zip(starts).zip(ids_by_queue.values()) {
            let marker = start.saturating_add_unsigned(ids.len() as u64);
            let written = IrregularInput {
                kind,
                partition: write.topic.key(write.partition),
                sent_ns,
                offsets: start..write.stable_end(&self.cx, marker + 1).await?,
                ids: ids.iter().map(|id| self.cx.join().shared_id(*id)).collect(),
                key: None,
            };
            self.cx.tasks.record(written.to_op());
        }
        Ok(())
    }

    /// Writes a tombstone for a key that no input has. One for another key would rightly change later outputs.
    async fn write_tombstone(&self) -> Result<()> {
        let own_keys = RecordFormat {
            keys: Some(NonZeroU32::MAX),
            ..self.cx.config.format
        };
        let key = own_keys.key(TOMBSTONE_ID);
        let tombstone = Record {
            key: key.clone().map(String::into_bytes),
            value: None,
            ..self.cx.input_record(TOMBSTONE_ID)?
        };
        let write = self.write_to(self.queue_of(1), vec![tombstone])?;
        let (leader, sent_ns) = (write.leader()?, self.cx.tasks.now_ns());
        let (topic, compression) = (&write.topic, self.cx.config.format.compression);
        let sent = topic.produce(leader, write.partition, write.records, compression);
        let offset = sent
            .await
            .map_err(|error| anyhow!("cannot write a tombstone: {}", error.message))?;
        let written = IrregularInput {
            kind: Irregularity::Tombstones,
            partition: topic.key(write.partition),
            sent_ns,
            offsets: offset..offset + 1,
            ids: vec![self.cx.join().shared_id(TOMBSTONE_ID)],
            key,
        };
        self.cx.tasks.record(written.to_op());
        Ok(())
    }

    fn write_to(&self, queue: usize, records: Vec<Record>) -> Result<Write> {
        let topics = self.cx.inputs.iter();
        let mut partitions =
            topics.flat_map(|topic| (0..topic.partitions).map(move |index| (topic, index)));
        let (topic, partition) = partitions.nth(queue).context("no such input partition")?;
        Ok(Write {
            topic: Rc::clone(topic),
            partition,
            records,
        })
    }
}

fn has_reached(committed: &Offsets, ends: &Offsets) -> bool {
    ends.iter()
        .all(|(key, end)| committed.get(key) >= Some(end))
}
