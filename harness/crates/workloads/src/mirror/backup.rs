//! Reads the backup as a `read_committed` consumer would, in rounds that begin with its metadata.
//!
//! The remote topic is the one in which this run's records appear, so its name does not matter. Until
//! then, the reader follows every topic that is not internal.

use std::collections::{BTreeMap, VecDeque};

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::error_code::OFFSET_OUT_OF_RANGE;
use plimsoll_checkers::history::mirror::{BackupRead, BackupRecords, KeysChanged, RemoteReplica};
use plimsoll_engine::session::{NodeIndex, NodeInfo};
use plimsoll_kafka_client::messages::records::{Decided, LogEntry, LogSlice, OpenTransactions};
use plimsoll_kafka_client::messages::{
    PartitionMetadata, RecordFormat, Request, Response, TopicPartition, identify,
};

use super::arrivals::Arrivals;
use super::{Call, Cx, Reply, fetch};

enum Step {
    Metadata,
    Fetch(TopicPartition),
    FindStart(TopicPartition),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    Following,
    /// The final read begins once no request is in flight.
    Rewinding,
    FinalRead,
    Done,
}

/// The position in one partition.
#[derive(Default)]
struct Cursor {
    offset: i64,
    /// Whether the last fetch succeeded and reached the high watermark.
    is_at_end: bool,
    uncommitted: OpenTransactions,
}

impl Cursor {
    /// Returns the offsets and numbers of the records that `slice` makes visible.
    fn advance(&mut self, slice: LogSlice) -> Vec<(i64, i64)> {
        self.offset = slice.next_offset;
        self.is_at_end = slice.next_offset >= slice.high_watermark;
        let mut visible = Vec::new();
        for (offset, entry) in slice.entries {
            if let Some(Decided::Committed(records)) = self.uncommitted.push(offset, entry) {
                let numbered = records
                    .iter()
                    .filter_map(|(offset, record)| Some((*offset, identify(record)?)));
                visible.extend(numbered);
            }
        }
        visible
    }
}

pub(super) struct Backup {
    pub nodes: Vec<NodeInfo>,
    format: RecordFormat,
    turn: usize,
    topics: BTreeMap<String, Vec<PartitionMetadata>>,
    pub remote_topic: Option<String>,
    round: VecDeque<Step>,
    in_flight: Option<Step>,
    cursors: BTreeMap<TopicPartition, Cursor>,
    mode: Mode,
}

impl Backup {
    pub fn new(nodes: Vec<NodeInfo>, format: RecordFormat) -> Self {
        Self {
            nodes,
            format,
            turn: 0,
            topics: BTreeMap::new(),
            remote_topic: None,
            round: VecDeque::new(),
            in_flight: None,
            cursors: BTreeMap::new(),
            mode: Mode::Following,
        }
    }

