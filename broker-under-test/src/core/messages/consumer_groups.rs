//! Requests and responses of the classic consumer group protocol.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::core::errors::ErrorCode;
use crate::core::ids::TopicPartition;
use crate::core::metadata::consumer_groups::{CommittedOffset, GroupMetadata, GroupState, Member};

/// A request to the group coordinator.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum GroupRequest {
    /// JoinGroup (key 11).
    Join(JoinRequest),
    /// SyncGroup (key 14). The leader includes the assignments, by member ID.
    Sync(Sender, BTreeMap<String, Bytes>),
    /// Heartbeat (key 12).
    Heartbeat(Sender),
    /// LeaveGroup (key 13), with the group ID.
    Leave(String, Vec<MemberIdentity>),
    /// OffsetCommit (key 8).
    Commit(Sender, Vec<(TopicPartition, CommittedOffset)>),
    /// OffsetFetch (key 9), with the group ID. `None` requests all committed offsets.
    FetchOffsets(String, Option<Vec<TopicPartition>>),
    /// DescribeGroups (key 15), with the group IDs.
    Describe(BTreeSet<String>),
    /// ListGroups (key 16), with the lowercase states to list (KIP-518). Empty means all.
    List(BTreeSet<String>),
}

/// The response to the [`GroupRequest`] of the same name.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum GroupResponse {
    /// The generation that the member joined.
    Join(JoinResponse),
    /// The member's assignment.
    Sync(ErrorCode, Bytes),
    /// `REBALANCE_IN_PROGRESS` tells the member to rejoin.
    Heartbeat(ErrorCode),
    /// One result per member.
    Leave(ErrorCode, Vec<(MemberIdentity, ErrorCode)>),
    /// One result per partition.
    Commit(Vec<(TopicPartition, ErrorCode)>),
    /// The committed offset of each partition, if it has one.
    FetchOffsets(ErrorCode, Vec<(TopicPartition, Option<CommittedOffset>)>),
    /// The metadata of each group, if it exists.
    Describe(ErrorCode, Vec<(String, Option<GroupMetadata>)>),
    /// The groups as `(ID, protocol type, state)`.
    List(ErrorCode, Vec<(String, String, GroupState)>),
}

/// The IDs of a group member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberIdentity {
    /// The ID assigned by the coordinator. Empty if there is none.
    pub id: String,
    /// The `group.instance.id` of a static member (KIP-345).
    pub instance_id: Option<String>,
}

/// The membership that the sender of a request claims.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sender {
    /// The group ID.
    pub group: String,
    /// The generation, or -1 for a client that is not a member.
    pub generation: i32,
    /// The member.
    pub member: MemberIdentity,
}

/// A JoinGroup request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JoinRequest {
    /// The group ID.
    pub group: String,
    /// The member ID. Empty for a new member.
    pub member_id: String,
    /// Whether the client understands `MEMBER_ID_REQUIRED` (KIP-394).
    pub requires_member_id: bool,
    /// The kind of group, such as `consumer`.
    pub protocol_type: String,
    /// The member's settings, without an assignment.
    pub member: Member,
}

/// A JoinGroup response.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JoinResponse {
    /// The error code.
    pub error: ErrorCode,
    /// The generation, or -1.
    pub generation: i32,
    /// The selected assignment protocol.
    pub protocol: String,
    /// The ID of the member that computes the assignments.
    pub leader: String,
    /// The recipient's member ID.
    pub member_id: String,
    /// All members and their subscriptions, if the recipient is the leader.
    pub members: Vec<(MemberIdentity, Bytes)>,
}

impl GroupResponse {
    /// Creates the response to a failed JoinGroup request.
    #[must_use]
    pub(crate) fn join_error(error: ErrorCode, member_id: &str) -> Self {
        Self::Join(JoinResponse {
            error,
            generation: -1,
            protocol: String::new(),
            leader: String::new(),
            member_id: member_id.to_owned(),
            members: Vec::new(),
        })
    }
}

impl GroupRequest {
    /// Returns the response that fails the whole request with `error`.
    #[must_use]
    pub(crate) fn error_response(&self, error: ErrorCode) -> GroupResponse {
        match self {
            Self::Join(join) => GroupResponse::join_error(error, &join.member_id),
            Self::Sync(..) => GroupResponse::Sync(error, Bytes::new()),
            Self::Heartbeat(_) => GroupResponse::Heartbeat(error),
            Self::Leave(..) => GroupResponse::Leave(error, Vec::new()),
            Self::Commit(_, offsets) => {
                GroupResponse::Commit(offsets.iter().map(|(tp, _)| (tp.clone(), error)).collect())
            }
            Self::FetchOffsets(_, partitions) => {
                let unknown = partitions.iter().flatten().map(|tp| (tp.clone(), None));
                GroupResponse::FetchOffsets(error, unknown.collect())
            }
            Self::Describe(ids) => {
                GroupResponse::Describe(error, ids.iter().map(|id| (id.clone(), None)).collect())
            }
            Self::List(_) => GroupResponse::List(error, Vec::new()),
        }
    }
}
