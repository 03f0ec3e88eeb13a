//! The ways in which an anomaly can be seen to come about.
//!
//! A kind of cause follows from what the logs, the clients and the requests showed, and never from
//! which fault was injected. Soaks put its name in their signatures, so renaming one breaks the files
//! of accepted findings. The documentation of each variant is also its description in reports.

use serde::{Deserialize, Serialize};
use strum::{EnumMessage, IntoStaticStr, VariantArray};

/// How an anomaly came about.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    EnumMessage,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum CauseKind {
    // A producer's reports.
    /// The producer gave a record the producer id, epoch and sequence number of another record that is in the log. The broker took it for a retry and did not append it.
    ReusedSequence,
    /// The client reported success for a record that was in none of its Produce requests.
    NeverSent,
    /// The client reported success for a record, although no Produce response to it did.
    NeverAcknowledged,
    /// The client reported another offset than the Produce response had.
    MisreportedOffset,
    /// The client reported that a record was not appended, although a broker did not reject it.
    MisreportedFailure,
    /// The producer sent so many batches past one that it had to retry that the broker no longer recognized the retry, and kept rejecting it as out of order.
    ForgottenBatch,
    /// A new producer's first batch failed, and the broker accepted a later one. The broker then rejected the retry of the first batch as out of order (KAFKA-15591).
    OvertakenFirstBatch,

    // What a client gave up after.
    /// The client reported a fatal error, although no response that it received justifies one.
    UnjustifiedFatalError,
    /// The client gave up after a request got no response, because its connection was closed.
    AfterDisconnect,
    /// The client gave up after a retriable error of Produce.
    AfterProduceError,
    /// The broker rejected the next batch of a producer as out of order, after a late copy of an earlier batch had reached it.
    RejectedSequence,
    /// The client gave up after a retriable error of Metadata.
    AfterMetadataError,
    /// The client gave up after a retriable error of FindCoordinator.
    AfterFindCoordinatorError,
    /// The client gave up after a retriable error of Fetch, ListOffsets or OffsetForLeaderEpoch.
    AfterReadError,
    /// The client gave up after a retriable error of OffsetFetch.
    AfterOffsetFetchError,
    /// The client gave up after a retriable error of OffsetCommit.
    AfterOffsetCommitError,
    /// The client gave up after a retriable error of JoinGroup, SyncGroup, LeaveGroup or a heartbeat.
    AfterMembershipError,
    /// The client gave up after a retriable error of InitProducerId.
    AfterInitProducerIdError,
    /// The client gave up after a retriable error of AddPartitionsToTxn.
    AfterAddPartitionsError,
    /// The client gave up after a retriable error of AddOffsetsToTxn.
    AfterAddOffsetsError,
    /// The client gave up after a retriable error of TxnOffsetCommit.
    AfterTxnOffsetCommitError,
    /// The client gave up after a retriable error of EndTxn.
    AfterEndTxnError,
    /// The client gave up on a send while it was closing, although it had retries left and must flush its records.
    DuringClose,

    // A client's metadata.
    /// The client needed new metadata for the partition, but had stopped sending Metadata requests.
    NoMetadataRefresh,
    /// A Metadata response had given the client the id and leader of the recreated topic. It kept using another leader or leader epoch, which the brokers rejected.
    IgnoredTopicId,
    /// A Metadata response had given the client the partition's leader. It kept using another leader or leader epoch, which the brokers rejected.
    IgnoredLeader,

    // The replicas of a partition.
    /// A replica that did not have the records became leader.
    LeaderChange,
    /// A replica outside the ISR became leader.
    UncleanElection,
    /// A power loss discarded the records before they were synced.
    PowerLoss,
    /// A disk with the records was erased or damaged.
    DiskLoss,
    /// The log start offset moved past the records, and retention does not explain that.
    LogStartMoved,
    /// The topic was deleted, and no injected fault can have caused that.
    TopicDeleted,
    /// The cluster no longer had the topic.
    TopicVanished,
    /// Two replicas have different records at one offset.
    DifferentRecords,
    /// One replica has a record at an offset at which another has none.
    MissingRecord,
    /// The replicas of the compacted partition disagree.
    SomeReplicas,
    /// Every replica of the compacted partition has the same wrong value.
    AllReplicas,

    // Duplicated and reordered batches.
    /// The copies have the same producer id, epoch and sequence number, so the broker had to deduplicate them.
    SameSequence,
    /// The client built one batch with a repeated record, or with records in the wrong order.
    SameBatch,
    /// The batches have different producer ids, so a broker can neither deduplicate nor order them.
    NewProducerId,
    /// The batches have different producer epochs (KIP-360), so a broker can neither deduplicate nor order them.
    NewEpoch,
    /// The copies have different producer epochs, although no send had failed.
    NewEpochWithoutFailure,
    /// The client sent the record again in the same producer epoch, with a new sequence number.
    NewSequence,
    /// The client numbered the records in another order than it received them.
    MisnumberedRecords,
    /// The broker appended batches out of sequence.
    OutOfSequence,
    /// The broker accepted an old producer epoch after a newer one.
    StaleEpoch,
    /// The client sent a later record before an earlier one, or before its retry.
    SentOutOfOrder,

    // Commits and fetches.
    /// A member gave up a partition in an eager rebalance without the automatic commit of its position.
    UncommittedRevocation,
    /// A member sent its last commit only after LeaveGroup, so the coordinator rejected it.
    CommitAfterLeave,
    /// The new owner of a partition started below the committed offset.
    IgnoredCommit,
    /// A commit of a partition's former owner succeeded after one of its new owner.
    UnfencedCommit,
    /// One member's commits took effect in another order than it made them.
    ReorderedCommits,
    /// A client sent an OffsetCommit request with a lower offset after the coordinator had accepted a higher one.
    StaleCommit,
    /// The client reported success for a commit whose offset was in no OffsetCommit request that the coordinator may have accepted.
    MisreportedCommit,
    /// The coordinator had accepted the commit, and no later OffsetCommit request had a lower offset.
    AcceptedCommit,
    /// The offsets were committed after a poll had returned the records, but before they were processed.
    CommittedBeforeWork,
    /// No poll returned the records.
    NeverDelivered,
    /// A Fetch response gave the client records that no poll returned.
    FetchedNotDelivered,
    /// The client's last Fetch response for the partition was an error.
    FetchError,
    /// No Fetch response gave the client the next records.
    NeverFetched,
    /// The client's last OffsetFetch response was an error, and it fetched nothing from the partition afterward.
    OffsetFetchError,
    /// A broker had responded to the member's Fetch request with OFFSET_OUT_OF_RANGE.
    OutOfRange,

    // Group membership.
    /// The coordinator had assigned the partition to one of several members that it listed for one instance. Only one of them can be alive.
    StaleMember,
    /// The coordinator had assigned the partition to one of several KIP-848 members that it listed for one instance. That member had joined before the coordinator restarted or moved.
    ReloadedMember,
    /// The coordinator had assigned the partition to a member that did not consume it.
    UnclaimedAssignment,
    /// The group was stable, and its assignment lacked the partition.
    OmittedFromAssignment,
    /// The coordinator last described the group as empty or rebalancing.
    UnstableGroup,
    /// A client asked to leave the group.
    LeftGroup,
    /// The client sent no heartbeat for long enough that its session could expire.
    MissedHeartbeats,
    /// The coordinator rejected a member's id, generation or epoch.
    FencedMember,
    /// The members sent JoinGroup requests, although none had left or was rejected.
    Rejoined,

    // A member's calls to its library.
    /// The last event for the partition was its assignment to the member.
    AfterAssignment,
    /// The last event for the partition was its revocation, or its removal from a manual assignment.
    AfterRevocation,
    /// The last event for the partition was a poll that returned its records.
    AfterPoll,
    /// The last event for the partition was a pause or a resume.
    AfterPause,
    /// The last event for the partition was a seek.
    AfterSeek,
    /// The last event for the partition was a seek beyond the end of its log.
    AfterReset,
    /// The partition's topic had been deleted and created again.
    AfterRecreation,
    /// A seek took effect although a later seek or assignment had replaced it.
    StaleSeek,
    /// The client moved to the result of a ListOffsets request, although a later seek, assignment or fetch had already set its position.
    StaleLookup,
    /// The member asked for a seek, and the ListOffsets request for it failed. The library did not repeat the request, and moved to another offset.
    FailedLookup,
    /// A poll reported that the partition had no offset, although the member had a position. The member then moved to the beginning.
    StaleNoOffset,
    /// The member subscribed with a regular expression.
    PatternSubscription,
    /// Only some members of the group subscribed to the topic.
    MixedSubscriptions,
    /// The member's last call was a poll.
    InPoll,
    /// The member's last call was a commit.
    InCommit,
    /// The member's last call closed its client.
    InClose,
    /// The member's last call changed its subscription or its manual assignment.
    InSubscription,
    /// The member's last call paused, resumed or moved partitions, or asked for their offsets.
    InPartitionCall,
    /// The member's last call was part of a transaction.
    InTransaction,

    // Transactions.
    /// The EndTxn request of an earlier transaction of the producer got no response, so it may have ended this one.
    LateEndTxn,
    /// A Produce request got no response, and the transaction then ended. A late write joins the next transaction, or starts one that the coordinator does not know (KIP-890).
    WriteAfterEnd,
    /// The producer sent InitProducerId in the middle of the transaction.
    Reinitialized,
    /// The producer asked both to commit and to abort the transaction.
    CommitAndAbort,
    /// The coordinator acknowledged EndTxn, but the markers in the log do not match it.
    WrongMarker,
    /// An abort marker follows the record.
    AbortedInLog,
    /// A commit marker follows the record.
    CommittedInLog,
    /// The record is not in the log.
    MissingFromLog,
    /// The record was processed only in transactions that did not commit, and the consumer then moved past it.
    SkippedAfterAbort,
    /// Several transactions processed the record and committed.
    CommittedTwice,
    /// One transaction processed the record, and its output is in the log more than once.
    StoredTwice,
    /// The members ended transactions, but reported none as committed.
    FailedTransactions,
    /// The call blocked while the transaction's records were being sent.
    BlockedAtRecords,
    /// The call blocked while offsets were being added to the transaction.
    BlockedAtOffsets,
    /// The call blocked while the transaction was ending.
    BlockedAtEnd,

    // Applications. Each is a rule over the requests that concerned one input.
    /// The instance that went past the input never fetched it.
    Skipped,
    /// The input came from a database or a file. No output was sent for it, and a restarted instance went on with newer inputs.
    SkippedAtRestart,
    /// An instance that had been told to shut down committed the input before any attempt to send its output.
    CommittedAtShutdown,
    /// A sum is too low, and an instance committed inputs before it had sent any output since fetching them.
    CommittedBeforeFlush,
    /// One part of a join was committed, and another went to an instance that did not have the first and sent nothing.
    CommittedBeforeJoin,
    /// The input's output was sent, and the input was committed before any acknowledgment.
    CommittedBeforeAck,
    /// The commit of a later input, which was finished, also passed this one, which was not.
    CommittedOutOfOrder,
    /// The application accepted the input as a request before its output was acknowledged.
    AcceptedBeforeAck,
    /// The input's output was in an aborted transaction, and its offset was not.
    CommittedOutsideTransaction,
    /// The input's output failed and was never sent again.
    IgnoredDeliveryError,
    /// The input's output failed, its batch got no commit, and the commit of a later batch passed it.
    SkippedAfterFailedSend,
    /// The input was fetched again after a restart or a failed send, and then no output was sent.
    SkippedRedelivery,
    /// An instance fetched the input, sent nothing for it, and kept running.
    Dropped,
    /// An instance sent nothing for an input that it held during a rebalance.
    DroppedInRebalance,
    /// An instance sent nothing for an input that it held while a dependency had a fault.
    DroppedInDependencyFault,
    /// An instance sent nothing for an input that it held while the sends of other outputs failed.
    DroppedWhileOutputStalled,
    /// An instance sent nothing for an input that it held together with a malformed one.
    DroppedWithMalformedInput,
    /// The input was written to another topic and consumed from there, and then had no output.
    DroppedFromSideTopic,
    /// The input's output was sent without acks=all.
    WeakAcks,
    /// The input's output was acknowledged with acks=all, and is not in the topic.
    LostByCluster,
    /// The input was neither committed nor processed, although no fault was active.
    Stalled,
    /// An instance went through a rebalance, and then never fetched a partition that it owned.
    StalledAfterRebalance,
    /// The application kept exiting at one offset.
    CrashLoop,
    /// The application kept exiting before it had fetched any input.
    CrashAtStartup,
    /// The committed offset stayed at the last processed input, and never moved past it.
    CommittedOneShort,
    /// The committed offset went beyond the end of the partition.
    CommittedTooFar,
    /// The consumer kept sending heartbeats during a batch, and gave up its partitions when `max.poll.interval.ms` had passed.
    PollIntervalExceeded,
    /// An input that was delivered again had its effect twice.
    Redelivered,
    /// The input has a second output, and one of its transactions sent its offsets without the generation of the group.
    UnfencedTransaction,
    /// An instance fetched the input in one generation of its group, and committed the transaction with its output in another.
    TransactionAcrossRebalance,
    /// The broker applied a send whose acknowledgment was lost, and also its retry.
    RetriedWithoutIdempotence,
    /// The input was fetched once, and had its effect twice while a dependency had a fault.
    RepeatedCall,
    /// The output of a later input was applied between a failed send and its retry.
    OvertakenRetry,
    /// One instance made its first attempts to send the outputs in the wrong order.
    ProcessedOutOfOrder,
    /// One process sent the outputs of a key to different partitions, with no fault in between.
    PartitionerIgnoresKey,
    /// The outputs of a key went to another partition only after a fault, or from another process.
    UnstablePartitioner,
    /// A wrong output came from an instance that had taken over the partition, or got it again in a rebalance.
    WrongAfterTakeover,
    /// The input of a wrong output was held while a dependency had a fault.
    WrongInDependencyFault,
    /// A repeated output has another idempotency key.
    NewIdempotencyKey,

    // Operations on one object that no linearization explains.
    /// A read returned a value that had been overwritten before the read began.
    StaleRead,
    /// An update depends on a value that had been overwritten before the update began, or that was written after it ended.
    RealtimeOrder,
    /// A read ended before the write of its value began.
    FutureRead,
    /// A read returned a value that no operation wrote.
    PhantomRead,
    /// A read returned a string that no sequence of the puts and appends produces.
    ImpossibleRead,
    /// Two updates replaced the same write.
    LostUpdate,
    /// Updates depend on each other's values in a cycle.
    CircularUpdates,
    /// A compare-and-set failed although the register can only have had the expected value.
    SpuriousFailure,
    /// The search tried every order of the operations, and none explains their results.
    NoOrder,

    // Findings without a cause of their own.
    /// This follows from another violation, which has the same records or transaction.
    Consequence,
    /// The observations show no cause.
    #[default]
    Unknown,
    /// The outputs of the application do not name their inputs, so no input can be followed.
    UnknownWithoutIds,
    /// The requests of the application could not be read.
    UnknownWithoutRequestLog,
}

