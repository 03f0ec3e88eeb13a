//! A model of three brokers that responds as Kafka does, and a watch of it.

use std::collections::{BTreeMap, BTreeSet};
use std::task::{Context, Poll, Waker};

use plimsoll_checkers::history::{History, Observation, Op};
use plimsoll_checkers::{LogVerdict, check, evaluate, formats};

use crate::codec::Api;
use crate::messages::bulk::{BulkRequest, BulkResponse, ByPartition};
use crate::messages::groups::{GroupRequest, GroupResponse};
use crate::messages::{BrokerMetadata, ClusterMetadata, PartitionMetadata, Request, Response};
use crate::monitor::other_topics::poll::{Broker, Unreachable, poll, select};
use crate::monitor::other_topics::tracker::Tracker;

/// A run without anomalies, to which the observations are appended.
const VALID_RUN: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../../checkers/tests/golden/divergent-replicas-valid.jsonl"
);

/// A partition, and the log of its leader.
#[derive(Clone, Default)]
pub struct Log {
    pub metadata: PartitionMetadata,
    pub elr: Vec<i32>,
    pub start: i64,
    pub end: i64,
    /// A high watermark that is reported instead of `end`, or -1 for `OFFSET_NOT_AVAILABLE`.
    pub lagging_watermark: Option<i64>,
    /// The start offset of each epoch.
    pub epoch_starts: BTreeMap<i32, i64>,
}

impl Log {
    pub fn new(replicas: &[i32], end: i64) -> Self {
        let metadata = PartitionMetadata {
            leader: replicas[0],
            replicas: replicas.to_vec(),
            isr: replicas.to_vec(),
            ..PartitionMetadata::default()
        };
        Self {
            metadata,
            end,
            epoch_starts: [(0, 0)].into(),
            ..Self::default()
        }
    }

    /// Starts an epoch whose leader has the whole log. A leader of -1 means none.
    pub fn elect(&mut self, leader: i32, isr: &[i32]) {
        self.elect_with_log_end(leader, isr, self.end);
    }

    pub fn elect_with_log_end(&mut self, leader: i32, isr: &[i32], end: i64) {
        self.metadata.leader_epoch += 1;
        (self.metadata.leader, self.metadata.isr) = (leader, isr.to_vec());
        (self.start, self.end) = (self.start.min(end), end);
        self.epoch_starts.retain(|_, start| *start < end);
        self.epoch_starts.insert(self.metadata.leader_epoch, end);
    }

    fn epoch_end(&self, epoch: i32) -> (i32, i64) {
        let last = self.epoch_starts.range(..=epoch).next_back();
        let next = self.epoch_starts.range(epoch + 1..).next();
        let end = next.map_or(self.end, |(_, start)| self.start.max(*start));
        (last.map_or(epoch, |(epoch, _)| *epoch), end)
    }
}

/// The cluster as one broker knows it.
#[derive(Clone, Default)]
pub struct Cluster {
    pub logs: ByPartition<Log>,
    pub ids: BTreeMap<String, String>,
    /// The groups, which broker 2 coordinates.
    pub groups: BTreeMap<String, ByPartition<i64>>,
    /// The topics that the client may not describe.
    pub hidden: BTreeSet<String>,
    pub unsupported: Vec<Api>,
}

impl Cluster {
    pub fn create(&mut self, name: &str, id: &str, logs: impl IntoIterator<Item = Log>) {
        self.logs.insert(name.into(), (0..).zip(logs).collect());
        self.ids.insert(name.into(), id.into());
    }

    pub fn orders(&mut self) -> &mut Log {
        self.logs.get_mut("orders").unwrap().get_mut(&0).unwrap()
    }

    pub fn commit(&mut self, group: &str, offset: i64) {
        let offsets = [("orders".to_owned(), [(0, offset)].into())];
        self.groups.insert(group.into(), offsets.into());
    }

    fn metadata(&self) -> ClusterMetadata {
        let partitions = |logs: &BTreeMap<i32, Log>| {
            Vec::from_iter(logs.iter().map(|(index, log)| PartitionMetadata {
                partition: *index,
                ..log.metadata.clone()
            }))
        };
        let topics = self.logs.iter();
        let (id, host, port) = (1, String::new(), 1);
        ClusterMetadata {
            brokers: vec![BrokerMetadata { id, host, port }],
            topics: (topics.map(|(name, logs)| (name.clone(), partitions(logs)))).collect(),
            topic_ids: self.ids.clone(),
            ..ClusterMetadata::default()
        }
    }

