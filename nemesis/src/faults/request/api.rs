//! The Kafka APIs that request faults can select, and the errors that they can inject.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// An API that producers or consumers use. The discriminant is its API key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the names are defined by the Kafka protocol")]
pub enum Api {
    Produce = 0,
    Fetch = 1,
    ListOffsets = 2,
    Metadata = 3,
    OffsetCommit = 8,
    OffsetFetch = 9,
    FindCoordinator = 10,
    JoinGroup = 11,
    Heartbeat = 12,
    LeaveGroup = 13,
    SyncGroup = 14,
    ApiVersions = 18,
    InitProducerId = 22,
    OffsetForLeaderEpoch = 23,
    AddPartitionsToTxn = 24,
    AddOffsetsToTxn = 25,
    EndTxn = 26,
    TxnOffsetCommit = 28,
    ConsumerGroupHeartbeat = 68,
}

/// An error that a fault can inject. The discriminant is its error code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
#[expect(missing_docs, reason = "the names are defined by the Kafka protocol")]
pub enum ErrorCode {
    CorruptMessage = 2,
    UnknownTopicOrPartition = 3,
    LeaderNotAvailable = 5,
    NotLeaderOrFollower = 6,
    RequestTimedOut = 7,
    MessageTooLarge = 10,
    CoordinatorLoadInProgress = 14,
    CoordinatorNotAvailable = 15,
    NotCoordinator = 16,
    NotEnoughReplicas = 19,
    NotEnoughReplicasAfterAppend = 20,
    IllegalGeneration = 22,
    UnknownMemberId = 25,
    RebalanceInProgress = 27,
    TopicAuthorizationFailed = 29,
    GroupAuthorizationFailed = 30,
    OutOfOrderSequenceNumber = 45,
    InvalidProducerEpoch = 47,
    ConcurrentTransactions = 51,
    TransactionalIdAuthorizationFailed = 53,
    KafkaStorageError = 56,
    UnknownProducerId = 59,
    FetchSessionIdNotFound = 70,
    InvalidFetchSessionEpoch = 71,
    FencedLeaderEpoch = 74,
    UnknownLeaderEpoch = 75,
    OffsetNotAvailable = 78,
    UnstableOffsetCommit = 88,
    ProducerFenced = 90,
    UnknownTopicId = 100,
    FencedMemberEpoch = 110,
    StaleMemberEpoch = 113,
}

/// The errors that a broker can return for one API.
///
/// `OFFSET_OUT_OF_RANGE` is not here, because it misstates a log and permits a reset. The proxy makes
/// `UNKNOWN_MEMBER_ID` true by removing the member.
#[derive(Clone, Copy, Debug)]
pub struct ApiErrors {
    /// Returned although the request takes effect. For Produce, they require `acks=all`.
    pub after_applying: &'static [ErrorCode],
    /// Returned instead of applying the request. A client must work again once they stop.
    pub recoverable: &'static [ErrorCode],
    /// The same, but a client may give up, duplicate or wait for minutes, unless the scenario rules that out.
    /// Those about a generation or an epoch do not change the broker's own.
    pub fatal: &'static [ErrorCode],
}

impl ApiErrors {
    /// Returns the errors that are returned instead of applying the request.
    pub fn rejections(self) -> Vec<ErrorCode> {
        [self.recoverable, self.fatal].concat()
    }
}

impl Api {
    /// The name of [`Api::ALL`] in a list of APIs.
    pub const ALL_NAME: &str = "all";
    /// Every API, in the order of the keys.
    #[rustfmt::skip]
    pub const ALL: [Self; 19] = [
        Self::Produce, Self::Fetch, Self::ListOffsets, Self::Metadata, Self::OffsetCommit,
        Self::OffsetFetch, Self::FindCoordinator, Self::JoinGroup, Self::Heartbeat, Self::LeaveGroup,
        Self::SyncGroup, Self::ApiVersions, Self::InitProducerId, Self::OffsetForLeaderEpoch,
        Self::AddPartitionsToTxn, Self::AddOffsetsToTxn, Self::EndTxn, Self::TxnOffsetCommit,
        Self::ConsumerGroupHeartbeat,
    ];

    /// Parses a list of names, or [`Api::ALL_NAME`].
    ///
    /// # Errors
    /// If a name is unknown.
    pub fn parse_list(names: &[&str]) -> Result<Vec<Self>, String> {
        match names {
            [Self::ALL_NAME] => Ok(Self::ALL.into()),
            _ => names.iter().map(|name| name.parse()).collect(),
        }
    }

    /// Returns whether a request leaves the logs, groups and transactions as they are.
    pub fn is_read(self) -> bool {
        matches!(
            self,
            Self::Fetch
                | Self::ListOffsets
                | Self::Metadata
                | Self::OffsetFetch
                | Self::FindCoordinator
                | Self::ApiVersions
                | Self::OffsetForLeaderEpoch
        )
    }

