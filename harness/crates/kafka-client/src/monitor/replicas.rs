//! Polls replica state through the Kafka protocol, over connections that faults do not affect.
//!
//! The leader, epoch and ISR come from each broker's Metadata response. Log end offsets come from
//! ListOffsets and high watermarks from an empty Fetch, both with the debugging replica ID so that
//! followers respond. Offsets are discarded if the leader epoch changed while they were read.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use plimsoll_engine::net::error::TransportError;
use plimsoll_engine::runner::real::{Probe, Probed};
use plimsoll_engine::session::{NodeIndex, NodeReport, ReplicaReport};

use super::focus::Focus;
use super::recorded_isrs::RecordedIsrs;
use crate::codec::Api;
use crate::connection::{Connection, ConnectionContext, REMOTE_TIMEOUT};
use crate::messages::{LogDirs, PartitionMetadata, Request, Response};

/// How often a broker is polled.
#[derive(Clone, Copy)]
struct Pace {
    interval: Duration,
    timeout: Duration,
    /// The interval of the slower requests, DescribeQuorum and DescribeLogDirs.
    slow_interval: Duration,
}

const LOCAL: Pace = Pace {
    interval: Duration::from_millis(200),
    timeout: Duration::from_millis(600),
    slow_interval: Duration::from_secs(1),
};
/// An existing cluster has other users, and may be far away.
const REMOTE: Pace = Pace {
    interval: Duration::from_millis(500),
    timeout: REMOTE_TIMEOUT,
    slow_interval: Duration::from_secs(30),
};

/// The pace of [`Focus::SteadyTopic`]. A busy broker must not look like one that is down.
const STEADY: Pace = Pace {
    interval: Duration::from_secs(1),
    ..REMOTE
};
/// The poll interval of a steady run until the broker leads the topic. It is short because the run
/// is waiting for that.
const STEADY_SETUP_INTERVAL: Duration = Duration::from_millis(25);

/// Polls the replicas of one broker.
pub(super) struct ReplicaProbe {
    shared: Arc<ConnectionContext>,
    pace: Pace,
    node: NodeIndex,
    id: i32,
    connection: Connection,
    /// A separate connection for the slower requests.
    slow_connection: Connection,
    controller: Option<i32>,
    /// The controller in the last Metadata response.
    metadata_controller: Option<i32>,
    recorded_isrs: RecordedIsrs,
    last_slow_poll: Option<Instant>,
    /// The partitions that the broker hosted at the last poll.
    known: Vec<i32>,
    dirs: LogDirs,
    /// By partition, if the topic has a remote tier.
    local_starts: BTreeMap<i32, i64>,
    focus: Focus,
    /// Whether the broker led all its partitions at the last poll, and had some.
    is_leading: bool,
    /// An error that ends the run: a harness failure, or an incompatible broker.
    fatal: Option<TransportError>,
}

impl Probe for ReplicaProbe {
    /// Reads the controller and the log directories, if that is due.
    async fn prepare(&mut self) {
        let is_due = self
            .last_slow_poll
            .is_none_or(|at| at.elapsed() >= self.pace.slow_interval);
        if is_due {
            self.last_slow_poll = Some(Instant::now());
            self.poll_controller().await;
            self.poll_log_dirs().await;
            self.poll_local_starts().await;
        }
    }

    async fn poll(&mut self) -> anyhow::Result<Probed> {
        let report = self.report().await;
        let replicas = report.as_ref().map_or(&[][..], |report| &report.partitions);
        self.is_leading =
            !replicas.is_empty() && replicas.iter().all(|replica| replica.leader == self.id);
        match self.fatal.take() {
            Some(error) => Err(error.into()),
            None => Ok(Probed::Replicas(report)),
        }
    }

    fn interval(&self) -> Duration {
        if self.focus == Focus::SteadyTopic && !self.is_leading {
            STEADY_SETUP_INTERVAL
        } else {
            self.pace.interval
        }
    }
}

