//! Tracks and records the rebalance events of one member.

use std::collections::BTreeMap;

use plimsoll_checkers::history::Value;
use plimsoll_checkers::history::member::{ASSIGNED, AssignmentChange, LOST, NO_OFFSET, REVOKED};
use plimsoll_engine::session::key;
use plimsoll_engine::tasks::ClientProcess;
use plimsoll_kafka_client::messages::TopicPartition;
use serde_json::json;

use crate::clients::library::{Rebalance, RebalanceKind};

/// The partitions that a member considers its own.
pub(super) struct Assignment {
    /// The number of the event that assigned each partition.
    pub partitions: BTreeMap<TopicPartition, u64>,
    pub events: u64,
    /// Whether the member's last poll returned records, and it has not begun another.
    pub holds_records: bool,
    /// Events arrive during other operations, so they need their own process.
    ops: ClientProcess,
}

impl Assignment {
    pub fn new(ops: ClientProcess) -> Self {
        Self {
            partitions: BTreeMap::new(),
            events: 0,
            holds_records: false,
            ops,
        }
    }

    pub fn apply(&mut self, event: Rebalance) {
        let keys = event
            .partitions
            .iter()
            .map(|partition| key(&partition.topic, partition.partition));
        let change = AssignmentChange {
            partitions: keys.collect(),
            generation: event.generation,
            member_id: event.member_id,
        };
        let f = match event.kind {
            RebalanceKind::Assigned => ASSIGNED,
            RebalanceKind::Revoked => REVOKED,
            RebalanceKind::Lost => LOST,
            RebalanceKind::NoOffset => NO_OFFSET,
        };
        self.ops.invoke(f, Value::None).ok(json!(change).into());
        self.events += 1;
        for partition in event.partitions {
            match event.kind {
                RebalanceKind::Assigned => self.partitions.insert(partition, self.events),
                RebalanceKind::Revoked | RebalanceKind::Lost => self.partitions.remove(&partition),
                RebalanceKind::NoOffset => None,
            };
        }
    }
}
