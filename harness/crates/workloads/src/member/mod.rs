//! Runs a client library's adapter in each instance, for the `group` and `txn` workloads.

mod assignment;
mod supervisor;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use plimsoll_checkers::history::member::CLOSE;
use plimsoll_checkers::history::{Records, Value};
use plimsoll_engine::session::{ClientStage, key};
use plimsoll_engine::system::Instance;
use plimsoll_engine::tasks::{ClientProcess, OpenOp};
use plimsoll_kafka_client::messages::TopicPartition;
use rand::rngs::ChaCha8Rng;
use tokio::time::{Instant, sleep_until, timeout};

use self::assignment::Assignment;
pub use self::supervisor::{MemberConfig, Supervisor};
use crate::clients::library::{Adapter, AdapterError, ConsumedRecord, Feature, Hello};
use crate::pipeline::PipelineContext;

const EXIT_CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// The Java consumer gives up on closing after 30 s.
const CLOSE_LIMIT: Duration = Duration::from_secs(35);

/// The behavior of the members of a workload.
pub(crate) trait MemberLoop: 'static {
    /// Returns the features without which the run fails.
    fn features(&self) -> Vec<Feature>;

    /// Returns the default settings of an instance. The supervisor adds `bootstrap.servers`,
    /// `client.id` and the user's settings to each client that has any.
    fn hello(&self, instance: &str) -> Hello;

    /// Drives one incarnation, until it [must close](Member::must_close) at the latest. `Ok` closes the client,
    /// and an error kills it. Either way the instance restarts, unless the error is a refusal or a protocol
    /// violation.
    async fn run(&self, member: &mut Member) -> Result<(), AdapterError>;

    /// Closes the client after [`Self::run`]. By default, it gives up on one that does not respond,
    /// unless the close is what the scenario tests.
    async fn close(&self, member: &mut Member) -> Result<(), AdapterError> {
        if member.must_close() {
            return member.close().await;
        }
        timeout(CLOSE_LIMIT, member.close()).await.unwrap_or(Ok(()))
    }
}

/// One incarnation of an instance.
pub(crate) struct Member {
    pub adapter: Adapter,
    /// Records operations under a process number that no other incarnation has.
    pub ops: ClientProcess,
    pub cx: PipelineContext,
    pub incarnation: Incarnation,
    /// Determined by the seed, the instance and the incarnation.
    pub rng: ChaCha8Rng,
    assignment: Rc<RefCell<Assignment>>,
    /// Whether it was started after the scenario closed the clients, to process the rest of the input.
    is_successor: bool,
}

impl Member {
    /// Returns whether the scenario has asked the member to close its client.
    pub fn must_close(&self) -> bool {
        !self.is_successor && self.cx.tasks.control().stage >= ClientStage::Closing
    }

    /// Polls once, and records that. With a `batch` size, the adapter uses the library's call for many
    /// records.
    pub async fn poll(
        &mut self,
        timeout: Duration,
        batch: Option<u32>,
    ) -> Result<Vec<ConsumedRecord>, AdapterError> {
        self.assignment.borrow_mut().holds_records = false;
        let op = self.ops.invoke("poll", Value::Poll(None));
        let result = self.adapter.poll_batch(timeout, batch).await;
        complete(op, &result, |records| Value::Poll(Some(polled(records))));
        let has_records = result.as_ref().is_ok_and(|records| !records.is_empty());
        self.assignment.borrow_mut().holds_records = has_records;
        result
    }

    /// Subscribes to the input topic.
    pub async fn subscribe(&mut self) -> Result<(), AdapterError> {
        self.adapter.subscribe(&[&self.cx.config.input.name]).await
    }

    /// Closes the client, however long that takes.
    pub async fn close(&mut self) -> Result<(), AdapterError> {
        let op = self.ops.invoke(CLOSE, Value::None);
        let result = self.adapter.close().await;
        complete(op, &result, |()| Value::None);
        result
    }

    /// Returns the member's partitions, each with the number of the event that assigned it.
    pub fn assignment(&self) -> BTreeMap<TopicPartition, u64> {
        self.assignment.borrow().partitions.clone()
    }

    /// Drops the member's partitions, after a call that leaves the group without necessarily saying so.
    pub fn forget_assignment(&self) {
        self.assignment.borrow_mut().partitions.clear();
    }
}

/// The process of a member.
pub(crate) struct Incarnation {
    pub instance: Instance,
    /// Counts from 1.
    pub number: u64,
}

impl Incarnation {
    pub fn is_running(&self) -> bool {
        let status = self.instance.status();
        status.is_running && status.incarnation == self.number
    }

    /// Returns whether the process has ended without a chance to close its client.
    pub fn was_killed(&self) -> bool {
        self.instance.status().last_killed == Some(self.number)
    }

    /// Waits for `duration`, or until the process exits.
    pub async fn sleep(&self, duration: Duration) {
        let deadline = Instant::now() + duration;
        while Instant::now() < deadline && self.is_running() {
            sleep_until(deadline.min(Instant::now() + EXIT_CHECK_INTERVAL)).await;
        }
    }
}

/// Completes `op` with the result of a request.
pub(crate) fn complete<T>(
    op: OpenOp<'_>,
    result: &Result<T, AdapterError>,
    value: impl FnOnce(&T) -> Value,
) {
    match result {
        Ok(result) => op.ok(value(result)),
        Err(error) if error.certain => op.fail(&error.message),
        Err(error) => op.info(&error.message),
    }
}

/// Returns the offsets and ids of `records`. A corrupt record gets id -1, which no input has.
pub(crate) fn polled(records: &[ConsumedRecord]) -> Records {
    let mut polled = Records::new();
    for record in records {
        let entry = (record.offset, record.id().unwrap_or(-1));
        let partition = polled.entry(key(&record.topic, record.partition));
        partition.or_default().push(entry);
    }
    polled
}
