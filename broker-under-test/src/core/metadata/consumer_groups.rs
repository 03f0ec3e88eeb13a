//! The replicated state of consumer groups, which Kafka keeps in `__consumer_offsets`.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::core::ids::TopicPartition;

/// The memory charged for a group, member, protocol or offset, in addition to its strings.
pub(crate) const ITEM_BYTES: usize = 128;

/// A group's position in the rebalance protocol.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum GroupState {
    /// The group has no members.
    #[default]
    Empty,
    /// The coordinator is waiting for the members to rejoin.
    PreparingRebalance,
    /// The coordinator is waiting for the leader's assignments.
    CompletingRebalance,
    /// Every member has an assignment.
    Stable,
}

impl GroupState {
    /// Returns Kafka's name for the state.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Stable => "Stable",
        }
    }
}

/// The membership of a group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GroupMetadata {
    /// The rebalance state.
    pub state: GroupState,
    /// A number that increases with each rebalance.
    pub generation: i32,
    /// The kind of group, such as `consumer`.
    pub protocol_type: String,
    /// The assignment protocol of this generation, such as `range`.
    pub protocol: String,
    /// The ID of the member that computes the assignments.
    pub leader: String,
    /// The members, by ID.
    pub members: BTreeMap<String, Member>,
}

/// A group member. Subscriptions and assignments are opaque to the broker.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Member {
    /// The `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<String>,
    /// The `client.id`.
    pub client_id: String,
    /// The client's address in Kafka's format, such as `/10.0.0.1`.
    pub client_host: String,
    /// The time without a heartbeat after which the member is removed.
    pub session_timeout_ms: u64,
    /// How long a rebalance waits for the member (KIP-62).
    pub rebalance_timeout_ms: u64,
    /// The supported protocols and the subscription for each, in order of preference.
    pub protocols: Vec<(String, Bytes)>,
    /// The latest assignment.
    pub assignment: Bytes,
}

impl Member {
    /// Returns the subscription for `protocol`, if the member supports it.
    #[must_use]
    pub(crate) fn subscription(&self, protocol: &str) -> Option<Bytes> {
        let found = self.protocols.iter().find(|(name, _)| name == protocol);
        found.map(|(_, subscription)| subscription.clone())
    }

    /// Returns the approximate memory used, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let protocol = |(name, data): &(String, Bytes)| ITEM_BYTES + name.len() + data.len();
        ITEM_BYTES
            + self.instance_id.as_ref().map_or(0, String::len)
            + self.client_id.len()
            + self.client_host.len()
            + self.protocols.iter().map(protocol).sum::<usize>()
            + self.assignment.len()
    }
}

/// A group's position in one partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommittedOffset {
    /// The offset of the next record to consume.
    pub offset: i64,
    /// The leader epoch of the last consumed record (KIP-320), or -1.
    pub leader_epoch: i32,
    /// Text that the client stores with the offset.
    pub metadata: String,
}

impl CommittedOffset {
    /// Returns the approximate memory needed to store this offset for `tp`, in bytes.
    pub(crate) fn bytes(&self, tp: &TopicPartition) -> usize {
        ITEM_BYTES + tp.topic.len() + self.metadata.len()
    }
}

/// The committed offsets of all groups.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Offsets {
    groups: BTreeMap<String, BTreeMap<TopicPartition, CommittedOffset>>,
    bytes: usize,
}

impl Offsets {
    pub fn get(&self, group: &str, tp: &TopicPartition) -> Option<&CommittedOffset> {
        self.groups.get(group)?.get(tp)
    }

    /// Returns the partitions for which `group` has committed an offset.
    pub fn partitions(&self, group: &str) -> Vec<TopicPartition> {
        let offsets = self.groups.get(group).into_iter();
        offsets.flat_map(BTreeMap::keys).cloned().collect()
    }

    /// Returns the approximate memory used, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn commit(
        &mut self,
        group: String,
        offsets: Vec<(TopicPartition, CommittedOffset)>,
    ) {
        let stored = self.groups.entry(group).or_default();
        for (tp, offset) in offsets {
            self.bytes += offset.bytes(&tp);
            self.bytes -= stored
                .insert(tp.clone(), offset)
                .map_or(0, |old| old.bytes(&tp));
        }
    }

    pub(super) fn delete_topic(&mut self, topic: &str) {
        for stored in self.groups.values_mut() {
            stored.retain(|tp, offset| {
                let is_deleted = &*tp.topic == topic;
                if is_deleted {
                    self.bytes -= offset.bytes(tp);
                }
                !is_deleted
            });
        }
    }
}