impl CauseKind {
    /// Returns the name in JSON and in signatures, such as `leader-change`.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns one or more complete sentences.
    pub fn description(self) -> &'static str {
        self.get_documentation().unwrap_or_default()
    }

    /// Returns whether it says nothing about how the anomaly came about.
    pub fn is_unknown(self) -> bool {
        matches!(
            self,
            Self::Unknown | Self::UnknownWithoutIds | Self::UnknownWithoutRequestLog
        )
    }

    /// Returns itself, unless it [is unknown](Self::is_unknown).
    pub fn known(self) -> Option<Self> {
        (!self.is_unknown()).then_some(self)
    }

    /// Returns whether a storage fault destroyed the records.
    pub fn is_storage(self) -> bool {
        matches!(self, Self::PowerLoss | Self::DiskLoss)
    }

    /// Returns a short noun phrase for the cause of a loss, such as `leader change`.
    pub fn label(self) -> &'static str {
        match self {
            Self::LeaderChange => "leader change",
            Self::UncleanElection => "unclean election",
            Self::PowerLoss => "power loss",
            Self::DiskLoss => "disk loss",
            Self::LogStartMoved => "deletion",
            Self::TopicDeleted => "topic deletion",
            Self::TopicVanished => "vanished topic",
            other => other.name(),
        }
    }

    /// Returns whether this bug of an application also shows as `other`, depending on the moment of a fault.
    pub fn explains(self, other: Self) -> bool {
        use CauseKind::{
            AcceptedBeforeAck, CommittedAtShutdown, CommittedBeforeAck, CommittedBeforeWork,
            CommittedOutOfOrder, Dropped, DroppedInDependencyFault, DroppedInRebalance,
            DroppedWhileOutputStalled, IgnoredDeliveryError, Redelivered,
            TransactionAcrossRebalance, UnfencedTransaction,
        };
        match (self, other) {
            // A record in the producer's buffer looks like one that has not been processed.
            (CommittedBeforeWork, CommittedBeforeAck)
            | (CommittedBeforeAck, CommittedBeforeWork) => true,
            // Workers that finish out of order can make any early commit look as if it had waited.
            (CommittedBeforeWork | CommittedBeforeAck, CommittedOutOfOrder)
            | (CommittedOutOfOrder, CommittedBeforeWork | CommittedBeforeAck) => true,
            // One that always commits too early also does so when it stops.
            (
                CommittedBeforeWork | CommittedBeforeAck | CommittedOutOfOrder,
                CommittedAtShutdown,
            ) => true,
            // One that commits what it only holds in memory does not wait for a send either.
            (
                Self::CommittedBeforeFlush | Self::CommittedBeforeJoin,
                CommittedBeforeWork | CommittedBeforeAck | CommittedAtShutdown,
            ) => true,
            // An application that does not wait for a send does not see it fail.
            (
                CommittedBeforeWork | CommittedBeforeAck | AcceptedBeforeAck,
                IgnoredDeliveryError,
            ) => true,
            // The requests do not always show that a commit was left out, or that a rebalance came first.
            (Self::SkippedAfterFailedSend, IgnoredDeliveryError)
            | (Self::StalledAfterRebalance, Self::Stalled) => true,
            // One that drops inputs in calm times also does so during a fault.
            (
                Dropped,
                DroppedInRebalance | DroppedInDependencyFault | DroppedWhileOutputStalled,
            ) => true,
            // A stale transaction can also move the committed offset back.
            (UnfencedTransaction | TransactionAcrossRebalance, Redelivered) => true,
            // A key that can move at any time can also move during a fault.
            (Self::PartitionerIgnoresKey, Self::UnstablePartitioner) => true,
            _ => self == other,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_kind_has_one_name_and_a_description() {
        for kind in CauseKind::VARIANTS {
            assert_eq!(json!(kind), json!(kind.name()));
            assert!(kind.description().ends_with('.'), "{kind:?}");
        }
    }
}