    /// Returns the errors that faults can inject. Some also depend on the request's version or fields.
    #[rustfmt::skip]
    pub fn errors(self) -> ApiErrors {
        use ErrorCode::*;
        const MOVED: &[ErrorCode] = &[CoordinatorNotAvailable, NotCoordinator];
        const UNAVAILABLE: &[ErrorCode] = &[CoordinatorNotAvailable, NotCoordinator, CoordinatorLoadInProgress];
        const BUSY: &[ErrorCode] = &[CoordinatorNotAvailable, NotCoordinator, CoordinatorLoadInProgress, ConcurrentTransactions];
        // A client may wait until its metadata has a newer epoch (KIP-320).
        const PARTITION: &[ErrorCode] = &[TopicAuthorizationFailed, FencedLeaderEpoch];
        const GROUP: &[ErrorCode] = &[GroupAuthorizationFailed];
        const MEMBER: &[ErrorCode] = &[GroupAuthorizationFailed, IllegalGeneration];
        const TRANSACTION: &[ErrorCode] = &[TransactionalIdAuthorizationFailed, ProducerFenced];
        let row = |after_applying, recoverable, fatal| ApiErrors { after_applying, recoverable, fatal };
        match self {
            Self::Produce => row(
                &[RequestTimedOut, NotEnoughReplicasAfterAppend, NotLeaderOrFollower],
                &[
                    NotLeaderOrFollower, NotEnoughReplicas, RequestTimedOut, UnknownTopicOrPartition,
                    KafkaStorageError, CorruptMessage,
                ],
                &[
                    TopicAuthorizationFailed, MessageTooLarge, UnknownProducerId, OutOfOrderSequenceNumber,
                    InvalidProducerEpoch,
                ],
            ),
            Self::Fetch => row(
                &[NotLeaderOrFollower],
                &[
                    NotLeaderOrFollower, UnknownLeaderEpoch, UnknownTopicOrPartition, UnknownTopicId,
                    KafkaStorageError, FetchSessionIdNotFound,
                ],
                &[TopicAuthorizationFailed, FencedLeaderEpoch, InvalidFetchSessionEpoch],
            ),
            Self::ListOffsets => row(
                &[],
                &[NotLeaderOrFollower, UnknownLeaderEpoch, UnknownTopicOrPartition, KafkaStorageError, OffsetNotAvailable],
                PARTITION,
            ),
            Self::OffsetForLeaderEpoch => row(
                &[],
                &[NotLeaderOrFollower, UnknownLeaderEpoch, UnknownTopicOrPartition, KafkaStorageError],
                PARTITION,
            ),
            // A group does not assign an unknown topic until its leader's next periodic refresh.
            Self::Metadata => row(&[], &[LeaderNotAvailable], &[UnknownTopicOrPartition, TopicAuthorizationFailed]),
            Self::ApiVersions => row(&[], &[], &[]),
            Self::FindCoordinator => row(&[], &[CoordinatorNotAvailable], &[]),
            Self::OffsetFetch => row(
                &[],
                &[CoordinatorNotAvailable, NotCoordinator, CoordinatorLoadInProgress, UnstableOffsetCommit],
                &[GroupAuthorizationFailed, StaleMemberEpoch],
            ),
            Self::OffsetCommit => row(
                MOVED,
                &[CoordinatorNotAvailable, NotCoordinator, CoordinatorLoadInProgress, UnknownTopicOrPartition, UnknownMemberId],
                &[GroupAuthorizationFailed, TopicAuthorizationFailed, IllegalGeneration, StaleMemberEpoch],
            ),
            Self::JoinGroup | Self::LeaveGroup => row(&[], UNAVAILABLE, GROUP),
            // A coordinator that is loading responds with REBALANCE_IN_PROGRESS.
            Self::SyncGroup => row(&[], &[CoordinatorNotAvailable, NotCoordinator, RebalanceInProgress, UnknownMemberId], MEMBER),
            Self::Heartbeat => row(MOVED, &[CoordinatorNotAvailable, NotCoordinator, UnknownMemberId], MEMBER),
            Self::ConsumerGroupHeartbeat => row(
                &[],
                &[CoordinatorNotAvailable, NotCoordinator, CoordinatorLoadInProgress, UnknownMemberId],
                &[GroupAuthorizationFailed, FencedMemberEpoch],
            ),
            Self::InitProducerId => row(&[], BUSY, TRANSACTION),
            Self::AddPartitionsToTxn => row(
                MOVED,
                &[CoordinatorNotAvailable, NotCoordinator, CoordinatorLoadInProgress, ConcurrentTransactions, UnknownTopicOrPartition],
                &[TransactionalIdAuthorizationFailed, TopicAuthorizationFailed, ProducerFenced],
            ),
            Self::AddOffsetsToTxn | Self::EndTxn => row(MOVED, BUSY, TRANSACTION),
            Self::TxnOffsetCommit => row(
                MOVED,
                &[CoordinatorNotAvailable, NotCoordinator, CoordinatorLoadInProgress, UnknownTopicOrPartition],
                &[TransactionalIdAuthorizationFailed, GroupAuthorizationFailed, IllegalGeneration],
            ),
        }
    }
}

impl ErrorCode {
    /// Returns whether a client may conclude that no attempt of its batch was appended, and send the
    /// records again with a new identity (KIP-360).
    pub fn denies_append(self) -> bool {
        matches!(
            self,
            Self::MessageTooLarge
                | Self::UnknownProducerId
                | Self::OutOfOrderSequenceNumber
                | Self::InvalidProducerEpoch
        )
    }

    /// Returns whether a broker can return it for some partitions of a topic, and not for the others.
    pub fn is_per_partition(self, api: Api) -> bool {
        match self {
            Self::UnknownTopicOrPartition => api != Api::Metadata,
            Self::CorruptMessage
            | Self::LeaderNotAvailable
            | Self::NotLeaderOrFollower
            | Self::RequestTimedOut
            | Self::MessageTooLarge
            | Self::NotEnoughReplicas
            | Self::KafkaStorageError
            | Self::FencedLeaderEpoch
            | Self::UnknownLeaderEpoch
            | Self::OffsetNotAvailable
            | Self::UnstableOffsetCommit => true,
            _ => false,
        }
    }
}

impl FromStr for Api {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let api = Self::ALL.into_iter().find(|api| api.to_string() == name);
        api.ok_or_else(|| {
            let known = Self::ALL.map(|api| format!("`{api}`")).join(", ");
            format!("unknown API `{name}`, expected one of {known}")
        })
    }
}

impl fmt::Display for Api {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl fmt::Display for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