    pub fn names(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.name.clone()).collect()
    }

    pub fn topics(&self) -> impl Iterator<Item = &str> {
        self.topics.keys().map(String::as_str)
    }

    pub fn node_index(&self, id: i32) -> Option<NodeIndex> {
        self.nodes.iter().position(|node| node.id == id)
    }

    pub fn replicas(&self, topic: &str) -> Vec<RemoteReplica> {
        let mut replicas = Vec::new();
        for partition in self.topics.get(topic).into_iter().flatten() {
            let is_replica = |node: &&NodeInfo| partition.replicas.contains(&node.id);
            replicas.extend(
                self.nodes
                    .iter()
                    .filter(is_replica)
                    .map(|node| RemoteReplica {
                        node: node.name.clone(),
                        partition: partition.partition,
                        is_leader: node.id == partition.leader,
                    }),
            );
        }
        replicas
    }

    /// Returns a call to the next broker in turn.
    pub fn call_any(&mut self, request: Request) -> Call {
        let brokers = self.nodes.iter().filter(|node| node.is_broker).count();
        self.turn = (self.turn + 1) % brokers.max(1);
        Call::Backup(self.turn, request)
    }

    /// Returns a call to the leader of a partition, if it has one.
    pub fn call_leader(&self, topic: &str, partition: i32, request: Request) -> Option<Call> {
        let mut partitions = self.topics.get(topic)?.iter();
        let leader = partitions
            .find(|metadata| metadata.partition == partition)?
            .leader;
        let request = Request::OnTopic(topic.to_owned(), Box::new(request));
        Some(Call::Backup(self.node_index(leader)?, request))
    }

    /// Returns the partitions of the remote topic, or of the topics that may turn out to be it.
    fn followed(&self) -> impl Iterator<Item = TopicPartition> {
        let topics = self
            .topics
            .iter()
            .filter(|(name, _)| match &self.remote_topic {
                Some(remote) => remote == *name,
                None => !name.starts_with("__") && !name.ends_with("internal"),
            });
        topics.flat_map(|(name, all)| {
            all.iter()
                .map(move |metadata| TopicPartition::new(name, metadata.partition))
        })
    }

    pub fn remote_partitions(&self) -> Vec<i32> {
        self.followed().map(|followed| followed.partition).collect()
    }

    /// Returns whether the remote topic has been read to its end, and still responds.
    pub fn is_current(&self) -> bool {
        let is_at_end = |partition: TopicPartition| {
            self.cursors
                .get(&partition)
                .is_some_and(|cursor| cursor.is_at_end)
        };
        self.followed().next().is_some() && self.followed().all(is_at_end)
    }

    /// Starts the final read, unless it has begun.
    pub fn rewind(&mut self) {
        if self.mode == Mode::Following {
            self.mode = Mode::Rewinding;
        }
    }

    pub fn is_read(&self) -> bool {
        self.mode == Mode::Done
    }

    pub fn next(&mut self) -> Option<Call> {
        if self.mode == Mode::Rewinding {
            self.mode = Mode::FinalRead;
            self.cursors.clear();
            self.round = VecDeque::from([Step::Metadata]);
        }
        while let Some(step) = self.round.pop_front() {
            if let Some(call) = self.call(&step) {
                self.in_flight = Some(step);
                return Some(call);
            }
        }
        if !self.is_read() {
            self.round.push_back(Step::Metadata);
        }
        None
    }

    fn call(&mut self, step: &Step) -> Option<Call> {
        match step {
            Step::Metadata => Some(self.call_any(Request::Cluster { topics: true })),
            Step::Fetch(partition) => {
                let cursor = self.cursors.entry(partition.clone()).or_default();
                let request = Request::FetchLog(fetch(partition.partition, cursor.offset));
                let call = self.call_leader(&partition.topic, partition.partition, request);
                if call.is_none() {
                    self.mark_unavailable(partition);
                }
                call
            }
            Step::FindStart(partition) => self.call_leader(
                &partition.topic,
                partition.partition,
                Request::LogStart(partition.partition),
            ),
        }
    }

    fn mark_unavailable(&mut self, partition: &TopicPartition) {
        if let Some(cursor) = self.cursors.get_mut(partition) {
            cursor.is_at_end = false;
        }
    }

    /// Handles a reply, and returns whether the next request can follow at once.
    pub fn reply(&mut self, reply: Reply, arrivals: &mut Arrivals, cx: &mut Cx) -> bool {
        match (self.in_flight.take(), reply) {
            // A broker that lists no brokers has no metadata yet.
            (Some(Step::Metadata), Ok(Response::Cluster(metadata)))
                if !metadata.brokers.is_empty() =>
            {
                self.topics = metadata.topics;
                self.round = self.followed().map(Step::Fetch).collect();
            }
            (Some(Step::Metadata), _) => {
                self.round = self.followed().map(Step::Fetch).collect();
                return false;
            }
            (Some(Step::Fetch(partition)), Ok(Response::Log(slice))) if slice.code == 0 => {
                self.read(partition, slice, arrivals, cx);
            }
            (Some(Step::Fetch(partition)), reply) => {
                self.mark_unavailable(&partition);
                if matches!(reply, Ok(Response::Log(slice)) if slice.code == OFFSET_OUT_OF_RANGE) {
                    self.round.push_front(Step::FindStart(partition));
                }
            }
            (Some(Step::FindStart(partition)), Ok(Response::Offsets(starts))) => {
                if let Some((_, start)) = starts.first() {
                    self.cursors.entry(partition).or_default().offset = *start;
                }
            }
            (Some(Step::FindStart(_)) | None, _) => {}
        }
        true
    }

    fn read(
        &mut self,
        from: TopicPartition,
        slice: LogSlice,
        arrivals: &mut Arrivals,
        cx: &mut Cx,
    ) {
        if self.mode == Mode::FinalRead {
            self.record_changed_keys(&slice, cx);
        }
        let cursor = self.cursors.entry(from.clone()).or_default();
        let has_more = (cursor.offset + 1..slice.high_watermark).contains(&slice.next_offset);
        let mut records = cursor.advance(slice);
        records.retain(|(_, value)| arrivals.is_of_this_run(*value));
        if !records.is_empty()
            && *self.remote_topic.get_or_insert_with(|| from.topic.clone()) == from.topic
        {
            self.record(&from, records, arrivals, cx);
        }
        if has_more {
            self.round.push_front(Step::Fetch(from));
        } else if self.mode == Mode::FinalRead && self.is_current() {
            self.mode = Mode::Done;
            self.round.clear();
            cx.record(BackupRead {}.to_op());
        }
    }

    fn record_changed_keys(&self, slice: &LogSlice, cx: &mut Cx) {
        let mut values = Vec::new();
        for (_, entry) in &slice.entries {
            if let LogEntry::Record { record, .. } = entry
                && let Some(value) = identify(record)
                && let Some(sent) = self.format.record(value).key
                && record.key.as_ref() != Some(&sent)
            {
                values.push(value);
            }
        }
        if !values.is_empty() {
            cx.record(KeysChanged { values }.to_op());
        }
    }

    fn record(
        &self,
        partition: &TopicPartition,
        mut records: Vec<(i64, i64)>,
        arrivals: &mut Arrivals,
        cx: &mut Cx,
    ) {
        let is_final = self.mode == Mode::FinalRead;
        records.retain(|(_, value)| {
            let is_new = arrivals.arrive(*value, cx.now_ns, cx.stats.active_faults > 0);
            (is_new || is_final) && *value >= arrivals.first_value()
        });
        if !records.is_empty() {
            let key = partition.key();
            let seen = BackupRecords {
                key,
                records,
                is_final,
            };
            cx.record(seen.to_op());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_of_a_transaction_count_only_once_it_commits() {
        let record = |producer_id, value| LogEntry::Record {
            transaction: Some(producer_id),
            record: RecordFormat::default().record(value),
        };
        let marker = |producer_id, committed| LogEntry::Marker {
            producer_id,
            committed,
        };
        let mut cursor = Cursor::default();
        let mut advance = |entries| {
            cursor.advance(LogSlice {
                entries,
                ..LogSlice::default()
            })
        };
        assert!(advance(vec![(0, record(1, 7)), (1, record(2, 8))]).is_empty());
        assert_eq!(
            advance(vec![(2, marker(1, false)), (3, marker(2, true))]),
            [(1, 8)]
        );
    }
}
