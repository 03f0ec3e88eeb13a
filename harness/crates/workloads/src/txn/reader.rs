//! A consumer that follows the output at one isolation level.

use std::cell::RefCell;
use std::convert::Infallible;
use std::time::Duration;

use anyhow::ensure;
use plimsoll_checkers::history::pipeline::Offsets;
use plimsoll_checkers::history::txn::{POLL_UNCOMMITTED, READ_UNCOMMITTED};
use plimsoll_checkers::history::{Op, Outcome, ReadInfo, Records, Value};
use plimsoll_engine::session::Phase;
use tokio::time::sleep;

use super::{POLL_INTERVAL, POLL_TIMEOUT, TxnSubject, fails_the_run, output};
use crate::clients::library::{AdapterError, ErrorKind, Hello};
use crate::member::polled;
use crate::pipeline::PipelineContext;

const RESTART_DELAY: Duration = Duration::from_secs(1);

pub(super) struct Reader {
    isolation: &'static str,
    /// The offset after the highest one received, across restarts.
    positions: RefCell<Offsets>,
}

impl Reader {
    pub fn new(isolation: &'static str) -> Self {
        Self {
            isolation,
            positions: RefCell::default(),
        }
    }

    pub fn has_read(&self, offsets: &Offsets) -> bool {
        let positions = self.positions.borrow();
        offsets
            .iter()
            .all(|(key, offset)| positions.get(key) > Some(offset))
    }

    /// Reads until the final read begins, and restarts the client if it fails.
    pub async fn run(&self, subject: &TxnSubject, cx: &PipelineContext) -> anyhow::Result<()> {
        loop {
            let Err(error) = tokio::select! {
                result = self.consume(subject, cx) => result,
                () = cx.tasks.reached(Phase::FinalRead) => return Ok(()),
            };
            ensure!(
                !fails_the_run(&error),
                "the {} consumer failed: {error}",
                self.isolation
            );
            sleep(RESTART_DELAY).await;
        }
    }

    async fn consume(
        &self,
        subject: &TxnSubject,
        cx: &PipelineContext,
    ) -> Result<Infallible, AdapterError> {
        let group = format!("{}-{}", subject.config.id, self.isolation);
        let hello = Hello {
            consumer: subject.config.consumer(&group, self.isolation, true),
            ..Hello::default()
        };
        let (mut adapter, _child) = subject.connect(self.isolation, hello).await?;
        let (topic, _) = output(cx);
        adapter.subscribe(&[topic]).await?;
        let mut ops = cx.tasks.process(self.isolation);
        let f = if self.isolation == READ_UNCOMMITTED {
            POLL_UNCOMMITTED
        } else {
            "poll"
        };
        loop {
            let op = ops.invoke(f, Value::Poll(None));
            match adapter.poll(POLL_TIMEOUT).await {
                Ok(records) => op.complete(Outcome::Ok, |op| self.advance(polled(&records), op)),
                Err(error) => {
                    op.fail(&error.message);
                    if error.kind != ErrorKind::Other {
                        return Err(error);
                    }
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Records where the poll had to start. A rebalance may repeat records, but not skip any.
    fn advance(&self, records: Records, op: &mut Op) {
        let mut positions = self.positions.borrow_mut();
        for (key, list) in &records {
            let position = positions.entry(key.clone()).or_default();
            let offsets = list.iter().map(|&(offset, _)| offset);
            let from = offsets.clone().fold(*position, i64::min);
            *position = offsets
                .map(|offset| offset.saturating_add(1))
                .fold(*position, i64::max);
            op.reads.insert(
                key.clone(),
                ReadInfo {
                    from,
                    ..ReadInfo::default()
                },
            );
        }
        op.value = Value::Poll(Some(records));
    }
}