impl ReplicaProbe {
    pub fn new(
        shared: Arc<ConnectionContext>,
        node: NodeIndex,
        id: i32,
        focus: Focus,
        recorded_isrs: RecordedIsrs,
    ) -> ReplicaProbe {
        let connect = || Connection::new(Arc::clone(&shared), node);
        ReplicaProbe {
            pace: match shared.nodes.directory() {
                Some(_) => REMOTE,
                None if focus == Focus::SteadyTopic => STEADY,
                None => LOCAL,
            },
            node,
            id,
            connection: connect(),
            slow_connection: connect(),
            controller: None,
            metadata_controller: None,
            recorded_isrs,
            last_slow_poll: None,
            known: Vec::new(),
            dirs: LogDirs::default(),
            local_starts: BTreeMap::new(),
            focus,
            is_leading: false,
            fatal: None,
            shared,
        }
    }

    /// Returns the broker's state, or `None` if its Metadata request fails.
    async fn report(&mut self) -> Option<NodeReport> {
        let Some(hosted) = self.hosted_partitions().await else {
            // It may be restarting, and then tries all of its directories again.
            self.dirs.failed.clear();
            return None;
        };
        let (leo, hw) = self.offsets(&hosted).await.unwrap_or_default();
        let bytes: BTreeMap<i32, i64> = self.dirs.bytes.iter().copied().collect();
        let report = |partition: &PartitionMetadata| ReplicaReport {
            leo: leo.get(&partition.partition).copied().unwrap_or(-1),
            hw: hw.get(&partition.partition).copied().unwrap_or(-1),
            bytes: bytes.get(&partition.partition).copied(),
            local_start: self.local_starts.get(&partition.partition).copied(),
            ..self.replica(&self.shared.topic, partition)
        };
        let mut partitions = Vec::from_iter(hosted.iter().map(report));
        if self.focus == Focus::AllTopics {
            partitions.extend(self.other_replicas().await?);
        }
        self.known = hosted.iter().map(|partition| partition.partition).collect();
        Some(NodeReport {
            node_id: self.id,
            controller_leader: self.controller,
            partitions,
            failed_dirs: self.dirs.failed.clone(),
            ..NodeReport::default()
        })
    }

    /// Returns what the metadata says about a replica, which includes no offsets.
    fn replica(&self, topic: &str, partition: &PartitionMetadata) -> ReplicaReport {
        ReplicaReport {
            topic: topic.to_owned(),
            role: if partition.leader == self.id {
                "leader".to_owned()
            } else {
                "follower".to_owned()
            },
            partition: partition.partition,
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            leo: -1,
            hw: -1,
            bytes: None,
            local_start: None,
            isr: partition.isr.clone(),
            replicas: partition.replicas.clone(),
        }
    }

    /// Returns the broker's replicas of all topics except the run's own and Kafka's internal ones.
    async fn other_replicas(&mut self) -> Option<Vec<ReplicaReport>> {
        let Response::Cluster(mut cluster) = self.send(Request::Cluster { topics: true }).await?
        else {
            return None;
        };
        for name in [
            &self.shared.topic,
            "__consumer_offsets",
            "__transaction_state",
        ] {
            cluster.topics.remove(name);
        }
        let mut replicas = Vec::new();
        for (topic, partitions) in &mut cluster.topics {
            partitions.retain(|partition| partition.replicas.contains(&self.id));
            partitions.sort_by_key(|partition| partition.partition);
            replicas.extend(
                partitions
                    .iter()
                    .map(|partition| self.replica(topic, partition)),
            );
        }
        Some(replicas)
    }

    /// Returns the partitions that list this broker as a replica in its metadata.
    async fn hosted_partitions(&mut self) -> Option<Vec<PartitionMetadata>> {
        let metadata = match self.send(Request::Metadata).await {
            Some(Response::Metadata(metadata)) => Some(metadata),
            _ => None,
        };
        if let Some(directory) = self.shared.nodes.directory() {
            directory.report(self.node, metadata.clone());
        }
        let Some(mut metadata) = metadata else {
            self.recorded_isrs.forget(self.id);
            return None;
        };
        self.metadata_controller = metadata.controller;
        if self.has_zookeeper() {
            self.share_isrs(&mut metadata.partitions);
        }
        let all = metadata.partitions.into_iter();
        let hosted = all.filter(|partition| partition.replicas.contains(&self.id));
        Some(hosted.collect())
    }

