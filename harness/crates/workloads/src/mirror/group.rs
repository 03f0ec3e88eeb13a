//! A consumer that processes the source topic in rounds, and commits its offsets after each.
//!
//! It assigns the partitions to itself, because only its commits matter to a mirror.

use std::collections::{BTreeMap, VecDeque};

use plimsoll_checkers::history::Observation;
use plimsoll_checkers::history::mirror::GroupProcessed;
use plimsoll_engine::session::{NodeIndex, key};
use plimsoll_kafka_client::messages::groups::{CoordinatorKey, GroupRequest, GroupResponse};
use plimsoll_kafka_client::messages::{Fetched, Request, Response};

use super::{Call, Cx, Reply, describe_error, fetch};
use crate::log::LogWorkload;

/// The group stays this many records behind the end of each partition, so that there is something to
/// skip. It is well below `offset.lag.max`, since older mirrors cannot translate a larger lag.
const LAG: i64 = 25;

/// Offsets by partition number.
pub(super) type Offsets = BTreeMap<i32, i64>;

enum Step {
    Fetch(i32),
    FindCoordinator,
    Commit(Offsets),
}

#[derive(Default)]
pub(super) struct Group {
    pub id: String,
    /// The next offset to process in each partition.
    positions: Offsets,
    /// The last acknowledged commit.
    pub committed: Offsets,
    /// The high watermarks in the last fetches.
    pub ends: Offsets,
    pub last_error: Option<String>,
    coordinator: Option<NodeIndex>,
    turn: usize,
    round: VecDeque<i32>,
    has_tried_commit: bool,
    in_flight: Option<Step>,
}

impl Group {
    pub fn new(id: String) -> Self {
        Self {
            id,
            ..Self::default()
        }
    }

    /// Makes the group continue at `offset` of a partition that ends there.
    pub fn start_at(&mut self, partition: i32, offset: i64) {
        self.positions.insert(partition, offset);
        self.ends.insert(partition, offset);
        self.committed.clear();
    }

    pub fn find_coordinator(&self) -> Request {
        let key = CoordinatorKey::Group(self.id.clone());
        Request::Group(GroupRequest::FindCoordinator(key))
    }

    /// The group pauses with the producers of `log`.
    pub fn next(&mut self, log: &LogWorkload, cx: &Cx) -> Option<Call> {
        if log.is_paused() {
            return None;
        }
        while let Some(partition) = self.round.pop_front() {
            let (leader, offset) = (
                log.known_leader(partition, cx),
                self.positions.get(&partition),
            );
            if let Some((leader, offset)) = leader.zip(offset.copied()) {
                self.in_flight = Some(Step::Fetch(partition));
                return Some(Call::Primary(
                    leader,
                    Request::Fetch(fetch(partition, offset)),
                ));
            }
        }
        if !self.has_tried_commit && self.positions != self.committed {
            return Some(self.commit(cx));
        }
        self.round.extend(0..cx.settings.partitions);
        self.has_tried_commit = false;
        None
    }

    fn commit(&mut self, cx: &Cx) -> Call {
        let Some(coordinator) = self.coordinator else {
            self.turn = (self.turn + 1) % cx.settings.brokers().count().max(1);
            self.in_flight = Some(Step::FindCoordinator);
            return Call::Primary(self.turn, self.find_coordinator());
        };
        self.has_tried_commit = true;
        self.in_flight = Some(Step::Commit(self.positions.clone()));
        let request = GroupRequest::Commit {
            group: self.id.clone(),
            offsets: self.positions.clone().into_iter().collect(),
        };
        Call::Primary(coordinator, Request::Group(request))
    }

    /// Handles a reply, and returns whether the next request can follow at once.
    pub fn reply(&mut self, reply: Reply, cx: &mut Cx) -> bool {
        match (self.in_flight.take(), reply) {
            (Some(Step::Fetch(partition)), Ok(Response::Fetched { code: 0, fetched })) => {
                self.process(partition, fetched, cx);
            }
            (
                Some(Step::FindCoordinator),
                Ok(Response::Group(GroupResponse::Coordinator(coordinator))),
            ) => {
                self.coordinator = cx.cluster.node_index(coordinator.id);
                return self.coordinator.is_some();
            }
            (Some(Step::Commit(offsets)), Ok(Response::Group(GroupResponse::Committed))) => {
                self.committed = offsets;
            }
            (_, reply) => {
                self.last_error = Some(describe_error(&reply));
                self.coordinator = None;
                return false;
            }
        }
        true
    }

    fn process(&mut self, partition: i32, fetched: Fetched, cx: &mut Cx) {
        let (mut records, limit) = (fetched.records, fetched.high_watermark - LAG);
        self.ends.insert(partition, fetched.high_watermark);
        records.retain(|(offset, _)| *offset < limit);
        let Some(position) = records.last().map(|(offset, _)| offset + 1) else {
            return;
        };
        self.positions.insert(partition, position);
        if position < limit {
            self.round.push_back(partition);
        }
        cx.cluster.delivered(partition, position, cx.now_ns);
        cx.stats.reads += 1;
        let key = key(&cx.settings.topic, partition);
        cx.record(GroupProcessed { key, records }.to_op());
    }
}
