//! The table of built-in anomalies. [`Row`] describes the columns.

use strum::{EnumString, IntoStaticStr};

use super::Property::{
    AboutProgress, AboutStoredData, Configurable, CountedInSummary, FollowsDivergence,
    FollowsMisplacedRecord, Immediate, NeedsStrict, NoRecovery, RefutesConvergence,
    RefutesEveryOrder, Stoppage, Unconsumed, UnrelatedToLoss, WaitsForLeader, WithoutRecord,
};
use super::{Effect, Row};
use crate::table::table;

table! {
    /// The kind of system or workload that an anomaly belongs to.
    Family;

    /// A kind of behavior that a guarantee can forbid. Anomalies are ordered by name.
    #[derive(EnumString, IntoStaticStr)]
    #[strum(serialize_all = "kebab-case")]
    Anomaly {
        /// Writes and reads of any workload.
        AnyWorkload {
            /// An acknowledged write is missing at the end of the run.
            LostWrite
                .effect(Effect::Loss)
                .properties(&[RefutesEveryOrder, Configurable, AboutStoredData])
                .root_rank(6)
                .title("an acknowledged record is lost");
            /// A read returned a value that had not been written.
            PhantomRead.properties(&[RefutesEveryOrder, UnrelatedToLoss]);
            /// A read returned a value whose write definitely failed (an aborted read).
            #[strum(serialize = "G1a")]
            G1a
                .properties(&[RefutesEveryOrder, UnrelatedToLoss])
                .title("a consumer reads an aborted or rejected record");
            /// A value that must be unique is stored, or was returned, more than once.
            Duplicate
                .effect(Effect::Duplicates)
                .properties(&[Configurable])
                .title("a record is written twice");
            /// A read missed a write that was acknowledged before the read began.
            StaleRead.properties(&[FollowsMisplacedRecord]);
            /// Two operations took effect in the opposite order to the one in which they ran.
            RealtimeOrder
                .effect(Effect::Reordering)
                .properties(&[FollowsDivergence, FollowsMisplacedRecord]);
        }

        /// Session guarantees.
        Sessions {
            /// A client read an older state than it had read before.
            MonotonicReads.properties(&[FollowsDivergence]);
            /// A client's read missed its own acknowledged write.
            ReadYourWrites.properties(&[FollowsDivergence, FollowsMisplacedRecord]);
            /// A client's writes were applied out of order.
            MonotonicWrites
                .effect(Effect::Reordering)
                .properties(&[FollowsDivergence, FollowsMisplacedRecord]);
            /// A client's write is ordered before a value that the client had already read.
            WritesFollowReads
                .effect(Effect::Reordering)
                .properties(&[FollowsDivergence, FollowsMisplacedRecord]);
        }

        /// Logs.
        Logs {
            /// A record that a consumer had read later disappeared.
            VanishedRead.properties(&[RefutesEveryOrder, Configurable]).root_rank(9);
            /// The final logs of two replicas differ.
            DivergentReplicas
                .properties(&[RefutesEveryOrder, RefutesConvergence, FollowsDivergence])
                .root_rank(7)
                .title("the replicas of a partition differ");
            /// The replicas of a log still disagree, although convergence is guaranteed.
            NeverConverged.properties(&[RefutesEveryOrder, RefutesConvergence, FollowsDivergence]);
            /// Different records were observed at one offset.
            InconsistentOffsets
                .properties(&[RefutesEveryOrder, Configurable, FollowsMisplacedRecord]);
            /// The records of one producer are stored in another order than it received them.
            ProducerOrder
                .effect(Effect::Reordering)
                .properties(&[FollowsMisplacedRecord])
                .title("a producer's records are reordered");
            /// A consumer skipped records between one poll and the next.
            PollSkip.properties(&[RefutesEveryOrder]);
            /// A poll skipped records between two that it returned.
            IntPollSkip.properties(&[RefutesEveryOrder]);
            /// A consumer's offsets went backward from one poll to the next.
            NonmonotonicPoll;
            /// The offsets within one poll do not increase.
            IntNonmonotonicPoll.properties(&[RefutesEveryOrder, UnrelatedToLoss]);
            /// The offsets of a process's sends went backward from one operation to the next.
            NonmonotonicSend
                .effect(Effect::Reordering)
                .properties(&[FollowsDivergence, FollowsMisplacedRecord]);
            /// Two sends of one operation are stored out of order.
            IntNonmonotonicSend.effect(Effect::Reordering).properties(&[RefutesEveryOrder]);
            /// Other records are stored between two sends of one operation.
            IntSendSkip;
            /// A broker claims to lead in an old leader epoch after the cluster has settled.
            TwoLeaders.properties(&[Immediate, UnrelatedToLoss]).root_rank(2);
            /// A read returned a record that was not yet below the high watermark.
            ReadAboveHw.properties(&[Immediate]).root_rank(1);
            /// A high watermark decreased within one leader epoch.
            HwRegression;
        }

        /// Transactions (Adya, "Weak Consistency", 1999, section 3.2).
        Transactions {
            /// A read returned only part of a transaction's writes to a partition (an intermediate read).
            #[strum(serialize = "G1b")]
            G1b;
            /// Transactions overwrote each other in a cycle.
            #[strum(serialize = "G0")]
            G0;
            /// Transactions overwrote each other in a cycle, given the order of each process's operations.
            #[strum(serialize = "G0-process")]
            G0Process;
            /// Transactions overwrote each other in a cycle, given their order in real time.
            #[strum(serialize = "G0-realtime")]
            G0Realtime;
            /// Transactions read or overwrote each other's writes in a cycle.
            #[strum(serialize = "G1c")]
            G1c;
            /// Transactions read or overwrote each other's writes in a cycle, given the order of each process's operations.
            #[strum(serialize = "G1c-process")]
            G1cProcess;
            /// Transactions read or overwrote each other's writes in a cycle, given their order in real time.
            #[strum(serialize = "G1c-realtime")]
            G1cRealtime;
            /// A record was read before its transaction began to commit.
            PrecommittedRead.properties(&[Immediate]);
            /// Only some records of a transaction were committed.
            TornTransaction.root_rank(3);
            /// A transaction blocks `read_committed` consumers long after its timeout.
            HangingTransaction.root_rank(4);
            /// A transaction committed after a newer producer had taken over its transactional id.
            UnfencedZombie;
            /// An acknowledged commit, of a transaction or of a group's offset, was undone.
            LostCommit;
        }

        /// Compacted topics.
        CompactedTopics {
            /// A replica has a value for a deleted key.
            ResurrectedKey.root_rank(5);
            /// A replica's latest value of a key was aborted.
            AbortedValue;
            /// A replica lacks the last committed value of a key.
            StaleValue;
            /// Replicas disagree on whether a write took effect.
            DivergentTable;
            /// A transaction has ended on one replica, but not on another.
            BlockedReplica;
        }

        /// Topics that are created, extended and deleted during a run.
        ChangingTopics {
            /// An acknowledged record is not in its new topic.
            ChangedTopicLoss.effect(Effect::Loss);
            /// A record appears twice in a new topic.
            ChangedTopicDuplicate.effect(Effect::Duplicates);
            /// A new topic has a producer's records out of order.
            ChangedTopicOrder.effect(Effect::Reordering);
            /// A new topic has a record that was not sent to it.
            MisplacedRecord;
            /// A producer cannot write to a recreated topic.
            StuckProducer;
        }

        /// Topics that a watch follows without reading their records. The worst anomaly is first.
        WatchedTopics {
            /// A broker returned from an outage without any topic, and the others agree.
            VanishedTopic
                .effect(Effect::Loss)
                .seen("Every topic is gone: {topics}.");
            /// The log of another topic was truncated below its earlier high watermark.
            LogTruncation
                .effect(Effect::Loss)
                .seen("Committed records were lost in {topics}.");
            /// Records were removed before a group had committed them.
            UnreadRecords
                .effect(Effect::Loss)
                .seen("Records that a group had not read were removed from {topics}.")
                .suspected("Records may have been removed before a group read them in {topics}.");
            /// A deletion or a change of settings removed compacted records, or records that no group read.
            RemovedRecords
                .effect(Effect::Loss)
                .seen("Records were deleted from {topics}.")
                .suspected("Compaction may remove records from {topics}.");
            /// A group was moved past records that it had not read.
            ForwardReset
                .effect(Effect::Loss)
                .seen("A group was moved past unread records of {topics}.")
                .suspected("A group may have been moved past unread records of {topics}.");
            /// A group lost its offset, and its next commit was at the end of the log.
            RestartWithoutOffset
                .suspected("A group returned without its offsets, and skipped records of {topics}, unless its consumers have auto.offset.reset=earliest. In that case it read the whole log again.");
            /// Records were written to a new partition before a group was assigned it.
            LateAssignment
                .suspected("A group may have skipped the start of new partitions of {topics}. Check its consumers' auto.offset.reset: they skip these records with latest, which is the default, and read them with earliest.");
            /// The controllers had no majority at the end of a watch.
            LostQuorum
                .effect(Effect::Outage)
                .properties(&[Stoppage])
                .seen("The controllers no longer have a majority, so the cluster cannot replace a broker that fails.");
            /// A broker could not be reached at the end of a watch.
            StoppedBroker
                .effect(Effect::Outage)
                .properties(&[Stoppage])
                .seen("The watch can no longer reach {topics}.");
            /// A partition of another topic could not take writes at the end of a watch.
            UnwritableTopic
                .effect(Effect::Outage)
                .properties(&[Stoppage])
                .seen("Writes are still impossible to {topics}.")
                .suspected("Writes are still impossible from the watch's machine to {topics}.");
            /// A partition of another topic could not take writes.
            WriteOutage
                .effect(Effect::Outage)
                .seen("No writes were possible to {topics}.")
                .suspected("No writes were possible from the watch's machine to {topics}.");
            /// A topic that was being written got no more records.
            StoppedWrites
                .effect(Effect::Outage)
                .properties(&[Stoppage])
                .seen("Writes have stopped in {topics}.");
            /// A group that was reading had no members at the end of a watch.
            StoppedGroup
                .effect(Effect::Outage)
                .properties(&[Stoppage])
                .seen("A group has lost its consumers, and no longer reads {topics}.");
            /// A group with members stopped committing, although records were waiting.
            StalledGroup
                .effect(Effect::Outage)
                .properties(&[Stoppage])
                .seen("An open transaction keeps a group from reading {topics}.")
                .suspected("A group has stopped committing, and may be stuck, in {topics}.");
            /// A group that was keeping up fell further and further behind.
            LaggingGroup
                .effect(Effect::Outage)
                .properties(&[Stoppage])
                .seen("A group no longer keeps up with {topics}.");
            /// Replicas on a running broker had been in sync, and were not at the end of a watch.
            StoppedReplica
                .effect(Effect::Outage)
                .properties(&[Stoppage])
                .seen("Replicas are no longer in sync on {topics}.");
            /// A controller no longer copied the metadata log at the end of a watch.
            StoppedController
                .effect(Effect::Outage)
                .properties(&[Stoppage])
                .seen("The controllers still have a majority, but have lost {topics}.");
            /// A group was moved back.
            BackwardReset
                .effect(Effect::Duplicates)
                .seen("A group was moved back, and will repeat records of {topics}.");
            /// The committed offset of a group was deleted, or expired.
            RemovedOffset
                .seen("A group lost its committed offsets in {topics}.");
            /// A partition of another topic elected a leader from outside the ISR.
            UncleanElection
                .seen("A leader was elected from outside the ISR in {topics}.");
            /// The committed offset of a group is beyond the end of the log.
            OffsetOutOfLog
                .seen("A group's offset was beyond the end of the log in {topics}.");
            /// A topic was changed so that one restart stops its writes.
            FragileTopic
                .seen("One restart can now stop writes to {topics}.");
        }

        /// Mirrors.
        Mirrors {
            /// The primary was destroyed before the mirror had copied its last records.
            LostTail.effect(Effect::Loss).properties(&[CountedInSummary]);
            /// The mirror skipped records, and copied later ones.
            MirrorHole.effect(Effect::Loss).properties(&[CountedInSummary]);
            /// The mirror did not catch up, although every fault was healed.
            MirrorStalled;
            /// Records were deleted from the primary before the mirror had copied them.
            SourceGap.effect(Effect::Loss).properties(&[CountedInSummary]);
            /// The mirror continued after a gap in its source, without a warning.
            SilentGap.effect(Effect::Loss);
            /// The primary lost records before the mirror had copied them.
            LostInPrimary.effect(Effect::Loss).properties(&[CountedInSummary]);
            /// The backup lost records that it had served.
            LostInBackup.effect(Effect::Loss).properties(&[CountedInSummary]);
            /// A copy lacks the key of its source record.
            ChangedKey;
            /// Records with one key are in different partitions of the backup, or of an application's output.
            SplitKey
                .effect(Effect::Reordering)
                .incident_phrase("had the outputs of one key in several partitions");
        }

        /// Consumer groups.
        Groups {
            /// A group moved past a record that no member had processed.
            SkippedRecord.effect(Effect::Loss).properties(&[CountedInSummary]);
            /// An offset was committed before its records had been processed.
            PrematureCommit;
            /// An older commit replaced a newer one.
            CommitRegression.properties(&[Immediate]);
            /// A record was delivered again without a reason.
            Redelivery.effect(Effect::Duplicates).properties(&[CountedInSummary]);
            /// A member's position was reset although its offset was in the log.
            PositionReset;
            /// Two members of one generation owned the same partition.
            TwoOwners;
            /// No member consumed a partition.
            UnownedPartition.properties(&[Immediate, UnrelatedToLoss, Unconsumed]);
            /// A partition with a backlog made no progress, although no fault was active.
            StuckPartition
                .properties(&[WaitsForLeader, Unconsumed])
                .incident_phrase("made the application stall");
            /// A responsive member was evicted without a fault.
            SpuriousEviction;
            /// The group kept rebalancing without a cause.
            RebalanceStorm;
        }

        /// Calls to a consumer library.
        ConsumerCalls {
            /// A member received a later record than its calls allow.
            PositionSkip.properties(&[Immediate]);
            /// A member received an earlier record than its calls allow.
            PositionRewind.properties(&[Immediate]);
            /// A member received a record that was not written at that offset.
            WrongRecord;
            /// A paused partition delivered records.
            PausedDelivery.properties(&[UnrelatedToLoss]);
            /// A partition that is not assigned delivered records.
            UnassignedDelivery.properties(&[UnrelatedToLoss]);
            /// A topic kept delivering records long after it left the subscription.
            UnsubscribedDelivery.properties(&[UnrelatedToLoss]);
            /// The library reported a position that the member does not have.
            WrongPosition;
            /// The committed offset is not that of the last commit.
            WrongCommittedOffset;
            /// A call did not return long after all faults were healed.
            BlockedCall.properties(&[UnrelatedToLoss, WaitsForLeader]);
        }

        /// Client libraries that crash or give up.
        Libraries {
            /// The process of a client library crashed.
            ClientCrash.properties(&[Immediate, WithoutRecord]);
            /// A send or a close failed, although every error was retriable and within the client's limits.
            NeedlessFailure
                .properties(&[Immediate])
                .title("a send or a close fails without a reason");
            /// A client raised a fatal error, although every error was retriable and within its limits.
            NeedlessFatalError
                .properties(&[Immediate, WithoutRecord])
                .title("the client raises a fatal error without a reason");
        }

        /// Applications and other programs that turn inputs into outputs.
        Applications {
            /// An input has no output.
            LostInput
                .effect(Effect::Loss)
                .properties(&[CountedInSummary])
                .root_rank(8)
                .title("a record is consumed, but has no output");
            /// An input has more outputs than it should.
            DuplicateOutput
                .effect(Effect::Duplicates)
                .properties(&[CountedInSummary])
                .title("a record is processed more than once");
            /// An output names an input that does not exist.
            UnexpectedOutput;
            /// The records of an aborted transaction were taken for inputs.
            AbortedInput.incident_phrase("made the application process aborted records");
            /// Outputs are not in the order of their inputs.
            ReorderedOutput.effect(Effect::Reordering).properties(&[CountedInSummary]);
            /// An output differs from that of the control run.
            WrongOutput.incident_phrase("led to wrong outputs");
            /// Inputs got their outputs only after a restart.
            StalledInput.incident_phrase("made the application stall");
            /// The application kept exiting after all faults had ended.
            CrashLoop.incident_phrase("put the application in a crash loop");
            /// The application kept dropping out of its group in the middle of a batch, and starting that batch again.
            Livelock.incident_phrase("made the application repeat one batch forever");
            /// The committed offset is not that of the next input to process.
            MisplacedCommit.incident_phrase("showed a wrong committed offset");
            /// The user's `--check-command` failed after all input was processed.
            BrokenInvariant.incident_phrase("made --check-command fail");
        }

        /// Key-value stores and concurrent objects.
        Stores {
            /// A single copy of the data could not have given the responses that the clients got.
            NotLinearizable;
            /// No order of the operations that respects each client's order explains the reads.
            NotSequential;
            /// An acknowledged add to a set or a counter is on no replica at the end of the run.
            LostUpdate.effect(Effect::Loss).properties(&[RefutesEveryOrder, AboutStoredData]);
            /// The replicas of a key-value store still differ at the end of the run.
            Diverged.properties(&[AboutStoredData]);
            /// A read returned several concurrent values.
            Siblings.properties(&[AboutStoredData]);
            /// One revision of a register has two values.
            InconsistentRevisions;
            /// A read of a counter is outside the range that the adds allow.
            CounterOutOfBounds;
            /// No subset of the concurrent adds gives the value of a read.
            CounterUnreachable;
            /// Every operation of one kind failed.
            NeverSucceeded;
        }

        /// Progress. These make a run inconclusive, because more time might have been enough.
        Progress {
            /// A node did not start again after a storage fault, or not with all of its log directories.
            FailedRestart
                .effect(Effect::Outage)
                .properties(&[RefutesConvergence, WithoutRecord, AboutProgress, NoRecovery])
                .title("a node does not restart");
            /// The cluster had not recovered at the settle limit.
            NotRecovered
                .properties(&[RefutesConvergence, WithoutRecord, AboutProgress, NoRecovery])
                .title("the cluster does not recover");
            /// A call to a client library never returned.
            BlockedClient
                .properties(&[AboutProgress])
                .title("a call to the client library never returns");
            /// The consumers did not resume, although nothing kept them from it.
            StalledConsumers
                .properties(&[AboutProgress, NoRecovery])
                .title("consumers do not recover, although writes do");
            /// The producer did not resume, although nothing kept it from it.
            StalledProducer
                .properties(&[AboutProgress, NoRecovery])
                .title("a producer does not recover, although the brokers do");
        }

        /// What a soak makes of a run without a violation.
        Soaks {
            /// The workload stalled although no fault was injected.
            NoProgress
                .properties(&[AboutProgress, NoRecovery])
                .title("the workload stalls without any injected fault");
            /// A storage fault on one node lost records, under settings that are meant to lose nothing.
            PermittedLossOneNode
                .effect(Effect::Loss)
                .properties(&[NeedsStrict])
                .title("a storage fault on one node loses acknowledged records");
            /// Storage faults on several nodes lost records, under settings that are meant to lose nothing.
            PermittedLossSeveralNodes
                .effect(Effect::Loss)
                .properties(&[NeedsStrict])
                .title("storage faults on several nodes lose acknowledged records");
            /// Records were lost in some other way that only `--strict` forbids.
            StrictLoss
                .effect(Effect::Loss)
                .properties(&[NeedsStrict])
                .title("a loss is forbidden only by --strict");
        }
    }

    /// An anomaly of a custom checker. Its name must differ from those of the other variants.
    #[strum(disabled)]
    Custom(&'static str) = Row::CUSTOM;
}