    fn respond(&self, broker: i32, request: &BulkRequest) -> BulkResponse {
        let led = |topic: &str, index: i32, epoch: i32| {
            let log = self.logs.get(topic)?.get(&index)?;
            ((log.metadata.leader, log.metadata.leader_epoch) == (broker, epoch)).then_some(log)
        };
        let commits = |names: &[String]| {
            let groups = names
                .iter()
                .map(|name| (name.clone(), self.groups[name].clone()));
            BulkResponse::Commits(groups.collect())
        };
        BulkResponse::Offsets(match request {
            BulkRequest::LogStarts(epochs) => select(epochs, |topic, index, epoch| {
                Some(led(topic, index, *epoch)?.start)
            }),
            BulkRequest::HighWatermarks(epochs) => select(epochs, |topic, index, epoch| {
                led(topic, index, *epoch).map(|log| log.lagging_watermark.unwrap_or(log.end))
            }),
            BulkRequest::LogEnds(epochs) => select(epochs, |topic, index, epoch| {
                let log = self.logs.get(topic)?.get(&index)?;
                (log.metadata.leader_epoch == *epoch).then_some(log.end)
            }),
            BulkRequest::EpochEnds(queries) => {
                return BulkResponse::EpochEnds(select(queries, |topic, index, query| {
                    Some(led(topic, index, query.current)?.epoch_end(query.earlier))
                }));
            }
            BulkRequest::Commits(groups) => return commits(groups),
            BulkRequest::GroupCommits(group) => return commits(std::slice::from_ref(group)),
            BulkRequest::EligibleLeaders(_) => {
                return BulkResponse::EligibleLeaders(select(&self.logs, |_, _, log| {
                    Some((log.metadata.leader_epoch, log.elr.clone()))
                }));
            }
            BulkRequest::StoredTopics => {
                let names = self.logs.keys().chain(&self.hidden).cloned();
                return BulkResponse::StoredTopics(Some(names.collect()));
            }
        })
    }
}

struct Connection<'a> {
    id: i32,
    cluster: &'a Cluster,
    requests: usize,
}

impl Broker for Connection<'_> {
    async fn ask(&mut self, request: Request) -> Result<Option<Response>, Unreachable> {
        let cluster = self.cluster;
        if cluster.unsupported.contains(&Api::for_request(&request)) {
            return Ok(None);
        }
        self.requests += 1;
        Ok(Some(match request {
            Request::Cluster { topics: true } => Response::Cluster(cluster.metadata()),
            Request::Bulk(request) => Response::Bulk(cluster.respond(self.id, &request)),
            Request::Group(GroupRequest::List) => {
                let groups = cluster.groups.keys().filter(|_| self.id == 2);
                Response::Group(GroupResponse::Groups(groups.cloned().collect()))
            }
            other => panic!("a watch must only read, but sent {other:?}"),
        }))
    }
}

pub struct Watch {
    pub cluster: Cluster,
    /// The brokers that know an earlier state of the cluster.
    pub stale: BTreeMap<i32, Cluster>,
    /// The most requests that one broker has received in one round.
    pub requests_max: usize,
    /// The observations that have been recorded.
    pub ops: Vec<Op>,
    tracker: Tracker,
    now_ns: u64,
}

impl Watch {
    pub fn start(cluster: Cluster) -> Self {
        let mut watch = Self {
            cluster,
            stale: BTreeMap::new(),
            requests_max: 0,
            ops: Vec::new(),
            tracker: Tracker::new("own"),
            now_ns: 0,
        };
        watch.rounds(2);
        watch.tracker.end_baseline();
        watch.ops.push(watch.tracker.followed().to_op());
        watch
    }

    pub fn rounds(&mut self, count: usize) {
        for _ in 0..count {
            let polls = BTreeMap::from_iter((1..=3).map(|id| {
                let mut connection = Connection {
                    id,
                    cluster: self.stale.get(&id).unwrap_or(&self.cluster),
                    requests: 0,
                };
                let poll = ready(poll(&mut connection, &self.tracker.plan(id)));
                self.requests_max = self.requests_max.max(connection.requests);
                (id, poll.unwrap())
            }));
            self.now_ns += 1_000_000_000;
            self.tracker.add_round(self.now_ns, &polls);
            let events = self.tracker.take_events();
            self.ops.extend(events.iter().map(Observation::to_op));
        }
    }

    /// Changes the first partition of `orders`, and polls until the change has been seen in full.
    pub fn step(&mut self, change: impl FnOnce(&mut Log)) {
        change(self.cluster.orders());
        self.rounds(2);
    }

    /// Ends the watch, and checks its observations as part of a history.
    pub fn verdict(&mut self) -> LogVerdict {
        self.tracker.begin_final_check();
        self.rounds(2);
        self.ops.push(self.tracker.followed().to_op());
        self.verdict_so_far()
    }

    /// Checks the history that the watch leaves if it is killed now.
    pub fn verdict_so_far(&self) -> LogVerdict {
        let run = formats::read(&std::fs::read(VALID_RUN).unwrap()[..]).unwrap();
        let (header, mut ops) = (run.header().unwrap(), run.ops().to_vec());
        for mut op in self.ops.clone() {
            let last = ops.last().unwrap();
            (op.index, op.time) = (last.index + 1, last.time);
            ops.push(op);
        }
        let history = History::new(Some(header.clone()), ops).unwrap();
        evaluate(check(&history), &header.guarantees)
    }
}

fn ready<T>(future: impl Future<Output = T>) -> T {
    match std::pin::pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => value,
        Poll::Pending => panic!("the model never waits"),
    }
}
