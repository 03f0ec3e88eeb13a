//! The tasks that are one request. Each is repeated until it succeeds.

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::error_code::{
    OFFSET_OUT_OF_RANGE, TOPIC_ALREADY_EXISTS, UNKNOWN_TOPIC_OR_PARTITION,
};
use plimsoll_checkers::history::mirror::BackupWrite;
use plimsoll_engine::ClientError;
use plimsoll_engine::session::key;
use plimsoll_kafka_client::messages::groups::{GroupRequest, GroupResponse};
use plimsoll_kafka_client::messages::records::{ProduceBatch, Record};
use plimsoll_kafka_client::messages::{Compression, Produce, Request, Response};

use super::{Call, Cx, MirrorWorkload, PRODUCE_TIMEOUT_MS, Reply, describe_error, fetch};

const ACKS_ALL: i16 = -1;
/// The offset that stands for the high watermark in DeleteRecords.
const HIGH_WATERMARK: i64 = -1;

/// A request that a task sends. In the tuple variants, an `i32` is a partition and an `i64` is an
/// offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Order {
    /// Creates the source topic. `may_exist` is set if an earlier attempt may have created it.
    CreateSource {
        may_exist: bool,
    },
    DeleteSource,
    Pad(i32),
    DeletePadding(i32),
    Trim(i32, i64),
    Probe(i32),
    WriteUnprocessed {
        partition: i32,
        value: i64,
    },
    WriteToBackup(i32),
    FindCoordinator,
    ReadSyncedOffsets,
    ReadCheckpoints(String),
    ResumeGroup(i32, i64),
}

/// What a reply means for its order.
pub(super) enum Progress {
    Done,
    /// Another request follows at once.
    Continue(Order),
    /// The request failed with this error. The order is sent after a pause.
    Retry(Order, String),
}

impl MirrorWorkload {
    /// Returns the request for `order`, or `None` if no node can take it now.
    pub(super) fn call(&mut self, order: &Order, cx: &Cx) -> Option<Call> {
        let remote = self.backup.remote_topic.clone().unwrap_or_default();
        let to_leader = |partition, request| {
            Some(Call::Primary(
                self.log.known_leader(partition, cx)?,
                request,
            ))
        };
        match *order {
            Order::CreateSource { .. } => {
                Some(to_controller(Request::CreateTopic(self.topic.clone()), cx))
            }
            Order::DeleteSource => Some(to_controller(Request::DeleteTopic, cx)),
            Order::Pad(partition) => to_leader(partition, self.padding(partition)),
            Order::DeletePadding(partition) => {
                to_leader(partition, Request::DeleteRecords(partition, HIGH_WATERMARK))
            }
            Order::Trim(partition, offset) => {
                to_leader(partition, Request::DeleteRecords(partition, offset))
            }
            Order::Probe(partition) => {
                let value = self.arrivals.probe_value(partition);
                to_leader(partition, self.produce(partition, value))
            }
            Order::WriteUnprocessed { partition, value } => {
                to_leader(partition, self.produce(partition, value))
            }
            Order::WriteToBackup(partition) => {
                let request = self.produce(partition, self.arrivals.failover_value());
                self.backup.call_leader(&remote, partition, request)
            }
            Order::FindCoordinator => Some(self.backup.call_any(self.group.find_coordinator())),
            Order::ReadSyncedOffsets => {
                let request = Request::Group(GroupRequest::Offsets {
                    group: self.group.id.clone(),
                    partitions: self.backup.remote_partitions(),
                    require_stable: false,
                });
                let request = Request::OnTopic(remote, Box::new(request));
                Some(Call::Backup(self.translation.coordinator?, request))
            }
            Order::ReadCheckpoints(ref topic) => {
                let request = Request::FetchLog(fetch(0, self.translation.position(topic)));
                self.backup.call_leader(topic, 0, request)
            }
            Order::ResumeGroup(partition, offset) => {
                let request = Request::Fetch(fetch(partition, offset));
                self.backup.call_leader(&remote, partition, request)
            }
        }
    }

