//! The ways in which an anomaly can be seen to come about.
//!
//! A mechanism follows from what the logs, the clients and the requests showed, and never from which
//! fault was injected. Soaks put its name in their signatures, so renaming one breaks `--known` files.

use serde::{Deserialize, Serialize};

use crate::causes::CauseKind;
use crate::choice_enum;

/// Declares [`Mechanism`]. The documentation of each variant is also its description in reports.
macro_rules! mechanisms {
    ($(#[doc = $description:literal] $variant:ident = $name:literal,)+) => {
        choice_enum! {
            /// How an anomaly came about.
            #[derive(PartialOrd, Ord, Serialize, Deserialize)]
            #[serde(rename_all = "kebab-case")]
            Mechanism {
                $(#[doc = $description] $variant = $name,)+
            }
        }

        impl Mechanism {
            /// Returns one or more complete sentences.
            pub fn description(self) -> &'static str {
                match self {
                    $(Self::$variant => $description.trim_start(),)+
                }
            }
        }
    };
}

mechanisms! {
    /// The producer gave a record the producer id, epoch and sequence number of another record that is in the log. The broker took it for a retry and did not append it.
    ReusedSequence = "reused-sequence",
    /// The client reported success for a record that was in none of its Produce requests.
    NeverSent = "never-sent",
    /// The client reported success for a record, although no Produce response to it did.
    NeverAcknowledged = "never-acknowledged",
    /// The client reported another offset than the Produce response had.
    MisreportedOffset = "misreported-offset",
    /// The client reported that a record was not appended, although a broker did not reject it.
    MisreportedFailure = "misreported-failure",
    /// The producer reported a fatal error, although no response that it received justifies one.
    UnjustifiedFatalError = "unjustified-fatal-error",

    /// The client needed new metadata for the partition, but had stopped sending Metadata requests.
    NoMetadataRefresh = "no-metadata-refresh",
    /// A Metadata response had given the client the id and leader of the recreated topic. It kept using another leader or leader epoch, which the brokers rejected.
    IgnoredTopicId = "ignored-topic-id",
    /// A Metadata response had given the client the partition's leader. It kept using another leader or leader epoch, which the brokers rejected.
    IgnoredLeader = "ignored-leader",

    /// A replica that did not have the records became leader.
    LeaderChange = "leader-change",
    /// A replica outside the ISR became leader.
    UncleanElection = "unclean-election",
    /// A power loss discarded the records before they were synced.
    PowerLoss = "power-loss",
    /// A disk with the records was erased or damaged.
    DiskLoss = "disk-loss",
    /// The log start offset moved past the records, and retention does not explain that.
    LogStartMoved = "log-start-moved",
    /// The cluster no longer had the topic.
    TopicGone = "topic-gone",
    /// Two replicas have different records at one offset.
    DifferentRecords = "different-records",
    /// One replica has a record at an offset at which another has none.
    MissingRecord = "missing-record",
    /// The replicas of the compacted partition disagree.
    SomeReplicas = "some-replicas",
    /// Every replica of the compacted partition has the same wrong value.
    AllReplicas = "all-replicas",

    /// The copies have the same producer id, epoch and sequence number, so the broker had to deduplicate them.
    SameSequence = "same-sequence",
    /// The client built one batch with a repeated record, or with records in the wrong order.
    SameBatch = "same-batch",
    /// The batches have different producer ids, so a broker can neither deduplicate nor order them.
    NewProducerId = "new-producer-id",
    /// The batches have different producer epochs (KIP-360), so a broker can neither deduplicate nor order them.
    NewEpoch = "new-epoch",
    /// The copies have different producer epochs, although no send had failed.
    NewEpochWithoutFailure = "new-epoch-without-failure",
    /// The client sent the record again in the same producer epoch, with a new sequence number.
    NewSequence = "new-sequence",
    /// The client numbered the records in another order than it received them.
    MisnumberedRecords = "misnumbered-records",
    /// The broker appended batches out of sequence.
    OutOfSequence = "out-of-sequence",
    /// The broker accepted an old producer epoch after a newer one.
    StaleEpoch = "stale-epoch",
    /// The client sent a later record before an earlier one, or before its retry.
    SentOutOfOrder = "sent-out-of-order",

    /// A member gave up a partition in an eager rebalance without the automatic commit of its position.
    UncommittedRevocation = "uncommitted-revocation",
    /// A member sent its last commit only after LeaveGroup, so the coordinator rejected it.
    CommitAfterLeave = "commit-after-leave",
    /// The new owner of a partition started below the committed offset.
    IgnoredCommit = "ignored-commit",
    /// A commit of a partition's former owner succeeded after one of its new owner.
    UnfencedCommit = "unfenced-commit",
    /// One member's commits took effect in another order than it made them.
    ReorderedCommits = "reordered-commits",
    /// A client sent an OffsetCommit request with a lower offset after the coordinator had accepted a higher one.
    StaleCommit = "stale-commit",
    /// The client reported success for a commit whose offset was in no OffsetCommit request that the coordinator may have accepted.
    MisreportedCommit = "misreported-commit",
    /// The coordinator had accepted the commit, and no later OffsetCommit request had a lower offset.
    AcceptedCommit = "accepted-commit",
    /// The offsets were committed after a poll had returned the records, but before they were processed.
    CommittedBeforeProcessing = "committed-before-processing",
    /// No poll returned the records.
    NeverDelivered = "never-delivered",
    /// A Fetch response gave the client records that no poll returned.
    FetchedNotDelivered = "fetched-not-delivered",
    /// The client's last Fetch response for the partition was an error.
    FetchError = "fetch-error",
    /// No Fetch response gave the client the next records.
    NeverFetched = "never-fetched",
    /// The client's last OffsetFetch response was an error, and it fetched nothing from the partition afterward.
    OffsetFetchError = "offset-fetch-error",
    /// A broker had responded to the member's Fetch request with OFFSET_OUT_OF_RANGE.
    OutOfRange = "out-of-range",

    /// The coordinator had assigned the partition to one of several members that it listed for one instance. Only one of them can be alive.
    StaleMember = "stale-member",
    /// The coordinator had assigned the partition to one of several KIP-848 members that it listed for one instance. That member had joined before the coordinator restarted or moved.
    ReloadedMember = "reloaded-member",
    /// The coordinator had assigned the partition to a member that did not consume it.
    UnclaimedAssignment = "unclaimed-assignment",
    /// The group was stable, and its assignment lacked the partition.
    OmittedFromAssignment = "omitted-from-assignment",
    /// The coordinator last described the group as empty or rebalancing.
    UnstableGroup = "unstable-group",
    /// A client asked to leave the group.
    LeftGroup = "left-group",
    /// The client sent no heartbeat for long enough that its session could expire.
    MissedHeartbeats = "missed-heartbeats",
    /// The coordinator rejected a member's id, generation or epoch.
    FencedMember = "fenced-member",
    /// The members sent JoinGroup requests, although none had left or was rejected.
    Rejoined = "rejoined",

    /// The last event for the partition was its assignment to the member.
    AfterAssignment = "after-assignment",
    /// The last event for the partition was its revocation, or its removal from a manual assignment.
    AfterRevocation = "after-revocation",
    /// The last event for the partition was a poll that returned its records.
    AfterPoll = "after-poll",
    /// The last event for the partition was a pause or a resume.
    AfterPause = "after-pause",
    /// The last event for the partition was a seek.
    AfterSeek = "after-seek",
    /// The last event for the partition was a seek beyond the end of its log.
    AfterReset = "after-reset",
    /// The partition's topic had been deleted and created again.
    AfterRecreation = "after-recreation",
    /// A seek took effect although a later seek or assignment had replaced it.
    StaleSeek = "stale-seek",
    /// The client sent a ListOffsets request after a seek had returned, and moved to its result although a later seek or assignment had replaced that seek.
    StaleLookup = "stale-lookup",
    /// A poll reported that the partition had no offset, although the member had a position. The member then moved to the beginning.
    StaleNoOffset = "stale-no-offset",
    /// The member subscribed with a regular expression.
    PatternSubscription = "pattern-subscription",
    /// Only some members of the group subscribed to the topic.
    MixedSubscriptions = "mixed-subscriptions",
    /// The member's last call was a poll.
    InPoll = "in-poll",
    /// The member's last call was a commit.
    InCommit = "in-commit",
    /// The member's last call closed its client.
    InClose = "in-close",
    /// The member's last call changed its subscription or its manual assignment.
    InSubscription = "in-subscription",
    /// The member's last call paused, resumed or moved partitions, or asked for their offsets.
    InPartitionCall = "in-partition-call",

    /// The EndTxn request of an earlier transaction of the producer got no response, so it may have ended this one.
    LateEndTxn = "late-end-txn",
    /// A Produce request got no response, and the transaction then ended. A late write starts a transaction that the coordinator does not know (KIP-890).
    WriteAfterEnd = "write-after-end",
    /// The producer sent InitProducerId in the middle of the transaction.
    Reinitialized = "reinitialized",
    /// The producer asked both to commit and to abort the transaction.
    CommitAndAbort = "commit-and-abort",
    /// The coordinator acknowledged EndTxn, but the markers in the log do not match it.
    WrongMarker = "wrong-marker",
    /// An abort marker follows the record.
    AbortedInLog = "aborted-in-log",
    /// A commit marker follows the record.
    CommittedInLog = "committed-in-log",
    /// The record is not in the log.
    MissingFromLog = "missing-from-log",
    /// The record was processed only in transactions that did not commit, and the consumer then moved past it.
    SkippedAfterAbort = "skipped-after-abort",
    /// Several transactions processed the record and committed.
    CommittedTwice = "committed-twice",
    /// One transaction processed the record, and its output is in the log more than once.
    StoredTwice = "stored-twice",
    /// The members ended transactions, but reported none as committed.
    FailedTransactions = "failed-transactions",
    /// The call blocked while the transaction's records were being sent.
    BlockedAtRecords = "blocked-at-records",
    /// The call blocked while offsets were being added to the transaction.
    BlockedAtOffsets = "blocked-at-offsets",
    /// The call blocked while the transaction was ending.
    BlockedAtEnd = "blocked-at-end",

    /// This follows from another violation, which has the same records or transaction.
    Consequence = "consequence",
}

impl Mechanism {
    /// Returns the mechanism of a loss with this cause, if the cause is known.
    pub fn of_loss(cause: CauseKind) -> Option<Self> {
        match cause {
            CauseKind::LeaderChange => Some(Self::LeaderChange),
            CauseKind::UncleanElection => Some(Self::UncleanElection),
            CauseKind::PowerLoss => Some(Self::PowerLoss),
            CauseKind::DiskLoss => Some(Self::DiskLoss),
            CauseKind::Deleted => Some(Self::LogStartMoved),
            CauseKind::TopicDeleted | CauseKind::TopicVanished => Some(Self::TopicGone),
            CauseKind::Unknown => None,
        }
    }
}