    /// A controller shares the ISRs of its `partitions`. Any other broker updates those that it leads.
    fn share_isrs(&self, partitions: &mut [PartitionMetadata]) {
        if self.metadata_controller == Some(self.id) {
            self.recorded_isrs.record(self.id, partitions);
            return;
        }
        self.recorded_isrs.forget(self.id);
        if let Some(controller) = self.metadata_controller {
            for partition in partitions.iter_mut().filter(|it| it.leader == self.id) {
                self.recorded_isrs.apply(controller, partition);
            }
        }
    }

    /// A broker in ZooKeeper mode has no DescribeQuorum.
    fn has_zookeeper(&self) -> bool {
        self.slow_connection.lacks(Api::DescribeQuorum)
    }

    /// Returns the log end offsets and high watermarks of partitions whose epoch did not change.
    async fn offsets(
        &mut self,
        hosted: &[PartitionMetadata],
    ) -> Option<(BTreeMap<i32, i64>, BTreeMap<i32, i64>)> {
        if hosted.is_empty() {
            return None;
        }
        let partitions = hosted.iter().map(|partition| partition.partition).collect();
        let Response::Offsets(leo) = self.send(Request::LogEnds(partitions)).await? else {
            return None;
        };
        let hw = match self.send(Request::HighWatermarks(leo.clone())).await {
            Some(Response::Offsets(hw)) => hw,
            _ => Vec::new(),
        };
        let after = self.hosted_partitions().await?;
        let epochs = |partitions: &[PartitionMetadata]| -> BTreeMap<i32, i32> {
            let each = partitions.iter().map(|p| (p.partition, p.leader_epoch));
            each.collect()
        };
        let (before, after) = (epochs(hosted), epochs(&after));
        let same_epoch =
            |(partition, _): &(i32, i64)| before.get(partition) == after.get(partition);
        let kept = |offsets: Vec<(i32, i64)>| offsets.into_iter().filter(same_epoch).collect();
        Some((kept(leo), kept(hw)))
    }

    /// Refreshes the log directory state. The previous state is kept if the request fails.
    async fn poll_log_dirs(&mut self) {
        if self.known.is_empty() {
            return;
        }
        let request = Request::LogDirs(self.known.clone());
        if let Some(Response::LogDirs(dirs)) = self.send(request).await {
            self.dirs = dirs;
        }
    }

    async fn poll_local_starts(&mut self) {
        if self.focus != Focus::TieredTopic || self.known.is_empty() {
            return;
        }
        self.local_starts = match self.send(Request::LocalStarts(self.known.clone())).await {
            Some(Response::Offsets(offsets)) => offsets.into_iter().collect(),
            _ => BTreeMap::new(),
        };
    }

    /// Refreshes the active controller, which becomes unknown if the request fails. A broker
    /// in ZooKeeper mode reports the controller in Metadata.
    async fn poll_controller(&mut self) {
        let response = self.send(Request::DescribeQuorum).await;
        self.controller = if let Some(Response::Quorum { leader }) = response {
            leader
        } else if self.has_zookeeper() {
            self.metadata_controller
        } else {
            None
        };
    }

    /// Sends a request. A harness failure or an incompatible broker ends the run.
    async fn send(&mut self, request: Request) -> Option<Response> {
        let connection = match request {
            Request::DescribeQuorum | Request::LogDirs(_) => &mut self.slow_connection,
            _ => &mut self.connection,
        };
        match connection.call(&request, self.pace.timeout).await {
            Ok(response) => return Some(response),
            Err(TransportError::Connection(_)) => connection.close(),
            Err(TransportError::Unsupported(_)) => {}
            Err(fatal) => self.fatal = self.fatal.take().or(Some(fatal)),
        }
        None
    }
}
