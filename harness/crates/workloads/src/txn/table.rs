//! Writes values, tombstones and transactions to a compacted topic, beside the members.
//!
//! Each key gets a first value, and some time later one more write. A third would hide a replica that
//! has missed the second.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use anyhow::Result;
use plimsoll_checkers::history::Outcome;
use plimsoll_checkers::history::pipeline::{Observation, TableWrite};
use plimsoll_engine::session::Phase;
use tokio::time::sleep;

use super::{TxnSubject, fails_the_run, wait_until};
use crate::clients::library::{Adapter, AdapterError, Hello, NewRecord};
use crate::pipeline::{CompactedTopic, PipelineContext};

const WRITE_INTERVAL: Duration = Duration::from_millis(40);
/// A transaction is open most of the time, so that a fault falls between its record and its marker.
const OPEN_TIME: Duration = Duration::from_millis(600);
/// The first values are written faster than they are replaced, so that old keys accumulate.
const WRITES_PER_TOMBSTONE: u32 = 4;

pub(super) struct Table {
    cx: PipelineContext,
    topic: CompactedTopic,
    last_id: Cell<u32>,
    /// The keys that have only their first value, oldest first.
    keys: RefCell<std::collections::VecDeque<u32>>,
    deleted: RefCell<Vec<u32>>,
    writers: Cell<u32>,
}

impl Table {
    pub async fn create(cx: &PipelineContext) -> Result<Self> {
        Ok(Self {
            cx: cx.clone(),
            topic: CompactedTopic::create(cx).await?,
            last_id: Cell::new(0),
            keys: RefCell::default(),
            deleted: RefCell::default(),
            writers: Cell::new(2),
        })
    }

    fn is_writing(&self) -> bool {
        self.cx.tasks.phase() < Phase::Settle
    }

    /// Records the start of a write to `key`, or else to a new key.
    fn begin(&self, key: Option<u32>, is_tombstone: bool) -> TableWrite {
        let id = self.last_id.get() + 1;
        self.last_id.set(id);
        let write = TableWrite {
            id,
            key: key.unwrap_or(id),
            is_tombstone,
            outcome: Outcome::Info,
        };
        self.cx.tasks.record(write.to_op());
        write
    }

    fn end(&self, write: TableWrite, outcome: Outcome) {
        self.cx
            .tasks
            .record(TableWrite { outcome, ..write }.to_op());
    }

    /// Writes first values and tombstones until the faults are healed.
    pub async fn write_records(&self) -> Result<()> {
        for round in 1.. {
            if !self.is_writing() {
                break;
            }
            let is_due = round % WRITES_PER_TOMBSTONE == 0;
            let old = if is_due {
                self.keys.borrow_mut().pop_front()
            } else {
                None
            };
            let write = self.begin(old, old.is_some());
            let value = old.is_none().then_some(write.id);
            let outcome = self.topic.write(write.key, value).await;
            match (outcome, old) {
                (Outcome::Ok, Some(key)) => self.deleted.borrow_mut().push(key),
                (Outcome::Ok, None) => self.keys.borrow_mut().push_back(write.key),
                _ => {}
            }
            self.end(write, outcome);
            sleep(WRITE_INTERVAL).await;
        }
        self.writers.set(self.writers.get() - 1);
        Ok(())
    }

    /// Commits and aborts transactions in turn. After an error, a new producer takes over.
    pub async fn write_transactions(&self, subject: &TxnSubject) -> Result<()> {
        while self.is_writing() {
            let hello = Hello {
                config: subject.config.producer(self.topic.name()),
                ..Hello::default()
            };
            let session = async {
                let (mut adapter, _child) = subject.connect("table", hello).await?;
                adapter.init_transactions().await?;
                let mut commits = true;
                while self.is_writing() {
                    self.transact(&mut adapter, commits).await?;
                    commits = !commits;
                }
                Ok(())
            };
            if let Some(error) = session.await.err().filter(fails_the_run) {
                anyhow::bail!("the producer of the compacted topic: {}", error.message);
            }
            sleep(WRITE_INTERVAL).await;
        }
        self.writers.set(self.writers.get() - 1);
        Ok(())
    }

    async fn transact(&self, adapter: &mut Adapter, commits: bool) -> Result<(), AdapterError> {
        adapter.begin_transaction().await?;
        let key = self.keys.borrow_mut().pop_front();
        let write = self.begin(key, false);
        let record = NewRecord {
            topic: Some(self.topic.name().to_owned()),
            value: write.id.into(),
            key: Some(write.key.to_string()),
            ..NewRecord::default()
        };
        let sent = adapter.send(&record).await;
        sleep(OPEN_TIME).await;
        if sent.is_err() || !commits {
            self.end(write, Outcome::Fail);
            return adapter.abort_transaction().await;
        }
        adapter.commit_transaction().await?;
        self.end(write, Outcome::Ok);
        Ok(())
    }

    /// Waits for the writers, and records the contents of every replica.
    pub async fn read(&self) {
        let limit_ms = self.cx.tasks.settings().settle_limit_ms;
        wait_until(limit_ms, || self.writers.get() == 0).await;
        let deleted = self.deleted.take();
        for read in self.topic.read_replicas(&deleted).await {
            self.cx.tasks.record(read.to_op());
        }
    }
}
