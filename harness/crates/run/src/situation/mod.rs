//! The states that a run was observed to reach. A run says nothing about a bug or a setting unless it
//! reached the state in which that matters.
//!
//! Brokers are polled, so a state that lasts only a moment can be missed.

mod replicas;
#[cfg(test)]
mod tests;
mod tracker;

use std::collections::BTreeSet;

use plimsoll_checkers::history::History;
use serde::{Deserialize, Serialize};

pub(crate) use self::tracker::Tracker;

macro_rules! situations {
    ($($workload:literal { $($name:ident: $description:literal,)+ })+) => {
        /// A state that a history can show.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Situation {
            $($(#[doc = $description] $name,)+)+
        }

        impl Situation {
            /// Every situation.
            pub const ALL: &[Self] = &[$($(Self::$name,)+)+];

            /// Returns a clause in the past tense.
            pub fn description(self) -> &'static str {
                match self {
                    $($(Self::$name => $description,)+)+
                }
            }

            /// Returns the workloads that can reach it, separated by commas. Empty means any.
            pub fn workloads(self) -> &'static str {
                match self {
                    $($(Self::$name)|+ => $workload,)+
                }
            }
        }
    };
}

situations! {
    "" {
        Failover: "a partition's leader changed",
        StaleLeader: "a deposed leader still claimed to lead",
        OverlappingFaults: "faults were active on two nodes at once",
        AllNodesDown: "every node was down at once",
        PowerLoss: "a node lost power",
        DiskLoss: "a node lost its disk",
        Corruption: "stored records were corrupted",
        OtherFileCorrupted: "another file was corrupted, such as an index or a checkpoint",
        SeveralNodesLostData: "a second node lost data before the first had recovered",
        DiskError: "a disk failed or was slow",
        ClockChange: "a node's clock jumped or drifted",
        UnknownOutcome: "a client gave up on a write without knowing its outcome",
    }
    "log,group,txn,app" {
        RepeatedFailover: "the leader changed again before the previous one was back in the ISR",
        IsrShrank: "a replica left the ISR",
        LastReplicaCrashed: "the leader crashed while it was the only ISR member",
        LastReplicaLost: "the last ISR members lost data, or the only one was replaced",
        NoInSyncReplica: "a partition lost its leader, and no ISR member took over",
        FailureDuringCatchUp: "the leader failed while a replica was catching up",
        Truncation: "a follower truncated its log",
        RepeatedTruncation: "a follower truncated twice before catching up",
        ControllerFailover: "the active controller changed",
        FaultDuringOperation: "a fault hit during a maintenance operation",
        ForcedElection: "an operator forced an unclean election",
        ResponseLost: "a request was applied, but the client got an error or no response",
        AppliedLate: "a request was applied after its retry or a later request",
    }
    "log,group,txn" {
        MixedVersions: "one node was upgraded while others kept their version",
        LogDirFailed: "a broker kept running without one of its disks",
        ReplicaMoved: "a replica moved to another disk of its broker",
        TierDisturbed: "the remote tier failed or was slow",
        VoterAdded: "a controller was added to the quorum",
        VoterRemoved: "a controller was removed from the quorum",
        VoterReplaced: "a controller rejoined the quorum with an empty disk",
    }
    "log,group" {
        RecordsExpired: "retention deleted records",
    }
    "log" {
        ReadFromTier: "a broker served records that only the remote tier had",
        RebuiltFromTier: "a replica fell so far behind that it skipped records in the remote tier",
        TopicRecreated: "a producer wrote to a topic that had been deleted and created again",
        PartitionAdded: "a producer wrote to a partition that had been added to its topic",
    }
    "group,txn,app" {
        MemberCrashed: "a member of the group crashed",
        MemberEvicted: "the group changed while a member was frozen or isolated",
        FaultDuringRebalance: "a fault hit during a rebalance",
        CoordinatorMoved: "a group or transaction coordinator moved",
    }
    "group,txn" {
        FetchedFromFollower: "a member fetched from a follower",
    }
    "group" {
        MemberClosed: "a member closed its consumer while the others kept running",
    }
    "txn" {
        TransactionAborted: "a transaction was aborted",
        EmptyTransaction: "a transaction without records was committed",
        CommitUnknown: "a producer did not learn whether its commit took effect",
        TransactionExpired: "a producer committed after its transaction had timed out",
        ProducerFenced: "a second producer took over a transactional id",
        DeletedWhileAway: "a key was deleted while a broker was down or cut off",
        TombstoneRemoved: "the log cleaner removed a tombstone",
    }
}

/// Returns the situations that `history` shows.
pub(crate) fn reached(history: &History) -> BTreeSet<Situation> {
    let mut tracker = Tracker::default();
    history.ops().iter().for_each(|op| tracker.push(op));
    tracker.reached
}
