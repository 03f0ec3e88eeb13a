//! Requests about consumer groups and coordinators.

use super::BrokerMetadata;

/// The subject of a FindCoordinator request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CoordinatorKey {
    /// A group id.
    Group(String),
    /// A transactional id.
    Transaction(String),
}

/// A request about a group from a client that does not join it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupRequest {
    /// Lists the groups that the node coordinates.
    List,
    /// Finds a coordinator.
    FindCoordinator(CoordinatorKey),
    /// Fetches a group's committed offsets.
    Offsets {
        /// The group id.
        group: String,
        /// The partitions of the topic.
        partitions: Vec<i32>,
        /// Waits for pending commits, if the broker can (KIP-447). Otherwise, a new coordinator of
        /// Kafka 4 returns old offsets until its high watermark has caught up.
        require_stable: bool,
    },
    /// Commits offsets for a group without members, as a consumer with assigned partitions does.
    Commit {
        /// The group id.
        group: String,
        /// `(partition, offset)` pairs of the topic.
        offsets: Vec<(i32, i64)>,
    },
    /// Describes a group that uses the classic protocol.
    DescribeClassic(String),
    /// Describes a group that uses the consumer protocol (KIP-848).
    DescribeConsumer(String),
    /// Removes a member, in either protocol.
    Evict {
        /// The group id.
        group: String,
        /// The member id.
        member: String,
    },
}

/// The response to a [`GroupRequest`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupResponse {
    /// The request failed with this error code.
    Error(i16),
    /// Group ids.
    Groups(Vec<String>),
    /// The coordinator.
    Coordinator(BrokerMetadata),
    /// `(partition, offset)` pairs, with -1 for no commit. Partitions with an error are omitted.
    Offsets(Vec<(i32, i64)>),
    /// Every offset has been committed.
    Committed,
    /// The group's state and members.
    Described(GroupDescription),
    /// The member has been removed.
    Evicted,
}

/// A group according to its coordinator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupDescription {
    /// The state, such as `Stable`.
    pub state: String,
    /// The group epoch (KIP-848).
    pub epoch: Option<i32>,
    /// The current members.
    pub members: Vec<MemberDescription>,
}

/// A member according to its coordinator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberDescription {
    /// The member id.
    pub id: String,
    /// The member's `client.id`.
    pub client_id: String,
    /// The member's address, as in `/10.0.0.1`.
    pub host: String,
    /// The assigned partitions, as in `input-0`.
    pub partitions: Vec<String>,
}
