//! The kinds of anomaly that the checkers look for.
//!
//! A variant's name in kebab case is the anomaly's name in JSON, in reports and in signatures. The
//! checker that detects an anomaly defines it precisely for its workload. If it has no definition,
//! reports show the documentation of the variant.

use std::cell::RefCell;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use strum::{EnumMessage, EnumString, IntoStaticStr};

/// A kind of behavior that a guarantee can forbid. Anomalies are ordered by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumMessage, EnumString, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Anomaly {
    // Writes and reads of any workload.
    /// An acknowledged write is missing at the end of the run.
    LostWrite,
    /// A read returned a value that had not been written.
    PhantomRead,
    /// A read returned a value whose write definitely failed (an aborted read).
    #[strum(serialize = "G1a")]
    G1a,
    /// A value that must be unique is stored, or was returned, more than once.
    Duplicate,
    /// A read missed a write that was acknowledged before the read began.
    StaleRead,
    /// Two operations took effect in the opposite order to the one in which they ran.
    RealtimeOrder,

    // Session guarantees.
    /// A client read an older state than it had read before.
    MonotonicReads,
    /// A client's read missed its own acknowledged write.
    ReadYourWrites,
    /// A client's writes were applied out of order.
    MonotonicWrites,
    /// A client's write is ordered before a value that the client had already read.
    WritesFollowReads,

    // Logs.
    /// A record that a consumer had read later disappeared.
    VanishedRead,
    /// The final logs of two replicas differ.
    DivergentReplicas,
    /// The replicas of a log still disagree, although convergence is guaranteed.
    NeverConverged,
    /// Different records were observed at one offset.
    InconsistentOffsets,
    /// The records of one producer are stored in another order than it received them.
    ProducerOrder,
    /// A consumer skipped records between one poll and the next.
    PollSkip,
    /// A poll skipped records between two that it returned.
    IntPollSkip,
    /// A consumer's offsets went backward from one poll to the next.
    NonmonotonicPoll,
    /// The offsets within one poll do not increase.
    IntNonmonotonicPoll,
    /// The offsets of a process's sends went backward from one operation to the next.
    NonmonotonicSend,
    /// Two sends of one operation are stored out of order.
    IntNonmonotonicSend,
    /// Other records are stored between two sends of one operation.
    IntSendSkip,
    /// A broker claims to lead in an old leader epoch after the cluster has settled.
    TwoLeaders,
    /// A read returned a record that was not yet below the high watermark.
    ReadAboveHw,
    /// A high watermark decreased within one leader epoch.
    HwRegression,

    // Transactions (Adya, "Weak Consistency", 1999, section 3.2).
    /// A read returned only part of a transaction's writes to a partition (an intermediate read).
    #[strum(serialize = "G1b")]
    G1b,
    /// Transactions overwrote each other in a cycle.
    #[strum(serialize = "G0")]
    G0,
    /// Transactions overwrote each other in a cycle, given the order of each process's operations.
    #[strum(serialize = "G0-process")]
    G0Process,
    /// Transactions overwrote each other in a cycle, given their order in real time.
    #[strum(serialize = "G0-realtime")]
    G0Realtime,
    /// Transactions read or overwrote each other's writes in a cycle.
    #[strum(serialize = "G1c")]
    G1c,
    /// Transactions read or overwrote each other's writes in a cycle, given the order of each process's operations.
    #[strum(serialize = "G1c-process")]
    G1cProcess,
    /// Transactions read or overwrote each other's writes in a cycle, given their order in real time.
    #[strum(serialize = "G1c-realtime")]
    G1cRealtime,
    /// A record was read before its transaction began to commit.
    PrecommittedRead,
    /// Only some records of a transaction were committed.
    TornTransaction,
    /// A transaction blocks `read_committed` consumers long after its timeout.
    HangingTransaction,
    /// A transaction committed after a newer producer had taken over its transactional id.
    UnfencedZombie,
    /// An acknowledged commit, of a transaction or of a group's offset, was undone.
    LostCommit,

    // Compacted topics.
    /// A replica has a value for a key that was deleted.
    ResurrectedKey,
    /// A replica's latest value of a key was aborted.
    AbortedValue,
    /// A replica lacks the last committed value of a key.
    StaleValue,
    /// Two replicas have different values for a key.
    DivergentTable,
    /// A transaction has ended on one replica, but not on another.
    BlockedReplica,

    // Topics that are created, extended and deleted during a run.
    /// An acknowledged record is not in its new topic.
    ChangedTopicLoss,
    /// A record appears twice in a new topic.
    ChangedTopicDuplicate,
    /// A new topic has a producer's records out of order.
    ChangedTopicOrder,
    /// A new topic has a record that was not sent to it.
    MisplacedRecord,
    /// A producer cannot write to a recreated topic.
    StuckProducer,

    // Topics that a watch follows without reading their records.
    /// A log was truncated below its earlier high watermark.
    LogTruncation,
    /// A partition elected a leader from outside the ISR.
    UncleanElection,
    /// The committed offset of a group is beyond the end of the log.
    OffsetOutOfLog,
    /// A topic disappeared together with all others.
    VanishedTopic,
    /// Records were removed before a group had committed them.
    UnreadRecords,
    /// A deletion or a change of settings removed records that may still have been needed.
    RemovedRecords,
    /// A group was moved past records that it had not read.
    ForwardReset,
    /// A group was moved back.
    BackwardReset,
    /// The committed offset of a group was deleted, or expired.
    RemovedOffset,
    /// Records were written to a new partition before a group was assigned it.
    LateAssignment,
    /// A partition could not take writes.
    WriteOutage,
    /// A topic was changed so that one restart stops its writes.
    FragileTopic,
    /// A topic stopped getting records when it was changed to accept less.
    RefusedWrites,
    /// A group with members stopped committing, although records were waiting.
    StalledGroup,

    // Mirrors.
    /// The primary was destroyed before the mirror had copied its last records.
    LostTail,
    /// The mirror skipped records, and copied later ones.
    MirrorHole,
    /// The mirror did not catch up, although every fault was healed.
    MirrorStalled,
    /// Records were deleted from the primary before the mirror had copied them.
    SourceGap,
    /// The mirror continued after a gap in its source, without a warning.
    SilentGap,
    /// The primary lost records before the mirror had copied them.
    LostInPrimary,
    /// The backup lost records that it had served.
    LostInBackup,
    /// A copy lacks the key of its source record.
    ChangedKey,
    /// Records with one key are in different partitions of the backup, or of an application's output.
    SplitKey,

    // Consumer groups.
    /// A group moved past a record that no member had processed.
    SkippedRecord,
    /// An offset was committed before its records had been processed.
    PrematureCommit,
    /// An older commit replaced a newer one.
    CommitRegression,
    /// A record was delivered again without a reason.
    Redelivery,
    /// A member's position was reset although its offset was in the log.
    PositionReset,
    /// Two members of one generation owned the same partition.
    TwoOwners,
    /// No member consumed a partition.
    UnownedPartition,
    /// A partition with a backlog made no progress, although no fault was active.
    StuckPartition,
    /// A responsive member was evicted without a fault.
    SpuriousEviction,
    /// The group kept rebalancing without a cause.
    RebalanceStorm,

    // Calls to a consumer library.
    /// A member received a later record than its calls allow.
    PositionSkip,
    /// A member received an earlier record than its calls allow.
    PositionRewind,
    /// A member received a record that was not written at that offset.
    WrongRecord,
    /// A paused partition delivered records.
    PausedDelivery,
    /// A partition that is not assigned delivered records.
    UnassignedDelivery,
    /// A topic kept delivering records long after it left the subscription.
    UnsubscribedDelivery,
    /// The library reported a position that the member does not have.
    WrongPosition,
    /// The committed offset is not that of the last commit.
    WrongCommittedOffset,
    /// A call did not return long after all faults were healed.
    BlockedCall,
    /// The process of a client library crashed.
    ClientCrash,

    // Client libraries that give up.
    /// A send or a close failed, although every error was retriable and within the client's limits.
    NeedlessFailure,
    /// A client raised a fatal error, although every error was retriable and within its limits.
    NeedlessFatalError,

    // Applications and other programs that turn inputs into outputs.
    /// An input has no output.
    LostInput,
    /// An input has more outputs than it should.
    DuplicateOutput,
    /// An output names an input that does not exist.
    UnexpectedOutput,
    /// Outputs are not in the order of their inputs.
    ReorderedOutput,
    /// An output differs from that of the control run.
    WrongOutput,
    /// Inputs got their outputs only after a restart.
    StalledInput,
    /// The application kept exiting after all faults had ended.
    CrashLoop,
    /// The application kept dropping out of its group in the middle of a batch, and starting that batch again.
    Livelock,
    /// The committed offset is not that of the next input to process.
    MisplacedCommit,
    /// The user's `--check-command` failed after all input was processed.
    BrokenInvariant,

    // Key-value stores and concurrent objects.
    /// A single copy of the data could not have given the responses that the clients got.
    NotLinearizable,
    /// No order of the operations that respects each client's order explains the reads.
    NotSequential,
    /// An acknowledged add to a set or a counter is on no replica at the end of the run.
    LostUpdate,
    /// The replicas of a key-value store still differ at the end of the run.
    Diverged,
    /// A read returned several concurrent values.
    Siblings,
    /// One revision of a register has two values.
    InconsistentRevisions,
    /// A read of a counter is outside the range that the adds allow.
    CounterOutOfBounds,
    /// No subset of the concurrent adds gives the value of a read.
    CounterUnreachable,
    /// Every operation of one kind failed.
    NeverSucceeded,

    // Progress. These make a run inconclusive, because more time might have been enough.
    /// The cluster had not recovered at the settle limit.
    NotRecovered,
    /// A node did not start again after a storage fault.
    FailedRestart,
    /// A call to a client library never returned.
    BlockedClient,
    /// The consumers did not resume, although nothing kept them from it.
    StalledConsumers,
    /// The producer did not resume, although nothing kept it from it.
    StalledProducer,

    // What a soak makes of a run without a violation.
    /// The workload stalled although no fault was injected.
    NoProgress,
    /// A storage fault on one node lost records, under settings that are meant to lose nothing.
    PermittedLossOneNode,
    /// Storage faults on several nodes lost records, under settings that are meant to lose nothing.
    PermittedLossSeveralNodes,
    /// Records were lost in some other way that only `--strict` forbids.
    StrictLoss,

    /// An anomaly of a custom checker. Its name must differ from those of the other variants.
    #[strum(disabled)]
    Custom(&'static str),
}