    fn padding(&self, partition: i32) -> Request {
        let record = Record {
            value: Some(b"-".to_vec()),
            ..Record::default()
        };
        Request::ProduceBatch(ProduceBatch {
            partition,
            records: vec![record; self.padding],
            compression: Compression::None,
            timeout_ms: PRODUCE_TIMEOUT_MS,
        })
    }

    fn produce(&self, partition: i32, value: i64) -> Request {
        Request::Produce(Produce {
            partition,
            value,
            acks: ACKS_ALL,
            timeout_ms: PRODUCE_TIMEOUT_MS,
            sequence: None,
            format: self.format,
        })
    }

    pub(super) fn complete(&mut self, order: Order, reply: Reply, cx: &mut Cx) -> Progress {
        let progress = reply
            .as_ref()
            .ok()
            .and_then(|reply| self.accept(&order, reply, cx));
        progress.unwrap_or_else(|| {
            let is_indeterminate = matches!(reply, Err(ClientError::Indeterminate(_)));
            let next = match order {
                Order::CreateSource { .. } if is_indeterminate => {
                    Order::CreateSource { may_exist: true }
                }
                Order::ReadSyncedOffsets => Order::FindCoordinator,
                ref same => same.clone(),
            };
            Progress::Retry(next, format!("{order:?}: {}", describe_error(&reply)))
        })
    }

    /// Returns `None` unless `response` is a success.
    fn accept(&mut self, order: &Order, response: &Response, cx: &mut Cx) -> Option<Progress> {
        let remote = self.backup.remote_topic.clone().unwrap_or_default();
        match (order, response) {
            (Order::CreateSource { may_exist: true }, Response::TopicCreated { code: TOPIC_ALREADY_EXISTS, .. })
            | (Order::CreateSource { .. }, Response::TopicCreated { code: 0, .. })
            | (Order::DeleteSource, Response::TopicDeleted { code: 0 | UNKNOWN_TOPIC_OR_PARTITION })
            | (Order::Pad(_) | Order::Probe(_) | Order::WriteUnprocessed { .. }, Response::Produced { code: 0, .. })
            | (Order::Trim(..), Response::RecordsDeleted { code: 0, .. })
            // An offset beyond the end of the log is not retried here, because the checker reports
            // it.
            | (Order::ResumeGroup(..), Response::Fetched { code: 0 | OFFSET_OUT_OF_RANGE, .. }) => {}
            (Order::DeletePadding(partition), Response::RecordsDeleted { code: 0, log_start }) => {
                self.group.start_at(*partition, *log_start);
            }
            (Order::WriteToBackup(partition), Response::Produced { code: 0, offset }) => {
                let (key, offset) = (key(&remote, *partition), *offset);
                cx.record(BackupWrite { key, offset }.to_op());
            }
            (Order::FindCoordinator, Response::Group(GroupResponse::Coordinator(broker))) => {
                self.translation.coordinator = Some(self.backup.node_index(broker.id)?);
                return Some(Progress::Continue(Order::ReadSyncedOffsets));
            }
            (Order::ReadSyncedOffsets, Response::Group(GroupResponse::Offsets(offsets))) => {
                let committed = offsets.iter().filter(|(_, offset)| *offset >= 0);
                self.translation.set_synced(committed.copied().collect(), cx.now_ns);
            }
            (Order::ReadCheckpoints(topic), Response::Log(slice)) if slice.code == 0 => {
                let start = self.translation.position(topic);
                self.translation.read(topic, slice, &self.group.id, &remote, cx.now_ns);
                if (start + 1..slice.high_watermark).contains(&slice.next_offset) {
                    return Some(Progress::Continue(order.clone()));
                }
            }
            _ => return None,
        }
        Some(Progress::Done)
    }
}

/// With ZooKeeper, only the controller manages topics. Otherwise any broker forwards the request.
fn to_controller(request: Request, cx: &Cx) -> Call {
    let controller = cx.cluster.view().controller;
    let mut brokers = cx.settings.brokers();
    let node = brokers.position(|broker| Some(&broker.name) == controller.as_ref());
    Call::Primary(node.unwrap_or(0), request)
}
