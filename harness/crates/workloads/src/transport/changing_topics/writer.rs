//! Passes records to the producer, and records what it reports.

use std::cell::Cell;
use std::sync::mpsc::Sender;
use std::time::Duration;

use plimsoll_checkers::history::events::TopicWrite;
use plimsoll_checkers::history::{Observation, Op, Outcome};
use plimsoll_engine::ClientError;
use plimsoll_engine::session::key;
use plimsoll_kafka_client::messages::{RecordFormat, Response, outcome};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use crate::clients::library::NewRecord;
use crate::transport::producers::{Order, Queue};

/// Above the numbers of the run's topic, so that a record in the wrong topic is recognized.
const FIRST_VALUE: i64 = 1_000_000_000;
/// A send that takes longer stays indeterminate.
const REPORT_LIMIT: Duration = Duration::from_secs(15);

pub(super) struct Writer {
    queue: Queue,
    format: RecordFormat,
    ops: Sender<Op>,
    start: Instant,
    next_value: Cell<i64>,
    can_send: Cell<bool>,
}

impl Writer {
    pub fn new(queue: Queue, format: RecordFormat, ops: Sender<Op>) -> Self {
        Self {
            queue,
            format,
            ops,
            start: Instant::now(),
            next_value: Cell::new(FIRST_VALUE),
            can_send: Cell::new(true),
        }
    }

    pub fn now_ns(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    /// Returns false once a send has shown that the producer crashed or reported a fatal error.
    pub fn can_send(&self) -> bool {
        self.can_send.get()
    }

    /// Sends one record to each of `partitions` at once. Returns whether any was acknowledged.
    pub async fn send(&self, topic: &str, partitions: impl IntoIterator<Item = i32>) -> bool {
        let open = Vec::from_iter(
            partitions
                .into_iter()
                .map(|partition| self.begin(topic, partition)),
        );
        let (deadline, mut is_acked) = (Instant::now() + REPORT_LIMIT, false);
        for (write, report) in open {
            let report = timeout_at(deadline, report).await;
            if matches!(report, Ok(Err(_))) {
                self.can_send.set(false);
            }
            if let Ok(Ok(result)) = report {
                let (outcome, error) = classify(result);
                is_acked |= outcome == Outcome::Ok;
                self.record(&TopicWrite {
                    to_ns: self.now_ns(),
                    outcome,
                    error,
                    ..write
                });
            }
        }
        is_acked
    }

    fn begin(&self, topic: &str, partition: i32) -> (TopicWrite, oneshot::Receiver<Report>) {
        let (value, now_ns) = (self.next_value.get(), self.now_ns());
        self.next_value.set(value + 1);
        let write = TopicWrite {
            key: key(topic, partition),
            value,
            from_ns: now_ns,
            to_ns: now_ns,
            outcome: Outcome::Info,
            error: None,
        };
        self.record(&write);
        let record = NewRecord {
            topic: Some(topic.to_owned()),
            ..NewRecord::new(self.format, partition, value)
        };
        let (reply, report) = oneshot::channel();
        // If the process has exited, its task has already reported the failure.
        let _ = self.queue.send(Order::Direct(record, reply));
        (write, report)
    }

    fn record(&self, write: &TopicWrite) {
        // An error means that the run has ended.
        let _ = self.ops.send(write.to_op());
    }
}

type Report = Result<Response, ClientError>;

fn classify(report: Report) -> (Outcome, Option<String>) {
    match report {
        Ok(Response::Written) => (Outcome::Ok, None),
        other => match outcome::base_offset(other) {
            Ok(_) => (Outcome::Ok, None),
            Err(error) => (error.outcome, Some(error.message)),
        },
    }
}