impl Anomaly {
    /// Returns the built-in anomaly with this name, or else a custom one.
    pub fn named(name: &str) -> Self {
        name.parse().unwrap_or_else(|_| Self::Custom(intern(name)))
    }

    /// Returns the name in JSON and in reports, such as `lost-write`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Custom(name) => name,
            built_in => built_in.into(),
        }
    }

    /// Returns a sentence that says what happened. A custom anomaly has none.
    pub fn description(self) -> Option<&'static str> {
        self.get_documentation()
    }

    /// Returns whether it is a lack of progress. No history of finite length can prove that to be a
    /// violation.
    pub fn is_about_progress(self) -> bool {
        matches!(
            self,
            Self::NotRecovered
                | Self::FailedRestart
                | Self::BlockedClient
                | Self::StalledConsumers
                | Self::StalledProducer
                | Self::NoProgress
        )
    }
}

impl AsRef<str> for Anomaly {
    fn as_ref(&self) -> &str {
        self.name()
    }
}

impl Ord for Anomaly {
    fn cmp(&self, other: &Self) -> Ordering {
        self.name().cmp(other.name())
    }
}

impl PartialOrd for Anomaly {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Anomaly {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.pad(self.name())
    }
}

impl Serialize for Anomaly {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Anomaly {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self::named(&String::deserialize(deserializer)?))
    }
}

/// Keeps one copy of a custom name for the rest of the program, so that `Anomaly` can be `Copy`.
fn intern(name: &str) -> &'static str {
    thread_local! {
        static NAMES: RefCell<BTreeSet<&'static str>> = const { RefCell::new(BTreeSet::new()) };
    }
    NAMES.with_borrow_mut(|names| {
        let interned = names.get(name).copied();
        let interned = interned.unwrap_or_else(|| name.to_owned().leak());
        names.insert(interned);
        interned
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_built_in_anomaly_has_a_description() {
        let description = Anomaly::Siblings.description();
        assert_eq!(
            description,
            Some("A read returned several concurrent values.")
        );
        assert_eq!(Anomaly::Custom("overdraft").description(), None);
    }

    #[test]
    fn an_anomaly_is_read_back_from_its_name() {
        let names = [
            (Anomaly::LostWrite, "lost-write"),
            (Anomaly::ReadAboveHw, "read-above-hw"),
            (Anomaly::G1cRealtime, "G1c-realtime"),
            (Anomaly::Custom("overdraft"), "overdraft"),
        ];
        for (anomaly, name) in names {
            assert_eq!(json!(anomaly), json!(name));
            assert_eq!(Anomaly::named(name), anomaly);
            assert_eq!(Anomaly::deserialize(json!(name)).unwrap(), anomaly);
        }
    }
}
